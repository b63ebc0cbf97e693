/** The settings of a node. ../node.ts loads and checks them, and docs/settings.md lists them in this order. */
import { NODE_ID_MAX, NODES_MAX, parseAddressList } from '../node-list.js';
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { CLUSTER_SETTINGS, SERVICE_SETTINGS } from './shared.js';
import { DAY_MS, GIB, KIB, COUNT_MAX, MIB } from './units.js';

export const NODE_SETTINGS = {
  nodeId: optionalSetting('NODE_ID', {
    default: 'found by the address of this machine',
    description: 'The id of this node in NODES.',
    parser: parsers.integer(1, NODE_ID_MAX),
  }),
  name: optionalSetting('NODE_NAME', {
    default: 'ada, bob, cy, or node-ID',
    description: 'The name of this node in logs, tables and the dashboard.',
    parser: parsers.name,
  }),
  ...CLUSTER_SETTINGS,
  clusterState: setting('CLUSTER_STATE', {
    default: 'new',
    description:
      '`new`: empty nodes form a new cluster. `existing`: this node only joins one, so a cluster that has lost ' +
      'all its disks does not start again empty.',
    parser: parsers.choice(['new', 'existing']),
  }),
  movedTo: optionalSetting('MOVED_TO', {
    default: 'none',
    description:
      'The new address of a node that has data, for its first start at that address. Never set it for a copy of' +
      ' a disk: the copy would replace the original node.',
    parser: {
      expected: 'expected the new address of this node, such as 10.0.5.11:6787',
      parse: parseAddressList,
    },
  }),
  quorum: optionalSetting('QUORUM', {
    default: 'floor(N / 2) + 1 for N nodes',
    description:
      'The number of nodes that must store a write. This is only a check: the node does not start if the value ' +
      'differs from the default.',
    parser: parsers.integer(1, NODES_MAX),
  }),
  host: optionalSetting('HOST', {
    default: 'its address in NODES, or 0.0.0.0 if that is a name',
    description: 'The IP address on which the node listens.',
    parser: parsers.listenAddress,
  }),
  port: optionalSetting('PORT', {
    default: 'its port in NODES',
    description:
      'The port for clients and proxies. Set it only if the port in NODES is forwarded to another one. In the ' +
      'environment, write `RELEVO_PORT`.',
    parser: parsers.port,
  }),
  directClients: setting('DIRECT_CLIENTS', {
    default: 'true',
    description:
      'Whether clients may use the node without a proxy. With `false`, no request succeeds while all proxies are ' +
      'down.',
    parser: parsers.boolean,
  }),
  httpPort: optionalSetting('HTTP_PORT', {
    default: 'PORT + 20000',
    description: 'The port for health checks and metrics.',
    parser: parsers.port,
  }),
  dataDirectory: optionalSetting('DATA_DIR', {
    default: './data/NODE_NAME',
    description: 'The directory for the text files of this node.',
    parser: parsers.path,
  }),
  electionTimeout: setting('ELECTION_TIMEOUT', {
    default: 'auto',
    description:
      'How long a follower waits for a silent leader before it starts an election: a time such as `10s`, or a ' +
      'range such as `1000-2000ms`. With `auto`, it adapts to the network (about 0.15 s on a local one).',
    parser: parsers.autoOr(parsers.timeoutRange),
  }),
  heartbeatMs: optionalSetting('HEARTBEAT', {
    default: '100ms, or less with a short election timeout',
    description:
      'How often the leader sends a heartbeat. The maximum is a third of the shortest election timeout.',
    parser: parsers.duration(5),
  }),
  diskStallMs: setting('DISK_STALL', {
    default: '2s',
    description:
      'If a write to the log takes longer, the disk counts as stalled. Reads and the leadership then move to ' +
      'other nodes.',
    parser: parsers.duration(50),
  }),
  snapshotEntries: setting('SNAPSHOT_ENTRIES', {
    default: '100000',
    description:
      'The number of log entries between snapshots. Much data or heavy load makes snapshots rarer.',
    parser: parsers.integer(10, COUNT_MAX),
  }),
  snapshotBytes: setting('SNAPSHOT_BYTES', {
    default: '64MiB',
    description:
      'The size of the log entries between snapshots. Much data or history makes snapshots rarer.',
    parser: parsers.byteCount(4 * KIB, 1024 * GIB),
  }),
  quietSnapshotMs: setting('QUIET_SNAPSHOT', {
    default: 'auto',
    description:
      'The cluster also takes a snapshot when writes have paused for this time. `auto` means 5 minutes, or ' +
      'longer with much data. A short time can wear out the disk.',
    parser: parsers.autoOr(parsers.duration(10, DAY_MS)),
  }),
  historyRevisions: setting('HISTORY_REVISIONS', {
    default: '0',
    description: 'How many past revisions are kept. 0 means no limit.',
    parser: parsers.integer(0, COUNT_MAX),
  }),
  historyBytes: setting('HISTORY_BYTES', {
    default: '256MiB',
    description:
      'When past revisions take more memory than this, those older than 20 minutes are compacted. Newer ones ' +
      'are compacted too if memory is short.',
    parser: parsers.byteCount(64 * KIB, 1024 * GIB),
  }),
  dataBytesMax: optionalSetting('MAX_DATA_BYTES', {
    default: '37 % of (MAX_MEMORY minus 192MiB), at most 16GiB',
    description:
      'The memory for data and past revisions. At this limit, writes that add data are refused. The smallest ' +
      'value of all nodes applies. Above the default, a node may run out of memory.',
    parser: parsers.byteCount(MIB, 1024 * GIB),
  }),
  loginTimeoutMs: setting('LOGIN_TIMEOUT', {
    default: '5m',
    description: 'A login expires if it is unused for this time. Use the same value on all nodes.',
    parser: parsers.duration(1_000, DAY_MS),
  }),
  txnOperationsMax: setting('MAX_TXN_OPS', {
    default: '128',
    description: 'The maximum number of operations in each list of a transaction.',
    parser: parsers.integer(1, 10_000),
  }),
  ...SERVICE_SETTINGS,
  auditLog: optionalSetting('AUDIT_LOG', {
    default: 'none',
    description:
      'A file that records changes of users, members and the leader, deletions, and refused requests. It ' +
      'contains keys, but no values.',
    parser: parsers.path,
  }),
} as const;
