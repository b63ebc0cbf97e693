/**
 * The leases of the replicated state. When a lease expires or is revoked, the keys attached to it are deleted. The
 * state has no deadlines: the leader measures the deadlines on its own clock (`services/leader/expiry.ts`).
 *
 * A key with a time to live has its own lease. That lease ends when the key leaves it, and cannot be kept alive. So the time that
 * has passed for it can be replicated: it counts from the first reading of the lease clock after its grant
 * (`services/leader/lease-clock.ts`).
 */
import { isOwnLease } from '../api/reserved.js';
import type { Items } from './data/item.js';
import { KeyIndex } from './data/key-index.js';
import { binarySearch } from '../collections/binary-search.js';
import type { Handle } from './data/slabs.js';
import { NO_LEASE, type ByteString, type KeyRange, type LeaseId, type LeaseView } from './types.js';
import { exclusiveEnd } from './data/key-range.js';
import type { WorkCounter } from './work.js';

/** The approximate memory of a lease, and of each key's attachment to a lease, in bytes. */
export const MEMORY_OF_LEASE = 400;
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

/** The first reading of the clock after a grant, or Infinity until then. The leases of one interval share it, so a reading visits no lease. */
interface Start {
  clockMs: number;
}

/** A lease of a client may have been kept alive, so no time counts for it. */
const NEVER: Start = { clockMs: Infinity };

export interface Lease extends Omit<LeaseView, 'passedMs'> {
  readonly start: Start;
  /**
   * `NOT_ENDED`, or n if this lease was the n-th lease to end. So `view` can include leases that ended after its call.
   */
  endOrder: number;
}

export class LeaseTable {
  readonly #leases = new Map<LeaseId, Lease>();
  /**
   * The leases in order, including some ended ones. `view` shares this array, so the array is only appended to or
   * replaced.
   */
  #ordered: Lease[] = [];
  #endedCount = 0;
  #ownCount = 0;
  #clockMs = 0;
  #nextStart: Start = { clockMs: Infinity };
  readonly #keysByLease = new Map<LeaseId, KeyIndex>();
  /** All attached keys. So the deletion of a range only visits keys with a lease. */
  readonly #attachedKeys: KeyIndex;
  readonly #items: Items;

  constructor(items: Items) {
    this.#items = items;
    this.#attachedKeys = new KeyIndex(items);
  }

  get size(): number {
    return this.#leases.size;
  }

  /** The number of leases that belong to a key. */
  get ownCount(): number {
    return this.#ownCount;
  }

  get clockMs(): number {
    return this.#clockMs;
  }

  /** Ignores a reading that is not newer than the last one. */
  advanceClock(clockMs: number): void {
    if (clockMs <= this.#clockMs) return;
    this.#clockMs = clockMs;
    this.#nextStart.clockMs = clockMs;
    this.#nextStart = { clockMs: Infinity };
  }

  describe(lease: Lease): LeaseView {
    return describeAt(lease, this.#clockMs);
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

  /** Returns `wanted` if no lease has this id, and otherwise another free id. */
  findUnusedId(wanted: number): number {
    let id = wanted;
    while (this.#leases.has(id)) id += ID_COLLISION_STEP;
    return id;
  }

  /**
   * Adds a lease, which must come after all other leases in the order of `LeasePosition`. It replaces a lease with the same id, and
   * takes over its keys.
   */
  add({ lease, ttl, granted, passedMs }: LeaseView): void {
    this.end(lease);
    const isOwn = isOwnLease(lease);
    if (isOwn) this.#ownCount++;
    const start = passedMs === undefined ? this.#nextStart : { clockMs: this.#clockMs - passedMs };
    const added = { lease, ttl, granted, start: isOwn ? start : NEVER, endOrder: NOT_ENDED };
    this.#leases.set(lease, added);
    this.#ordered.push(added);
  }

  /** Removes a lease. The caller must detach its keys first. */
  end(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    if (isOwnLease(id)) this.#ownCount--;
    lease.endOrder = ++this.#endedCount;
    if (this.#ordered.length < 2 * this.#leases.size + ENDED_LEASES_SLACK) return;
    this.#ordered = this.#ordered.filter((each) => each.endOrder === NOT_ENDED);
  }

  moveKey(key: ByteString, item: Handle, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== NO_LEASE) this.#detach(key, from);
    if (to === NO_LEASE) {
      this.#attachedKeys.delete(key);
      return;
    }
    this.#attachedKeys.set(key, item);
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
      this.#detach(key, lease);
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

  #detach(key: ByteString, lease: LeaseId): void {
    const keys = this.#keysByLease.get(lease);
    keys?.delete(key);
    if (keys?.size !== 0) return;
    this.#keysByLease.delete(lease);
    if (isOwnLease(lease)) this.end(lease);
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
    return listLeasesAsOf(this.#ordered, this.#ordered.length, this.#endedCount, this.#clockMs);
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
  clockMs: number,
): Generator<LeaseView, undefined> {
  for (let index = 0; index < length; index++) {
    const lease = ordered[index] as Lease;
    if (lease.endOrder === NOT_ENDED || lease.endOrder > endedCount)
      yield describeAt(lease, clockMs);
  }
}

function describeAt({ lease, ttl, granted, start }: Lease, clockMs: number): LeaseView {
  const passedMs = clockMs - start.clockMs;
  return passedMs < 0 ? { lease, ttl, granted } : { lease, ttl, granted, passedMs };
}
