/**
 * Limits the memory for responses to reads while they arrive from etcd. All members share one instance.
 *
 * etcd sends each response as one message of any size. The oldest large response has no limit, so that one read always
 * makes progress. The others share a limit. A read that exceeds it is cancelled, and retried later.
 */
import { SMALL_BYTES_MAX } from '../../../api/core/index.js';

const SHARED_BYTES_MAX = 64 * 1024 * 1024;

export class IncomingResponses {
  /** The size of each large response so far, the oldest first. */
  readonly #sizes = new Map<object, number>();
  #bytes = 0;

  /**
   * Records how many bytes a response holds now, which is 0 at its end. `response` is any object that identifies it.
   * Returns false if there is no room. The response then no longer counts, and must be cancelled.
   */
  set(response: object, bytes: number): boolean {
    this.#bytes -= this.#sizes.get(response) ?? 0;
    // This takes the first entry. If there is none, this response is the oldest.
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
