/** The settings of the command `relevo`. ../client.ts loads them, and docs/settings.md lists them. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { SECURITY_SETTINGS } from './shared.js';

export const CLIENT_SETTINGS = {
  endpoints: setting('RELEVO_ENDPOINTS', {
    default: '127.0.0.1:2379',
    description:
      'The addresses of the proxies, separated by commas. One is enough. If a cluster runs in the current ' +
      'directory, its proxies are the default.',
    parser: parsers.endpointsOrUrls,
  }),
  proxyOnly: setting('RELEVO_PROXY_ONLY', {
    default: 'false',
    description:
      'With `true`, the command talks only to its endpoints. Otherwise it turns to the nodes while no proxy answers. ' +
      'It takes them from NODES, unless the endpoints come from another place, such as a flag.',
    parser: parsers.boolean,
  }),
  timeoutMs: setting('RELEVO_TIMEOUT', {
    default: '30s',
    description:
      'The timeout of each call. If you do not set it, a command fails after about 5 s when the cluster is unreachable.',
    parser: parsers.duration(1),
  }),
  consistency: setting('RELEVO_CONSISTENCY', {
    default: 'linearizable',
    description:
      '`linearizable`: a read sees every acknowledged write. `stale`: a read may return old data, but needs no leader.',
    parser: parsers.choice(['linearizable', 'stale']),
  }),
  user: optionalSetting('RELEVO_USER', {
    default: 'none',
    description: 'The login (`name:password`), if authentication is enabled.',
    parser: parsers.userAndPassword,
  }),
  archiveIntervalMs: setting('RELEVO_ARCHIVE_INTERVAL', {
    default: '60s',
    description:
      'How often `relevo archive run` saves the changes. If all hosts are lost, so are the writes since the last save.',
    parser: parsers.duration(10),
  }),
  archiveDays: setting('RELEVO_ARCHIVE_DAYS', {
    default: '7',
    description: 'The number of days for which an archive keeps every revision.',
    parser: parsers.integer(0, 36_500),
  }),
  ...SECURITY_SETTINGS,
  authority: optionalSetting('RELEVO_CACERT', {
    default: 'from TLS_DIR, or the CAs that Node.js trusts',
    description: 'The CA certificate of the proxies. The client then uses TLS.',
    parser: parsers.path,
  }),
  certificate: optionalSetting('RELEVO_CERT', {
    default: 'from TLS_DIR',
    description: 'The certificate that the client presents to the proxies.',
    parser: parsers.path,
  }),
  key: optionalSetting('RELEVO_KEY', {
    default: 'in RELEVO_CERT',
    description: 'The private key of RELEVO_CERT.',
    parser: parsers.path,
  }),
} as const;
