/**
 * Writes that a new leader can't judge yet: an entry from before its election may begin or end the login or the session
 * of the client. They wait until these entries are applied.
 */
import { sizeOf, type Request } from '../../../core/session/frames.js';
import type { Origin } from './proposals.js';

export interface PostponedWrite {
  readonly origin: Origin;
  readonly request: Request;
}

const BYTES_MAX = 16 * 1024 * 1024;
/** Counted for each request beside its payload, so that handling all of them at once takes little time. */
const REQUEST_BYTES = 4 * 1024;

export class PostponedWrites {
  #writes: PostponedWrite[] = [];
  #bytes = 0;

  get size(): number {
    return this.#writes.length;
  }

  /** Returns false if too many wait already. */
  add(write: PostponedWrite): boolean {
    const bytes = this.#bytes + sizeOf(write.request) + REQUEST_BYTES;
    if (bytes > BYTES_MAX && this.#writes.length > 0) return false;
    this.#bytes = bytes;
    this.#writes.push(write);
    return true;
  }

  /** Removes all of them, and returns them in their order. */
  take(): readonly PostponedWrite[] {
    const writes = this.#writes;
    this.#writes = [];
    this.#bytes = 0;
    return writes;
  }
}
