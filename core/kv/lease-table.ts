/**
 * The leases. A lease has a time to live, and keys that are attached to it. When it expires or is revoked, its keys are
 * deleted. The state contains no deadlines: the leader measures them on its own clock (`services/leader/core/expiry.ts`).
 */
import type { Items } from './data/item.js';
import { KeyIndex } from './data/key-index.js';
import { endOf } from './data/keyspace.js';
import { firstPlace } from '../collections/binary-search.js';
import type { Handle } from './data/slabs.js';
import type { ByteString, KeyRange, LeaseId, LeaseView } from './types.js';

export const MEMORY_OF_LEASE = 400;
export const MEMORY_OF_ATTACHMENT = 100;

/** Ended leases are removed from the ordered list when there are more of them than open ones plus this number. */
const ENDED_MAX = 1_024;

/** Ids that the store chooses itself move on by this much if a client has already taken the number. */
const ID_STEP = 2 ** 32;

export interface Lease extends LeaseView {
  /** 0 while it exists. Then how many leases had ended, with this one. */
  ended: number;
}

export class LeaseTable {
  readonly #leases = new Map<LeaseId, Lease>();
  /** By `granted`, then by id, with some ended leases. Views read this array, so it is only appended to or replaced. */
  #ordered: Lease[] = [];
  #ended = 0;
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

  /** The first key of the lease from `from` on. */
  nextKeyOf(lease: LeaseId, from: ByteString): ByteString | undefined {
    return this.#keys.get(lease)?.walk(from, null).key;
  }

  /** The keys of the lease in order, from `from` on. They may be detached meanwhile. */
  *keysOf(lease: LeaseId, from: ByteString = ''): Iterable<ByteString> {
    let key = this.nextKeyOf(lease, from);
    for (; key !== undefined; key = this.nextKeyOf(lease, `${key}\0`)) yield key;
  }

  /** Whether a key of this range is attached to any lease. */
  hasKeysIn(range: KeyRange): boolean {
    return this.#attached.walk(range.key, endOf(range)).id !== undefined;
  }

  /** An id that no lease has: `wanted`, if possible. */
  freeId(wanted: number): number {
    let id = wanted;
    while (this.#leases.has(id)) id += ID_STEP;
    return id;
  }

  /** Adds a lease. It must be the last one in the order. */
  add({ lease, ttl, granted }: Omit<Lease, 'ended'>): void {
    const added = { lease, ttl, granted, ended: 0 };
    this.#leases.set(lease, added);
    this.#ordered.push(added);
  }

  /** Removes a lease. Its keys must be detached. */
  end(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    lease.ended = ++this.#ended;
    if (this.#ordered.length < 2 * this.#leases.size + ENDED_MAX) return;
    this.#ordered = this.#ordered.filter((each) => each.ended === 0);
  }

  /** A put has changed the lease of the key; 0: none. */
  move(key: ByteString, item: Handle, from: LeaseId, to: LeaseId): void {
    if (from === to) return;
    if (from !== 0) this.#detach(key, from);
    if (to === 0) this.#attached.delete(key);
    else this.#attached.set(key, item);
    if (to === 0) return;
    let keys = this.#keys.get(to);
    if (keys === undefined) this.#keys.set(to, (keys = new KeyIndex(this.#items)));
    keys.set(key, item);
  }

  /** Detaches up to `max` keys of the range, because they are being deleted. Returns how many; 0: none is left. */
  detachSome(range: KeyRange, max: number): number {
    if (this.#attached.size === 0) return 0;
    const found = this.#attached.take(range.key, endOf(range), max);
    for (const id of found) {
      const { key, lease } = this.#items.get(id).newest;
      this.#detach(key, lease);
    }
    return found.length;
  }

  /** Approximately how much memory the leases and their attachments take, in bytes. The same on all replicas. */
  get memory(): number {
    return this.#leases.size * MEMORY_OF_LEASE + this.#attached.size * MEMORY_OF_ATTACHMENT;
  }

  #detach(key: ByteString, lease: LeaseId): void {
    const keys = this.#keys.get(lease);
    keys?.delete(key);
    if (keys?.size === 0) this.#keys.delete(lease);
  }

  /** Up to `max` leases after the given one, in order. */
  following(after: Pick<LeaseView, 'granted' | 'lease'>, max: number): Lease[] {
    const found: Lease[] = [];
    const { length } = this.#ordered;
    const first = firstPlace(0, length, (at) => isBefore(after, this.#ordered[at] as Lease));
    for (let at = first; at < length; at++) {
      if (found.length === max) break;
      const lease = this.#ordered[at] as Lease;
      if (lease.ended === 0) found.push(lease);
    }
    return found;
  }

  /** The leases that have attached keys. In a restored state, some of them may not exist. */
  withKeys(): Iterable<LeaseId> {
    return this.#keys.keys();
  }

  /** The present leases in order, which can be read in slices while they change. */
  view(): LeasesView {
    return new LeasesView(this.#ordered, this.#leases.size, this.#ended);
  }
}

export function isBefore(
  one: Pick<LeaseView, 'granted' | 'lease'>,
  other: Pick<LeaseView, 'granted' | 'lease'>,
): boolean {
  return one.granted < other.granted || (one.granted === other.granted && one.lease < other.lease);
}

/** The leases at one moment. A lease never changes, it only ends. So the view needs no copies. */
export class LeasesView {
  readonly #ordered: readonly Lease[];
  readonly #length: number;
  readonly #ended: number;
  #at = 0;

  constructor(
    ordered: readonly Lease[],
    readonly size: number,
    ended: number,
  ) {
    this.#ordered = ordered;
    this.#length = ordered.length;
    this.#ended = ended;
  }

  /** The next lease, or undefined after the last one. */
  next(): Lease | undefined {
    while (this.#at < this.#length) {
      const lease = this.#ordered[this.#at++] as Lease;
      if (lease.ended === 0 || lease.ended > this.#ended) return lease;
    }
    return undefined;
  }
}
