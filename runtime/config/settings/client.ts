/** The settings of the command `relevo`. ../client.ts loads them, and .env.example shows their descriptions. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { SECURITY_SETTINGS } from './shared.js';

export const CLIENT_SETTINGS = {
  endpoints: setting('RELEVO_ENDPOINTS', {
    unit: 'host, host:port or URLs, separated by commas',
    default: '127.0.0.1:2379',
    description:
      'Addresses of proxies. The client uses the first one that answers, so one address is ' +
      'enough. If a cluster runs in the current directory (started with npm start, or with npm run ' +
      'proxy), the client uses the proxies of that cluster by default.',
    parser: parsers.endpointsOrUrls,
  }),
  timeoutMs: setting('RELEVO_TIMEOUT', {
    default: '30s',
    description:
      'Time limit of each call. The default is long enough for several elections. If you do not ' +
      'set it, a command fails after about 5 s when the proxy or most nodes cannot be reached.',
    parser: parsers.duration(1),
  }),
  consistency: setting('RELEVO_CONSISTENCY', {
    default: 'linearizable',
    description:
      'How reads work. linearizable: a read sees every write that was acknowledged before it. ' +
      'stale: any node answers with the data that it has, which may be old. This also works ' +
      'without a leader.',
    parser: parsers.choice(['linearizable', 'stale']),
  }),
  user: optionalSetting('RELEVO_USER', {
    default: 'none',
    description: 'The user that sends the commands. You need it after `relevo auth enable`.',
    parser: parsers.userAndPassword,
  }),
  archiveIntervalMs: setting('RELEVO_ARCHIVE_INTERVAL', {
    default: '60s',
    description:
      'How often `relevo archive run` saves the changes. If all hosts are lost, about this much is missing.',
    parser: parsers.duration(10),
  }),
  archiveDays: setting('RELEVO_ARCHIVE_DAYS', {
    unit: 'days',
    default: '7',
    description: 'An archive keeps every revision for at least this long.',
    parser: parsers.integer(0, 36_500),
  }),
  ...SECURITY_SETTINGS,
  authority: optionalSetting('RELEVO_CACERT', {
    default: 'the authority in TLS_DIR, or those that Node.js knows',
    description:
      'The authorities that sign the certificates of the proxies, as a PEM file. With it, the client uses TLS.',
    parser: parsers.path,
  }),
  certificate: optionalSetting('RELEVO_CERT', {
    default: 'the certificate in TLS_DIR, or none',
    description:
      'The certificate of this client, followed by its intermediates. With it, the client uses TLS.',
    parser: parsers.path,
  }),
  key: optionalSetting('RELEVO_KEY', {
    default: 'the key in RELEVO_CERT',
    description: 'The private key of RELEVO_CERT.',
    parser: parsers.path,
  }),
} as const;
