/**
 * What the router remembers about a request until it has a result. A pending request waits in the election queue, is in
 * flight at one node, or has a reply that waits for the leader (parallel-reads.ts). Each time it is sent to a node is
 * one *attempt*.
 *
 * A watch or a long range is a stream: its node sends several messages before the result. The client controls the flow
 * with *credit*, the number of messages that it will take. Times are milliseconds on the router's clock.
 */
import {
  copyRequest,
  RequestKind,
  countedRequestBytes,
  type ReadEvidence,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import type { HeapEntry } from '#core/collections/heap.js';
import type { Reservation } from '#core/memory/client-memory.js';
import { IdMap } from '#core/collections/id-map.js';
import { ConnectionSessions } from '#core/admission/open-sessions.js';
import {
  loadPosition,
  storePosition,
  type StoredPosition,
  type OutgoingCall,
  type OutgoingCalls,
} from '#core/envelope/outgoing-calls.js';
import { checkSameMembers } from '#core/invariants/checks.js';
import { nameOfClient, type RouterClient } from '../types.js';
import type { RequestType } from './request-type.js';

/** A connection to a node that broke. */
export interface LostConnection {
  /** Identifies the node's process. It changes with each restart. */
  readonly incarnation: string | undefined;
  /** This becomes true when the same process reports its state again. */
  hasNodeSurvived: boolean;
}

/** The leader's half of some parallel reads. Only parallel-reads.ts changes it. */
export interface LeaderPing {
  readonly node: number;
  readonly id: number;
  readonly sentAt: number;
  /** The leader's `pingRoundTripMs` at that time. */
  readonly expectedMs: number;
  /** False during the event that created the ping. */
  hasLeft: boolean;
  /** The number of reads that share the ping. */
  reads: number;
  /** When the replies of followers stop waiting for the answer. It is Infinity while no reply waits. */
  dueAt: number;
  /** `none`: the leader is late or lost, or could give no evidence. */
  answer: ReadEvidence | 'awaited' | 'none';
}

/** A client's connection. */
export class ClientLink {
  readonly #sessions: ConnectionSessions;
  /** Its requests and watches by the id that the client chose, so that it can give them credit or cancel them. */
  readonly calls = new IdMap<PendingRequest>();

  constructor(
    readonly connection: RouterClient,
    /**
     * Connections from one IP address share a limit for sessions. By default, a connection shares the limit with no
     * other connection.
     */
    readonly address = `connection ${nameOfClient(connection)}`,
  ) {
    this.#sessions = new ConnectionSessions(address);
  }

  /**
   * The sessions toward whose limit this request counts. The API has many callers, so only their addresses have a
   * limit.
   */
  sessionsOf({ kind, caller }: Request): ConnectionSessions {
    const isOwn = this.connection.kind !== 'api' || kind !== RequestKind.openSession;
    return isOwn ? this.#sessions : new ConnectionSessions(caller?.address ?? this.address);
  }

  /** The sessions that this connection has opened for itself. */
  get sessions(): ConnectionSessions {
    return this.#sessions;
  }

  checkInvariants(): void {
    const openings = this.calls
      .values()
      .filter(
        ({ request, sessions }) =>
          request.kind === RequestKind.openSession && sessions === this.#sessions,
      );
    const ids = openings.map(({ request }) => request.id);
    checkSameMembers('each placeholder has its request', this.#sessions.placeholders.keys(), ids);
  }
}

/** The node at which a request is in flight. */
export interface AssignedNode {
  readonly id: number;
  readonly calls: OutgoingCalls<PendingRequest>;
  /** Abandons the attempt before its result. It cancels a stream, or a request that may wait long. */
  withdraw(pending: PendingRequest): void;
}

export class PendingRequest implements OutgoingCall {
  readonly bytes: number;
  readonly isWatch: boolean;
  readonly sessions: ConnectionSessions;
  /** A login is routed as a write, but its password check is slow. So stall detection ignores it. */
  readonly isNonLoginWrite: boolean;
  /** When the request times out: at its deadline, or at the end of its time in the queue. */
  expiresAt: number;
  /** When the wait for the node's next message began. It is Infinity for a running watch, which may stay silent. */
  waitingSince = 0;
  /** When the current attempt was sent. */
  sentAt = 0;
  /** The newest revision that the proxy knew to be committed then (lost-writes.ts). */
  committedRevision = 0;
  /** The id of the node whose answer was older than that, or null. Only other nodes get the next attempts. */
  tooOldAt: number | null = null;
  /** The node of the current attempt. It is null while the request waits in the proxy. */
  node: AssignedNode | null = null;
  /** The id of the current attempt. Each attempt has its own id, so that replies to earlier attempts are ignored. */
  id = 0;
  attempts = 0;
  /**
   * The connections that broke during the request's attempts since its last message (lost-attempts.ts), or null if none
   * did.
   */
  losses: LostConnection[] | null = null;
  /** True if an earlier attempt may have been applied: its reply was lost or was "unknown". */
  mayHaveHappened = false;
  /** How many more messages the client takes. It is ignored if `request.credit` is 0 (unlimited). */
  credit: number;
  /** True if the client has got a message, in this attempt or an earlier one. */
  begun = false;
  /**
   * True if the node has sent a message in this attempt. Before that, the node would ignore credit and cancellation.
   */
  isServed = false;
  /** Credit that `OutgoingCalls` holds back until `isServed`. */
  heldCredit = 0;
  /** True if the client has its result, or does not want it any more. */
  isSettled = false;
  /** Whether `OutgoingCalls` counts the request toward the limits of its node. */
  isUnanswered = false;
  /** Whether this attempt of a watch begins without ReadIndex, because the cluster has no leader. */
  skipsLeader = false;
  /** The stale read that `request` repeats as a linearizable one while there is a leader (monotonic-reads.ts). */
  staleRequest: Request | null = null;
  /** The ping that can confirm the current attempt, or null if that is no parallel read. */
  ping: LeaderPing | null = null;
  /** True while a message of the current attempt waits for that ping, and the attempt is still open at its node. */
  isHeld = false;
  /** The place after the last message of a stream, from which any node can resume it. */
  position: StoredPosition;
  /** The memory of a watch in the pool of the clients. The ports count the memory of all other requests. */
  memory: Reservation | null = null;
  /** Its place in the election queue, or null if it does not wait there. */
  queueEntry: HeapEntry<PendingRequest> | null = null;

  /**
   * `request` is what the client has sent, with the client's own id. `order` numbers the requests by their arrival, and
   * stays the same in a retry. `deadline` is the end of the client's timeout. `knownRevision` is the newest revision
   * that the proxy had seen when the request arrived.
   */
  constructor(
    readonly client: ClientLink,
    public request: Request,
    public type: RequestType,
    readonly order: number,
    readonly arrivedAt: number,
    readonly deadline: number,
    readonly knownRevision = 0,
  ) {
    this.bytes = countedRequestBytes(request);
    this.sessions = client.sessionsOf(request);
    this.position = storePosition(request.position);
    this.isWatch = type === 'watch';
    this.isNonLoginWrite = type === 'write' && request.kind !== RequestKind.login;
    this.expiresAt = deadline;
    this.credit = request.credit;
  }

  /** Changes the consistency of a read that is not in the queue. Its attempts so far do not count as failed. */
  replaceRead(type: 'read' | 'stale', request: Request): void {
    this.type = type;
    this.request = request;
    this.attempts = 0;
  }

  /** Copies the bytes of the request. They are views, and would keep the whole buffer in which they arrived. */
  detach(): void {
    this.request = copyRequest(this.request);
  }
}

/** Builds the request for the next attempt, with the time that is left. A stream resumes after its last message. */
export function createFrame(pending: PendingRequest, now: number): Request {
  const { request, position, credit } = pending;
  return {
    // `OutgoingCalls.start` assigns the id.
    id: 0,
    kind: request.kind,
    method: request.method,
    session: request.session,
    sequence: request.sequence,
    lowestAwaited: request.lowestAwaited,
    // A timeout of 0 stands for none here, because a watch has no time limit.
    timeoutMs: pending.isWatch ? 0 : Math.max(1, Math.ceil(pending.deadline - now)),
    // A minimum revision makes a watch skip ReadIndex. That is wanted only without a leader, so otherwise send 0.
    minRevision: pending.isWatch && !pending.skipsLeader ? 0 : request.minRevision,
    payload: request.payload,
    // On the wire, a credit of 0 means that there is no limit.
    credit: request.credit === 0 ? 0 : Math.max(1, credit),
    caller: request.caller,
    position: loadPosition(position),
    inProxySession: request.inProxySession,
    takesEvidence: pending.ping === null ? undefined : true,
  };
}

/** Whether flow control allows the node to send another message. */
export function hasCredit({ request, credit }: PendingRequest): boolean {
  return request.credit === 0 || credit > 0;
}

/** Copies a node's reply, and gives the copy the id that the client chose. */
export function copyWithId(reply: Reply, id: number): Reply {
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
    pairsOmitted: reply.pairsOmitted,
  };
}
