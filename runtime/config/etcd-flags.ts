/**
 * Says what replaces each flag of etcd 3.4 to 3.7. A user who starts Relevo with etcd's flags or `ETCD_*` variables
 * gets this advice. Relevo never uses their values, because most need a decision by the operator.
 */
import type { Environment } from './sources/names.js';

export interface EtcdFlags {
  /** The names of the flags, without leading dashes. A `*` at the end matches any suffix. */
  readonly flags: readonly string[];
  /** The text that follows "in Relevo, " in the message. Names of settings are in backticks. */
  readonly advice: string;
}

const row = (flags: string, advice: string): EtcdFlags => ({ flags: flags.split(' '), advice });

export const ETCD_FLAGS: readonly EtcdFlags[] = [
  row('config-file', 'write the settings into the file .env'),
  row('name', 'set `NODE_NAME`'),
  row(
    'data-dir wal-dir',
    "set `DATA_DIR` to a new directory; `relevo restore` fills it from etcd's snapshot",
  ),
  row('initial-cluster initial-advertise-peer-urls discovery*', 'list the nodes in `NODES`'),
  row('initial-cluster-token', 'set `CLUSTER_NAME`'),
  row('initial-cluster-state', 'set `CLUSTER_STATE`'),
  row('listen-peer-urls', 'set `HOST`; the port comes from `NODES`'),
  row(
    'listen-client-urls listen-client-http-urls',
    'set `PROXY_HOST` and `PROXY_PORT` on the proxy',
  ),
  row('advertise-client-urls', 'set `PROXY_ENDPOINTS` on the proxy'),
  row(
    'listen-metrics-urls metrics',
    'set `HTTP_PORT` on a node, and `PROXY_HTTP_PORT` on the proxy',
  ),
  row('heartbeat-interval', 'set `HEARTBEAT`, with a unit'),
  row('election-timeout', 'set `ELECTION_TIMEOUT`, with a unit'),
  row('snapshot-count', 'set `SNAPSHOT_ENTRIES`'),
  row('snapshot-catchup-entries', 'the log keeps a tenth of `SNAPSHOT_ENTRIES`'),
  row('quota-backend-bytes', 'set `MAX_DATA_BYTES`'),
  row('max-request-bytes', 'set `MAX_REQUEST_BYTES`'),
  row('max-txn-ops', 'set `MAX_TXN_OPS`'),
  row(
    'auto-compaction-retention auto-compaction-mode',
    'set `HISTORY_REVISIONS` or `HISTORY_BYTES`',
  ),
  row('watch-progress-notify-interval', 'set `WATCH_PROGRESS_INTERVAL` on the proxy'),
  row('auth-token-ttl', 'set `LOGIN_TIMEOUT`'),
  row('cors', 'set `CORS` on the proxy'),
  row('host-whitelist', 'set `API_HOSTS` and `DASHBOARD_HOSTS` on the proxy'),
  row('cert-file key-file trusted-ca-file', 'set `CERT_FILE`, `KEY_FILE` and `TRUSTED_CA_FILE`'),
  row(
    'client-cert-auth client-cert-allowed-hostname client-crl-file',
    'set `CLIENT_CERT_AUTH`, `CLIENT_CERT_ALLOWED_HOSTNAME` and `CLIENT_CRL_FILE`',
  ),
  row(
    'peer-cert-file peer-key-file peer-trusted-ca-file peer-crl-file',
    'set `PEER_CERT_FILE`, `PEER_KEY_FILE`, `PEER_TRUSTED_CA_FILE` and `PEER_CRL_FILE`, also on the proxy',
  ),
  row(
    'peer-client-cert-file peer-client-key-file',
    'set `PEER_CLIENT_CERT_FILE` and `PEER_CLIENT_KEY_FILE`',
  ),
  row(
    'peer-client-cert-auth peer-cert-allowed-cn peer-cert-allowed-hostname peer-skip-client-san-verification',
    'peers always present a certificate; list their names in `PEER_CERT_ALLOWED_CN` or `PEER_CERT_ALLOWED_HOSTNAME`',
  ),
  row(
    'tls-min-version tls-max-version cipher-suites',
    'set `TLS_MIN_VERSION` and `CIPHER_SUITES`; TLS 1.3 is always allowed',
  ),
  row(
    'client-cert-file client-key-file',
    'the gateway needs no certificate of its own; remove the flag',
  ),
  row('auto-tls peer-auto-tls self-signed-cert-validity', 'run `relevo certs`, and set `TLS_DIR`'),
  row('log-level debug log-package-levels', 'set `LOG_LEVEL`'),
  row('log-format logger', 'set `LOG_FORMAT`'),
  row(
    'log-outputs enable-log-rotation log-rotation-config-json',
    'the log goes to the standard output',
  ),
  row('force-new-cluster', 'run `relevo recover`'),
  row('auth-token', 'a login is always valid on every node; remove the flag'),
  row(
    'pre-vote strict-reconfig-check enable-grpc-gateway corrupt-check-time compact-hash-check-time initial-corrupt-check',
    'this is always on',
  ),
  row('enable-v2* v2-deprecation proxy*', 'there is only the API of version 3'),
  row('unsafe-no-fsync', 'every write is synced'),
  row(
    'backend-* compaction-* bootstrap-defrag-threshold-megabytes max-snapshots max-wals max-learners max-concurrent-streams ' +
      'memory-mlock grpc-keepalive-* raft-* socket-reuse-* initial-election-tick-advance enable-lease-checkpoint feature-gates ' +
      'downgrade-check-time warning-* bcrypt-cost enable-pprof enable-distributed-tracing distributed-tracing-*',
    'there is no such setting; remove it',
  ),
];

const VARIABLE_PREFIX = 'ETCD_';

/** Returns the advice for a flag such as `--name`, without a full stop, or null if etcd has no such flag. */
export function adviceForFlag(flag: string): string | null {
  const name = flag.replace(/^--?(?:experimental-)?/, '');
  const matches = (each: string): boolean =>
    each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : name === each;
  const found = ETCD_FLAGS.find(({ flags }) => flags.some(matches));
  return found === undefined
    ? null
    : `this is a setting of etcd; in Relevo, ${found.advice.replaceAll('`', '')}`;
}

/** Returns the advice for a variable such as `ETCD_NAME`, or null if etcd does not read it either (`ETCD_VERSION`). */
export function adviceForVariable(name: string): string | null {
  if (!name.startsWith(VARIABLE_PREFIX)) return null;
  return adviceForFlag(
    `--${name.slice(VARIABLE_PREFIX.length).toLowerCase().replaceAll('_', '-')}`,
  );
}

/** Returns a warning for each variable that etcd would read. The warning omits the value, which may be a secret. */
export function etcdVariableWarnings(environment: Environment): readonly string[] {
  return Object.keys(environment)
    .sort()
    .flatMap((name) => {
      const advice = adviceForVariable(name);
      return advice === null ? [] : [`${name} in the environment is ignored: ${advice}`];
    });
}
