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
  'waiting',
  'watches',
  'responses',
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
const isInput = (use: MemoryUse): boolean =>
  use === 'waiting' || use === 'requests' || use === 'watches';
/**
 * One grant leaves this fraction of the pool to the other holders. The evictions of `tick` make room for at most the
 * same fraction.
 */
const HEADROOM = 1 / 8;
/** Freed memory is offered to this many queues, so that thousands of ending calls do not block the process. */
const QUEUES_SCANNED_MAX = 64;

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
   * pool without asking.
   */
  tick(): void {
    this.#grantWaiting(Infinity);
    // If grants fill the pool, evictions would only hit the remaining small holders.
    const isFullOfGrants = this.#bytes - this.#grantedBytes < 2 * this.bytesMax * HEADROOM;
    const wantedBytes = isFullOfGrants ? 0 : this.#refusedBytes;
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
    const { address, use, grantedBytes } = entry;
    const account = this.#accounts.get(address);
    const [oldestWaiter = entry] = account?.queues[use] ?? [];
    if (oldestWaiter !== entry && grantedBytes === 0) return false;
    const growth = bytes - entry.bytes;
    const freeBytes = this.bytesMax - this.#bytes - growth;
    // The share limits what the address was granted before, so one grant may be larger.
    const heldBytes = (account?.grantedBytes[use] ?? 0) - grantedBytes;
    const freeInputBytes = this.bytesMax * INPUT_FRACTION - this.#grantedInputBytes + grantedBytes;
    const fits =
      bytes <= this.grantBytesMax &&
      heldBytes <= freeBytes &&
      // With this factor, the watches or requests of one address still get half of an empty pool.
      (!isInput(use) || heldBytes <= 2 * freeInputBytes);
    if (fits) {
      this.#dequeue(entry);
      this.#record(entry, bytes, bytes);
    } else {
      if (growth <= this.bytesMax * HEADROOM)
        this.#refusedBytes = Math.max(this.#refusedBytes, growth);
      this.#refusedAtTick[use] = this.#tickCount;
    }
    return fits;
  }

  #resize(entry: Entry, bytes: number): void {
    const isGrowth = bytes > entry.bytes;
    // The end of a wait frees nothing, and lets only the next waiter in the same queue continue.
    const queuesMax = entry.bytes === 0 ? 1 : QUEUES_SCANNED_MAX;
    const ownQueue = this.#accounts.get(entry.address)?.queues[entry.use];
    if (entry.isReleased) this.#dequeue(entry);
    this.#record(entry, bytes, entry.grantedBytes > 0 ? bytes : 0);
    if (isGrowth) this.#evictDownTo(this.bytesMax);
    else this.#grantWaiting(queuesMax, ownQueue);
  }

  #enqueue(entry: Entry, waiter: Entry['waiter']): void {
    const hadGrant = entry.grantedBytes > 0;
    const account = this.#accountOf(entry);
    if (entry.waiter === null) account.waiterCount += 1;
    entry.waiter = waiter;
    this.#record(entry, entry.bytes, 0);
    this.#queues.add((account.queues[entry.use] ??= new Set()).add(entry));
    if (hadGrant) this.#grantWaiting(QUEUES_SCANNED_MAX);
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
    this.#grantWaiting(QUEUES_SCANNED_MAX);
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
    if (account === undefined) this.#accounts.set(address, (account = new Account()));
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
