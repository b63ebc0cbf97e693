/**
 * The calls that this process has opened on one connection: a client at a proxy or node, a proxy at a node. It gives
 * each call an id, keeps to the limits that the other side granted, and collects the frames of one event into a batch.
 *
 * A long range or a watch gets several messages before its result. Credit is their flow control: the number of further messages
 * that the other side may send.
 */
import { emptyRequest, RequestKind, type Reply, type Request, type Welcome } from './frames.js';
import { IdMap } from '../collections/id-map.js';

export interface OutgoingCall {
  /** The size of the request, in bytes. */
  readonly bytes: number;
  /** True once the call has received a message, on any connection. */
  begun: boolean;
  /** True if it has received a message since it was last sent. Before that, the other side may ignore GRANT and CANCEL. */
  isServed: boolean;
  /** Credit that is held back until `isServed`. Only `OutgoingCalls` changes it. */
  heldCredit: number;
  /** The token with which any node can resume the call. It is undefined if the call starts from the beginning. */
  position: Uint8Array | undefined;
  /** A watch has no end, so it counts as answered with its first message. */
  readonly isWatch: boolean;
  /** True while the call counts towards the limits on unanswered requests. Only `OutgoingCalls` changes it. */
  counts: boolean;
}

/** The largest credit that fits its field in session.proto. */
export const CREDIT_MAX = 2 ** 32 - 1;

export class OutgoingCalls<Call extends OutgoingCall> {
  /** The open calls by id. A reply with an id that is not here is late, and is ignored. */
  readonly open = new IdMap<Call>();
  /** The total size of the requests that are not answered yet. */
  bytes = 0;
  /** Since when calls are open without any reply, on the caller's clock. The owner sets it when a reply arrives. */
  quietSince = 0;
  /** Calls that were taken back. The other side has them until it answers, so they count for its limits. */
  readonly #withdrawn = new Set<number>();
  /** How many of the open calls are not answered yet. */
  unanswered = 0;
  #requestsMax = 0;
  #bytesMax = 0;
  #lastId = 0;
  /** The frames since the last `takeBatch`, in order. */
  batch: Request[] = [];

  /** Starts a new connection with the limits in the other side's Welcome. A limit of 0 means that there is none. */
  connected({ requestsMax, bytesMax }: Pick<Welcome, 'requestsMax' | 'bytesMax'>): void {
    this.#requestsMax = requestsMax;
    this.#bytesMax = bytesMax;
    this.#withdrawn.clear();
  }

  /** Whether the limits allow another request. If no call is open, a request of any size may be sent. */
  hasRoom(bytes: number): boolean {
    const unanswered = this.unanswered + this.#withdrawn.size;
    return (
      unanswered === 0 ||
      ((this.#requestsMax === 0 || unanswered < this.#requestsMax) &&
        (this.#bytesMax === 0 || this.bytes + bytes <= this.#bytesMax))
    );
  }

  /** Opens the call with this frame, and returns the id that the frame gets. Tests plant a bug through `nextId`. */
  start(call: Call, request: Request, now: number, nextId = incrementId): number {
    if (this.unanswered === 0) this.quietSince = now;
    const id = nextId(this.#lastId, (free) => !this.open.has(free));
    this.#lastId = id;
    request.id = id;
    this.open.set(id, call);
    call.counts = true;
    call.isServed = false;
    call.heldCredit = 0;
    this.unanswered += 1;
    this.bytes += call.bytes;
    this.batch.push(request);
    return id;
  }

  /** Records a message of the call. After a failover, the call resumes after this message. */
  received(call: Call, { id, position }: Reply): void {
    call.begun = true;
    call.isServed = true;
    if (call.heldCredit > 0) this.grant(id, call.heldCredit);
    call.heldCredit = 0;
    // The position is copied, because the reply is a view of a received message with much more in it.
    call.position = position.length === 0 ? undefined : position.slice();
    if (call.isWatch) this.#markAnswered(call);
  }

  /** Removes a call whose result has arrived. */
  end(id: number, call: Call): void {
    if (this.open.delete(id)) this.#markAnswered(call);
  }

  /** Removes a call before its result has arrived. It counts towards the limit on requests until then. */
  withdraw(id: number, call: Call): void {
    this.end(id, call);
    this.#withdrawn.add(id);
  }

  /** Records the result of a call that is no longer open. */
  late(id: number): void {
    this.#withdrawn.delete(id);
  }

  #markAnswered(call: Call): void {
    if (!call.counts) return;
    call.counts = false;
    this.unanswered -= 1;
    this.bytes -= call.bytes;
  }

  /**
   * Allows `credit` more messages of an open call. A credit of 0 asks a watch for a message. A node ignores a grant
   * while the call waits there, for example for ReadIndex. So the credit is held back until the first message, which
   * also answers a grant of 0. Tests plant a bug through `mayGrant`.
   */
  grant(id: number, credit: number, mayGrant = onlyIfServed): void {
    const call = this.open.get(id);
    if (call === undefined) return;
    if (mayGrant(call.isServed))
      this.batch.push({ ...emptyRequest(id, RequestKind.grant), credit });
    else call.heldCredit = Math.min(CREDIT_MAX, call.heldCredit + credit);
  }

  cancel(id: number): void {
    this.batch.push(emptyRequest(id, RequestKind.cancel));
  }

  takeBatch(): Request[] {
    const { batch } = this;
    this.batch = [];
    return batch;
  }

  /** The connection is lost, and with it the frames that were not sent. Removes and returns all open calls. */
  takeAll(): Call[] {
    this.batch = [];
    const calls = this.open.values();
    this.open.clear();
    this.unanswered = 0;
    this.bytes = 0;
    return calls;
  }
}

/** Each request has its own id, so that answers to earlier ones are never taken for its own. */
const incrementId: NextId = (last) => last + 1;

const onlyIfServed = (isServed: boolean): boolean => isServed;

/** Chooses the id of the next call. `isFree` returns true if no open call has an id. */
export type NextId = (last: number, isFree: (id: number) => boolean) => number;
