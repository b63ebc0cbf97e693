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

  add(part: string): void {
    const needed = this.length + part.length;
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, Math.ceil(GROWTH_FACTOR * this.length)));
      this.#bytes.copy(larger, 0, 0, this.length);
      this.#bytes = larger;
    }
    this.length += this.#bytes.write(part, this.length, 'latin1');
  }

  /** Returns the text, and empties the buffer. */
  take(): string {
    const text = this.#bytes.toString('latin1', 0, this.length);
    this.clear();
    return text;
  }

  clear(): void {
    this.#bytes = EMPTY;
    this.length = 0;
  }
}
