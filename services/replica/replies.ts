/**
 * Builds the replies of a node, and collects the replies of one event, so that each connection gets its replies in one
 * batch. The handlers of reads, writes and forwarded requests share one instance, which `RequestHandler` empties after
 * each event. The last reply of a request frees the memory of that request.
 *
 * A failed request has one of three outcomes: `refused` (a retry would fail too), `notDone` (a retry is safe), or
 * `unknown`.
 */
import { isAnswerMissing } from '#core/api/errors.js';
import {
  BYTES_OF_UNIT,
  encodeResponse,
  unitsOf,
  withoutPairs,
  type Applied,
  type ClusterContext,
  type Command,
  type DatabasePart,
  type Operation,
  type OperationResult,
  type Range,
  type RangeResult,
  type Txn,
  type TxnPart,
  type WriteOperation,
  type WriteResult,
} from '#core/kv/index.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { encode } from '#core/protobuf/index.js';
import {
  emptyReply,
  NO_BYTES,
  Outcome,
  type ReadEvidence,
  type Reply,
  type ErrorCode,
  failure,
} from '#core/envelope/frames.js';
import { SnapshotResponse } from '#proto/generated/messages.js';
import { type ConnectionId, type Ports, forwarderOf } from './ports.js';
import { RequestEvents } from './request-events.js';
import { OpenRequests, type Requester } from './open-requests.js';

/**
 * A response up to this size is always sent at once. The limit of requests in flight bounds the total size of such
 * responses.
 */
export const SMALL_BYTES_MAX = 4 * 1024;
/** A connection may leave this fraction of the pool for clients unread, up to a size that keeps any network busy. */
const UNREAD_FRACTION = 1 / 32;
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/**
 * While the unread bytes of a connection exceed this multiple of `unreadBytesMax`, large responses omit their key-value
 * pairs.
 */
const SLOW_READER_FACTOR = 4;

/** The source of a write. The session and the sequence number are 0 if the write has no session. */
export interface WriteSource extends Requester {
  readonly session: number;
  readonly sequence: number;
}

interface Reader extends Requester {
  readonly linearizable: boolean;
}

interface AnswerPart {
  readonly result: RangeResult;
  /** The number of parts before this one. */
  readonly number: number;
  /** False for the last part. */
  readonly more: boolean;
  /** The encoded position from which another node can resume. Empty if no other node can resume. */
  readonly position: Uint8Array;
}

export class Replies {
  /** The requests that still need their last reply. */
  readonly open: OpenRequests;
  /** A connection with more unread bytes gets no further large answer, and no message of a watch. */
  readonly unreadBytesMax: number;
  readonly events: RequestEvents;
  readonly #nodeId: number;
  readonly #ports: Pick<Ports, 'report' | 'network'>;
  readonly #describeMembers: ClusterContext['describe'];
  #byConnection = new Map<ConnectionId, Reply[]>();
  #units = 0;

  constructor(
    nodeId: number,
    ports: Pick<Ports, 'report' | 'network' | 'clientMemory'>,
    describeMembers: ClusterContext['describe'] = () => [],
  ) {
    const { clientMemory = new ClientMemory(Infinity) } = ports;
    this.open = new OpenRequests(clientMemory);
    this.unreadBytesMax = Math.min(UNREAD_BYTES_MAX, clientMemory.bytesMax * UNREAD_FRACTION);
    this.#nodeId = nodeId;
    this.#ports = ports;
    this.#describeMembers = describeMembers;
    this.events = new RequestEvents(ports);
  }

  get isEmpty(): boolean {
    return this.#byConnection.size === 0;
  }

  /** The work that the collected replies took, in units (`core/kv/work.ts`). */
  get units(): number {
    return this.#units;
  }

  /** Adds the reply to a command that was applied. */
  applied(to: Requester, command: Command, applied: Applied): void {
    switch (applied.kind) {
      case 'refused':
        this.refused(to, applied);
        return;
      case 'session-opened':
        this.#succeed(to).session = applied.session;
        return;
      case 'done':
      case 'logged-in':
        this.done(to);
        return;
      default:
        if (command.kind === 'write') this.#addWriteResult(to, command.operation, applied);
        else this.done(to);
    }
  }

  response(to: Requester, payload: Uint8Array, linearizable: boolean): Reply {
    const reply = this.#succeed(to);
    reply.payload = payload;
    reply.linearizable = linearizable;
    this.#units += 1 + unitsOf(payload.length);
    return reply;
  }

  /** Adds the reply to a read in one message. With `evidence`, only the proxy can tell whether it is linearizable. */
  read(to: Reader, operation: Operation, result: OperationResult, evidence?: ReadEvidence): void {
    const linearizable = to.linearizable && evidence === undefined;
    const reply =
      operation.kind === 'range' && result.kind === 'range'
        ? this.response(to, encodeResponse(operation, result), linearizable)
        : this.#addResult(to, operation, result, linearizable);
    reply.evidence = evidence;
  }

  /** Adds one part of a long answer. */
  part(to: Reader, range: Range, { result, number, more, position }: AnswerPart): void {
    // Everything that may throw comes before the reply is added.
    const payload = encodeResponse(range, result);
    const reply = this.response(to, payload, to.linearizable);
    reply.number = number;
    reply.position = position;
    reply.more = more;
  }

  /**
   * Adds one part of a long transaction. The parts before the last one are empty; they show that the node is still
   * working.
   */
  txnPart(to: Reader, txn: Txn, { result }: TxnPart, number: number): void {
    const reply =
      result === null
        ? this.response(to, NO_BYTES, to.linearizable)
        : this.#addResult(to, txn, result, to.linearizable);
    reply.number = number;
    reply.more = result === null;
  }

  /** Adds one part of a snapshot. The part has no position, so no other node can continue. */
  databasePart(
    to: Reader,
    { revision, bytes, remaining }: DatabasePart,
    { number, more }: Pick<AnswerPart, 'number' | 'more'>,
  ): void {
    const response = { header: { revision }, blob: bytes, remainingBytes: remaining };
    const reply = this.response(to, encode(SnapshotResponse, response), to.linearizable);
    reply.number = number;
    reply.more = more;
  }

  /** Counts work for the replies of this event that their size does not show. */
  charge(units: number): void {
    this.#units += units;
  }

  /** Adds a reply that reports success, and has no response. */
  done(to: Requester, evidence?: ReadEvidence): void {
    this.#succeed(to).evidence = evidence;
  }

  /** Adds a refusal. If the code says that a write's result is unavailable, the outcome is `unknown` instead. */
  refused(to: Requester, { code, message }: { code: ErrorCode; message: string }): void {
    this.#fail(to, isAnswerMissing(code) ? Outcome.unknown : Outcome.refused, code, message);
  }

  /** Answers a request that will never be executed. `leader` is the node at which to retry, or 0 if unknown. */
  notDone(to: Requester, code: ErrorCode, message: string, leader = 0): void {
    this.#fail(to, Outcome.notDone, code, message).leader = leader;
  }

  /** Rejects a request whose caller has used up its share of the memory. */
  overloaded(to: Requester): void {
    this.notDone(to, 'overloaded', this.open.memory.shortageText);
  }

  cancelled(to: Requester): void {
    this.notDone(to, 'cancelled', 'the client cancelled the request.');
  }

  /** Answers a write that may or may not take effect, and logs the write. `reason` is the start of the message. */
  unknown(to: WriteSource, reason: string): void {
    const code = 'leader-changed';
    const message = `${reason.replace(/\.$/, '')}; the write may have happened: a retry with the same session and sequence is applied at most once.`;
    this.events.onFailedWrite('unknown', to, code);
    this.#fail(to, Outcome.unknown, code, message);
  }

  /**
   * Ends a request because of an unexpected error. No proxy or client retries the request, so the request can't harm
   * the next node.
   */
  crashed(to: Requester, error: unknown): void {
    this.#ports.report({ type: 'request-error', error });
    const message = 'the node failed to handle this request; its log has the error.';
    this.#fail(to, Outcome.unknown, 'internal', message);
  }

  /** Passes on the reply of another node. */
  forwarded({ connection, id }: Requester, reply: Reply): void {
    this.#add(connection, { ...reply, id }, reply.servedBy);
  }

  /**
   * Whether so many bytes wait for this connection that it should get no further large response. The send buffer alone
   * does not show that:
   * 1. One event answers many requests of a client, each with a large response.
   * 2. The replies stay here until the event ends, so the send buffer is still empty at the last request.
   * 3. All responses then reach the buffer at once, and may exceed its limit by far.
   *
   * So the collected replies count too. Their size is known only as a total of all connections. In a busy event, a fast
   * reader may therefore count as slow.
   */
  isSlowReader({ connection }: Requester): boolean {
    // The replies to forwarded requests travel on the stream to a peer. `unread` knows only clients and proxies.
    const isForwarded = forwarderOf(connection) !== null;
    const bufferedBytes = isForwarded ? 0 : this.#ports.network.unread(connection);
    const collectedBytes = this.#units * BYTES_OF_UNIT;
    return bufferedBytes + collectedBytes > SLOW_READER_FACTOR * this.unreadBytesMax;
  }

  /** Returns the collected replies, and closes the requests that they end. */
  take(): ReadonlyMap<ConnectionId, Reply[]> {
    const replies = this.#byConnection;
    this.#byConnection = new Map();
    this.#units = 0;
    for (const [connection, batch] of replies) {
      for (const { id, more } of batch) if (!more) this.open.close(connection, id);
    }
    return replies;
  }

  #succeed({ connection, id }: Requester): Reply {
    return this.#add(connection, emptyReply(id, Outcome.ok));
  }

  #fail({ connection, id }: Requester, outcome: number, code: ErrorCode, message: string): Reply {
    return this.#add(connection, failure(id, outcome, code, message));
  }

  #addWriteResult(to: Requester, operation: WriteOperation, result: WriteResult): void {
    // The store cannot list the members, because only Raft knows them.
    const fullResult =
      result.kind === 'change-member' ? { ...result, members: this.#describeMembers() } : result;
    this.#addResult(to, operation, fullResult, /* linearizable */ true);
  }

  /**
   * Adds the reply to a write or a transaction. A slow client gets the reply without the key-value pairs, and with the
   * flag `pairsOmitted`. Otherwise large responses would overflow the client's connection, and end all other requests
   * of that client too.
   */
  #addResult(
    to: Requester,
    operation: WriteOperation,
    result: WriteResult,
    linearizable: boolean,
  ): Reply {
    let resultToSend = result;
    let payload = encodeResponse(operation, resultToSend);
    if (payload.length > SMALL_BYTES_MAX && hasPairs(result) && this.isSlowReader(to)) {
      resultToSend = withoutPairs(result);
      payload = encodeResponse(operation, resultToSend);
    }
    const reply = this.response(to, payload, linearizable);
    reply.pairsOmitted = 'pairsOmitted' in resultToSend ? resultToSend.pairsOmitted : undefined;
    return reply;
  }

  #add(connection: ConnectionId, reply: Reply, servedBy = this.#nodeId): Reply {
    reply.servedBy = servedBy;
    const replies = this.#byConnection.get(connection);
    if (replies === undefined) this.#byConnection.set(connection, [reply]);
    else replies.push(reply);
    return reply;
  }
}

function hasPairs(result: WriteResult): result is OperationResult {
  return ['put', 'delete', 'range', 'txn'].includes(result.kind);
}
