/**
 * Holds the updates (messages from the back end) of one `WatchStream`, and counts their memory until the client has
 * read them. An update waits here while the client reads too slowly. The update then stays in its `ServedWatch` until
 * its revision is complete, and at last in the output buffer.
 */
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import { SMALL_BYTES_MAX, type OutputMemory } from '../output-memory.js';
import type { WatchUpdate } from './watch-updates.js';

export class WatchBacklog<Item extends { readonly update: WatchUpdate }> {
  readonly #memory: OutputMemory;
  /** The waiting items, the oldest first. */
  readonly #items = new Set<Item>();
  /** How many watches hold each update. An update that several watches share counts only once. */
  readonly #referenceCounts = new Map<WatchUpdate, number>();
  /** The updates that are written, but may still be in the output buffer. */
  #written: WatchUpdate[] = [];
  #bytes = 0;

  constructor(memory: OutputMemory) {
    this.#memory = memory;
  }

  get updates(): ReadonlyMap<WatchUpdate, number> {
    return this.#referenceCounts;
  }

  /** The most memory that a stream can ever get. */
  get bytesMax(): number {
    return this.#memory.bytesMax;
  }

  /** Whether the backlog holds at least half of what a client may leave unread. */
  get isLong(): boolean {
    return this.#bytes >= this.#memory.unreadBytesMax / 2;
  }

  /** Counts an update until `markWritten`. Returns false, and counts nothing, if there is no memory for it. */
  tryHold(update: WatchUpdate, isOutputFull: boolean): boolean {
    const count = this.#referenceCounts.get(update) ?? 0;
    if (count === 0) {
      const total = this.#bytes + update.memoryBytes;
      if (update.events.length > 0 && !this.#tryReserve(total, isOutputFull)) return false;
      this.#bytes = total;
    }
    this.#referenceCounts.set(update, count + 1);
    return true;
  }

  add(item: Item): void {
    this.#items.add(item);
  }

  /** Removes the items one by one, the oldest first, as long as `wantsMore`. */
  *take(wantsMore: () => boolean): Generator<Item> {
    for (const item of this.#items) {
      if (!wantsMore()) return;
      this.#items.delete(item);
      yield item;
    }
  }

  /** Records that a watch has written or dropped all events of an update. */
  readonly markWritten = (update: WatchUpdate): void => {
    this.#written.push(update);
  };

  /** Forgets the written updates. Call it when the output buffer is not full. */
  releaseWritten(): void {
    for (const update of this.#written) {
      const count = this.#referenceCounts.get(update) ?? 0;
      if (count > 1) this.#referenceCounts.set(update, count - 1);
      else if (this.#referenceCounts.delete(update)) this.#bytes -= update.memoryBytes;
    }
    this.#written = [];
  }

  /** Reports the size to the pool, after each event. An update that was written at once never reaches the pool. */
  reportSize(): void {
    this.#memory.resize(this.#bytes);
  }

  clear(): void {
    this.#bytes = 0;
    this.#written = [];
    this.#referenceCounts.clear();
    this.#items.clear();
  }

  /** `buffered` has each update once for each watch that buffers it. */
  checkInvariants(buffered: readonly WatchUpdate[], isOutputFull: boolean): void {
    const unread = [...this.#items].map(({ update }) => update).concat(this.#written);
    check('updates wait only while the output is full', isOutputFull || unread.length === 0);

    const holders = new Map<WatchUpdate, number>();
    for (const update of [...buffered, ...unread])
      holders.set(update, (holders.get(update) ?? 0) + 1);
    // The result of a watch has no events, and is not counted.
    for (const update of holders.keys())
      check('held events are counted', update.events.length === 0 || this.updates.has(update));
    for (const [update, count] of this.updates)
      checkEqual('the backlog counts the holders of an update', count, holders.get(update) ?? 0);

    const bytes = sumOf(this.updates.keys(), ({ memoryBytes }) => memoryBytes);
    checkEqual('the backlog counts the bytes of its updates', this.#bytes, bytes);
    checkEqual('the pool knows the size of the backlog', this.#memory.bytes, bytes);
  }

  /** Only a client that reads gets the memory for a large revision. */
  #tryReserve(bytes: number, isOutputFull: boolean): boolean {
    if (isOutputFull) return bytes <= this.#memory.unreadBytesMax && this.#memory.tryGrow(bytes);
    return bytes <= SMALL_BYTES_MAX || this.#memory.tryGrow(bytes);
  }
}
