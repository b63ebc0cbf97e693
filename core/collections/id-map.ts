/**
 * A map from ids to values, for data that changes all the time, such as pending requests.
 *
 * A `Map` allocates a new table after a number of changes, and the old table refers to the new one. If the garbage
 * collector has moved one of them to the old generation, everything in the later tables stays in memory until the next
 * full collection. This took a third of the time of a busy client.
 *
 * This map keeps one table. It uses open addressing with linear probing, and its deletion closes the gap (Knuth, The
 * Art of Computer Programming, vol. 3, 6.4, algorithms L and R).
 */

/** The first table has 2^BITS_MIN slots. */
const BITS_MIN = 3;
const FREE = -1;
/**
 * 2^32 divided by the golden ratio (Knuth, 6.4: Fibonacci hashing). It spreads consecutive ids over the table.
 * Otherwise they would form one long run of used slots, and each deletion would have to walk through it.
 */
const SPREAD = 0x9e3779b1;

/** The methods behave like those of a `Map`. Ids must be integers that are not negative. */
export class IdMap<Value> {
  #ids = freeIds(BITS_MIN);
  #values = noValues<Value>(BITS_MIN);
  #bits = BITS_MIN;
  size = 0;

  get(id: number): Value | undefined {
    return this.#values[this.#findSlot(id)];
  }

  has(id: number): boolean {
    return this.#ids[this.#findSlot(id)] === id;
  }

  set(id: number, value: Value): void {
    const at = this.#findSlot(id);
    if (this.#ids[at] === FREE) {
      // Linear probing is fast only while at least half of the slots are free.
      if (2 * this.size >= this.#ids.length) {
        this.#grow();
        this.set(id, value);
        return;
      }
      this.#ids[at] = id;
      this.size += 1;
    }
    this.#values[at] = value;
  }

  delete(id: number): boolean {
    const ids = this.#ids;
    const values = this.#values;
    const mask = ids.length - 1;
    let gap = this.#findSlot(id);
    if (ids[gap] === FREE) return false;
    // Entries after the gap that belong before it move into it. Otherwise `get` would no longer find them.
    for (let at = (gap + 1) & mask; ids[at] !== FREE; at = (at + 1) & mask) {
      const other = ids[at] ?? FREE;
      // An entry stays if its search begins after the gap. The mask makes the distances wrap around.
      if (((at - this.#hash(other)) & mask) < ((at - gap) & mask)) continue;
      ids[gap] = other;
      values[gap] = values[at];
      gap = at;
    }
    ids[gap] = FREE;
    values[gap] = undefined;
    this.size -= 1;
    return true;
  }

  clear(): void {
    this.#ids.fill(FREE);
    this.#values.fill(undefined);
    this.size = 0;
  }

  /** Iterates in ascending order of ids. Entries that are removed during the iteration are skipped. */
  *[Symbol.iterator](): Generator<[id: number, value: Value]> {
    for (const id of this.#sortedIds()) {
      if (this.has(id)) yield [id, this.get(id) as Value];
    }
  }

  /** All values, in ascending order of their ids. */
  values(): Value[] {
    return this.#sortedIds().map((id) => this.get(id) as Value);
  }

  #sortedIds(): number[] {
    const sorted: number[] = [];
    if (this.size === 0) return sorted;
    for (let at = 0; at < this.#ids.length; at += 1) {
      const id = this.#ids[at] ?? FREE;
      if (id !== FREE) sorted.push(id);
    }
    return sorted.sort((a, b) => a - b);
  }

  /** Returns the slot of the id, or the free slot where it would be stored. */
  #findSlot(id: number): number {
    const ids = this.#ids;
    const mask = ids.length - 1;
    let at = this.#hash(id);
    for (let found = ids[at]; found !== id && found !== FREE; found = ids[at]) at = (at + 1) & mask;
    return at;
  }

  /** Returns the slot where the search for an id begins: the upper bits of the product, which are mixed best. */
  #hash(id: number): number {
    return Math.imul(id, SPREAD) >>> (32 - this.#bits);
  }

  #grow(): void {
    const entries = [...this];
    this.#bits += 1;
    this.#ids = freeIds(this.#bits);
    this.#values = noValues(this.#bits);
    this.size = 0;
    for (const [id, value] of entries) this.set(id, value);
  }
}

function freeIds(bits: number): Float64Array {
  return new Float64Array(2 ** bits).fill(FREE);
}

function noValues<Value>(bits: number): (Value | undefined)[] {
  return new Array<Value | undefined>(2 ** bits).fill(undefined);
}
