/**
 * Limits the time that a node spends on requests with thousands of parts, such as nested transactions. etcd accepts those, but one
 * of 100 KB takes 50 ms to decode and to check, and that work cannot be divided. So the node rests after each one, and
 * serves everything else meanwhile. Their callers take turns. Like a throttled write, such a request may be overtaken.
 */
import { unitsToDecode } from '../../../../core/admission/message-cost.js';
import { pathOf } from '../../../../core/admission/session-admission.js';
import type { Request } from '../../../../core/session/frames.js';

/** A request that takes more units of work to parse is complex. A transaction with three lists of 128 ordinary steps takes about 700. */
export const SIMPLE_UNITS_MAX = 1_024;
/** The rest is this many times as long as the work. The maximum is for a process that was paused meanwhile. */
const REST_FACTOR = 7;
const REST_MS_MAX = 3_000;

/** The work to parse the structure of a request, in units (`work.ts`), or Infinity for a complex one. */
export function unitsToParse(request: Request): number {
  return unitsToDecode(pathOf(request), request.payload, SIMPLE_UNITS_MAX);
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
