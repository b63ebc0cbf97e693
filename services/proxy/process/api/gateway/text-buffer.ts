/**
 * Collects the body of a request while it arrives in parts, for the JSON gateway. The text has one character for each
 * byte. The text is kept in a growing buffer, because joined strings take 32 bytes of the heap for each part, and a
 * hostile client can send parts of one byte.
 */

const EMPTY = Buffer.alloc(0);
const GROWTH_FACTOR = 1.5;

export class TextBuffer {
  length = 0;
  #bytes = EMPTY;

  add(part: string | Buffer): void {
    const needed = this.length + part.length;
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, Math.ceil(GROWTH_FACTOR * this.length)));
      this.#bytes.copy(larger, 0, 0, this.length);
      this.#bytes = larger;
    }
    this.length +=
      typeof part === 'string'
        ? this.#bytes.write(part, this.length, 'latin1')
        : part.copy(this.#bytes, this.length);
  }

  /** Returns the text, and empties the buffer. */
  take(): string {
    return this.takeBytes().toString('latin1');
  }

  takeBytes(): Buffer {
    const bytes = this.#bytes.subarray(0, this.length);
    this.clear();
    return bytes;
  }

  clear(): void {
    this.#bytes = EMPTY;
    this.length = 0;
  }
}
