/**
 * Buffers the updates of one `WatchStream` while its client reads too slowly. They count toward the proxy's limit on
 * unread events until the client has read them, or the stream ends.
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
const BYTES_MAX = 8 * 1024 * 1024;
/** A client that reads gets updates up to this size, however slow other clients are. */
const SMALL_BYTES_MAX = 256 * 1024;

export class WatchBacklog<Item extends { readonly update: WatchUpdate }> {
  readonly #limit: UnreadLimit;
  readonly #address: string;
  /** The waiting items, the oldest first. */
  readonly #items = new Set<Item>();
  /** How many items refer to each update. An update that several watches share counts only once. */
  readonly #updates = new Map<WatchUpdate, number>();
  /** The size of these updates. */
  #bytes = 0;
  /** The size of the update that has filled the stream. */
  #writtenBytes = 0;

  constructor(limit: UnreadLimit, address: string) {
    this.#limit = limit;
    this.#address = address;
  }

  get updates(): ReadonlyMap<WatchUpdate, number> {
    return this.#updates;
  }

  /** Whether the stream may accept this update. `isFull` means that the update would have to wait here. */
  hasRoom(update: WatchUpdate, isFull: boolean): boolean {
    const { events, payload } = update;
    if (events.length === 0 || this.#updates.has(update)) return true;
    if (isFull && this.#bytes >= BYTES_MAX) return false;
    if (!isFull && payload.length <= SMALL_BYTES_MAX) return true;
    return this.#limit.hasRoom(this.#address);
  }

  add(item: Item): void {
    const { update } = item;
    const count = this.#updates.get(update) ?? 0;
    if (count === 0) {
      this.#bytes += update.payload.length;
      this.#limit.hold(update.payload.length, this.#address);
    }
    this.#updates.set(update, count + 1);
    this.#items.add(item);
  }

  /** Removes the items one by one, the oldest first, as long as `wantsMore`. */
  *take(wantsMore: () => boolean): Generator<Item> {
    for (const item of this.#items) {
      if (!wantsMore()) return;
      const { update } = item;
      const count = (this.#updates.get(update) ?? 0) - 1;
      this.#items.delete(item);
      if (count > 0) this.#updates.set(update, count);
      else {
        this.#updates.delete(update);
        this.#bytes -= update.payload.length;
        this.#limit.release(update.payload.length, this.#address);
      }
      yield item;
    }
  }

  /** Counts an update that was written, but has filled the stream, and so is still in memory. */
  holdWritten({ payload }: WatchUpdate): void {
    this.#writtenBytes += payload.length;
    this.#limit.hold(payload.length, this.#address);
  }

  /** Frees everything at the end of the stream. */
  clear(): void {
    this.releaseWritten();
    this.#limit.release(this.#bytes, this.#address);
    this.#bytes = 0;
    this.#updates.clear();
    this.#items.clear();
  }

  /** Frees the written updates, after the client has read them. */
  releaseWritten(): void {
    this.#limit.release(this.#writtenBytes, this.#address);
    this.#writtenBytes = 0;
  }
}
