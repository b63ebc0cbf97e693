/**
 * The leases of the replicated state. When a lease expires or is revoked, the keys attached to it are deleted. The
 * state has no deadlines: the leader measures them on its own clock (`services/leader/core/expiry.ts`).
 */
import type { Items } from './data/item.js';
import { KeyIndex } from './data/key-index.js';
import { binarySearch } from '../collections/binary-search.js';
import type { Handle } from './data/slabs.js';
import type { ByteString, KeyRange, LeaseId, LeaseView } from './types.js';
import { exclusiveEnd } from './data/key-range.js';
import type { WorkCounter } from './work.js';

/** The approximate memory of a lease, and of each key's attachment to one, in bytes. */
export const MEMORY_OF_LEASE = 400;
export const MEMORY_OF_ATTACHMENT = 100;

/** Ended leases are removed from the ordered list when there are more of them than open ones plus this number. */
const ENDED_MAX = 1_024;

/** If a client has already taken the id that the store wants to assign, the store adds this number. */
const ID_STEP = 2 ** 32;
/** Listing this many leases is one unit of work. It is a power of two, so that fractions add up exactly. */
const LEASES_PER_UNIT = 4;

/** Leases are ordered by `granted`, the log index of their grant, and then by id. This is a position in that order. */
export type LeasePosition = Pick<LeaseView, 'granted' | 'lease'>;
export const BEFORE_ALL_LEASES: LeasePosition = { granted: 0, lease: 0 };

export interface Lease extends LeaseView {
  /** This is 0 while the lease exists, and n if it was the n-th lease to end. `view` uses it to ignore later ends. */
  ended: number;
}

export class LeaseTable {
  readonly #leases = new Map<LeaseId, Lease>();
  /** The leases in order, including some ended ones. `view` shares this array, so it is only appended to or replaced. */
  #ordered: Lease[] = [];
  #endedCount = 0;
  /** The attached keys of each lease. */
  readonly #keys = new Map<LeaseId, KeyIndex>();
  /** All attached keys. So the deletion of a range only visits keys with a lease. */
  readonly #attached: KeyIndex;
  readonly #items: Items;

  constructor(items: Items) {
    this.#items = items;
    this.#attached = new KeyIndex(items);
  }

  get size(): number {
    return this.#leases.size;
  }

  get(lease: LeaseId): Lease | undefined {
    return this.#leases.get(lease);
  }

  /** Returns the first key of the lease that is not before `from`. */
  nextKeyOf(lease: LeaseId, from: ByteString): ByteString | undefined {
    return this.#keys.get(lease)?.walk(from, null).key;
  }

  /** Yields the keys of the lease in order, starting at `from`. The caller may detach keys meanwhile. */
  *keysOf(lease: LeaseId, from: ByteString = ''): Iterable<ByteString> {
    let key = this.nextKeyOf(lease, from);
    for (; key !== undefined; key = this.nextKeyOf(lease, `${key}\0`)) yield key;
  }

  /** Returns whether a key of this range is attached to any lease. */
  hasKeysIn(range: KeyRange): boolean {
    return this.#attached.walk(range.key, exclusiveEnd(range)).id !== undefined;
  }

  /** Returns `wanted` if no lease has this id, and otherwise another free id. */
  findUnusedId(wanted: number): number {
    let id = wanted;
    while (this.#leases.has(id)) id += ID_STEP;
    return id;
  }

  /** Adds a lease. It must be the last one in the order. */
  add({ lease, ttl, granted }: LeaseView): void {
    const added = { lease, ttl, granted, ended: 0 };
    this.#leases.set(lease, added);
    this.#ordered.push(added);
  }

  /** Removes a lease. Its keys must be detached. */
  end(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    lease.ended = ++this.#endedCount;
    if (this.#ordered.length < 2 * this.#leases.size + ENDED_MAX) return;
    this.#ordered = this.#ordered.filter((each) => each.ended === 0);
  }

  /** Moves a key from one lease to another. The id 0 stands for no lease. */
  move(key: ByteString, item: Handle, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== 0) this.#detach(key, from);
    if (to === 0) {
      this.#attached.delete(key);
      return;
    }
    this.#attached.set(key, item);
    let keys = this.#keys.get(to);
    if (keys === undefined) this.#keys.set(to, (keys = new KeyIndex(this.#items)));
    keys.set(key, item);
  }

  /** Detaches up to `max` keys of a range that is being deleted. Returns their number, which is 0 when none is left. */
  detachSome(range: KeyRange, max: number): number {
    if (this.#attached.size === 0) return 0;
    const found = this.#attached.take(range.key, exclusiveEnd(range), max);
    for (const id of found) {
      const { key, lease } = this.#items.get(id).newest;
      this.#detach(key, lease);
    }
    return found.length;
  }

  /** Approximately how much memory the leases and their attachments take, in bytes. It is the same on all replicas. */
  get memory(): number {
    return this.#leases.size * MEMORY_OF_LEASE + this.#attached.size * MEMORY_OF_ATTACHMENT;
  }

  #detach(key: ByteString, lease: LeaseId): void {
    const keys = this.#keys.get(lease);
    keys?.delete(key);
    if (keys?.size === 0) this.#keys.delete(lease);
  }

  /** Returns up to `max` leases after the given one, in the order in which they were granted. */
  following(after: LeasePosition | undefined, max: number, counter: WorkCounter): Lease[] {
    const found: Lease[] = [];
    const { length } = this.#ordered;
    const start = after ?? BEFORE_ALL_LEASES;
    const first = binarySearch(0, length, (at) =>
      isGrantedBefore(start, this.#ordered[at] as Lease),
    );
    for (let at = first; at < length && found.length < max; at++) {
      const lease = this.#ordered[at] as Lease;
      if (lease.ended === 0) found.push(lease);
    }
    counter.total += found.length / LEASES_PER_UNIT;
    return found;
  }

  /** Returns the ids that keys are attached to. A restore checks that each of these leases exists. */
  withKeys(): Iterable<LeaseId> {
    return this.#keys.keys();
  }

  /** Iterates over the leases as they are now, for a snapshot. Later grants and ends do not affect the iteration. */
  view(): Generator<LeaseView, undefined> {
    return listEarlierLeases(this.#ordered, this.#ordered.length, this.#endedCount);
  }
}

export function isGrantedBefore(a: LeasePosition, b: LeasePosition): boolean {
  return a.granted < b.granted || (a.granted === b.granted && a.lease < b.lease);
}

/**
 * Yields the leases of the moment at which `ordered` had this length, and `endedCount` leases had ended. A lease never
 * changes, it only ends, so this needs no copies.
 */
function* listEarlierLeases(
  ordered: readonly Lease[],
  length: number,
  endedCount: number,
): Generator<Lease, undefined> {
  for (let at = 0; at < length; at++) {
    const lease = ordered[at] as Lease;
    if (lease.ended === 0 || lease.ended > endedCount) yield lease;
  }
}
