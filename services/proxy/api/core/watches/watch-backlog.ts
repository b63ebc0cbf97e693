/**
 * Buffers the updates (messages from the back end) of one `WatchStream` while its client reads too slowly. They count
 * toward the proxy's limit on unread events until the client has read them, or the stream ends.
 */
import type { WatchUpdate } from './watch-updates.js';

/** Limits the memory for the events that clients have not read, by the address of the client. */
export interface UnreadLimit {
  /** Whether the limits are not reached yet. The next update may exceed them, because it can have any size. */
  hasRoom(address: string): boolean;
  hold(bytes: number, address: string): void;
  release(bytes: number, address: string): void;
}

/** The limit for one stream, so that it leaves room for others. */
const STREAM_BYTES_MAX = 8 * 1024 * 1024;
/** While its output is not full, a stream accepts updates up to this size even if the shared limit is reached. */
const SMALL_BYTES_MAX = 256 * 1024;

export class WatchBacklog<Item extends { readonly update: WatchUpdate }> {
  readonly #limit: UnreadLimit;
  readonly #address: string;
  /** The waiting items, the oldest first. */
  readonly #items = new Set<Item>();
  /** How many items refer to each update. An update that several watches share counts only once. */
  readonly #referenceCounts = new Map<WatchUpdate, number>();
  #queuedBytes = 0;
  /** The size of the updates that are written, but still wait in the stream's full output buffer. */
  #writtenBytes = 0;

  constructor(limit: UnreadLimit, address: string) {
    this.#limit = limit;
    this.#address = address;
  }

  get updates(): ReadonlyMap<WatchUpdate, number> {
    return this.#referenceCounts;
  }

  /** Whether the stream may accept this update. `isOutputFull` means that the update would have to wait here. */
  hasRoom(update: WatchUpdate, isOutputFull: boolean): boolean {
    const { events, payload } = update;
    // An update that is empty or already queued needs almost no more memory.
    if (events.length === 0 || this.#referenceCounts.has(update)) return true;
    if (isOutputFull && this.#queuedBytes >= STREAM_BYTES_MAX) return false;
    if (!isOutputFull && payload.length <= SMALL_BYTES_MAX) return true;
    return this.#limit.hasRoom(this.#address);
  }

  add(item: Item): void {
    const { update } = item;
    const count = this.#referenceCounts.get(update) ?? 0;
    if (count === 0) {
      this.#queuedBytes += update.payload.length;
      this.#limit.hold(update.payload.length, this.#address);
    }
    this.#referenceCounts.set(update, count + 1);
    this.#items.add(item);
  }

  /** Removes the items one by one, the oldest first, as long as `wantsMore`. */
  *take(wantsMore: () => boolean): Generator<Item> {
    for (const item of this.#items) {
      if (!wantsMore()) return;
      const { update } = item;
      const count = (this.#referenceCounts.get(update) ?? 0) - 1;
      this.#items.delete(item);
      if (count > 0) this.#referenceCounts.set(update, count);
      else {
        this.#referenceCounts.delete(update);
        this.#queuedBytes -= update.payload.length;
        this.#limit.release(update.payload.length, this.#address);
      }
      yield item;
    }
  }

  /** Counts an update that was written to a full output buffer, and so is still in memory. */
  holdWritten({ payload }: WatchUpdate): void {
    this.#writtenBytes += payload.length;
    this.#limit.hold(payload.length, this.#address);
  }

  clear(): void {
    this.releaseWritten();
    this.#limit.release(this.#queuedBytes, this.#address);
    this.#queuedBytes = 0;
    this.#referenceCounts.clear();
    this.#items.clear();
  }

  /** Frees the written updates, after the client has read them. */
  releaseWritten(): void {
    this.#limit.release(this.#writtenBytes, this.#address);
    this.#writtenBytes = 0;
  }
}
