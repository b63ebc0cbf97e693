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
  readonly #iterators: readonly KeyIterator[];
  readonly #items: Items;
  readonly #counter: WorkCounter;

  constructor(iterators: readonly KeyIterator[], items: Items, counter: WorkCounter) {
    this.#iterators = iterators.filter(({ id }) => id !== undefined);
    this.#items = items;
    this.#counter = counter;
    counter.total += Math.floor(iterators.length / TREES_PER_UNIT);
  }

  next(): Item | null {
    let smallest: Item | null = null;
    for (const { id } of this.#iterators) {
      if (id === undefined) continue;
      const item = this.#items.get(id);
      if (smallest === null || item.newest.compareKey(smallest.newest) < 0) smallest = item;
    }
    if (smallest === null) return null;
    this.#counter.total += Math.ceil(this.#iterators.length / TREES_PER_UNIT);
    for (const iterator of this.#iterators) if (iterator.id === smallest.id) iterator.advance();
    return smallest;
  }
}
