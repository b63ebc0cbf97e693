/**
 * Limits how many large requests of one connection arrive at the same time, for `ServerConnection`. A client interleaves
 * the frames of all its requests, so a thousand of them would fill the memory before the first is complete. Only admitted
 * requests get a larger flow-control window, and the others wait in the client.
 */
import { DEFAULT_WINDOW_BYTES } from './frames.js';
import type { Stream } from './stream.js';

/** The limit for the total size of the admitted requests. A single request of any size is always admitted. */
export const UPLOAD_BYTES_MAX = 64 * 1024 * 1024;

export class Uploads {
  /** The streams whose request is arriving or being handled, each with the size of that request. */
  readonly #admitted = new Map<Stream, number>();
  /** The streams that wait for admission, with the oldest first. */
  readonly #waiting = new Set<Stream>();
  #bytes = 0;

  /** Returns true if the stream's window may grow now. A large request that does not fit is queued until `remove` makes room. */
  requestWindow(stream: Stream): boolean {
    if (this.#admitted.has(stream)) return true;
    // More than half of the initial window is left, so the request may be small and needs no larger window yet.
    if (stream.receiveWindow > DEFAULT_WINDOW_BYTES / 2) return false;
    if (this.#waiting.size === 0 && this.#tryAdmit(stream)) return true;
    this.#waiting.add(stream);
    return false;
  }

  /** Frees the room of a call that has ended, and admits the waiting streams that now fit. */
  remove(stream: Stream): void {
    // Streams wait only while another one is admitted, so the queue is empty too.
    if (this.#admitted.size === 0) return;
    this.#waiting.delete(stream);
    this.#bytes -= this.#admitted.get(stream) ?? 0;
    this.#admitted.delete(stream);
    for (const next of this.#waiting) {
      if (!next.hasReceivedEnd && !this.#tryAdmit(next)) return;
      this.#waiting.delete(next);
      if (!next.hasReceivedEnd) next.openWindow();
    }
  }

  #tryAdmit(stream: Stream): boolean {
    const bytes = stream.incomingBytes;
    if (this.#admitted.size > 0 && this.#bytes + bytes > UPLOAD_BYTES_MAX) return false;
    this.#admitted.set(stream, bytes);
    this.#bytes += bytes;
    return true;
  }
}
