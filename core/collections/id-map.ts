/**
 * A map from ids to values, for data that changes all the time, such as pending requests.
 *
 * V8's `Map` replaces its table after a number of changes, and the old table refers to the new table. Once a table is
 * in the old generation, that table keeps all later tables and their values alive until the next full garbage
 * collection. That costs a busy client a third of its CPU time.
 *
 * This map replaces its table only to grow. It uses open addressing with linear probing, and a deletion closes the gap
 * (Knuth, The Art of Computer Programming, vol. 3, 6.4, algorithms L and R).
 */
import { check, checkEqual } from '../invariants/checks.js';

/** The first table has 2^BITS_MIN slots. */
const BITS_MIN = 3;
const FREE_SLOT = -1;
/**
 * 2^32 divided by the golden ratio (Knuth, 6.4: Fibonacci hashing). It spreads consecutive ids over the table.
 * Otherwise these ids would form one long run of used slots, and each deletion would have to walk through that run.
 */
const HASH_MULTIPLIER = 0x9e3779b1;

/** The methods behave like those of a `Map`. Ids must be integers that are not negative. */
export class IdMap<Value> {
  #ids = newIdTable(BITS_MIN);
  #values = newValueTable<Value>(BITS_MIN);
  #bits = BITS_MIN;
  size = 0;

  get(id: number): Value | undefined {
    return this.#values[this.#findSlot(id)];
  }

  has(id: number): boolean {
    return this.#ids[this.#findSlot(id)] === id;
  }

  set(id: number, value: Value): void {
    const slot = this.#findSlot(id);
    if (this.#ids[slot] === FREE_SLOT) {
      // Linear probing is fast only while at least half of the slots are free.
      if (2 * this.size >= this.#ids.length) {
        this.#grow();
        this.set(id, value);
        return;
      }
      this.#ids[slot] = id;
      this.size += 1;
    }
    this.#values[slot] = value;
  }

  delete(id: number): boolean {
    const ids = this.#ids;
    const values = this.#values;
    const mask = ids.length - 1;
    let gap = this.#findSlot(id);
    if (ids[gap] === FREE_SLOT) return false;
    // An entry after the gap moves into the gap if its search begins at or before the gap. Otherwise `get` would no
    // longer find that entry.
    for (let slot = (gap + 1) & mask; ids[slot] !== FREE_SLOT; slot = (slot + 1) & mask) {
      const otherId = ids[slot] ?? FREE_SLOT;
      // An entry stays if its search begins after the gap. The mask makes the distances wrap around.
      if (((slot - this.#homeSlot(otherId)) & mask) < ((slot - gap) & mask)) continue;
      ids[gap] = otherId;
      values[gap] = values[slot];
      gap = slot;
    }
    ids[gap] = FREE_SLOT;
    values[gap] = undefined;
    this.size -= 1;
    return true;
  }

  clear(): void {
    this.#ids.fill(FREE_SLOT);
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

  some(matches: (value: Value) => boolean): boolean {
    return this.#values.some((value) => value !== undefined && matches(value));
  }

  #sortedIds(): number[] {
    const sorted: number[] = [];
    if (this.size === 0) return sorted;
    for (let slot = 0; slot < this.#ids.length; slot += 1) {
      const id = this.#ids[slot] ?? FREE_SLOT;
      if (id !== FREE_SLOT) sorted.push(id);
    }
    return sorted.sort((a, b) => a - b);
  }

  /** Returns the slot of the id, or the free slot where it would be stored. */
  #findSlot(id: number): number {
    const ids = this.#ids;
    const mask = ids.length - 1;
    let slot = this.#homeSlot(id);
    for (let found = ids[slot]; found !== id && found !== FREE_SLOT; found = ids[slot])
      slot = (slot + 1) & mask;
    return slot;
  }

  /** Returns the slot where the search for an id begins: the upper bits of the product, which are mixed best. */
  #homeSlot(id: number): number {
    return Math.imul(id, HASH_MULTIPLIER) >>> (32 - this.#bits);
  }

  #grow(): void {
    const entries = [...this];
    this.#bits += 1;
    this.#ids = newIdTable(this.#bits);
    this.#values = newValueTable(this.#bits);
    this.size = 0;
    for (const [id, value] of entries) this.set(id, value);
  }

  checkInvariants(): void {
    checkEqual(
      'the size of a map is the number of its ids',
      this.size,
      this.#ids.filter((id) => id !== FREE_SLOT).length,
    );
    for (const [slot, id] of this.#ids.entries()) {
      if (id === FREE_SLOT) check('a free slot keeps no value', this.#values[slot] === undefined);
      else checkEqual('the search for an id ends at its slot', this.#findSlot(id), slot);
    }
  }
}

function newIdTable(bits: number): Float64Array {
  return new Float64Array(2 ** bits).fill(FREE_SLOT);
}

function newValueTable<Value>(bits: number): (Value | undefined)[] {
  return new Array<Value | undefined>(2 ** bits).fill(undefined);
}
