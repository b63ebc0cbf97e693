/**
 * Buffers the messages of a streaming call until its reader is ready, and keeps the result from overtaking the
 * messages. This file is pure, so the library and the simulator share it.
 */
import type { Settlement } from './session-types.js';

/** The reader gets one message at a time. A success comes after the last message, and a failure comes at once. */
export class Inbox<Message> {
  readonly #waiting: Message[] = [];
  #isReading = false;
  #success: Settlement | null = null;

  /** The result that waits for the reader to take the last message, or null. */
  get success(): Settlement | null {
    return this.#success;
  }

  /** Queues a message. Returns true if the reader was idle; the caller must then call `next`. */
  add(message: Message): boolean {
    this.#waiting.push(message);
    const wasIdle = !this.#isReading;
    this.#isReading = true;
    return wasIdle;
  }

  /** Returns the next message, or undefined: the reader is then idle, and the caller must deliver any `success`. */
  next(): Message | undefined {
    const message = this.#waiting.shift();
    if (message === undefined) this.clear();
    return message;
  }

  /**
   * Holds a successful result back while the reader is busy. Returns false if the caller must deliver the result now.
   */
  deferResult(settlement: Settlement): boolean {
    if (!this.#isReading || settlement.outcome !== 'ok') return false;
    this.#success = settlement;
    return true;
  }

  /** Drops the waiting messages. */
  clear(): void {
    this.#waiting.length = 0;
    this.#isReading = false;
  }
}
