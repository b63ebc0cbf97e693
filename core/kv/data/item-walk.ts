import type { Item, Items } from './item.js';
import type { Walk } from './key-index.js';
import type { WorkCounter } from '../work.js';

/** Each large deletion adds a tree, so there can be hundreds. */
const TREES_PER_UNIT = 8;

/** Walks through the keys of several trees in one common order. A key that is in several trees has the same item. */
export class ItemWalk {
  readonly #walks: readonly Walk[];
  readonly #items: Items;
  readonly #work: WorkCounter;

  constructor(walks: readonly Walk[], items: Items, work: WorkCounter) {
    this.#walks = walks.filter(({ id }) => id !== undefined);
    this.#items = items;
    this.#work = work;
    work.total += Math.floor(walks.length / TREES_PER_UNIT);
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
    this.#work.total += Math.ceil(this.#walks.length / TREES_PER_UNIT);
    for (const walk of this.#walks) if (walk.id === first.id) walk.advance();
    return first;
  }
}
