/** A client's request without a result: it waits in the queue, or is in flight at a node. */
import { RequestKind, sizeOf, type Reply, type Request } from '../../../../core/session/frames.js';
import { IdMap } from '../../../../core/collections/id-map.js';
import { SessionOwner } from '../../../../core/session/open-sessions.js';
import type { OutgoingCall, OutgoingCalls } from '../../../../core/session/outgoing-calls.js';
import { ClientWrites } from './fair-share.js';
import type { RequestType } from './request-type.js';

/** A connection to a node that broke. */
export interface LostConnection {
  /** Of the node's process. */
  readonly incarnation: string | undefined;
  /** False until the same process reports its state again. */
  hasNodeSurvived: boolean;
}

/** A client's connection, and how much of its limits is in use. */
export class ClientLink {
  open = true;
  requests = 0;
  bytes = 0;
  readonly writes = new ClientWrites();
  readonly sessions: SessionOwner;
  /** Its reads by the client's id. The client may allow more messages for them, and cancel them. */
  readonly reads = new IdMap<PendingRequest>();
  watches = 0;
  /** Of its watches with long keys. */
  longWatchBytes = 0;

  constructor(
    readonly connection: number,
    /** Without an address, it shares no limit with others. */
    address = `connection ${connection}`,
  ) {
    this.sessions = new SessionOwner(address);
  }
}

/** The node at which a request is in flight. */
export interface AskedNode {
  readonly id: number;
  readonly calls: OutgoingCalls<PendingRequest>;
  /** The request is no longer in flight here. */
  end(pending: PendingRequest): void;
}

export class PendingRequest implements OutgoingCall {
  readonly bytes: number;
  readonly isWatch: boolean;
  /**
   * It goes to the leader, which answers it promptly. A login may wait there for long, so it counts neither for the share of
   * its client nor as a sign that the leader does not answer.
   */
  readonly isPromptWrite: boolean;
  /** When the router must check this request: at its deadline, or at the end of its time in the queue. */
  expires: number;
  /** Since when the node owes a reply: since the request, the last message, or the last grant; Infinity: it owes none. */
  askedAt = 0;
  /** When it was sent to this node. */
  sentAt = 0;
  /** Null while it waits. */
  node: AskedNode | null = null;
  /** Its id at that node. Each attempt has its own, so that replies to earlier ones are ignored. */
  id = 0;
  attempts = 0;
  /** The connections that broke while their node had not begun to answer, since its last message. Null: none. */
  losses: LostConnection[] | null = null;
  /** An earlier attempt may have been carried out: its answer was lost or was "unknown". */
  mayHaveHappened = false;
  /** How many more messages the client takes. It counts only if the client set a limit. */
  credit: number;
  /** The client has got a message, in this attempt or an earlier one. */
  begun = false;
  /** The node has sent a message in this attempt. Before that, it can't cancel the rest. */
  isServed = false;
  heldCredit = 0;
  /** The client has its result, or does not want it any more. */
  isSettled = false;
  counts = false;
  /** It is a watch, and this attempt goes to a node that has no leader to ask. */
  skipsLeader = false;
  position: Uint8Array | undefined;
  /** What a watch counts for `LONG_WATCHES_BYTES_MAX`. */
  longBytes = 0;

  /**
   * `request`: as the client sent it, with the client's own id. `order`: of arrival; requests that are sent again keep
   * it. `deadline`: when the client's timeout ends.
   */
  constructor(
    readonly client: ClientLink,
    readonly request: Request,
    readonly type: RequestType,
    readonly order: number,
    readonly arrived: number,
    readonly deadline: number,
  ) {
    this.bytes = sizeOf(request);
    this.position = request.position;
    this.isWatch = type === 'watch';
    this.isPromptWrite = type === 'write' && request.kind !== RequestKind.login;
    this.expires = deadline;
    this.credit = request.credit;
  }
}

/** The request as the node gets it, with the time that is left. A long answer continues after its last message. */
export function frameFor(pending: PendingRequest, now: number): Request {
  const { request, position, credit } = pending;
  return {
    id: 0,
    kind: request.kind,
    method: request.method,
    session: request.session,
    sequence: request.sequence,
    lowestAwaited: request.lowestAwaited,
    // A watch has no time limit.
    timeoutMs: pending.isWatch ? 0 : Math.max(1, Math.ceil(pending.deadline - now)),
    minRevision: pending.isWatch && !pending.skipsLeader ? 0 : request.minRevision,
    payload: request.payload,
    // 0 would mean: without a limit.
    credit: request.credit === 0 ? 0 : Math.max(1, credit),
    caller: request.caller,
    position,
    inProxySession: request.inProxySession,
  };
}

/** Whether the node can send something: it has not sent all the messages that the client takes. */
export function isOwed({ request, credit }: PendingRequest): boolean {
  return request.credit === 0 || credit > 0;
}

/** A node's reply with the client's id. */
export function readdressed(reply: Reply, id: number): Reply {
  return {
    id,
    outcome: reply.outcome,
    payload: reply.payload,
    code: reply.code,
    message: reply.message,
    session: reply.session,
    servedBy: reply.servedBy,
    linearizable: reply.linearizable,
    more: reply.more,
    leader: reply.leader,
    number: reply.number,
    position: reply.position,
    readGone: reply.readGone,
  };
}
