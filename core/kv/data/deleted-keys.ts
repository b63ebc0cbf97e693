/**
 * The deleted keys whose versions are still in the history. `Keyspace` looks here when it reads an old revision.
 *
 * A large deletion adds all its keys at once, as the tree that was cut out of the current keys. So the deletion does
 * not have to move a million keys from one tree to another.
 */
import type { KeyIndex, KeyIterator } from './key-index.js';
import type { Handle } from './slabs.js';
import type { ByteString } from '../types.js';
import { check } from '../../invariants/checks.js';
import type { Items } from './item.js';

/**
 * Each tree slows down lookups. So with n trees, only a deletion of more than n times this many keys adds another tree.
 */
const KEYS_PER_TREE = 16;

export class DeletedKeys {
  /** The keys that were added one by one. */
  readonly #single: KeyIndex;
  /**
   * The keys of large deletions. Some of these keys may exist again, and some may be in several trees, with the same
   * item.
   */
  readonly #trees = new Set<KeyIndex>();

  constructor(keys: KeyIndex) {
    this.#single = keys;
  }

  /** Most states have no deleted keys, and then nothing has to be looked up here. */
  get isEmpty(): boolean {
    return this.#single.size + this.#trees.size === 0;
  }

  isLargeDeletion(keyCount: number): boolean {
    return keyCount > KEYS_PER_TREE * this.#trees.size;
  }

  add(key: ByteString, id: Handle): void {
    this.#single.set(key, id);
  }

  addTree(tree: KeyIndex): void {
    this.#trees.add(tree);
  }

  /** Removes a key that exists again, or whose history has been compacted. */
  delete(key: ByteString): void {
    this.#single.delete(key);
  }

  deleteTree(tree: KeyIndex): void {
    this.#trees.delete(tree);
  }

  get(key: ByteString): Handle | undefined {
    let item = this.#single.get(key);
    for (const tree of this.#trees) item ??= tree.get(key);
    return item;
  }

  /** Returns the number of keys in [from, to). Keys that are in several trees count several times. */
  count(from: ByteString, to: ByteString | null): number {
    let count = this.#single.count(from, to);
    for (const tree of this.#trees) count += tree.count(from, to);
    return count;
  }

  /** Returns one iterator over [from, to) for each tree. `ItemIterator` merges them. */
  walks(from: ByteString, to: ByteString | null): KeyIterator[] {
    return [this.#single, ...this.#trees].map((tree) => tree.walk(from, to));
  }

  /** Returns the ids of all trees. An id may occur several times. */
  ids(): Handle[] {
    return [this.#single, ...this.#trees].flatMap((tree) => tree.ids());
  }

  checkInvariants(items: Items): void {
    this.#single.checkInvariants();
    for (const id of this.#single.ids())
      check('a key that exists again is not listed as deleted', items.get(id).deletedAt > 0);

    for (const tree of this.#trees) {
      tree.checkInvariants();
      check('an empty tree of deleted keys is dropped', tree.size > 0);
    }
  }
}
