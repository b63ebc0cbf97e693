const EMPTY = Buffer.alloc(0);

/**
 * A text that arrives in parts, with one character for each byte. Joined strings would take 32 bytes of the heap for each part,
 * and a client can send parts of one byte.
 */
export class CollectedText {
  length = 0;
  #bytes = EMPTY;

  add(part: string): void {
    const needed = this.length + part.length;
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, Math.ceil(1.5 * this.length)));
      this.#bytes.copy(larger, 0, 0, this.length);
      this.#bytes = larger;
    }
    this.length += this.#bytes.write(part, this.length, 'latin1');
  }

  /** Returns the text, and begins a new one. */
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
