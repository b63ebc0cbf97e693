const CHUNK_BITS = 13;
const CHUNK_LENGTH = 2 ** CHUNK_BITS;
const FIRST_LENGTH = 8;

/** A list of numbers outside the JavaScript heap. It grows and shrinks by chunks, so no step copies the whole list. */
export class Column {
  /** The first one starts short and doubles, because most stores of the simulator are tiny. */
  readonly #chunks = [new Float64Array(FIRST_LENGTH)];
  /** The position of the first number in the first chunk. */
  #base = 0;
  #length = 0;

  /** With the numbers that were dropped: positions never change. */
  get length(): number {
    return this.#length;
  }

  /** `at` must be below `length`, and not dropped. */
  get(at: number): number {
    const place = at - this.#base;
    return (this.#chunks[place >>> CHUNK_BITS] as Float64Array)[
      place & (CHUNK_LENGTH - 1)
    ] as number;
  }

  set(at: number, value: number): void {
    const place = at - this.#base;
    (this.#chunks[place >>> CHUNK_BITS] as Float64Array)[place & (CHUNK_LENGTH - 1)] = value;
  }

  push(value: number): void {
    const place = this.#length - this.#base;
    const chunk = this.#chunks[place >>> CHUNK_BITS];
    if (chunk === undefined) this.#chunks.push(new Float64Array(CHUNK_LENGTH));
    else if (place === chunk.length) {
      const longer = new Float64Array(2 * place);
      longer.set(chunk);
      this.#chunks[0] = longer;
    }
    this.set(this.#length++, value);
  }

  /** The numbers before this position are not needed any more. */
  dropBefore(at: number): void {
    for (; at - this.#base >= CHUNK_LENGTH; this.#base += CHUNK_LENGTH) this.#chunks.shift();
  }
}
