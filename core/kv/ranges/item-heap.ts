/**
 * Keeps the first items of an order among any number that it is given, and sorts them. It is a heapsort, because that
 * can pause after any item and needs no second list. The root of the heap is the last of the kept items.
 */
import type { Handle } from '../data/slabs.js';
import type { Steps, WorkCounter } from '../work.js';

/** Whether one item comes before the other. Each has its rank: a number that `add` got, with which most orders are decided. */
export type IsBefore = (one: Handle, rank: number, other: Handle, otherRank: number) => boolean;

export class ItemHeap {
  /** Two lists, because an object for each item would take several times the memory. */
  readonly #items: Handle[] = [];
  readonly #ranks: number[] = [];
  readonly #sizeMax: number;
  readonly #order: IsBefore;
  readonly #work: WorkCounter;

  constructor(sizeMax: number, order: IsBefore, work: WorkCounter) {
    this.#sizeMax = sizeMax;
    this.#order = order;
    this.#work = work;
  }

  add(item: Handle, rank: number): void {
    const size = this.#items.length;
    if (size < this.#sizeMax) this.#rise(size, item, rank);
    else if (size > 0 && this.#isBefore(item, rank, 0)) this.#replaceRoot(size, item, rank);
  }

  /** The kept items in order. Add nothing after this. */
  *sorted(): Steps<readonly Handle[]> {
    for (let size = this.#items.length - 1; size > 0; size--) {
      if (this.#work.left <= 0) yield;
      const item = this.#items[size] as Handle;
      const rank = this.#ranks[size] as number;
      this.#move(0, size);
      this.#replaceRoot(size, item, rank);
    }
    return this.#items;
  }

  /** Most items belong near the leaves. So it saves half of the comparisons to go down first, and then up. */
  #replaceRoot(size: number, item: Handle, rank: number): void {
    let free = 0;
    for (let left = 1; left < size; left = 2 * free + 1) {
      const takesRight =
        left + 1 < size &&
        this.#isBefore(this.#items[left] as Handle, this.#ranks[left] as number, left + 1);
      const child = takesRight ? left + 1 : left;
      this.#move(child, free);
      free = child;
    }
    this.#rise(free, item, rank);
  }

  /** Puts the item at the place `from`, which is free, or above it. */
  #rise(from: number, item: Handle, rank: number): void {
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
    this.#items[to] = this.#items[from] as Handle;
    this.#ranks[to] = this.#ranks[from] as number;
  }

  /** Whether the item comes before the one at the place `at`. */
  #isBefore(item: Handle, rank: number, at: number): boolean {
    return this.#order(item, rank, this.#items[at] as Handle, this.#ranks[at] as number);
  }
}
