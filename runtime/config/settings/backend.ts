/** The settings that put a proxy in front of an existing etcd cluster (docs/over-etcd.md). They are part of `PROXY_SETTINGS`. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';

export const BACKEND_SETTINGS = {
  backend: setting('BACKEND', {
    unit: 'relevo, or etcd://host:port,host:port',
    default: 'relevo',
    description:
      'The members of an existing etcd cluster. The proxy then sends its requests to them instead of ' +
      "to Relevo's nodes. For TLS, write etcds://host:port,host:port.",
    parser: parsers.etcdAddresses,
  }),
  backendAuthority: optionalSetting('BACKEND_CACERT', {
    default: 'the authorities that Node.js knows',
    description: 'The certificate of the authority of the etcd cluster, as a PEM file.',
    parser: parsers.path,
  }),
  backendCertificate: optionalSetting('BACKEND_CERT', {
    default: 'none',
    description: 'The certificate of the proxy, if the etcd cluster requires one.',
    parser: parsers.path,
  }),
  backendKey: optionalSetting('BACKEND_KEY', {
    default: 'the key in BACKEND_CERT',
    description: 'The private key of BACKEND_CERT.',
    parser: parsers.path,
  }),
  backendUser: optionalSetting('BACKEND_USER', {
    default: 'none',
    description:
      "The proxy's own login, if the etcd cluster requires authentication. docs/over-etcd.md lists the " +
      'rights that it needs. The requests of clients use the logins of those clients.',
    parser: parsers.userAndPassword,
  }),
} as const;
