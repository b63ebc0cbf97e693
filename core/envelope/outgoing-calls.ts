/**
 * Tracks the calls that a client or a proxy has opened on one connection. This class gives each call an id,
 * respects the server's limits, and collects outgoing frames into a batch.
 *
 * A long range or a watch gets several messages before its result. Credit is the flow control of such calls: the number
 * of further messages that the server may send.
 */
import { checkEqual, sumOf } from '../invariants/checks.js';
import { emptyRequest, RequestKind, type Reply, type Request, type Welcome } from './frames.js';
import { IdMap } from '../collections/id-map.js';
import { copies } from '../protobuf/index.js';

/** A resume token with one character for each byte. A small Uint8Array would take six times the memory. */
export type StoredPosition = string | undefined;

export function storePosition(position: Uint8Array | undefined): StoredPosition {
  return position?.length ? copies.read(position, 0, position.length) : undefined;
}

export function loadPosition(stored: StoredPosition): Uint8Array | undefined {
  if (stored === undefined) return undefined;
  const position = new Uint8Array(stored.length);
  copies.write(position, 0, stored);
  return position;
}

export interface OutgoingCall {
  readonly bytes: number;
  /** True once the call has received a message, on any connection. */
  begun: boolean;
  /** True once the current attempt has received a message. Before that, the server may ignore a grant or a cancel. */
  isServed: boolean;
  /** Credit that is held back until `isServed`. Only `OutgoingCalls` changes it. */
  heldCredit: number;
  /** The token with which any node can resume the call. It is undefined if the call starts from the beginning. */
  position: StoredPosition;
  /** True for a watch. A watch has no end, so it counts as answered with its first message. */
  readonly isWatch: boolean;
  /** True while the call counts towards the limits on unanswered requests. Only `OutgoingCalls` changes it. */
  isUnanswered: boolean;
}

/** The largest credit that fits its field in envelope.proto. */
export const CREDIT_MAX = 2 ** 32 - 1;

export class OutgoingCalls<Call extends OutgoingCall> {
  /** The open calls by id. A reply with an id that is not here is late, and is ignored. */
  readonly open = new IdMap<Call>();
  unansweredBytes = 0;
  /**
   * Since when the server owes a reply and has sent none, in ms. The user of this class resets this time at each reply.
   */
  quietSince = 0;
  /** The ids of withdrawn calls. These calls count towards the server's limit until the server answers them. */
  readonly #withdrawn = new Set<number>();
  unanswered = 0;
  #requestsMax = 0;
  #bytesMax = 0;
  #lastId = 0;
  /** The frames since the last `takeBatch`, in order. */
  batch: Request[] = [];

  /** Starts a new connection with the limits in the server's Welcome. A limit of 0 means no limit. */
  connected({ requestsMax, bytesMax }: Pick<Welcome, 'requestsMax' | 'bytesMax'>): void {
    this.#requestsMax = requestsMax;
    this.#bytesMax = bytesMax;
    this.#withdrawn.clear();
  }

  /**
   * Whether the limits allow another request, within `fraction` of the limit on bytes. If all calls are answered, a
   * request of any size may be sent.
   */
  hasRoom(bytes: number, fraction = 1): boolean {
    const unanswered = this.unanswered + this.#withdrawn.size;
    return (
      unanswered === 0 ||
      ((this.#requestsMax === 0 || unanswered < this.#requestsMax) &&
        (this.#bytesMax === 0 || this.unansweredBytes + bytes <= fraction * this.#bytesMax))
    );
  }

  /** Whether the limit on requests allows another one, and leaves `fraction` of it free, rounded up. */
  leavesFree(fraction: number): boolean {
    const limit = Math.floor(this.#requestsMax * (1 - fraction));
    return limit === 0 || this.unanswered + this.#withdrawn.size < limit;
  }

  /** Assigns an id to the request, queues it, and returns the id. Only mutation tests pass another `nextId`. */
  start(call: Call, request: Request, now: number, nextId = incrementId): number {
    if (this.unanswered === 0) this.quietSince = now;
    const id = nextId(this.#lastId, (candidate) => !this.open.has(candidate));
    this.#lastId = id;
    request.id = id;
    this.open.set(id, call);
    call.isUnanswered = true;
    call.isServed = false;
    call.heldCredit = 0;
    this.unanswered += 1;
    this.unansweredBytes += call.bytes;
    this.batch.push(request);
    return id;
  }

  /** Returns an id that no call has or will get, for a ping. */
  takeId(): number {
    return ++this.#lastId;
  }

  /** Records a message of the call. After a failover, the call resumes after this message. */
  received(call: Call, { id, position }: Reply): void {
    call.begun = true;
    call.isServed = true;
    if (call.heldCredit > 0) this.grant(id, call.heldCredit);
    call.heldCredit = 0;
    call.position = storePosition(position);
    if (call.isWatch) this.#markAnswered(call);
  }

  /** Removes a call whose result has arrived. */
  end(id: number, call: Call): void {
    if (this.open.delete(id)) this.#markAnswered(call);
  }

  /**
   * Removes a call before its result has arrived. The call counts towards the limit on requests until the result
   * arrives.
   */
  withdraw(id: number, call: Call): void {
    this.end(id, call);
    this.#withdrawn.add(id);
  }

  /** Records the result of a call that is no longer open. */
  onLateResult(id: number): void {
    this.#withdrawn.delete(id);
  }

  checkInvariants(): void {
    const unanswered = this.open.values().filter((call) => call.isUnanswered);
    const bytes = sumOf(unanswered, (call) => call.bytes);
    checkEqual('a connection counts its unanswered calls', this.unanswered, unanswered.length);
    checkEqual('a connection counts the bytes of its calls', this.unansweredBytes, bytes);
    checkEqual('frames leave in the event that made them', this.batch.length, 0);
  }

  checkAtRest(): void {
    checkEqual('the server has answered each call', this.unanswered, 0);
    checkEqual('the server has ended each withdrawn call', this.#withdrawn.size, 0);
  }

  #markAnswered(call: Call): void {
    if (!call.isUnanswered) return;
    call.isUnanswered = false;
    this.unanswered -= 1;
    this.unansweredBytes -= call.bytes;
  }

  /**
   * Allows `credit` more messages of an open call. A credit of 0 asks a watch for a message. A node ignores a grant
   * while the call waits there, for example for ReadIndex. So the credit is held back until the first message, which
   * also answers a grant of 0.
   */
  grant(id: number, credit: number): void {
    const call = this.open.get(id);
    if (call === undefined) return;
    if (call.isServed) {
      const request = emptyRequest(id, RequestKind.grant);
      request.credit = credit;
      this.batch.push(request);
    } else call.heldCredit = Math.min(CREDIT_MAX, call.heldCredit + credit);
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
    this.unansweredBytes = 0;
    return calls;
  }
}

/** Ids are never reused, so a late reply cannot be mistaken for the reply to a newer call. */
const incrementId: NextId = (last) => last + 1;

/** Chooses the id of the next call. `isFree` returns true if no open call has the given id. */
export type NextId = (last: number, isFree: (id: number) => boolean) => number;
