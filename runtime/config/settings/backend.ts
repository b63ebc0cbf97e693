/** Settings of a proxy in front of an etcd cluster. */
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';

export const BACKEND_SETTINGS = {
  backend: setting('BACKEND', {
    unit: 'relevo, or etcd://host:port,host:port',
    default: 'relevo',
    description:
      'The members of an existing etcd cluster. The proxy then stands in front of them, and not of ' +
      'nodes of Relevo. With TLS: etcds://host:port,host:port.',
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
    description: 'The private key of this certificate.',
    parser: parsers.path,
  }),
  backendUser: optionalSetting('BACKEND_USER', {
    default: 'none',
    description:
      'If the etcd cluster has users: the user of the proxy itself. docs/over-etcd.md shows which rights it ' +
      'needs. The requests of clients are sent with their own logins.',
    parser: parsers.userAndPassword,
  }),
} as const;
