/**
 * The one pool for all memory that clients make a process hold (docs/decisions.md#limits-by-memory). Each holder has a
 * `Reservation`, which grows in one of two ways:
 *
 * - The holder asks first, with `tryGrow` or `wait`. For each use, an address may hold as much memory as is still free.
 *   So one use gets about half of the pool, unless a single grant is larger, and memory remains for other addresses
 *   (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998).
 * - The holder reports memory that is small or exists already, with `resize`. That never waits. If the pool overflows,
 *   the address that holds the most evictable memory loses a reservation.
 */
import { check, checkEqual, checkSameMembers, sumOf } from '../invariants/checks.js';

/** What memory is held for. An address has a share for each use, so a response never waits for its own request. */
export const MEMORY_USES = [
  'connections',
  'calls',
  'requests',
  // What a request keeps while it waits for its turn or its result. This is not the wait for memory.
  'waiting',
  'watches',
  'responses',
  // Events that the proxy has read from etcd, and has not passed on yet.
  'prefetched',
] as const;
export type MemoryUse = (typeof MEMORY_USES)[number];

/** The client that is charged. Behind a proxy, the owner is the original client. */
export interface MemoryOwner {
  /** The IP address. */
  readonly address: string;
}

/**
 * The memory of one holder. Each `bytes` is the new total, and not a difference. All methods except `tryGrow` may run
 * the callbacks of any reservation before they return.
 */
export interface Reservation {
  readonly bytes: number;
  /**
   * Returns false, and changes nothing, if the owner has used up its share. This method never shrinks the reservation.
   */
  tryGrow(bytes: number): boolean;
  /** Calls `granted` when the reservation has this size, perhaps at once. `bytes` must not exceed `grantBytesMax`. */
  wait(bytes: number, granted: () => void): void;
  /** Sets the size without asking. Growth may evict any reservation, also this one. */
  resize(bytes: number): void;
  /** Frees the memory and ends a wait. The reservation then ignores all calls, and `tryGrow` returns false. */
  release(): void;
}

/**
 * Requests and watches need memory for their responses. So all requests and watches together get only this fraction of
 * the pool.
 */
const INPUT_FRACTION = 3 / 4;
/**
 * For each input use, an address may hold this multiple of the free input memory. With half of the pool, it leaves
 * 3/4 - 1/2 = 1/4 free. So the factor 2 lets one address still reach half of an empty pool.
 */
const INPUT_SHARE_FACTOR = 2;
const isInput = (use: MemoryUse): boolean =>
  use === 'waiting' || use === 'requests' || use === 'watches';
/**
 * One grant leaves this fraction of the pool to the other holders. The evictions of `tick` make room for at most the
 * same fraction.
 */
const HEADROOM = 1 / 8;
/** `tick` evicts only if this fraction of the pool is held without a grant: twice the most room that it makes. */
const UNGRANTED_FRACTION_MIN = 2 * HEADROOM;
/** Freed memory is offered until this many queues do not fit, so that many ending calls do not block the process. */
const REFUSALS_MAX = 64;

/** The totals of one address. An account exists while the address holds memory or waits for memory. */
class Account {
  bytes = 0;
  waiterCount = 0;
  readonly grantedBytes: Partial<Record<MemoryUse, number>> = {};
  /** The entries that wait, the oldest first. */
  readonly queues: Partial<Record<MemoryUse, Set<Entry>>> = {};
  readonly evictable = new Set<Entry>();
  evictableBytes = 0;

  checkInvariants(): void {
    check('an account holds memory or waits for it', this.bytes > 0 || this.waiterCount > 0);
    const evictableBytes = sumOf(this.evictable, bytesOf);
    checkEqual('an account counts its evictable bytes', this.evictableBytes, evictableBytes);
    for (const { bytes } of this.evictable) check('an evictable entry holds memory', bytes > 0);

    const waiters = Object.values(this.queues).flatMap((queue) => [...queue]);
    checkEqual('an account counts its waiters', this.waiterCount, waiters.length);
    for (const { waiter, isReleased, grantedBytes } of waiters) {
      check('a queued reservation still waits', waiter !== null && !isReleased);
      checkEqual('a waiter uses none of its share', grantedBytes, 0);
    }
  }
}

const bytesOf = ({ bytes }: Account | Entry): number => bytes;

/** What the pool knows about a reservation. */
interface Entry {
  readonly address: string;
  readonly use: MemoryUse;
  readonly evict: ((reason: string) => void) | undefined;
  bytes: number;
  /**
   * The part of `bytes` that counts against the share. This part is 0 during a wait, so waiters never block each other.
   */
  grantedBytes: number;
  waiter: { readonly bytes: number; readonly granted: () => void } | null;
  isReleased: boolean;
}

type EntryState =
  /** The entry is empty, or has grown only by `resize`. Its bytes count for the pool, but not against the share. */
  | 'reported'
  /** The pool has granted its size. All its bytes count against the share, also after a `resize`. */
  | 'granted'
  /** It waits for a grant. It keeps its bytes, but they do not count against the share. */
  | 'queued'
  /** Its holder has released it, or the pool has evicted it. This state is final. */
  | 'released';

function stateOf({ isReleased, waiter, grantedBytes }: Entry): EntryState {
  if (isReleased) return 'released';
  if (waiter !== null) return 'queued';
  return grantedBytes > 0 ? 'granted' : 'reported';
}

export class ClientMemory {
  readonly bytesMax: number;
  readonly #accounts = new Map<string, Account>();
  readonly #bytesByUse: Partial<Record<MemoryUse, number>> = {};
  /** The queues that are not empty, in round-robin order. */
  readonly #queues = new Set<Set<Entry>>();
  #bytes = 0;
  #grantedBytes = 0;
  #grantedInputBytes = 0;
  /** The largest growth that was refused since the last tick, among the growths that fit into the headroom. */
  #refusedBytes = 0;
  #tickCount = 0;
  readonly #refusedAtTick: Partial<Record<MemoryUse, number>> = {};
  #isGranting = false;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The largest size that the pool ever grants. */
  get grantBytesMax(): number {
    return Math.floor(this.bytesMax * (1 - HEADROOM));
  }

  /** True if callers wait for this use, or were refused lately. The ports then end calls that make no progress. */
  isShortOf(use: MemoryUse): boolean {
    return (this.#refusedAtTick[use] ?? -Infinity) >= this.#tickCount - 1;
  }

  hasWaiter(use: MemoryUse): boolean {
    for (const [oldest] of this.#queues) if (oldest?.use === use) return true;
    return false;
  }

  /** The error text for a caller that is refused or evicted. */
  get shortageText(): string {
    return (
      `this server has ${this.bytesMax} bytes of memory for its clients, and you have used up your share; ` +
      'send less at a time, or give the server more memory (MAX_MEMORY)'
    );
  }

  bytesOf(use: MemoryUse): number {
    return this.#bytesByUse[use] ?? 0;
  }

  /**
   * Returns an empty reservation. `evict` must drop the data that the reservation stands for; the reservation is
   * already released when `evict` runs. Without `evict`, the pool cannot take the memory back, so the holder must ask
   * before it grows.
   */
  open(owner: MemoryOwner, use: MemoryUse, evict?: (reason: string) => void): Reservation {
    return new ClientMemory.#Reservation(this, owner.address, use, evict);
  }

  /**
   * Call this method about once a second. It makes room if callers were refused because other holders have filled the
   * pool without asking:
   * 1. Many connections report 98 MB of a pool of 100 MB. The pool does not overflow, so it evicts none of them.
   * 2. A request waits for 5 MB. It would wait for as long as the connections stay.
   * 3. The next tick evicts down to 95 MB, and the request gets its memory.
   */
  tick(): void {
    this.#grantWaiting(Infinity);

    // If grants fill the pool, evictions would only hit the remaining small holders.
    const ungrantedBytes = this.#bytes - this.#grantedBytes;
    const hasLittleToEvict = ungrantedBytes < this.bytesMax * UNGRANTED_FRACTION_MIN;
    const wantedBytes = hasLittleToEvict ? 0 : this.#refusedBytes;

    this.#tickCount += 1;
    this.#refusedBytes = 0;
    this.#evictDownTo(this.bytesMax - wantedBytes);
  }

  /** This class is nested, so that it can call the private methods of the pool. */
  static readonly #Reservation = class implements Reservation, Entry {
    bytes = 0;
    grantedBytes = 0;
    waiter: Entry['waiter'] = null;
    isReleased = false;

    constructor(
      readonly pool: ClientMemory,
      readonly address: string,
      readonly use: MemoryUse,
      readonly evict: Entry['evict'],
    ) {}

    tryGrow(bytes: number): boolean {
      return !this.isReleased && (bytes <= this.bytes || this.pool.#tryGrant(this, bytes));
    }

    wait(bytes: number, granted: () => void): void {
      if (this.tryGrow(bytes)) granted();
      else if (!this.isReleased) this.pool.#enqueue(this, { bytes, granted });
    }

    resize(bytes: number): void {
      if (!this.isReleased && bytes !== this.bytes) this.pool.#resize(this, bytes);
    }

    release(): void {
      this.isReleased = true;
      if (this.bytes > 0 || this.waiter !== null) this.pool.#resize(this, 0);
    }
  };

  #tryGrant(entry: Entry, bytes: number): boolean {
    // Only an entry that already has a grant may overtake the waiters of its address and use.
    const account = this.#accounts.get(entry.address);
    const [oldestWaiter = entry] = account?.queues[entry.use] ?? [];
    if (oldestWaiter !== entry && stateOf(entry) !== 'granted') return false;

    if (!this.#fitsShare(entry, bytes, account)) {
      this.#recordRefusal(entry.use, bytes - entry.bytes);
      return false;
    }

    this.#dequeue(entry);
    this.#record(entry, bytes, bytes);
    return true;
  }

  /**
   * The other grants of the address for this use must not exceed the memory that stays free. The new grant is not one
   * of them, so a single grant may be larger than half of the pool. For responses in an empty pool of 100 MB:
   * 1. Address A gets 40 MB. It has no other grant, and 60 MB stay free.
   * 2. A does not get another 30 MB. It has 40 MB, and only 30 MB would stay free.
   * 3. Address B gets these 30 MB, because it has no other grant.
   */
  #fitsShare(entry: Entry, bytes: number, account: Account | undefined): boolean {
    const { use, grantedBytes } = entry;
    const otherGrantsBytes = (account?.grantedBytes[use] ?? 0) - grantedBytes;

    const growth = bytes - entry.bytes;
    const freeBytes = this.bytesMax - this.#bytes - growth;
    const fitsPool = bytes <= this.grantBytesMax && otherGrantsBytes <= freeBytes;
    if (!isInput(use)) return fitsPool;

    const freeInputBytes = this.bytesMax * INPUT_FRACTION - this.#grantedInputBytes + grantedBytes;
    return fitsPool && otherGrantsBytes <= INPUT_SHARE_FACTOR * freeInputBytes;
  }

  /** Remembers the shortage for `tick` and `isShortOf`. */
  #recordRefusal(use: MemoryUse, growth: number): void {
    const fitsHeadroom = growth <= this.bytesMax * HEADROOM;
    if (fitsHeadroom) this.#refusedBytes = Math.max(this.#refusedBytes, growth);
    this.#refusedAtTick[use] = this.#tickCount;
  }

  #resize(entry: Entry, bytes: number): void {
    const isGrowth = bytes > entry.bytes;
    // The end of a wait frees nothing, and lets only the next waiter in the same queue continue.
    const refusalsMax = entry.bytes === 0 ? 1 : REFUSALS_MAX;
    const ownQueue = this.#accounts.get(entry.address)?.queues[entry.use];

    const state = stateOf(entry);
    if (state === 'released') this.#dequeue(entry);
    this.#record(entry, bytes, state === 'granted' ? bytes : 0);

    if (isGrowth) this.#evictDownTo(this.bytesMax);
    else this.#grantWaiting(refusalsMax, ownQueue);
  }

  #enqueue(entry: Entry, waiter: Entry['waiter']): void {
    const hadGrant = stateOf(entry) === 'granted';
    const account = this.#accountOf(entry);
    if (entry.waiter === null) account.waiterCount += 1;
    entry.waiter = waiter;
    this.#record(entry, entry.bytes, 0);

    const queue = account.queues[entry.use] ?? new Set();
    account.queues[entry.use] = queue;
    queue.add(entry);
    this.#queues.add(queue);

    // The entry's bytes no longer count against the share, so another waiter may fit now.
    if (hadGrant) this.#grantWaiting(REFUSALS_MAX);
  }

  #dequeue(entry: Entry): void {
    if (entry.waiter === null) return;
    const account = this.#accountOf(entry);
    const queue = account.queues[entry.use];
    account.waiterCount -= 1;
    entry.waiter = null;
    if (queue?.delete(entry) === true && queue.size === 0) this.#queues.delete(queue);
  }

  /** Serves the queues round-robin until `refusalsMax` of them did not fit, and then `ownQueue`. */
  #grantWaiting(refusalsMax: number, ownQueue?: Set<Entry>): void {
    // A callback may free memory. The loop below grants that memory too, because recursion could overflow the stack.
    if (this.#queues.size === 0 || this.#isGranting) return;

    this.#isGranting = true;
    try {
      for (let hasGranted = true; hasGranted;) {
        hasGranted = false;
        let refusals = 0;
        for (const queue of this.#queues) {
          if (this.#grantOldest(queue)) hasGranted = true;
          else if (++refusals >= refusalsMax) break;
        }
        hasGranted ||= ownQueue !== undefined && this.#grantOldest(ownQueue);
      }
    } finally {
      this.#isGranting = false;
    }
  }

  #grantOldest(queue: Set<Entry>): boolean {
    const [entry] = queue;
    const waiter = entry?.waiter;
    if (!waiter || !this.#tryGrant(entry, Math.max(entry.bytes, waiter.bytes))) return false;

    // Adding the queue again moves it behind all others.
    if (this.#queues.delete(queue)) this.#queues.add(queue);
    waiter.granted();
    return true;
  }

  #evictDownTo(bytesMax: number): void {
    if (this.#bytes <= bytesMax) return;

    while (this.#bytes > bytesMax) {
      const account = findLargest(this.#accounts.values(), (each) => each.evictableBytes);
      const victim = account && chooseVictim(account);
      if (victim === undefined) break;

      victim.isReleased = true;
      this.#dequeue(victim);
      this.#record(victim, 0, 0);
      victim.evict?.(this.shortageText);
    }
    this.#grantWaiting(REFUSALS_MAX);
  }

  /** This is the only place that changes a total. */
  #record(entry: Entry, bytes: number, grantedBytes: number): void {
    const { address, use, evict } = entry;
    const growth = bytes - entry.bytes;
    const grantedGrowth = grantedBytes - entry.grantedBytes;
    const account = this.#accountOf(entry);
    entry.bytes = bytes;
    entry.grantedBytes = grantedBytes;

    this.#bytes += growth;
    this.#bytesByUse[use] = this.bytesOf(use) + growth;
    this.#grantedBytes += grantedGrowth;
    if (isInput(use)) this.#grantedInputBytes += grantedGrowth;

    account.bytes += growth;
    account.grantedBytes[use] = (account.grantedBytes[use] ?? 0) + grantedGrowth;
    if (evict !== undefined) account.evictableBytes += growth;
    if (evict !== undefined && bytes > 0) account.evictable.add(entry);
    else account.evictable.delete(entry);

    if (account.bytes === 0 && account.waiterCount === 0) this.#accounts.delete(address);
  }

  #accountOf({ address }: Entry): Account {
    let account = this.#accounts.get(address);
    if (account === undefined) {
      account = new Account();
      this.#accounts.set(address, account);
    }
    return account;
  }

  checkInvariants(): void {
    const accounts = [...this.#accounts.values()];
    for (const account of accounts) account.checkInvariants();

    const granted = (use: MemoryUse): number =>
      sumOf(accounts, ({ grantedBytes }) => grantedBytes[use] ?? 0);
    const rule = 'the totals of the pool are the sums of its accounts';
    checkEqual(rule, this.#bytes, sumOf(accounts, bytesOf));
    checkEqual(rule, this.#grantedBytes, sumOf(MEMORY_USES, granted));
    checkEqual(rule, this.#grantedInputBytes, sumOf(MEMORY_USES.filter(isInput), granted));
    const bytesOfUses = sumOf(MEMORY_USES, (use) => this.bytesOf(use));
    checkEqual('each byte of the pool has one use', bytesOfUses, this.#bytes);

    const queues = accounts.flatMap((account) => Object.values(account.queues));
    const withWaiters = queues.filter(({ size }) => size > 0);
    checkSameMembers('the queues with waiters take turns', this.#queues, withWaiters);
    check('the pool grants memory only during a call', !this.#isGranting);
  }

  /** The pool has no list of its reservations. So a caller that knows all of them passes them in. */
  checkReservations(reservations: readonly Reservation[]): void {
    const entries = reservations.filter((each) => each instanceof ClientMemory.#Reservation);
    const grantedBytes = sumOf(entries, (entry) => entry.grantedBytes);
    const rule = 'the used client memory is the sum of the living reservations';
    checkEqual(rule, this.#bytes, sumOf(entries, bytesOf));
    checkEqual(rule, this.#grantedBytes, grantedBytes);
  }
}

/** Returns a request that has only waited so far, because its loss does the least harm, or else the largest entry. */
function chooseVictim({ queues, evictable }: Account): Entry | undefined {
  for (const waiter of queues.requests ?? []) if (evictable.has(waiter)) return waiter;
  return findLargest(evictable, ({ bytes }) => bytes);
}

/** Returns the first of the largest items, or undefined if all have the size 0. */
function findLargest<Item>(
  items: Iterable<Item>,
  sizeOf: (item: Item) => number,
): Item | undefined {
  let largest: Item | undefined;
  for (const item of items)
    if (sizeOf(item) > (largest === undefined ? 0 : sizeOf(largest))) largest = item;
  return largest;
}
