/** The order in which a reader gets the messages and the result of a streaming call. Production and the simulator share it. */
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

  /** Returns true if the reader was idle. It must then call `next`. */
  add(message: Message): boolean {
    this.#waiting.push(message);
    const wasIdle = !this.#isReading;
    this.#isReading = true;
    return wasIdle;
  }

  /** Call it again when the reader has taken the message. Undefined: the reader is idle now, and `success` is due. */
  next(): Message | undefined {
    const message = this.#waiting.shift();
    if (message === undefined) this.clear();
    return message;
  }

  /** Returns true if the result must wait as `success`. */
  holds(settlement: Settlement): boolean {
    if (!this.#isReading || settlement.outcome !== 'ok') return false;
    this.#success = settlement;
    return true;
  }

  /** Drops the waiting messages. This also frees the room of the array, which an idle watch would keep. */
  clear(): void {
    this.#waiting.length = 0;
    this.#isReading = false;
  }
}
