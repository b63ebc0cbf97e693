/**
 * The settings that put a proxy in front of an existing etcd cluster (docs/over-etcd.md).
 * They are part of `PROXY_SETTINGS`.
 */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';

export const BACKEND_SETTINGS = {
  backend: setting('BACKEND', {
    default: 'relevo',
    description:
      "The members of an etcd cluster to use instead of Relevo's nodes: `etcd://host:port,host:port`, or " +
      '`etcds://` with TLS.',
    parser: parsers.etcdAddresses,
  }),
  backendAuthority: optionalSetting('BACKEND_CACERT', {
    default: 'the CAs that Node.js trusts',
    description: 'The CA certificate of the etcd cluster.',
    parser: parsers.path,
  }),
  backendCertificate: optionalSetting('BACKEND_CERT', {
    default: 'none',
    description: 'The certificate that the proxy presents to etcd.',
    parser: parsers.path,
  }),
  backendKey: optionalSetting('BACKEND_KEY', {
    default: 'in BACKEND_CERT',
    description: 'The private key of BACKEND_CERT.',
    parser: parsers.path,
  }),
  backendUser: optionalSetting('BACKEND_USER', {
    default: 'none',
    description: "The proxy's own login (`name:password`), if etcd requires authentication.",
    parser: parsers.userAndPassword,
  }),
} as const;
