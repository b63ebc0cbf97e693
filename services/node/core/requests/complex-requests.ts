/**
 * Limits the time that a node spends on transactions with thousands of nested operations. etcd accepts them, but one of
 * 100 KB takes 50 ms to decode and to check, and that work cannot be divided. So the node rests after each one, and
 * serves everything else meanwhile. Their callers take turns. Like a throttled write, such a request may be overtaken.
 */
import { METHODS } from '../../../../core/api/methods.js';
import { BYTES_OF_UNIT } from '../../../../core/kv/index.js';
import { MalformedMessage, MessageReader } from '../../../../core/protobuf/index.js';
import type { Request } from '../../../../core/session/frames.js';

/** A request with more fields is complex. With the default MAX_TXN_OPS, a transaction without nesting has at most 640. */
export const SIMPLE_FIELDS_MAX = 1_024;
/** The rest is this many times as long as the work. The maximum is for a process that was paused meanwhile. */
const REST_FACTOR = 7;
const REST_MS_MAX = 3_000;

/** The protobuf tags of `TxnRequest.success` and `failure`, and of `RequestOp.request_txn`. */
const BRANCH_TAGS = [0x12, 0x1a];
const NESTED_TAGS = [0x22];

/**
 * Counts the fields of a transaction and of its steps without decoding them, until they exceed `SIMPLE_FIELDS_MAX`. Returns 0
 * for a small transaction, and for any other request.
 */
export function countFields({ method, payload }: Request): number {
  if (method !== METHODS.Txn.number || payload.length < BYTES_OF_UNIT) return 0;
  const reader = new MessageReader(payload);
  // The ends of the open messages. They alternate between a transaction and a step.
  const ends = [payload.length];
  let fields = 0;
  try {
    for (; reader.at < payload.length && fields <= SIMPLE_FIELDS_MAX; fields++) {
      while (reader.at >= (ends.at(-1) as number)) ends.pop();
      const tag = reader.tag();
      const start = reader.skip(tag & 7, ends.at(-1) as number);
      if (!(ends.length % 2 === 1 ? BRANCH_TAGS : NESTED_TAGS).includes(tag)) continue;
      ends.push(reader.at);
      reader.at = start;
    }
  } catch (error) {
    // The decoder stops here too, and then refuses the request.
    if (!(error instanceof MalformedMessage)) throw error;
  }
  return fields;
}

export class ComplexRequests<Item> {
  /** The waiting requests of each caller, in the order of their turns. */
  readonly #byCaller = new Map<string, Item[]>();
  #restUntil = 0;
  /** When the last request was taken. There is no clock during an event, so only the next one shows how long it took. */
  #takenAt: number | null = null;

  /** When `take` is due, in ms. */
  get deadline(): number {
    if (this.#takenAt !== null) return this.#takenAt + 1;
    return this.#byCaller.size === 0 ? Infinity : this.#restUntil;
  }

  add(caller: string, item: Item): void {
    const waiting = this.#byCaller.get(caller);
    if (waiting === undefined) this.#byCaller.set(caller, [item]);
    else waiting.push(item);
  }

  /** Returns the request that the caller must handle now, or null. */
  take(now: number): Item | null {
    if (now < this.deadline) return null;
    if (this.#takenAt !== null) {
      this.#restUntil = now + Math.min(REST_MS_MAX, REST_FACTOR * (now - this.#takenAt));
      this.#takenAt = null;
      return null;
    }
    const [caller, waiting] = this.#byCaller.entries().next().value as [string, Item[]];
    const item = waiting.shift() as Item;
    this.#byCaller.delete(caller);
    if (waiting.length > 0) this.#byCaller.set(caller, waiting);
    this.#takenAt = now;
    return item;
  }

  removeIf(isChosen: (item: Item) => boolean): void {
    for (const [caller, waiting] of this.#byCaller) {
      const others = waiting.filter((item) => !isChosen(item));
      if (others.length === 0) this.#byCaller.delete(caller);
      else this.#byCaller.set(caller, others);
    }
  }
}
