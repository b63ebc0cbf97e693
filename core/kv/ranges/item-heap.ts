/**
 * A bounded max-heap, with which `range-selection.ts` finds and sorts the first n items of a range. Its root is the
 * last of the kept items. Heapsort fits here because it can pause after any item and needs no second list. An item is
 * the numeric handle of a key, so this heap needs no objects, unlike the heap in core/collections.
 */
import type { Handle } from '../data/slabs.js';
import type { Steps, WorkCounter } from '../work.js';

/**
 * Returns whether `a` sorts before `b`. A rank is a numeric sort key. The ranks decide most comparisons without a
 * lookup.
 */
export type IsBefore = (a: Handle, rankA: number, b: Handle, rankB: number) => boolean;

export class ItemHeap {
  /** Items and ranks are parallel arrays. */
  readonly #items: Handle[] = [];
  readonly #ranks: number[] = [];
  readonly #sizeMax: number;
  readonly #compare: IsBefore;
  readonly #counter: WorkCounter;

  constructor(sizeMax: number, compare: IsBefore, counter: WorkCounter) {
    this.#sizeMax = sizeMax;
    this.#compare = compare;
    this.#counter = counter;
  }

  /** Adds an item. If the heap is full, the item that sorts last is dropped. */
  add(item: Handle, rank: number): void {
    const size = this.#items.length;
    if (size < this.#sizeMax) this.#siftUp(size, item, rank);
    else if (size > 0 && this.#isBefore(item, rank, 0)) this.#replaceRoot(size, item, rank);
  }

  /** Sorts the kept items in place, and yields whenever the work budget is used up. Add nothing afterwards. */
  *sort(): Steps<readonly Handle[]> {
    for (let size = this.#items.length - 1; size > 0; size--) {
      if (this.#counter.left <= 0) yield;
      const item = this.#items[size] as Handle;
      const rank = this.#ranks[size] as number;
      this.#copy(0, size);
      this.#replaceRoot(size, item, rank);
    }
    return this.#items;
  }

  /**
   * Bottom-up heapsort: moves the free position (the hole) from the root down to a leaf, and then sifts the item up.
   * This takes half the comparisons of a sift-down.
   */
  #replaceRoot(size: number, item: Handle, rank: number): void {
    let hole = 0;
    for (let left = 1; left < size; left = 2 * hole + 1) {
      const takesRight =
        left + 1 < size &&
        this.#isBefore(this.#items[left] as Handle, this.#ranks[left] as number, left + 1);
      const child = takesRight ? left + 1 : left;
      this.#copy(child, hole);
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
      this.#copy(parent, hole);
      hole = parent;
    }
    this.#items[hole] = item;
    this.#ranks[hole] = rank;
  }

  #copy(from: number, to: number): void {
    this.#items[to] = this.#items[from] as Handle;
    this.#ranks[to] = this.#ranks[from] as number;
  }

  #isBefore(item: Handle, rank: number, at: number): boolean {
    return this.#compare(item, rank, this.#items[at] as Handle, this.#ranks[at] as number);
  }
}
