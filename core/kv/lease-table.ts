/**
 * The leases of the replicated state. When a lease expires or is revoked, the keys attached to it are deleted. The
 * leader measures the time of a lease on its monotonic clock (`services/leader/expiry.ts`).
 *
 * A key with a time to live has a deadline in place of a lease (`../api/reserved.ts`). This table indexes those keys
 * too, but a deadline is no lease: `get` does not find it, and `keysOf` yields no key for it.
 */
import { deadlineOf, isDeadline } from '../api/reserved.js';
import { DeadlineIndex } from './data/deadline-index.js';
import type { Items } from './data/item.js';
import { KeyIndex } from './data/key-index.js';
import { binarySearch } from '../collections/binary-search.js';
import type { Handle } from './data/slabs.js';
import type { StoredPair } from './data/stored-pair.js';
import { NO_LEASE, type ByteString, type KeyRange, type LeaseId, type LeaseView } from './types.js';
import { exclusiveEnd } from './data/key-range.js';
import type { WorkCounter } from './work.js';
import { check, checkEqual, checkSameMembers } from '../invariants/checks.js';

/** The memory of a lease at the leader, with its timer and the index of its keys, in bytes. */
export const MEMORY_OF_LEASE = 1_000;
/** The memory that a key needs for its lease or its deadline, in bytes. */
export const MEMORY_OF_ATTACHMENT = 100;

/** Ended leases stay in `#ordered` until they outnumber the live leases by this many. */
const ENDED_LEASES_SLACK = 1_024;

/** If a client has already taken the id that the store wants to assign, the store adds this number. */
const ID_COLLISION_STEP = 2 ** 32;
/** Listing this many leases is one unit of work. It is a power of two, so that fractions add up exactly. */
const LEASES_PER_UNIT = 4;

/** Leases are ordered by `granted`, the log index of their grant, and then by id. This is a position in that order. */
export type LeasePosition = Pick<LeaseView, 'granted' | 'lease'>;
export const BEFORE_ALL_LEASES: LeasePosition = { granted: 0, lease: 0 };

const NOT_ENDED = 0;

export interface Lease extends LeaseView {
  /**
   * `NOT_ENDED`, or n if this lease was the n-th lease to end. So `view` can include leases that ended after its call.
   */
  endOrder: number;
}

export class LeaseTable {
  readonly deadlines: DeadlineIndex;
  readonly #leases = new Map<LeaseId, Lease>();
  /**
   * The leases in order, including some ended ones. `view` shares this array, so the array is only appended to or
   * replaced.
   */
  #ordered: Lease[] = [];
  #endedCount = 0;
  readonly #keysByLease = new Map<LeaseId, KeyIndex>();
  /** All keys with a lease or a deadline. The deletion of a range visits only these. */
  readonly #attachedKeys: KeyIndex;
  readonly #items: Items;

  constructor(items: Items) {
    this.#items = items;
    this.deadlines = new DeadlineIndex(items);
    this.#attachedKeys = new KeyIndex(items);
  }

  get size(): number {
    return this.#leases.size;
  }

  get(lease: LeaseId): Lease | undefined {
    return this.#leases.get(lease);
  }

  /** Returns the first key of the lease that is not before `from`. */
  nextKeyOf(lease: LeaseId, from: ByteString): ByteString | undefined {
    return this.#keysByLease.get(lease)?.walk(from, null).key;
  }

  /** Yields the keys of the lease in order, starting at `from`. The caller may detach keys meanwhile. */
  *keysOf(lease: LeaseId, from: ByteString = ''): Iterable<ByteString> {
    let key = this.nextKeyOf(lease, from);
    // Appending a zero byte gives the smallest key after `key`.
    for (; key !== undefined; key = this.nextKeyOf(lease, `${key}\0`)) yield key;
  }

  hasKeysIn(range: KeyRange): boolean {
    return this.#attachedKeys.walk(range.key, exclusiveEnd(range)).id !== undefined;
  }

  /** Returns the number of keys in the range that have a lease or a deadline. */
  countKeysIn(range: KeyRange): number {
    return this.#attachedKeys.count(range.key, exclusiveEnd(range));
  }

  /** Yields the pairs in the range that have a lease or a deadline. The table must not change meanwhile. */
  *pairsIn(range: KeyRange): Generator<StoredPair, void> {
    const walk = this.#attachedKeys.walk(range.key, exclusiveEnd(range));
    while (walk.id !== undefined) {
      yield this.#items.get(walk.id).newest;
      walk.advance();
    }
  }

  /** Returns `wanted` if no lease has this id, and otherwise another free id. */
  findUnusedId(wanted: number): number {
    let id = wanted;
    while (this.#leases.has(id)) id += ID_COLLISION_STEP;
    return id;
  }

  /** Adds a lease, which must come after all other leases in the order of `LeasePosition`. */
  add({ lease, ttl, granted }: LeaseView): void {
    const added = { lease, ttl, granted, endOrder: NOT_ENDED };
    this.#leases.set(lease, added);
    this.#ordered.push(added);
  }

  /** Removes a lease. The caller must detach its keys first. */
  end(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    lease.endOrder = ++this.#endedCount;
    if (this.#ordered.length < 2 * this.#leases.size + ENDED_LEASES_SLACK) return;
    this.#ordered = this.#ordered.filter((each) => each.endOrder === NOT_ENDED);
  }

  /** Call it after the item has got a pair whose field `lease` is `to`. */
  moveKey(key: ByteString, item: Handle, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== NO_LEASE) this.#detach(key, item, from);
    if (to === NO_LEASE) {
      this.#attachedKeys.delete(key);
      return;
    }
    if (from === NO_LEASE) this.#attachedKeys.set(key, item);
    if (isDeadline(to)) {
      this.deadlines.add(key, item, deadlineOf(to));
      return;
    }
    let keys = this.#keysByLease.get(to);
    if (keys === undefined) this.#keysByLease.set(to, (keys = new KeyIndex(this.#items)));
    keys.set(key, item);
  }

  /**
   * Detaches up to `max` keys of a range that is being deleted. Returns the number of detached keys, which is 0 when no
   * attached key is left.
   */
  detachSome(range: KeyRange, max: number): number {
    if (this.#attachedKeys.size === 0) return 0;
    const found = this.#attachedKeys.take(range.key, exclusiveEnd(range), max);
    for (const id of found) {
      const { key, lease } = this.#items.get(id).newest;
      this.#detach(key, id, lease);
    }
    return found.length;
  }

  /**
   * Approximately how much memory the leases and their attachments take, in bytes. The value is the same on all
   * replicas.
   */
  get memory(): number {
    return this.#leases.size * MEMORY_OF_LEASE + this.#attachedKeys.size * MEMORY_OF_ATTACHMENT;
  }

  #detach(key: ByteString, item: Handle, lease: LeaseId): void {
    if (isDeadline(lease)) {
      this.deadlines.delete(key, item, deadlineOf(lease));
      return;
    }
    const keys = this.#keysByLease.get(lease);
    keys?.delete(key);
    if (keys?.size === 0) this.#keysByLease.delete(lease);
  }

  /** Returns up to `max` leases after the given position, in the order in which they were granted. */
  listAfter(after: LeasePosition | undefined, max: number, counter: WorkCounter): Lease[] {
    const found: Lease[] = [];
    const { length } = this.#ordered;
    const start = after ?? BEFORE_ALL_LEASES;
    const first = binarySearch(0, length, (index) =>
      isGrantedBefore(start, this.#ordered[index] as Lease),
    );
    for (let index = first; index < length && found.length < max; index++) {
      const lease = this.#ordered[index] as Lease;
      if (lease.endOrder === NOT_ENDED) found.push(lease);
    }
    counter.total += found.length / LEASES_PER_UNIT;
    return found;
  }

  /** Returns the ids that keys are attached to. A restore checks that each of these leases exists. */
  idsWithKeys(): Iterable<LeaseId> {
    return this.#keysByLease.keys();
  }

  /** Iterates over the leases as they are now, for a snapshot. Later grants and ends do not affect the iteration. */
  view(): Generator<LeaseView, undefined> {
    return listLeasesAsOf(this.#ordered, this.#ordered.length, this.#endedCount);
  }

  /** A deletion in progress (`isApplying`) detaches its keys before it removes them. */
  checkInvariants(currentIds: readonly Handle[], isApplying: boolean): void {
    const living = this.#ordered.filter(({ endOrder }) => endOrder === NOT_ENDED);
    checkSameMembers(
      'the list of leases has those that have not ended',
      living,
      this.#leases.values(),
    );
    check(
      'ended leases do not pile up',
      this.#ordered.length - living.length <= living.length + ENDED_LEASES_SLACK,
    );

    const leaseOf = (id: Handle): LeaseId => this.#items.get(id).newest.lease;
    const attached = this.#attachedKeys.ids();
    if (!isApplying) {
      const expected = currentIds.filter((id) => leaseOf(id) !== NO_LEASE);
      checkSameMembers(
        'the attached keys are those with a lease or a deadline',
        attached,
        expected,
      );
    }
    this.#attachedKeys.checkInvariants();
    this.deadlines.checkInvariants(attached.filter((id) => isDeadline(leaseOf(id))));

    const listed = [...this.#keysByLease.values()].flatMap((keys) => keys.ids());
    const leased = attached.filter((id) => !isDeadline(leaseOf(id)));
    checkSameMembers('the leases list the keys that have a lease', listed, leased);
    for (const [lease, keys] of this.#keysByLease) {
      check('only a living lease with keys has an index', this.#leases.has(lease) && keys.size > 0);
      for (const id of keys.ids())
        checkEqual('a lease lists only its own keys', leaseOf(id), lease);
    }
  }
}

export function isGrantedBefore(a: LeasePosition, b: LeasePosition): boolean {
  return a.granted < b.granted || (a.granted === b.granted && a.lease < b.lease);
}

/** Yields the leases that were live when `ordered` had this `length` and `endedCount` leases had ended. */
function* listLeasesAsOf(
  ordered: readonly Lease[],
  length: number,
  endedCount: number,
): Generator<LeaseView, undefined> {
  for (let index = 0; index < length; index++) {
    const lease = ordered[index] as Lease;
    if (lease.endOrder === NOT_ENDED || lease.endOrder > endedCount) yield lease;
  }
}
