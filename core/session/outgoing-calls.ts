/**
 * The calls that this process has opened on one connection: a client at a proxy or node, a proxy at a node. It gives
 * each call an id, keeps to the limits that the other side granted, and collects the frames of one event into a batch.
 */
import { emptyRequest, RequestKind, type Reply, type Request, type Welcome } from './frames.js';
import { IdMap } from '../collections/id-map.js';

export interface OutgoingCall {
  /** The size of the request. */
  readonly bytes: number;
  /** It got at least one message. */
  begun: boolean;
  /** It got a message since it was last sent. Before that, the other side may ignore GRANT and CANCEL. */
  isServed: boolean;
  /** Credit that waits until it is served. Only for OutgoingCalls. */
  heldCredit: number;
  /** With this, any node continues the call after its last message; undefined: from the start. */
  position: Uint8Array | undefined;
  /** It has no end, so it is answered with its first message. */
  readonly isWatch: boolean;
  /** It counts for the limits of unanswered requests. Only for OutgoingCalls. */
  counts: boolean;
}

/** The largest value of the field on the wire. The other side would end the stream for a larger one. */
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

  /** The limits for open calls, as in the other side's Welcome; 0: no limit. */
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

  /** Opens the call with this frame, and returns the id that the frame gets. `nextId`: tests replace it. */
  start(call: Call, request: Request, now: number, nextId = after): number {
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

  /** The call continues after this message if it has to be opened again. */
  received(call: Call, { id, position }: Reply): void {
    call.begun = true;
    call.isServed = true;
    if (call.heldCredit > 0) this.grant(id, call.heldCredit);
    call.heldCredit = 0;
    // A copy, because the reply is a view of a received message with much more in it.
    call.position = position.length === 0 ? undefined : position.slice();
    if (call.isWatch) this.#answered(call);
  }

  /** The call has its result. */
  end(id: number, call: Call): void {
    if (this.open.delete(id)) this.#answered(call);
  }

  /** The call is not wanted here any more. Its result, if any, comes late. */
  withdraw(id: number, call: Call): void {
    this.end(id, call);
    this.#withdrawn.add(id);
  }

  /** A result for no open call. */
  late(id: number): void {
    this.#withdrawn.delete(id);
  }

  #answered(call: Call): void {
    if (!call.counts) return;
    call.counts = false;
    this.unanswered -= 1;
    this.bytes -= call.bytes;
  }

  /**
   * Allows `credit` more messages of an open call; 0 asks a watch for one. A node ignores a grant while the call waits there,
   * for example for ReadIndex. So the credit is held back until the first message, which also answers a grant of 0.
   * `mayGrant`: tests replace it.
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
const after: NextId = (last) => last + 1;

const onlyIfServed = (isServed: boolean): boolean => isServed;

/** `isFree`: no open call has this id. */
export type NextId = (last: number, isFree: (id: number) => boolean) => number;
