/**
 * A bounded max-heap, with which `range-selection.ts` finds and sorts the first n items of a range. Its root is the
 * last of the kept items. Heapsort fits here because it can pause after any item and needs no second list. The general
 * heap in core/collections does not: it needs an object for each item.
 */
import type { Handle } from '../data/slabs.js';
import type { Steps, WorkCounter } from '../work.js';

/** Returns whether `a` sorts before `b`. A rank is a numeric sort key. It decides most comparisons without a lookup. */
export type IsBefore = (a: Handle, rankA: number, b: Handle, rankB: number) => boolean;

export class ItemHeap {
  /** Items and ranks are parallel arrays. */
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

  /** Adds an item. If the heap is full, the item that sorts last is dropped. */
  add(item: Handle, rank: number): void {
    const size = this.#items.length;
    if (size < this.#sizeMax) this.#siftUp(size, item, rank);
    else if (size > 0 && this.#isBefore(item, rank, 0)) this.#replaceRoot(size, item, rank);
  }

  /** Sorts the kept items in slices, and returns them. Add nothing afterwards. */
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

  /** Moves the hole at the root down to a leaf, and sifts the item up. This takes half the comparisons of a sift-down. */
  #replaceRoot(size: number, item: Handle, rank: number): void {
    let hole = 0;
    for (let left = 1; left < size; left = 2 * hole + 1) {
      const takesRight =
        left + 1 < size &&
        this.#isBefore(this.#items[left] as Handle, this.#ranks[left] as number, left + 1);
      const child = takesRight ? left + 1 : left;
      this.#move(child, hole);
      hole = child;
    }
    this.#siftUp(hole, item, rank);
  }

  /** Puts the item at the position `from`, which is free, or above it. */
  #siftUp(from: number, item: Handle, rank: number): void {
    let hole = from;
    while (hole > 0) {
      const parent = (hole - 1) >> 1;
      if (this.#isBefore(item, rank, parent)) break;
      this.#move(parent, hole);
      hole = parent;
    }
    this.#items[hole] = item;
    this.#ranks[hole] = rank;
  }

  #move(from: number, to: number): void {
    this.#items[to] = this.#items[from] as Handle;
    this.#ranks[to] = this.#ranks[from] as number;
  }

  /** Returns whether the item comes before the one at the position `at`. */
  #isBefore(item: Handle, rank: number, at: number): boolean {
    return this.#order(item, rank, this.#items[at] as Handle, this.#ranks[at] as number);
  }
}
