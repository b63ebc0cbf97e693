/** The memory for what one call will send to its client: a response, or the events of a watch stream. */
import type { ClientMemory, MemoryOwner, Reservation } from '#core/memory/client-memory.js';

/** Output up to this size never waits. The proxy's port counts such output while it is unsent. */
export const SMALL_BYTES_MAX = 32 * 1024;
const UNREAD_FRACTION = 1 / 32;
/** Output may always wait for this fraction of the pool, however much watches and connections hold. */
const WAITABLE_FRACTION_MIN = 1 / 4;

/** The methods are those of a `Reservation`. */
export class OutputMemory {
  readonly #pool: ClientMemory;
  readonly #reservation: Reservation;

  constructor(pool: ClientMemory, owner: MemoryOwner) {
    this.#pool = pool;
    this.#reservation = pool.open(owner, 'responses');
  }

  get bytes(): number {
    return this.#reservation.bytes;
  }

  /** The maximum number of bytes that a stream keeps for a client that does not read. */
  get unreadBytesMax(): number {
    return this.#pool.bytesMax * UNREAD_FRACTION;
  }

  /** The largest size that is worth waiting for. Watches and connections may keep their memory for ever. */
  get bytesMax(): number {
    const pool = this.#pool;
    const lastingBytes = pool.bytesOf('watches') + pool.bytesOf('connections');
    const bytes = Math.max(pool.bytesMax * WAITABLE_FRACTION_MIN, pool.bytesMax - lastingBytes);
    return Math.floor(Math.min(bytes, pool.grantBytesMax));
  }

  tryGrow(bytes: number): boolean {
    return this.#reservation.tryGrow(bytes);
  }

  /** Frees all memory before it waits, so that waiting calls cannot deadlock. */
  wait(bytes: number, granted: () => void): void {
    this.#reservation.resize(0);
    this.#reservation.wait(bytes, granted);
  }

  resize(bytes: number): void {
    this.#reservation.resize(bytes);
  }

  release(): void {
    this.#reservation.release();
  }
}
