/**
 * A binary heap with the smallest key first. Items wait in it until a growing value, such as a time or a revision,
 * reaches their key. Entries store their index, so any of them can be removed. Equal keys keep their order.
 */

/** The handle that `add` returns, and that `remove` takes. */
export interface HeapEntry<Item> {
  readonly key: number;
  readonly item: Item;
  /** It counts the insertions, and decides between equal keys. */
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

  /** Inserts an item in O(log n) time. */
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
    this.#put(last, index);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  /** Removes the items for which `keeps` returns false, and returns them in order. */
  removeUnless(keeps: (item: Item) => boolean): Item[] {
    const removed = this.#entries.filter(({ item }) => !keeps(item));
    for (const entry of removed) this.remove(entry);
    return removed.sort((a, b) => (isBefore(a, b) ? -1 : 1)).map(({ item }) => item);
  }

  #put(entry: HeapEntry<Item>, index: number): void {
    this.#entries[index] = entry;
    entry.index = index;
  }

  #siftUp(entry: HeapEntry<Item>): void {
    while (entry.index > 0) {
      const { index } = entry;
      const parent = this.#entries[(index - 1) >> 1] as HeapEntry<Item>;
      if (!isBefore(entry, parent)) return;
      this.#put(entry, parent.index);
      this.#put(parent, index);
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
      this.#put(entry, child.index);
      this.#put(child, index);
    }
  }
}

function isBefore<Item>(a: HeapEntry<Item>, b: HeapEntry<Item>): boolean {
  return a.key < b.key || (a.key === b.key && a.order < b.order);
}
