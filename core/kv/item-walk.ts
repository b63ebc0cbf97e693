import type { Item, Items } from './item.js';
import type { Walk } from './key-index.js';
import type { WorkCounter } from './work.js';

/** Walks through the keys of several trees in one common order. A key that is in several trees has the same item. */
export class ItemWalk {
  readonly #walks: readonly Walk[];
  readonly #items: Items;
  readonly #work: WorkCounter;

  constructor(walks: readonly Walk[], items: Items, work: WorkCounter) {
    this.#walks = walks.filter(({ id }) => id !== undefined);
    this.#items = items;
    this.#work = work;
  }

  /** Null at the end. */
  next(): Item | null {
    let first: Item | null = null;
    for (const { id } of this.#walks) {
      if (id === undefined) continue;
      const item = this.#items.get(id);
      if (first === null || item.newest.compareKey(first.newest) < 0) first = item;
    }
    if (first === null) return null;
    this.#work.total++;
    for (const walk of this.#walks) if (walk.id === first.id) walk.advance();
    return first;
  }
}
