/**
 * The table of all errors that a client can get. Nodes, proxies and the library name an error by its code, which does
 * not change between releases. An error's row says whether a retry can help, and which gRPC status and text a client of
 * etcd's API gets.
 */

/** The gRPC status codes that the table uses. */
export const Status = {
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type Status = (typeof Status)[keyof typeof Status];

export interface ErrorRule {
  /**
   * With `refused`, the request can't succeed as it is. With `not-done`, nothing happened, and the client can retry. A
   * write that was already sent gets the same code with the outcome `unknown`.
   */
  readonly outcome: 'refused' | 'not-done';
  readonly status: Status;
  /**
   * etcd's text for this error. etcd's clients compare the text, so they get exactly this text. Null if etcd has no
   * such error.
   */
  readonly etcdText: string | null;
}

const ruleBuilder =
  <Outcome extends ErrorRule['outcome']>(outcome: Outcome) =>
  (status: keyof typeof Status, text?: string) => ({
    outcome,
    status: Status[status],
    etcdText: text === undefined ? null : `etcdserver: ${text}`,
  });
const refused = ruleBuilder('refused');
const notDone = ruleBuilder('not-done');

export const ERRORS = {
  // Routing and connections.
  'no-leader': notDone('unavailable', 'request timed out'),
  /**
   * There is no leader, and the call must not wait for a leader: the call has the metadata `hasleader`, or is a
   * keep-alive.
   */
  'leader-required': notDone('unavailable', 'no leader'),
  /** The proxy is cut off from the cluster, so it ends other streams and logins. */
  'cut-off': notDone('unavailable'),
  'not-leader': notDone('unavailable', 'request timed out'),
  'no-follower': notDone('unavailable', 'request timed out'),
  'leader-changed': notDone('unavailable', 'request timed out'),
  'connection-lost': notDone('unavailable', 'request timed out'),
  timeout: notDone('unavailable', 'request timed out'),
  stopping: notDone('unavailable', 'server stopped'),
  /** The client was closed. */
  closed: notDone('unavailable', 'server stopped'),
  cancelled: notDone('cancelled'),
  /** The request was in flight at two nodes when they crashed, so the request may have caused the crashes. */
  'nodes-failed': notDone('aborted'),
  internal: notDone('internal'),
  /** The JSON gateway has no such path. */
  'path-not-found': refused('notFound'),
  /** The nodes belong to two clusters, and the proxy serves neither until an operator ends one of the clusters. */
  'two-clusters': notDone('unavailable'),
  'wrong-cluster': refused('failedPrecondition'),
  /**
   * A watch or a long range can't continue, because the cluster no longer has the history in which the request began.
   */
  'cluster-replaced': refused('failedPrecondition'),
  /** The cluster has gone back in time, and the proxy serves no keys until it is restarted. */
  'writes-lost': refused('failedPrecondition'),
  /** An operator has closed the cluster for writes. A read gets this error if it would see a due key. */
  'read-only': notDone('unavailable'),

  // Limits.
  overloaded: notDone('resourceExhausted', 'too many requests'),
  'too-many-sessions': notDone('resourceExhausted', 'too many requests'),
  'disk-full': notDone('resourceExhausted', 'mvcc: database space exceeded'),
  'no-space': refused('resourceExhausted', 'mvcc: database space exceeded'),
  /** The node has no memory for this download of a snapshot. */
  'snapshot-memory': refused('resourceExhausted'),
  'too-large': refused('invalidArgument', 'request is too large'),
  'too-many-operations': refused('invalidArgument', 'too many operations in txn request'),
  /** The response to a read exceeds its limit. */
  'response-too-large': refused('resourceExhausted'),

  // The form of the request.
  /** The bytes are not a message of this method. gRPC itself reports that as INTERNAL. */
  malformed: refused('internal'),
  invalid: refused('invalidArgument'),
  /** This server does not have the method, or the kind of request. */
  unimplemented: refused('unimplemented'),
  'empty-key': refused('invalidArgument', 'key is not provided'),
  'value-provided': refused('invalidArgument', 'value is provided'),
  'lease-provided': refused('invalidArgument', 'lease is provided'),
  'invalid-sort-option': refused('invalidArgument', 'invalid sort option'),
  'duplicate-key': refused('invalidArgument', 'duplicate key given in txn request'),

  // Sessions.
  'session-expired': refused('failedPrecondition'),
  'session-full': refused('resourceExhausted', 'too many requests'),
  /** The session no longer stores the result of this retried write. */
  'answer-forgotten': refused('unknown'),
  /** The user lacks the permission for a retried write, so the stored result is not revealed. */
  'answer-withheld': refused('unknown'),

  // Keys and leases.
  'key-not-found': refused('invalidArgument', 'key not found'),
  'revision-compacted': refused('outOfRange', 'mvcc: required revision has been compacted'),
  'revision-in-future': refused('outOfRange', 'mvcc: required revision is a future revision'),
  'lease-not-found': refused('notFound', 'requested lease not found'),
  'lease-exists': refused('failedPrecondition', 'lease already exists'),
  'lease-ttl-too-large': refused('outOfRange', 'too large lease TTL'),
  /** The value of the key does not suit the write: a counter is no whole number, or would overflow. */
  'wrong-value': refused('failedPrecondition'),

  // Watch streams, locks and elections of the proxy. Their texts have no prefix in etcd.
  /** The client must open its watch stream again. */
  'watch-interrupted': notDone('unavailable'),
  /** The key of a waiting candidate is gone, usually with its lease. */
  'candidate-expired': refused('unknown'),
  /** The key of a new candidate exists, and belongs to somebody else. */
  'key-in-use': refused('unknown'),
  'not-elected': refused('unknown'),
  'nobody-elected': refused('unknown'),
  'leader-not-given': refused('unknown'),

  // Members.
  'member-not-found': refused('notFound', 'member not found'),
  'bad-member-urls': refused('invalidArgument', 'given member URLs are invalid'),
  'peer-url-exists': refused('failedPrecondition', 'Peer URLs already exists'),
  'too-many-learners': refused('failedPrecondition', 'too many learner members in cluster'),
  'not-a-learner': refused('failedPrecondition', 'can only promote a learner member'),
  'learner-not-ready': refused(
    'failedPrecondition',
    'can only promote a learner member which is in sync with leader',
  ),
  'only-voter': refused('unknown', 're-configuration failed due to not enough started members'),
  /** Too few voters would answer after the change. */
  'no-quorum-left': refused('failedPrecondition', 'unhealthy cluster'),
  'not-changed': refused('failedPrecondition'),
  /** The leader has given up a transfer. */
  'not-handed-over': refused('failedPrecondition'),
  /** The term of a transfer has ended, but its target does not lead. */
  'other-leader': refused('failedPrecondition', 'not leader'),
  /** The alarm CORRUPT is active. */
  corrupt: refused('dataLoss', 'corrupt cluster'),
  'bad-downgrade-format': refused('invalidArgument', 'wrong downgrade target version format'),
  'bad-downgrade-target': refused('invalidArgument', 'invalid downgrade target version'),
  'bad-transferee': refused('failedPrecondition', 'bad leader transferee'),

  // Users and roles.
  /** The request has no login. */
  'not-authenticated': refused('invalidArgument', 'user name is empty'),
  'login-expired': refused('unauthenticated', 'invalid auth token'),
  'login-failed': refused('invalidArgument', 'authentication failed, invalid user ID or password'),
  'password-too-long': {
    ...refused('unknown'),
    etcdText: 'bcrypt: password length exceeds 72 bytes',
  },
  'permission-denied': refused('permissionDenied', 'permission denied'),
  'auth-disabled': refused('failedPrecondition', 'authentication is not enabled'),
  'no-root-user': refused('failedPrecondition', 'root user does not exist'),
  'no-root-role': refused('failedPrecondition', 'root user does not have root role'),
  'invalid-auth-change': refused('invalidArgument', 'invalid auth management'),
  'user-is-empty': refused('invalidArgument', 'user name is empty'),
  'role-is-empty': refused('invalidArgument', 'role name is empty'),
  'user-exists': refused('failedPrecondition', 'user name already exists'),
  'user-not-found': refused('failedPrecondition', 'user name not found'),
  'role-exists': refused('failedPrecondition', 'role name already exists'),
  'role-not-found': refused('failedPrecondition', 'role name not found'),
  'role-not-granted': refused('failedPrecondition', 'role is not granted to the user'),
  'permission-not-given': refused('invalidArgument', 'permission not given'),
  'permission-not-granted': refused('failedPrecondition', 'permission is not granted to the role'),
} as const satisfies Record<string, ErrorRule>;

export const CLUSTER_REPLACED =
  'the cluster was wiped or restored, and no longer has the history that this request began in; read the keys again';

export const KEY_IN_USE =
  'the key NAME/LEASE of this candidate exists already; give the lock or the election a name that no other key begins with';

export type ErrorCode = keyof typeof ERRORS;

/** The codes with the outcome `refused`. The state machine returns only these. */
export type RefusalCode = {
  [Code in ErrorCode]: (typeof ERRORS)[Code]['outcome'] extends 'refused' ? Code : never;
}[ErrorCode];

/** Returns the row of an error, or undefined if this release does not know the code. */
export function errorRule(code: string): ErrorRule | undefined {
  return Object.hasOwn(ERRORS, code) ? ERRORS[code as ErrorCode] : undefined;
}

export const isRefusalCode = (code: string): code is RefusalCode =>
  errorRule(code)?.outcome === 'refused';

/** Whether the stored result of a retried write is unavailable. The write may have been applied or not. */
export const isAnswerMissing = (code: string): boolean =>
  code === 'answer-forgotten' || code === 'answer-withheld';
