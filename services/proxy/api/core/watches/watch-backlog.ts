/** What the client of one watch stream has not read. It counts for the limits of the proxy until it is read, or the stream ends. */
import type { WatchUpdate } from './watch-updates.js';

/** Limits the memory for responses that clients have not read, in bytes. */
export interface UnreadLimit {
  /** Why there is no room for so many more; null: there is room. */
  problem(bytes: number, address: string): string | null;
  hold(bytes: number, address: string): void;
  release(bytes: number, address: string): void;
}

/** For one stream, so that it leaves room for others. */
const BYTES_MAX = 8 * 1024 * 1024;
/** A client that reads gets updates up to this size, however slow other clients are. */
const SMALL_BYTES_MAX = 256 * 1024;

export class WatchBacklog<Item extends { readonly update: WatchUpdate }> {
  readonly #limit: UnreadLimit;
  readonly #address: string;
  /** The oldest first. */
  readonly #items = new Set<Item>();
  /** How many items have each update. It takes its memory only once. */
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

  /** `isFull`: the update would have to wait here. Otherwise it is written, and counts only if it fills the stream. */
  hasRoom(update: WatchUpdate, isFull: boolean): boolean {
    const { events, payload } = update;
    if (events.length === 0 || this.#updates.has(update)) return true;
    if (isFull ? this.#bytes >= BYTES_MAX : payload.length <= SMALL_BYTES_MAX) return !isFull;
    // One byte, because an update may be larger than the whole limit.
    return this.#limit.problem(1, this.#address) === null;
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

  /** This update was written, and has filled the stream. */
  filled({ payload }: WatchUpdate): void {
    this.#writtenBytes += payload.length;
    this.#limit.hold(payload.length, this.#address);
  }

  /** The stream has ended. */
  clear(): void {
    this.drained();
    this.#limit.release(this.#bytes, this.#address);
    this.#bytes = 0;
    this.#updates.clear();
    this.#items.clear();
  }

  /** The client has read what was written. */
  drained(): void {
    this.#limit.release(this.#writtenBytes, this.#address);
    this.#writtenBytes = 0;
  }
}
