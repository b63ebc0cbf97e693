/**
 * Lets the large requests of one connection arrive one group after the other. A client sends parts of all its requests in turn, so
 * a thousand of them would fill the memory before the first is complete. The others wait in the client, behind their windows.
 */
import { DEFAULT_WINDOW_BYTES } from './frames.js';
import type { Stream } from './stream.js';

/** Of the requests that arrive or are being carried out. One request of any size may always arrive. */
export const UPLOAD_BYTES_MAX = 64 * 1024 * 1024;

export class Uploads {
  /** With the size of each request. */
  readonly #admitted = new Map<Stream, number>();
  /** The oldest first. */
  readonly #waiting = new Set<Stream>();
  #bytes = 0;

  /** Whether the window of a call with one request may grow now. If not, it is opened later. */
  admits(stream: Stream): boolean {
    if (this.#admitted.has(stream)) return true;
    if (stream.receiveWindow > DEFAULT_WINDOW_BYTES / 2) return false;
    if (this.#waiting.size === 0 && this.#admit(stream)) return true;
    this.#waiting.add(stream);
    return false;
  }

  /** The call has ended. */
  remove(stream: Stream): void {
    if (this.#admitted.size === 0) return;
    this.#waiting.delete(stream);
    this.#bytes -= this.#admitted.get(stream) ?? 0;
    this.#admitted.delete(stream);
    for (const next of this.#waiting) {
      if (!next.hasReceivedEnd && !this.#admit(next)) return;
      this.#waiting.delete(next);
      if (!next.hasReceivedEnd) next.openWindow();
    }
  }

  #admit(stream: Stream): boolean {
    const bytes = stream.incomingBytes;
    if (this.#admitted.size > 0 && this.#bytes + bytes > UPLOAD_BYTES_MAX) return false;
    this.#admitted.set(stream, bytes);
    this.#bytes += bytes;
    return true;
  }
}
