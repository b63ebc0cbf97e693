/**
 * The keys with a time to live, in the order of their deadlines, and then of their bytes. The order is the same on all
 * replicas. The index has only the ids of the items, and reads each deadline from the item's newest pair.
 */
import { deadlineOf, encodeDeadline } from '../../api/reserved.js';
import type { ByteString, Pair } from '../types.js';
import type { Items } from './item.js';
import { KeyIndex } from './key-index.js';
import type { Handle } from './slabs.js';
import type { StoredPair } from './stored-pair.js';
import { checkEqual, checkSameMembers } from '../../invariants/checks.js';

/** A sort key is the deadline in three characters of 16 bits, the highest first, and then the key. */
const DEADLINE_LENGTH = 3;
/** `leaving` lists at most this many keys. That is enough for a batch of the leader's expiries. */
const LEAVING_KEYS_MAX = 2_000;

/** The keys that an entry in progress has removed from the index, and the earliest of their deadlines. */
interface Leaving {
  readonly pairs: Pick<Pair, 'key' | 'lease'>[];
  earliestMs: number;
}

const toSortKey = (deadlineMs: number, key: ByteString): string =>
  String.fromCharCode(deadlineMs / 2 ** 32, deadlineMs / 2 ** 16, deadlineMs) + key;

const readDeadline = (sortKey: string): number =>
  sortKey.charCodeAt(0) * 2 ** 32 + sortKey.charCodeAt(1) * 2 ** 16 + sortKey.charCodeAt(2);

export class DeadlineIndex {
  readonly #items: Items;
  readonly #index: KeyIndex;
  /** The item that `delete` looks for. A put may already have replaced the pair that had this deadline. */
  #deleted: { readonly id: Handle; readonly deadlineMs: number } | null = null;
  /** Null unless an entry is partly applied. */
  #leaving: Leaving | null = null;
  /** The first deadline in the index, or null if it must be looked up. */
  #firstMs: number | null = Infinity;

  constructor(items: Items) {
    this.#items = items;
    this.#index = new KeyIndex({
      keyOf: (id) => toSortKey(this.#deadlineOf(id), items.keyOf(id)),
      compare: (id, sortKey) =>
        this.#deadlineOf(id) - readDeadline(sortKey) ||
        items.compare(id, sortKey.slice(DEADLINE_LENGTH)),
    });
  }

  /** No key that a read can see is due before this time, in ms since 1970. It is Infinity without deadlines. */
  get earliestMs(): number {
    this.#firstMs ??= this.#findFirstMs();
    return Math.min(this.#firstMs, this.#leaving?.earliestMs ?? Infinity);
  }

  /** The newest pair of the item must have this key and this deadline. */
  add(key: ByteString, id: Handle, deadlineMs: number): void {
    this.#index.set(toSortKey(deadlineMs, key), id);
    if (this.#firstMs !== null) this.#firstMs = Math.min(this.#firstMs, deadlineMs);
  }

  /** Takes the same arguments as the earlier `add`. */
  delete(key: ByteString, id: Handle, deadlineMs: number): void {
    this.#deleted = { id, deadlineMs };
    this.#index.delete(toSortKey(deadlineMs, key));
    this.#deleted = null;
    if (deadlineMs === this.#firstMs) this.#firstMs = null;

    const leaving = this.#leaving;
    if (leaving === null) return;
    leaving.earliestMs = Math.min(leaving.earliestMs, deadlineMs);
    if (leaving.pairs.length < LEAVING_KEYS_MAX)
      leaving.pairs.push({ key, lease: encodeDeadline(deadlineMs) });
  }

  /** Call it before an entry that is applied in slices. Until `endEntry`, reads still see the keys that it removes. */
  beginEntry(): void {
    this.#leaving = { pairs: [], earliestMs: Infinity };
  }

  endEntry(): void {
    this.#leaving = null;
  }

  /** Yields the keys that the entry in progress has removed, and then null if there may be more that are due. */
  *leaving(timeMs: number): Generator<Pick<Pair, 'key' | 'lease'> | null, void> {
    if (this.#leaving === null || this.#leaving.earliestMs > timeMs) return;
    yield* this.#leaving.pairs;
    if (this.#leaving.pairs.length === LEAVING_KEYS_MAX) yield null;
  }

  /** Returns the number of keys whose deadline is not after `timeMs`. */
  countUpTo(timeMs: number): number {
    return this.#index.count(toSortKey(0, ''), toSortKey(timeMs + 1, ''));
  }

  /** Yields the pairs, the earliest deadline first, up to `timeMs`. The index must not change meanwhile. */
  *pairs(timeMs?: number): Generator<StoredPair, void> {
    const end = timeMs === undefined ? null : toSortKey(timeMs + 1, '');
    const walk = this.#index.walk(toSortKey(0, ''), end);
    while (walk.id !== undefined) {
      yield this.#items.get(walk.id).newest;
      walk.advance();
    }
  }

  #findFirstMs(): number {
    const { id } = this.#index.walk(toSortKey(0, ''), null);
    return id === undefined ? Infinity : this.#deadlineOf(id);
  }

  #deadlineOf(id: Handle): number {
    return id === this.#deleted?.id
      ? this.#deleted.deadlineMs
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
    if (this.#firstMs !== null)
      checkEqual('the first deadline is that of the index', this.#firstMs, this.#findFirstMs());
  }
}
