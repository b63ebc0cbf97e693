/**
 * A binary heap with the smallest key first. Items wait in the heap until a growing value, such as a time or a
 * revision, reaches their key. Entries store their index, so any entry can be removed. Equal keys keep their order.
 */
import { check, checkEqual } from '../invariants/checks.js';

/** The handle that `add` returns, and that `remove` takes. */
export interface HeapEntry<Item> {
  readonly key: number;
  readonly item: Item;
  /** The sequence number of the insertion. It breaks ties between equal keys. */
  readonly order: number;
  /** The index in the array, or -1 after the entry was removed. */
  index: number;
}

export class Heap<Item> {
  readonly #entries: HeapEntry<Item>[] = [];
  #lastOrder = 0;

  get size(): number {
    return this.#entries.length;
  }

  /** The entry with the smallest key, or undefined if the heap is empty. */
  get first(): HeapEntry<Item> | undefined {
    return this.#entries[0];
  }

  /** Iterates in no particular order. */
  [Symbol.iterator](): Iterator<HeapEntry<Item>> {
    return this.#entries.values();
  }

  add(key: number, item: Item): HeapEntry<Item> {
    const entry = { key, item, order: ++this.#lastOrder, index: this.#entries.length };
    this.#entries.push(entry);
    this.#siftUp(entry);
    return entry;
  }

  /** Does nothing if the entry was removed before. */
  remove(entry: HeapEntry<Item>): void {
    const { index } = entry;
    if (index < 0) return;
    entry.index = -1;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    // The last entry fills the hole. That entry may belong above or below the hole, so at most one of the two sifts
    // moves the entry.
    this.#placeAt(last, index);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  /** Removes the items for which `shouldKeep` returns false, and returns them in order. */
  removeUnless(shouldKeep: (item: Item) => boolean): Item[] {
    const removed = this.#entries.filter(({ item }) => !shouldKeep(item));
    for (const entry of removed) this.remove(entry);
    return removed.sort((a, b) => (isBefore(a, b) ? -1 : 1)).map(({ item }) => item);
  }

  #placeAt(entry: HeapEntry<Item>, index: number): void {
    this.#entries[index] = entry;
    entry.index = index;
  }

  #siftUp(entry: HeapEntry<Item>): void {
    while (entry.index > 0) {
      const { index } = entry;
      const parent = this.#entries[(index - 1) >> 1] as HeapEntry<Item>;
      if (!isBefore(entry, parent)) return;
      this.#placeAt(entry, parent.index);
      this.#placeAt(parent, index);
    }
  }

  #siftDown(entry: HeapEntry<Item>): void {
    for (;;) {
      const { index } = entry;
      const left = this.#entries[2 * index + 1];
      const right = this.#entries[2 * index + 2];
      const child =
        right !== undefined && left !== undefined && isBefore(right, left) ? right : left;
      if (child === undefined || !isBefore(child, entry)) return;
      this.#placeAt(entry, child.index);
      this.#placeAt(child, index);
    }
  }

  checkInvariants(): void {
    for (const [index, entry] of this.#entries.entries()) {
      const parent = this.#entries[Math.ceil(index / 2) - 1] ?? entry;
      checkEqual('an entry of a heap knows its place', entry.index, index);
      check('no entry of a heap is before its parent', parent.key <= entry.key);
    }
  }
}

function isBefore<Item>(a: HeapEntry<Item>, b: HeapEntry<Item>): boolean {
  return a.key < b.key || (a.key === b.key && a.order < b.order);
}
