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
  place: number;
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
    const entry = { key, item, order: ++this.#lastOrder, place: this.#entries.length };
    this.#entries.push(entry);
    this.#rise(entry);
    return entry;
  }

  /** Does nothing if the entry was removed before. */
  remove(entry: HeapEntry<Item>): void {
    const { place } = entry;
    if (place < 0) return;
    entry.place = -1;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    this.#put(last, place);
    this.#rise(last);
    this.#sink(last);
  }

  /** Removes the items for which `keeps` returns false, and returns them in order. */
  removeUnless(keeps: (item: Item) => boolean): Item[] {
    const removed = this.#entries.filter(({ item }) => !keeps(item));
    for (const entry of removed) this.remove(entry);
    return removed.sort((a, b) => (isBefore(a, b) ? -1 : 1)).map(({ item }) => item);
  }

  #put(entry: HeapEntry<Item>, place: number): void {
    this.#entries[place] = entry;
    entry.place = place;
  }

  #rise(entry: HeapEntry<Item>): void {
    while (entry.place > 0) {
      const { place } = entry;
      const above = this.#entries[(place - 1) >> 1] as HeapEntry<Item>;
      if (!isBefore(entry, above)) return;
      this.#put(entry, above.place);
      this.#put(above, place);
    }
  }

  #sink(entry: HeapEntry<Item>): void {
    for (;;) {
      const { place } = entry;
      const left = this.#entries[2 * place + 1];
      const right = this.#entries[2 * place + 2];
      const below =
        right !== undefined && left !== undefined && isBefore(right, left) ? right : left;
      if (below === undefined || !isBefore(below, entry)) return;
      this.#put(entry, below.place);
      this.#put(below, place);
    }
  }
}

function isBefore<Item>(a: HeapEntry<Item>, b: HeapEntry<Item>): boolean {
  return a.key < b.key || (a.key === b.key && a.order < b.order);
}
