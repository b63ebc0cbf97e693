/**
 * Limits the memory for responses to reads while they arrive from etcd, which sends each in one piece. The oldest large response may
 * have any size, so one always arrives. The others share a limit, and those that exceed it are requested again later.
 */
import { SMALL_BYTES_MAX } from '../../../api/core/index.js';

const SHARED_BYTES_MAX = 64 * 1024 * 1024;

export class Arrivals {
  /** The large responses, the oldest first. */
  readonly #sizes = new Map<object, number>();
  #bytes = 0;

  /** Sets what a response holds now; 0 at its end. False: it must be given up, and no longer counts. */
  set(response: object, bytes: number): boolean {
    this.#bytes -= this.#sizes.get(response) ?? 0;
    const [[oldest, oldestBytes] = [response, 0]] = this.#sizes;
    const isLarge = bytes > SMALL_BYTES_MAX;
    const fits = oldest === response || this.#bytes - oldestBytes + bytes <= SHARED_BYTES_MAX;
    if (isLarge && fits) {
      this.#sizes.set(response, bytes);
      this.#bytes += bytes;
    } else this.#sizes.delete(response);
    return fits || !isLarge;
  }
}
