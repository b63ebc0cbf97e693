/**
 * The one place where a process decides whose request goes next (docs/decisions.md#admission). Each client address has
 * a fixed *share*: a limit on the size of its requests in progress. Further requests wait, and the connections of the
 * address take turns.
 *
 * The room of a finished request is reused only in the next *round*, and between two rounds the process runs several
 * turns of its event loop. Node reads megabytes from one caller in a turn, but accepts only one connection. So without
 * rounds, a flood of quick requests would make every turn long, and all other callers would wait for seconds.
 */
import { check, checkEqual, checkSameMembers, sumOf } from '../invariants/checks.js';

/**
 * An address may begin a request while its requests in progress take fewer bytes than this. So a single request of any
 * size fits.
 */
export const SHARE_BYTES = 4 * 1024 * 1024;
/** A request counts with at least this size, so a share has room for 1,024 small requests. */
export const REQUEST_BYTES_MIN = 4 * 1024;
/**
 * The work for a write goes on when its client has given up. So a request keeps its place for up to this time after a
 * hang-up, and a follower waits at least this long for the leader. Otherwise a client could get a new share as often as
 * it likes.
 */
export const ABANDONED_REQUEST_MS = 5_000;

/**
 * An address has one share in each lane, so that slow writes or logins do not delay the renewal of a lease,
 * and reads that wait for a leader do not delay stale ones.
 */
export type Lane = 'writes' | 'reads' | 'staleReads' | 'logins' | 'other';

/** The place of one request in the queue. */
export interface Ticket {
  readonly isWaiting: boolean;
  /**
   * The callback for a waiting request, which the caller sets. It is called in the request's turn, and must not throw.
   */
  onTurn: (() => void) | null;
  /**
   * Call this method when the request has its answer, or is given up. The method runs no callback. Further calls do
   * nothing.
   */
  leave(): void;
}

class Share {
  /** The size of the requests that have begun, including requests that have finished in this round. */
  usedBytes = 0;
  finishedBytes = 0;
  /** The waiting requests of each connection, the oldest first. The order of the map is the order of the turns. */
  readonly lines = new Map<string, Set<Entry>>();

  constructor(
    readonly lane: Lane,
    readonly address: string,
  ) {}

  /** `entries` are the requests of this share that have not left. */
  checkInvariants(entries: readonly Entry[]): void {
    const begunBytes = sumOf(entries, ({ isWaiting, bytes }) => (isWaiting ? 0 : bytes));
    checkEqual('a share counts its requests', this.usedBytes, begunBytes + this.finishedBytes);
    check('an unused share is removed', this.usedBytes > 0);

    const lines = [...this.lines.values()];
    const inLines = lines.flatMap((line) => [...line]);
    const waiting = entries.filter(({ isWaiting }) => isWaiting);
    checkSameMembers('the lines of a share have its waiting requests', inLines, waiting);
    for (const line of lines) check('an empty line is removed', line.size > 0);
    if (lines.length > 0)
      check('requests wait only in a full share', this.usedBytes >= SHARE_BYTES);
  }
}

class Entry implements Ticket {
  isWaiting = false;
  hasLeft = false;
  onTurn: Ticket['onTurn'] = null;

  constructor(
    readonly share: Share,
    readonly connection: string,
    readonly bytes: number,
    readonly onLeave: (entry: Entry) => void,
  ) {}

  leave(): void {
    if (!this.hasLeft) this.onLeave(this);
    this.hasLeft = true;
  }
}

export class FairQueue {
  readonly #yieldTurns: (done: () => void) => void;
  readonly #requestBytesMin: number;
  readonly #shares: Record<Lane, Map<string, Share>> = {
    writes: new Map(),
    reads: new Map(),
    staleReads: new Map(),
    logins: new Map(),
    other: new Map(),
  };
  /** The shares that get room back in the next round. */
  #sharesToFree: Share[] = [];
  #finishedBytes = 0;
  #isRoundEnding = false;
  readonly #tasksAfterTurns: (() => void)[] = [];

  /**
   * `yieldTurns` must call `done` after several turns of the event loop, and never at once.
   * A process that needs far more time for a request gives a higher `requestBytesMin`.
   */
  constructor(yieldTurns: (done: () => void) => void, requestBytesMin = REQUEST_BYTES_MIN) {
    this.#requestBytesMin = requestBytesMin;
    this.#yieldTurns = yieldTurns;
  }

  /** Whether any request waits for its turn. This visits the shares of all addresses. */
  get hasWaiting(): boolean {
    return this.#listShares().some(({ lines }) => lines.size > 0);
  }

  /** Returns the ticket of a new request of this size. The request may begin at once, unless the ticket `isWaiting`. */
  enter(lane: Lane, address: string, connection: string, bytes: number): Ticket {
    let share = this.#shares[lane].get(address);
    if (share === undefined) this.#shares[lane].set(address, (share = new Share(lane, address)));
    const entry = new Entry(share, connection, Math.max(bytes, this.#requestBytesMin), this.#leave);
    if (share.lines.size === 0 && share.usedBytes < SHARE_BYTES) {
      share.usedBytes += entry.bytes;
      return entry;
    }
    entry.isWaiting = true;
    share.lines.set(connection, (share.lines.get(connection) ?? new Set<Entry>()).add(entry));
    if (share.finishedBytes > 0) this.#endRound();
    return entry;
  }

  /**
   * Call this method from `onTurn`. It runs `task` when all requests of this round have had their turn, so that these
   * requests can continue as a batch.
   */
  afterTurns(task: () => void): void {
    this.#tasksAfterTurns.push(task);
  }

  /** `tickets` are all tickets that have not left. The queue itself knows only those that wait. */
  checkInvariants(tickets: readonly Ticket[]): void {
    const shares = this.#listShares();
    const entriesByShare = new Map(shares.map((share): [Share, Entry[]] => [share, []]));
    for (const entry of tickets.filter((ticket) => ticket instanceof Entry)) {
      check('an open request has a share', !entry.hasLeft && entriesByShare.has(entry.share));
      entriesByShare.get(entry.share)?.push(entry);
    }
    for (const [share, entries] of entriesByShare) share.checkInvariants(entries);

    const finished = shares.filter(({ finishedBytes }) => finishedBytes > 0);
    const bytes = sumOf(finished, ({ finishedBytes }) => finishedBytes);
    checkSameMembers('the next round frees all finished requests', this.#sharesToFree, finished);
    checkEqual('the fair queue counts its finished bytes', this.#finishedBytes, bytes);
    checkEqual('the tasks of a round run in that round', this.#tasksAfterTurns.length, 0);
    if (finished.some(({ lines }) => lines.size > 0))
      check('a round ends if the next one has room for a waiting request', this.#isRoundEnding);
  }

  /** The shares of finished requests stay until a later load ends the round. */
  checkAtRest(): void {
    check('the next round has begun', !this.#isRoundEnding);
    for (const { usedBytes, finishedBytes } of this.#listShares())
      checkEqual('all requests of a share have finished', usedBytes, finishedBytes);
  }

  #listShares(): Share[] {
    const shares: Share[] = [];
    for (const lane of Object.values(this.#shares))
      for (const share of lane.values()) shares.push(share);
    return shares;
  }

  readonly #leave = (entry: Entry): void => {
    const { share, bytes } = entry;
    if (entry.isWaiting) {
      stopWaiting(entry);
      return;
    }
    if (share.finishedBytes === 0) this.#sharesToFree.push(share);
    share.finishedBytes += bytes;
    this.#finishedBytes += bytes;
    // A round also ends early, so that an ordinary load has new room before it would have to wait.
    if (share.lines.size > 0 || this.#finishedBytes >= SHARE_BYTES / 2) this.#endRound();
  };

  #endRound(): void {
    if (this.#isRoundEnding) return;
    this.#isRoundEnding = true;
    this.#yieldTurns(() => this.#beginRound());
  }

  #beginRound(): void {
    const shares = this.#sharesToFree;
    this.#sharesToFree = [];
    this.#finishedBytes = 0;
    this.#isRoundEnding = false;
    for (const share of shares) {
      share.usedBytes -= share.finishedBytes;
      share.finishedBytes = 0;
    }
    for (const share of shares) {
      giveTurns(share);
      if (share.usedBytes === 0) this.#shares[share.lane].delete(share.address);
    }
    for (const task of this.#tasksAfterTurns.splice(0)) task();
  }
}

/** Lets the oldest request of each connection begin, round-robin, until the share is used up. */
function giveTurns(share: Share): void {
  const { lines } = share;
  for (const [connection, line] of lines) {
    if (share.usedBytes >= SHARE_BYTES) return;
    const entry = line.values().next().value as Entry;
    stopWaiting(entry);
    // The connection moves behind all other connections, where this loop finds it again.
    if (lines.delete(connection)) lines.set(connection, line);
    share.usedBytes += entry.bytes;
    entry.onTurn?.();
  }
}

function stopWaiting(entry: Entry): void {
  const { share, connection } = entry;
  const line = share.lines.get(connection);
  entry.isWaiting = false;
  if (line?.delete(entry) === true && line.size === 0) share.lines.delete(connection);
}
