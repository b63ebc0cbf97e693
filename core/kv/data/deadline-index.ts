/**
 * The keys with a time to live, in the order of their deadlines, and then of their bytes. The order is the same on all
 * replicas. The index has only the ids of the items, and reads each deadline from the item's newest pair.
 */
import { deadlineOf } from '../../api/reserved.js';
import type { ByteString } from '../types.js';
import type { Items } from './item.js';
import { KeyIndex } from './key-index.js';
import type { Handle } from './slabs.js';
import type { StoredPair } from './stored-pair.js';
import { checkSameMembers } from '../../invariants/checks.js';

/** A sort key is the deadline in three characters of 16 bits, the highest first, and then the key. */
const DEADLINE_LENGTH = 3;

const toSortKey = (deadlineMs: number, key: ByteString): string =>
  String.fromCharCode(deadlineMs / 2 ** 32, deadlineMs / 2 ** 16, deadlineMs) + key;

const readDeadline = (sortKey: string): number =>
  sortKey.charCodeAt(0) * 2 ** 32 + sortKey.charCodeAt(1) * 2 ** 16 + sortKey.charCodeAt(2);

export class DeadlineIndex {
  readonly #items: Items;
  readonly #index: KeyIndex;
  /** The item that `delete` looks for. A put may already have replaced the pair that had this deadline. */
  #leaving: { readonly id: Handle; readonly deadlineMs: number } | null = null;

  constructor(items: Items) {
    this.#items = items;
    this.#index = new KeyIndex({
      keyOf: (id) => toSortKey(this.#deadlineOf(id), items.keyOf(id)),
      compare: (id, sortKey) =>
        this.#deadlineOf(id) - readDeadline(sortKey) ||
        items.compare(id, sortKey.slice(DEADLINE_LENGTH)),
    });
  }

  /** The newest pair of the item must have this key and this deadline. */
  add(key: ByteString, id: Handle, deadlineMs: number): void {
    this.#index.set(toSortKey(deadlineMs, key), id);
  }

  /** Takes the same arguments as the earlier `add`. */
  delete(key: ByteString, id: Handle, deadlineMs: number): void {
    this.#leaving = { id, deadlineMs };
    this.#index.delete(toSortKey(deadlineMs, key));
    this.#leaving = null;
  }

  /** Whether any key has exactly this deadline. */
  has(deadlineMs: number): boolean {
    return this.#index.count(toSortKey(deadlineMs, ''), toSortKey(deadlineMs + 1, '')) > 0;
  }

  /** Yields the pairs, the earliest deadline first. The index must not change meanwhile. */
  *pairs(): Generator<StoredPair, void> {
    const walk = this.#index.walk(toSortKey(0, ''), null);
    while (walk.id !== undefined) {
      yield this.#items.get(walk.id).newest;
      walk.advance();
    }
  }

  #deadlineOf(id: Handle): number {
    return id === this.#leaving?.id
      ? this.#leaving.deadlineMs
      : deadlineOf(this.#items.deadlineIdOf(id));
  }

  /** `expected` are the keys that have a deadline. */
  checkInvariants(expected: readonly Handle[]): void {
    checkSameMembers(
      'the index of deadlines has the keys with a deadline',
      this.#index.ids(),
      expected,
    );
    this.#index.checkInvariants();
  }
}
