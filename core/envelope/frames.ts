/**
 * The frames of the envelope protocol between clients, proxies and nodes. A `Request` opens a call. The call gets any
 * number of streamed messages (`Reply` with `more`), and then exactly one result. A put gets only the result. The
 * frames have the shape of the types that are generated from relevo/v1/envelope.proto, so they need no conversion.
 *
 * A server also sends a `Welcome` at the start of a connection, and a node sends its `NodeState` to the proxies.
 */
import type { ErrorCode } from '../api/errors.js';
import type { CertificateWarning } from '../diagnostics/certificate-expiry.js';

export type { ErrorCode };

// The enums in this file are copies from envelope.proto. The generated enums import a package, which core/ must not do.

export const RequestKind = {
  write: 1,
  /** A linearizable read. */
  read: 2,
  staleRead: 3,
  openSession: 4,
  /** Keeps a session open. The keep-alive of a lease is a `leaderRead`. */
  keepAlive: 5,
  closeSession: 6,
  /** Flow control: gives an open call more `credit`. It has nothing to do with the grant of a lease. */
  grant: 7,
  cancel: 8,
  /** Only the leader can answer it, but it does not go through the log. */
  leaderRead: 9,
  watch: 10,
  login: 11,
  ping: 12,
} as const;
export type RequestKind = number;

export const Outcome = {
  ok: 1,
  /** The request was not carried out, and will not be. The caller can retry it. */
  notDone: 2,
  /** The request is invalid or not allowed. A retry does not help. */
  refused: 3,
  /** The request may have been carried out. A retry with the same session and sequence number is safe. */
  unknown: 4,
} as const;
export type Outcome = number;

/** The sender of a request (envelope.proto, Caller). A missing field is undefined, never an empty string. */
export interface Caller {
  /** The token of a login, or undefined if nobody is logged in. */
  readonly token?: string | undefined;
  /** The IP address of the client, or undefined if a server sends the request for itself. */
  readonly address?: string | undefined;
  /** The name in the client's certificate, or undefined if the client has no certificate. */
  readonly certificate?: string | undefined;
  /**
   * Identifies the client's connection within this process, for its turns in the fair queue. This field is never sent.
   */
  readonly connection?: string | undefined;
}

export const ANONYMOUS: Caller = Object.freeze({});

export function isSameCaller(one: Caller = ANONYMOUS, other: Caller = ANONYMOUS): boolean {
  return (
    one === other ||
    (one.token === other.token &&
      one.address === other.address &&
      one.certificate === other.certificate)
  );
}

/**
 * A request on an envelope stream. `payload` is the client's bytes. The other fields are its envelope,
 * and are never read from the payload. envelope.proto describes each field.
 */
export interface Request {
  id: number;
  kind: RequestKind;
  /** The number of the method whose request `payload` is (core/api/methods.ts), or 0 if there is no payload. */
  method: number;
  session: number;
  sequence: number;
  /** The lowest sequence number of a write whose answer the client still needs. */
  lowestAwaited: number;
  timeoutMs: number;
  minRevision: number;
  payload: Uint8Array;
  /** Flow control: how many messages may come until a `grant` allows more. 0 opens a call without a limit. */
  credit: number;
  caller?: Caller | undefined;
  /** True if the caller is the same as in the previous request. Only the codec sets this, in its own copy. */
  sameCaller?: boolean | undefined;
  /** The resume token of the last message that the client got, or undefined if the client got no message. */
  position?: Uint8Array | undefined;
  /** True if the proxy opens or uses a session of its own. */
  inProxySession?: boolean | undefined;
  /** True for the read and the ping of a parallel read (services/proxy/requests/parallel-reads.ts). */
  takesEvidence?: boolean | undefined;
}

/** One message of a call, or its result. envelope.proto describes each field. */
export interface Reply {
  id: number;
  outcome: Outcome;
  payload: Uint8Array;
  code: string;
  message: string;
  session: number;
  servedBy: number;
  linearizable: boolean;
  more: boolean;
  leader: number;
  /** How many messages of the call came before this reply. For a watch, this number is at most 1. */
  number: number;
  /** A resume token: with it, any node can continue the call after this message. */
  position: Uint8Array;
  /**
   * True if `payload` and `position` are the same as in the previous reply. Only the codec sets this, in its own copy.
   */
  sameData?: boolean | undefined;
  /**
   * True if the request succeeded, but `payload` omits the key-value pairs that it read (core/api/omitted-pairs.ts).
   */
  pairsOmitted?: boolean | undefined;
  /** A read with evidence may be stale, until the proxy has compared it with the evidence of the leader. */
  evidence?: ReadEvidence | undefined;
}

/** The state of a node at the moment of its reply. envelope.proto describes each field. */
export interface ReadEvidence {
  node: number;
  origin: number;
  term: number;
  index: number;
  voters: number[];
  timeMs?: number | undefined;
  deadlineMs?: number | undefined;
}

// Creating requests and replies.

export const NO_BYTES = new Uint8Array(0);

// The next two functions list all fields in the order of envelope.proto. V8 then gives created and decoded frames the
// same hidden class, which makes reading and copying them faster.

/** A reply with the given outcome and default values. The caller sets the other fields. */
export function emptyReply(id: number, outcome: Outcome): Reply {
  return {
    id,
    outcome,
    code: '',
    message: '',
    session: 0,
    servedBy: 0,
    linearizable: false,
    more: false,
    leader: 0,
    number: 0,
    position: NO_BYTES,
    sameData: undefined,
    pairsOmitted: undefined,
    evidence: undefined,
    payload: NO_BYTES,
  };
}

/** A request with the given kind and default values. The caller sets the other fields. */
export function emptyRequest(id: number, kind: RequestKind): Request {
  return {
    id,
    kind,
    method: 0,
    session: 0,
    sequence: 0,
    lowestAwaited: 0,
    timeoutMs: 0,
    minRevision: 0,
    payload: NO_BYTES,
    credit: 0,
    caller: undefined,
    sameCaller: undefined,
    position: undefined,
    inProxySession: undefined,
    takesEvidence: undefined,
  };
}

/** The reply to a request that did not succeed. `outcome` is any `Outcome` but `ok`. */
export function failure(id: number, outcome: number, code: ErrorCode, message: string): Reply {
  const reply = emptyReply(id, outcome);
  reply.code = code;
  reply.message = message;
  return reply;
}

/** The bytes of a decoded request are views, and keep its whole message in memory. The copy has its own bytes. */
export function copyRequest(request: Request): Request {
  const { payload, position } = request;
  return {
    ...request,
    payload: new Uint8Array(payload),
    position: position && new Uint8Array(position),
  };
}

// What a server says about itself.

/** The answer to the first frame of a connection, with the limits of the server (envelope.proto, Welcome). */
export interface Welcome {
  protocol: number;
  clusterId: string;
  name: string;
  nodeId: number;
  requestsMax: number;
  bytesMax: number;
  sessionTimeoutMs: number;
  release: string;
  requestBytesMax?: number | undefined;
  hasLocalSessions?: boolean | undefined;
  origin?: number | undefined;
  nodes?: string | undefined;
  incarnation?: string | undefined;
}

/** A node sends its state to the proxies at least this often, in ms. */
export const STATE_INTERVAL_MS = 100;

export const NodeRole = {
  follower: 1,
  preCandidate: 2,
  candidate: 3,
  leader: 4,
  learner: 5,
} as const;
export type NodeRole = number;

/** The status of a node (envelope.proto, NodeState). */
export interface NodeState {
  nodeId: number;
  name: string;
  role: NodeRole;
  term: number;
  leader: number;
  lastIndex: number;
  commitIndex: number;
  appliedIndex: number;
  snapshotIndex: number;
  revision: number;
  /** A code such as `disk-full`. It is empty if the node is healthy. */
  problem: string;
  problemText: string;
  incarnation: string;
  address: string;
  dataDirectory: string;
  processId: number;
  voters: number;
  /** The members as in NODES, ascending by id. A member without a known address is missing. */
  members: string;
  /** The ids of those missing members, separated by commas. Absent if there is none. */
  membersWithoutAddress?: string | undefined;
  release: string;
  dataBytes: number;
  /** The limit for `dataBytes`, or 0 if there is none yet. */
  dataLimitBytes: number;
  /** Whether requests need a user. It is absent while the node does not know that yet. */
  authEnabled?: boolean | undefined;
  /**
   * Describes how the state of the node differs from the state of another node. The field is absent if the states
   * agree.
   */
  stateDifference?: string | undefined;
  /** Present while the node cannot connect to some of its peers. The process adds this field, not the replica. */
  connectionProblems?: ConnectionProblems | undefined;
  /** Present while a certificate of the node is near its end, or has expired. The process adds this field too. */
  certificateWarning?: CertificateWarning | undefined;
  /** The wall clock when the process sent this state, in ms since 1970. */
  clockMs?: number | undefined;
  /**
   * Identifies the history of the data, to tell a wiped cluster from the earlier cluster. The value is 0 until the
   * origin is known.
   */
  origin?: number | undefined;
  /** True if this leader, or a slow line to a follower, limits the rate of writes. Then a long wait is no failure. */
  isThrottling?: boolean | undefined;
  isReadOnly?: boolean | undefined;
  /** The number of leases that clients have granted, if they take a quarter of the quota or more. */
  fillingLeases?: number | undefined;
  /** The part of `dataBytes` that compactions can free. */
  historyBytes?: number | undefined;
  /**
   * The time of the oldest readable revision, since 1970. Absent if that revision has no time, or nothing is compacted.
   */
  historyStartMs?: number | undefined;
  /** The number of keys. */
  keys?: number | undefined;
  /** The time of the newest write in the history, in ms since 1970. Absent if there is none. */
  lastWriteMs?: number | undefined;
  /** How long an election may take. */
  electionTimeoutMs?: number | undefined;
  /** How long the node waits for a silent leader. Members of etcd do not report this timeout. */
  timeout?: LeaderTimeout | undefined;
}

/** How long a node waits for a silent leader, and why (status.proto). */
export interface LeaderTimeout {
  ms: number;
  /** The shortest election timeout with fixed timers, or 0 if the timeout adapts. */
  fixedMsMin: number;
  heartbeatMs: number;
  roundTripUs: number;
  longestDelayMs: number;
  wrongSuspicions: number;
}

/** Why a process cannot connect to nodes. Without `isMisconfigured`, the node may simply not have started yet. */
export interface ConnectionProblems {
  problems: { node: number; text: string; isMisconfigured: boolean }[];
}

// Limits on the requests in flight.

/**
 * A session may have this many sequence numbers from its oldest unanswered write on. The nodes keep the answers to
 * these writes.
 */
export const UNANSWERED_WRITES_MAX = 4096;

/** The bytes of a request that its client chooses. These bytes count for the limits on requests in flight. */
export function countedRequestBytes({
  payload,
  caller,
  position,
}: Pick<Request, 'payload' | 'caller' | 'position'>): number {
  return payload.length + (caller?.token?.length ?? 0) + (position?.length ?? 0);
}

/** `grant` and `cancel` only control another call, and get no reply of their own. */
export function awaitsReply(kind: RequestKind): boolean {
  return kind !== RequestKind.grant && kind !== RequestKind.cancel;
}

/** Whether the request counts for the limit `Welcome.requestsMax`. */
export function countsTowardRequestsMax(kind: RequestKind): boolean {
  return awaitsReply(kind) && kind !== RequestKind.ping;
}
