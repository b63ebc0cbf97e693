/**
 * The settings that several programs have in common. The tables of the node, the proxy and the client include these groups, so
 * a name means the same in each program, and one .env can serve them all.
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
    unit: 'addresses, or id=host:port, separated by commas',
    default: '6787=127.0.0.1:6787,6788=127.0.0.1:6788,6789=127.0.0.1:6789',
    description:
      'The nodes with which the cluster forms, in the same order on all nodes and proxies. With ' +
      'addresses alone, the ids are 1, 2, 3 and the port is 6787. Nodes connect to each other on ' +
      'port + 10000; for another port, write id=host:port/peerPort. After the cluster has formed, ' +
      'the list needs only one running node. A node must also list itself.',
    parser: nodes,
  }),
  clusterName: setting('CLUSTER_NAME', {
    default: 'relevo',
    description:
      'The name of the cluster. The cluster id begins with it, so that clusters on the same ' +
      'hosts never mix. You cannot change it while there is data. If you set neither this nor ' +
      'NODES, and npm start has made a cluster in the current directory, services that you start ' +
      'there belong to that cluster.',
    parser: parsers.name,
  }),
} as const;

/** Settings for every process that opens or accepts connections. */
export const SECURITY_SETTINGS = {
  tlsDirectory: optionalSetting('TLS_DIR', {
    default: 'none; connections are not encrypted',
    description:
      'The directory with the certificates of this process, made by `relevo certs`, or a Kubernetes ' +
      'secret with ca.crt, tls.crt and tls.key. With it, all connections use TLS, and both sides ' +
      'present a certificate. New files are loaded without a restart. For other files, see CERT_FILE.',
    parser: parsers.path,
  }),
  plaintext: setting('PLAINTEXT', {
    default: 'loopback',
    description:
      'Where connections without TLS are allowed. loopback: only on this machine. http: also ' +
      'from other machines, but only for health checks and metrics. all: everywhere; then ' +
      'everyone on the network can read and write.',
    parser: parsers.choice(PLAINTEXT),
  }),
} as const;

/** Settings that nodes and proxies have in common. */
export const SERVICE_SETTINGS = {
  ...SECURITY_SETTINGS,
  ...TLS_SETTINGS,
  memoryBytesMax: optionalSetting('MAX_MEMORY', {
    default: 'the memory of the host less 160MiB for the system, or the limit of the container',
    description:
      'The memory that this process may use. The limits for data, requests, responses and watches ' +
      'derive from it. Set it if the process shares its host with other programs.',
    parser: parsers.byteCount(256 * 1024 * KIB, 1024 * GIB),
  }),
  connectionsMax: optionalSetting('MAX_CONNECTIONS', {
    unit: 'number of connections',
    default:
      'what the limit on open files (ulimit -n) allows, but at most one for each 112KiB of the memory for clients',
    description:
      'The maximum number of connections on the port for clients. One address may have all of ' +
      'them. At the limit, a new connection replaces an idle one of the address that has the most.',
    parser: parsers.integer(1, 1_000_000),
  }),
  sessionsMax: optionalSetting('MAX_SESSIONS', {
    unit: 'number of sessions',
    default: '20000 to 100000, by the memory of the leader',
    description:
      'The maximum number of open sessions in the cluster. The client library needs one session. ' +
      'A connection may open a thousandth of this number (at least 10; 100 by default), and an IP address 100 ' +
      'times as many as a connection. Set the same value on all nodes and proxies.',
    parser: parsers.integer(1, 10_000_000),
  }),
  requestBytesMax: setting('MAX_REQUEST_BYTES', {
    default: '1.5MiB',
    description:
      'The maximum size of a write, and so of a key with its value. Set it on all nodes and proxies. ' +
      "It is etcd's --max-request-bytes. Other requests wait while a large one is written. A proxy " +
      'in front of etcd leaves the limit to etcd, unless you set it.',
    parser: parsers.byteCount(256, REQUEST_BYTES_CEILING),
  }),
  requestTimeoutMs: setting('REQUEST_TIMEOUT', {
    default: '30s',
    description:
      'The timeout of a request for which the client sets none. The client library has the same ' +
      'default.',
    parser: parsers.duration(10),
  }),
  logLevel: setting('LOG_LEVEL', {
    default: 'info',
    description:
      'The lowest level that is logged. info shows elections, changes of health, and the way of each request; ' +
      'frequent requests are summarised. debug adds connections, sessions and routine snapshots.',
    parser: parsers.choice(['error', 'warn', 'info', 'debug']),
  }),
  logFormat: setting('LOG_FORMAT', {
    default: 'auto',
    description:
      'The format of log lines. auto: pretty (easy to read) on a terminal, otherwise json.',
    parser: parsers.choice(['json', 'pretty', 'auto']),
  }),
  reflection: setting('REFLECTION', {
    default: 'false',
    description:
      'Lets tools such as grpcurl list the gRPC services. It is off by default, because ' +
      'everyone who can connect could use it.',
    parser: parsers.boolean,
  }),
} as const;
