/**
 * The requests that were sent to one node and are not answered yet. The dispatcher adds and removes them. The router
 * uses their waiting times to notice a node that is alive, but answers nothing. Times are milliseconds on the router's
 * clock.
 */
import { emptyRequest, RequestKind, type Welcome } from '#core/envelope/frames.js';
import { mayWaitLong } from '#core/envelope/timeouts.js';
import { OutgoingCalls, type NextId } from '#core/envelope/outgoing-calls.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import { createFrame, type AssignedNode, type PendingRequest } from './pending-request.js';

/** No attempt has this id. */
const PING_ID = 0;
/** How long writes wait before a ping. It is well below the time after which writes count as stalled. */
const PING_AFTER_MS = 300;

export class InFlightRequests implements AssignedNode {
  readonly id: number;
  readonly calls = new OutgoingCalls<PendingRequest>();
  /** The window: how many bytes may be unanswered at the node. 0 means that there is no limit. */
  #bytesMax = 0;
  #readsWaitingSince = Infinity;
  #writesWaitingSince = Infinity;
  #writeCount = 0;
  /** The number of writes without the logins, which may be slow (`PendingRequest.isNonLoginWrite`). */
  #nonLoginWriteCount = 0;
  /** The number of watches that have begun. They stay open, and no reply to them is due. */
  #runningWatchCount = 0;

  constructor(nodeId: number) {
    this.id = nodeId;
  }

  get writeCount(): number {
    return this.#writeCount;
  }

  /** When the current wait for a reply to any read began, or Infinity if no read is in flight. */
  get readsWaitingSince(): number {
    return this.#readsWaitingSince;
  }

  /** The same for writes, excluding logins. */
  get writesWaitingSince(): number {
    return this.#writesWaitingSince;
  }

  /** Takes the limits of a new connection. No request may be in flight. */
  connect(welcome: Welcome): void {
    this.calls.connected({ requestsMax: welcome.requestsMax, bytesMax: 0 });
    this.#bytesMax = welcome.bytesMax;
  }

  /**
   * Whether the node's window has room. Only writes may stay in the window for long, so only writes wait for its byte
   * limit.
   */
  hasRoomFor({ request }: PendingRequest): boolean {
    const isFull = this.#bytesMax > 0 && this.calls.unansweredBytes >= this.#bytesMax;
    return this.calls.hasRoom(0) && !(isFull && request.kind === RequestKind.write);
  }

  /** Starts a new attempt. It joins the node's batch, which the router sends at the end of the event. */
  add(pending: PendingRequest, now: number, nextId: NextId): void {
    pending.node = this;
    pending.attempts += 1;
    pending.waitingSince = now;
    pending.sentAt = now;
    pending.id = this.calls.start(pending, createFrame(pending, now), now, nextId);
    if (pending.type === 'write') this.#countWrite(pending, 1);
    else this.#readsWaitingSince = Math.min(this.#readsWaitingSince, now);
    if (pending.isNonLoginWrite) this.#writesWaitingSince = Math.min(this.#writesWaitingSince, now);
  }

  /** Removes a request that has its final reply. */
  complete(pending: PendingRequest): void {
    this.calls.end(pending.id, pending);
    this.#remove(pending);
  }

  withdraw(pending: PendingRequest): void {
    const { isServed, isHeld, request } = pending;
    if (isServed || isHeld || mayWaitLong(request)) this.calls.cancel(pending.id);
    this.calls.withdraw(pending.id, pending);
    this.#remove(pending);
  }

  /** Records that the node has sent one message of a watch or of a long range. */
  recordStreamMessage(pending: PendingRequest, now: number): void {
    if (pending.isWatch && !pending.isServed) {
      this.#runningWatchCount += 1;
      this.#clearIdleTimestamps();
    }
    pending.waitingSince = pending.isWatch ? Infinity : now;
    pending.isServed = true;
    pending.isHeld = false;
    // The node has survived this request, so earlier broken connections no longer count against the request.
    pending.losses = null;
  }

  /** The reply to the ping restarts the waiting time, like a late reply to an abandoned attempt. */
  pingIfWritesWait(now: number): void {
    if (now - this.#writesWaitingSince < PING_AFTER_MS) return;
    this.calls.batch.push(emptyRequest(PING_ID, RequestKind.ping));
  }

  /** Asks a leader for its half of a parallel read. Returns the id of the ping. */
  pingForEvidence(): number {
    const ping = emptyRequest(this.calls.takeId(), RequestKind.ping);
    ping.takesEvidence = true;
    this.calls.batch.push(ping);
    return ping.id;
  }

  /** Restarts the waiting time of the node's reads or writes, if it has any. */
  restartWait(kind: 'read' | 'write', now: number): void {
    if (kind === 'read' && this.#readsWaitingSince !== Infinity) this.#readsWaitingSince = now;
    if (kind === 'write' && this.#writesWaitingSince !== Infinity) this.#writesWaitingSince = now;
  }

  checkInvariants(): void {
    this.calls.checkInvariants();
    const open = this.calls.open.values();
    for (const pending of open) this.#checkAttempt(pending);

    const writes = open.filter(({ type }) => type === 'write');
    const nonLogins = writes.filter(({ request }) => request.kind !== RequestKind.login);
    const running = open.filter(({ isUnanswered }) => !isUnanswered);
    checkEqual('the router counts the writes at a node', this.#writeCount, writes.length);
    checkEqual('the router counts logins apart', this.#nonLoginWriteCount, nonLogins.length);
    checkEqual('the router counts the watches at a node', this.#runningWatchCount, running.length);

    const hasReads = open.some(({ type, isUnanswered }) => type !== 'write' && isUnanswered);
    const hasWrites = nonLogins.length > 0;
    checkEqual('a timer runs while reads wait', this.#readsWaitingSince < Infinity, hasReads);
    checkEqual('a timer runs while writes wait', this.#writesWaitingSince < Infinity, hasWrites);
  }

  #checkAttempt(pending: PendingRequest): void {
    const { node, id, isWatch, isServed, waitingSince, sentAt } = pending;
    check('an attempt knows its node and id', node === this && this.calls.open.get(id) === pending);
    check('a request in flight has left the queue', pending.queueEntry === null);
    checkEqual('a request in flight has its whole timeout', pending.expiresAt, pending.deadline);
    check('the times of an attempt ascend', pending.arrivedAt <= sentAt && sentAt <= waitingSince);

    const isRunning = isWatch && isServed;
    checkEqual('only a running watch counts as answered', !pending.isUnanswered, isRunning);
    checkEqual('only a running watch may be silent', waitingSince === Infinity, isRunning);
    if (!isServed) return;

    check('a served stream has begun, and is wanted', pending.begun && !pending.isSettled);
    check('a served stream has no losses', pending.losses === null);
    checkEqual('a served stream has got its credit', pending.heldCredit, 0);
  }

  #remove(pending: PendingRequest): void {
    pending.node = null;
    pending.isHeld = false;
    if (pending.type === 'write') this.#countWrite(pending, -1);
    if (pending.isWatch && pending.isServed) this.#runningWatchCount -= 1;
    this.#clearIdleTimestamps();
  }

  #countWrite({ isNonLoginWrite }: PendingRequest, change: 1 | -1): void {
    this.#writeCount += change;
    if (isNonLoginWrite) this.#nonLoginWriteCount += change;
  }

  #clearIdleTimestamps(): void {
    const readCount = this.calls.open.size - this.#writeCount - this.#runningWatchCount;
    if (readCount <= 0) this.#readsWaitingSince = Infinity;
    if (this.#nonLoginWriteCount === 0) this.#writesWaitingSince = Infinity;
  }
}
