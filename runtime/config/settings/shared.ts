/**
 * The settings that several programs have in common. The tables of the node, the proxy and the client include these
 * groups, so a name means the same in each program, and one .env can serve them all.
 */
import { REQUEST_BYTES_CEILING } from '#core/api/sizes.js';
import { PLAINTEXT } from '../../tls/index.js';
import { nodes } from '../node-list.js';
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { GIB, KIB } from './units.js';
import { TLS_SETTINGS } from './tls.js';

/** The settings that say which cluster a node or a proxy belongs to. */
export const CLUSTER_SETTINGS = {
  nodes: setting('NODES', {
    default: '6787=127.0.0.1:6787,6788=127.0.0.1:6788,6789=127.0.0.1:6789',
    description:
      'The addresses of all nodes, separated by commas, in the same order on every host. With addresses alone, ' +
      'the ids are 1, 2, 3, and the ports are 6787 and 16787. For other ids or ports, write each node as ' +
      '`id=host:port` or `id=host:port/peerPort`.',
    parser: nodes,
  }),
  clusterName: setting('CLUSTER_NAME', {
    default: 'relevo',
    description: 'Keeps clusters on the same hosts apart. It cannot change once there is data.',
    parser: parsers.name,
  }),
} as const;

/** Settings for every process that opens or accepts connections. */
export const SECURITY_SETTINGS = {
  tlsDirectory: optionalSetting('TLS_DIR', {
    default: 'none',
    description:
      'The directory with the certificates of this process, from `relevo certs` or a Kubernetes secret. All ' +
      'connections then use TLS.',
    parser: parsers.path,
  }),
  plaintext: setting('PLAINTEXT', {
    default: 'loopback',
    description:
      'Where connections without TLS are allowed. `loopback`: only on this machine. `http`: also for health ' +
      'checks and metrics. `all`: everywhere, so everyone on the network can read and write.',
    parser: parsers.choice(PLAINTEXT),
  }),
} as const;

/** Settings that nodes and proxies have in common. */
export const SERVICE_SETTINGS = {
  ...SECURITY_SETTINGS,
  ...TLS_SETTINGS,
  memoryBytesMax: optionalSetting('MAX_MEMORY', {
    default: "the host's memory minus 400MiB (at least half of it), or the container's limit",
    description:
      'The memory that this process may use. Set it if the process shares its host with other programs.',
    parser: parsers.byteCount(256 * 1024 * KIB, 1024 * GIB),
  }),
  requestBytesMax: setting('MAX_REQUEST_BYTES', {
    default: '1.5MiB',
    description:
      'The maximum size of a write. Use the same value on all nodes and proxies. In front of etcd, the default ' +
      "is etcd's own limit.",
    parser: parsers.byteCount(256, REQUEST_BYTES_CEILING),
  }),
  requestTimeoutMs: setting('REQUEST_TIMEOUT', {
    default: '30s',
    description: 'The timeout of a request for which the client sets none.',
    parser: parsers.duration(10),
  }),
  logLevel: setting('LOG_LEVEL', {
    default: 'info',
    description:
      'How much is logged: `error`, `warn`, `info` or `debug`. The level `info` shows elections and requests.',
    parser: parsers.choice(['error', 'warn', 'info', 'debug']),
  }),
  logFormat: setting('LOG_FORMAT', {
    default: 'auto',
    description: '`json` or `pretty`. With `auto`, only a terminal gets `pretty`.',
    parser: parsers.choice(['json', 'pretty', 'auto']),
  }),
  reflection: setting('REFLECTION', {
    default: 'false',
    description: 'Lets tools such as grpcurl list the gRPC services.',
    parser: parsers.boolean,
  }),
} as const;
