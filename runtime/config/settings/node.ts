/** The settings of a node. ../node.ts loads and checks them, and .env.example shows their descriptions in this order. */
import { NODE_ID_MAX, NODES_MAX, parseAddressList } from '../node-list.js';
import * as parsers from '../parsers.js';
import { optionalSetting, setting } from '../setting.js';
import { CLUSTER_SETTINGS, SERVICE_SETTINGS } from './shared.js';
import { DAY_MS, GIB, HOUR_MS, KIB, COUNT_MAX, MIB } from './units.js';

export const NODE_SETTINGS = {
  nodeId: optionalSetting('NODE_ID', {
    unit: 'number',
    default:
      'the node in NODES that has an address of this machine; if there are several, one that is not running',
    description:
      'The id of this node. The cluster binds each id to its data directory. If the disk is lost, run ' +
      '`relevo member replace`.',
    parser: parsers.integer(1, NODE_ID_MAX),
  }),
  name: optionalSetting('NODE_NAME', {
    default: 'ada, bob, cy for the ids 1, 2, 3 and 6787, 6788, 6789; otherwise node-NODE_ID',
    description: 'The name of this node in logs, tables and the dashboard.',
    parser: parsers.name,
  }),
  ...CLUSTER_SETTINGS,
  clusterState: setting('CLUSTER_STATE', {
    default: 'new',
    description:
      'new: if all nodes in NODES are empty, they found a cluster. existing: this node only joins one. ' +
      'Use it so that a cluster does not start again empty after all its disks are gone.',
    parser: parsers.choice(['new', 'existing']),
  }),
  movedTo: optionalSetting('MOVED_TO', {
    default: 'none',
    description:
      'The new address of this node in NODES, or a list that contains it. A node with data needs it for its first start at ' +
      'another address. Never set it for a copy of a disk: the copy would take the place of the original node.',
    parser: {
      expected: 'expected the new address of this node, such as 10.0.5.11:6787',
      parse: parseAddressList,
    },
  }),
  quorum: optionalSetting('QUORUM', {
    unit: 'number of nodes',
    default: 'floor(N / 2) + 1 for N nodes in NODES',
    description:
      'The number of nodes that must store a write. It always follows from NODES. This setting is only ' +
      'a check: the node does not start if the value is different.',
    parser: parsers.integer(1, NODES_MAX),
  }),
  host: optionalSetting('HOST', {
    default: "this node's address in NODES; 0.0.0.0 if that is a host name",
    description:
      'The address to listen on. 0.0.0.0 accepts connections from every network. All but ' +
      'loopback addresses require TLS_DIR or PLAINTEXT=all.',
    parser: parsers.listenAddress,
  }),
  port: optionalSetting('PORT', {
    default: "this node's port in NODES",
    description:
      'The port for clients and proxies. Set it only if NODES contains a different port, for ' +
      'example that of a load balancer or container. Hosting platforms set PORT for web servers, ' +
      'so in the environment only RELEVO_PORT can choose another port.',
    parser: parsers.port,
  }),
  peerPort: optionalSetting('PEER_PORT', {
    default:
      "this node's peer port in NODES, which is its port + 10000 unless NODES says otherwise",
    description:
      'The port for the other nodes. It is separate, so that a firewall can block it for ' +
      'clients.',
    parser: parsers.port,
  }),
  httpPort: optionalSetting('HTTP_PORT', {
    default: 'PORT + 20000',
    description: 'The port for health checks and metrics: /livez, /readyz and /metrics.',
    parser: parsers.port,
  }),
  dataDirectory: optionalSetting('DATA_DIR', {
    default: './data/NODE_NAME',
    description:
      'The directory for the log, the data, the vote and the identity of this node. All files are ' +
      'text. Only one process can use a directory at a time.',
    parser: parsers.path,
  }),
  electionTimeout: setting('ELECTION_TIMEOUT', {
    unit: 'auto, a time in ms or s, or a range of times',
    default: 'auto',
    description:
      'How long a follower waits for a silent leader before it starts an election. With auto, ' +
      'the time follows the measured delays: about 0.15 s on a quiet local network. With a range ' +
      'such as 1000-2000ms, the node picks a new random time from it each time. With a fixed ' +
      'time such as 10s, a lost connection to the leader does not start an early election.',
    parser: parsers.autoOr(parsers.timeoutRange),
  }),
  heartbeatMs: optionalSetting('HEARTBEAT', {
    default: '100ms, or a third of the shortest election timeout if that is less',
    description:
      'How often the leader sends a heartbeat. It can be at most a third of the shortest election ' +
      'timeout, so that two lost heartbeats do not cause an election. With ELECTION_TIMEOUT=auto, ' +
      'heartbeats are four times as frequent while there are requests.',
    parser: parsers.duration(5),
  }),
  diskStallMs: setting('DISK_STALL', {
    default: '2s',
    description:
      'If a write to the log takes longer than this, the node reports a stalled disk. Proxies then ' +
      'send their reads to other nodes, and a leader transfers the leadership to a node with a faster ' +
      'disk. A leader whose recent writes were all slow waits up to 8 times as long.',
    parser: parsers.duration(50),
  }),
  snapshotEntries: setting('SNAPSHOT_ENTRIES', {
    unit: 'number of entries',
    default: '100000',
    description:
      'The cluster takes a snapshot after this many log entries, or after half as many entries ' +
      'as there are keys (at most 2 million) if that is more. Under heavy load it collects up to ' +
      '20 s of writes first. Snapshots keep restarts short. The log keeps a tenth of this number ' +
      'of older entries, so that a follower that is a little behind needs no snapshot.',
    parser: parsers.integer(10, COUNT_MAX),
  }),
  snapshotBytes: setting('SNAPSHOT_BYTES', {
    default: '64MiB',
    description:
      'The cluster also takes a snapshot after this many bytes of log entries, or after half ' +
      'the size of the last snapshot if that is more. This size also limits the older entries ' +
      'that the log keeps.',
    parser: parsers.byteCount(4 * KIB, 1024 * GIB),
  }),
  quietSnapshotMs: setting('QUIET_SNAPSHOT', {
    default: 'auto',
    description:
      'The cluster also takes a snapshot after this time without a write, if the data has ' +
      'changed. The nodes then compare their data. With auto, the time is 5 minutes, and these snapshots ' +
      'write at most 4 KiB a second on average. A time has no such limit, and can wear the disk out.',
    parser: parsers.autoOr(parsers.duration(10, DAY_MS)),
  }),
  historyRevisions: setting('HISTORY_REVISIONS', {
    unit: 'number of revisions',
    default: '0',
    description:
      'How many past revisions can be read; older ones are compacted automatically. 0 sets no such ' +
      "limit. This is etcd's --auto-compaction-retention in the mode revision.",
    parser: parsers.integer(0, COUNT_MAX),
  }),
  historyBytes: setting('HISTORY_BYTES', {
    default: '256MiB',
    description:
      'When past revisions take more memory than this, those older than 20 minutes are compacted. ' +
      'Newer ones are compacted too if they take more than half of the space that the current data ' +
      'leaves free of MAX_DATA_BYTES.',
    parser: parsers.byteCount(64 * KIB, 1024 * GIB),
  }),
  dataBytesMax: optionalSetting('MAX_DATA_BYTES', {
    default: '37 % of MAX_MEMORY beyond the first 192MiB, at most 16GiB',
    description:
      'How much memory the data may take, including past revisions and sessions. The smallest value of ' +
      'all nodes applies. At the limit, writes that add data are refused, but reads and deletes still ' +
      'work. With more than the default, a node may run out of memory.',
    parser: parsers.byteCount(MIB, 1024 * GIB),
  }),
  sessionTimeoutMs: setting('SESSION_TIMEOUT', {
    default: '60s',
    description:
      'The session of a client expires after this time without a message. After that, the cluster ' +
      'cannot deduplicate the retried writes of this client.',
    parser: parsers.duration(1_000, HOUR_MS),
  }),
  loginTimeoutMs: setting('LOGIN_TIMEOUT', {
    default: '5m',
    description:
      'A login expires when it was not used for this time, as in etcd. An open watch counts as a use. ' +
      'Clients then log in again automatically. Set the same value on all nodes.',
    parser: parsers.duration(1_000, DAY_MS),
  }),
  txnOperationsMax: setting('MAX_TXN_OPS', {
    unit: 'number of operations',
    default: '128',
    description:
      "The maximum number of operations in each list of a transaction, like etcd's --max-txn-ops. A " +
      'nested transaction shares the limit with the one that contains it. Other writes wait while a ' +
      'transaction runs.',
    parser: parsers.integer(1, 10_000),
  }),
  ...SERVICE_SETTINGS,
  auditLog: optionalSetting('AUDIT_LOG', {
    default: 'none',
    description:
      'A file that records who changed users, members or the leader, who deleted data, and who was ' +
      'refused. Each line is a JSON object. It contains keys, but never values. The node rotates ' +
      'the file at 16 MiB, and keeps four older ones.',
    parser: parsers.path,
  }),
} as const;
