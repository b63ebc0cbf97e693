/**
 * Iterates over the keys of several B+-trees in one order. `Keyspace` needs this to read an old revision, because the
 * current keys and the deleted keys are in different trees.
 */
import type { Item, Items } from './item.js';
import type { KeyIterator } from './key-index.js';
import type { WorkCounter } from '../work.js';

/** Looking at this many trees is one unit of work. Each large deletion adds a tree, so there can be hundreds. */
const TREES_PER_UNIT = 8;

/** A key that is in several trees has the same item in each, and is returned once. */
export class ItemIterator {
  readonly #walks: readonly KeyIterator[];
  readonly #items: Items;
  readonly #work: WorkCounter;

  constructor(walks: readonly KeyIterator[], items: Items, work: WorkCounter) {
    this.#walks = walks.filter(({ id }) => id !== undefined);
    this.#items = items;
    this.#work = work;
    work.total += Math.floor(walks.length / TREES_PER_UNIT);
  }

  /** Returns the item with the next key, or null at the end. */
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
