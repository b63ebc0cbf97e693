/**
 * Keeps the first items of an order among any number that it is given, and sorts them. It is a heapsort, because that
 * can pause after any item and needs no second list. The root of the heap is the last of the kept items.
 */
import type { Item } from './item.js';
import type { ByteString } from './types.js';
import type { Steps, WorkCounter } from './work.js';

/** What an item is sorted by. The ranks of one heap are all numbers, or all byte-strings. */
export type Rank = number | ByteString;

/** The work of comparisons. Powers of two, so that fractions of units add up exactly. */
const NUMBERS_COMPARED_PER_UNIT = 16;
const STRINGS_COMPARED_PER_UNIT = 4;
export const BYTES_COMPARED_PER_UNIT = 2048;

export class ItemHeap {
  /** Two lists, because an object for each item would take several times the memory. */
  readonly #items: Item[] = [];
  readonly #ranks: Rank[] = [];
  readonly #sizeMax: number;
  readonly #isDescending: boolean;
  readonly #work: WorkCounter;

  /** Items of equal rank are in ascending order of their keys, also if `isDescending`. */
  constructor(sizeMax: number, isDescending: boolean, work: WorkCounter) {
    this.#sizeMax = sizeMax;
    this.#isDescending = isDescending;
    this.#work = work;
  }

  add(item: Item, rank: Rank): void {
    const size = this.#items.length;
    if (size < this.#sizeMax) this.#rise(size, item, rank);
    else if (size > 0 && this.#isBefore(item, rank, 0)) this.#replaceRoot(size, item, rank);
  }

  /** The kept items in order. Add nothing after this. */
  *sorted(): Steps<readonly Item[]> {
    for (let size = this.#items.length - 1; size > 0; size--) {
      if (this.#work.left <= 0) yield;
      const item = this.#items[size] as Item;
      const rank = this.#ranks[size] as Rank;
      this.#move(0, size);
      this.#replaceRoot(size, item, rank);
    }
    return this.#items;
  }

  /** Most items belong near the leaves. So it saves half of the comparisons to go down first, and then up. */
  #replaceRoot(size: number, item: Item, rank: Rank): void {
    let free = 0;
    for (let left = 1; left < size; left = 2 * free + 1) {
      const takesRight =
        left + 1 < size &&
        this.#isBefore(this.#items[left] as Item, this.#ranks[left] as Rank, left + 1);
      const child = takesRight ? left + 1 : left;
      this.#move(child, free);
      free = child;
    }
    this.#rise(free, item, rank);
  }

  /** Puts the item at the place `from`, which is free, or above it. */
  #rise(from: number, item: Item, rank: Rank): void {
    let free = from;
    while (free > 0) {
      const parent = (free - 1) >> 1;
      if (this.#isBefore(item, rank, parent)) break;
      this.#move(parent, free);
      free = parent;
    }
    this.#items[free] = item;
    this.#ranks[free] = rank;
  }

  #move(from: number, to: number): void {
    this.#items[to] = this.#items[from] as Item;
    this.#ranks[to] = this.#ranks[from] as Rank;
  }

  /** Whether the item comes before the one at the place `at`. */
  #isBefore(item: Item, rank: Rank, at: number): boolean {
    const other = this.#ranks[at] as Rank;
    this.#work.total += unitsOfComparison(rank);
    if (rank === other) return item.key < (this.#items[at] as Item).key;
    return this.#isDescending ? rank > other : rank < other;
  }
}

/** The most work that it takes to compare this rank with another one. */
export function unitsOfComparison(rank: Rank): number {
  if (typeof rank === 'number') return 1 / NUMBERS_COMPARED_PER_UNIT;
  return 1 / STRINGS_COMPARED_PER_UNIT + rank.length / BYTES_COMPARED_PER_UNIT;
}
