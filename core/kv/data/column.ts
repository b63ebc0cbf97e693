/**
 * A growing list of numbers outside the JavaScript heap. The change log and the slabs keep millions of numbers in such
 * lists, which the garbage collector need not visit.
 */

const CHUNK_BITS = 13;
const CHUNK_LENGTH = 2 ** CHUNK_BITS;
const INITIAL_CHUNK_LENGTH = 8;

/** The list grows and shrinks by chunks, so no step copies the whole list. */
export class Column {
  /** The first chunk starts short and doubles, because most stores of the simulator are tiny. */
  readonly #chunks = [new Float64Array(INITIAL_CHUNK_LENGTH)];
  /** The position of the first number in the first chunk. */
  #base = 0;
  #length = 0;

  /** The length includes dropped numbers, so that positions never change. */
  get length(): number {
    return this.#length;
  }

  /** `at` must be below `length`, and not dropped. */
  get(at: number): number {
    const offset = at - this.#base;
    return (this.#chunks[offset >>> CHUNK_BITS] as Float64Array)[
      offset & (CHUNK_LENGTH - 1)
    ] as number;
  }

  set(at: number, value: number): void {
    const offset = at - this.#base;
    (this.#chunks[offset >>> CHUNK_BITS] as Float64Array)[offset & (CHUNK_LENGTH - 1)] = value;
  }

  push(value: number): void {
    const offset = this.#length - this.#base;
    const chunk = this.#chunks[offset >>> CHUNK_BITS];
    if (chunk === undefined) this.#chunks.push(new Float64Array(CHUNK_LENGTH));
    else if (offset === chunk.length) {
      // Only the first chunk can be shorter than `CHUNK_LENGTH`.
      const longer = new Float64Array(2 * offset);
      longer.set(chunk);
      this.#chunks[0] = longer;
    }
    this.set(this.#length++, value);
  }

  /** Frees the chunks that lie completely before this position. */
  dropBefore(at: number): void {
    for (; at - this.#base >= CHUNK_LENGTH; this.#base += CHUNK_LENGTH) this.#chunks.shift();
  }
}
