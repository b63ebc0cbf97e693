/**
 * Decides when the leader proposes to delete the keys whose time to live has ended. The deadlines are in the replicated
 * state, so a new leader has nothing to rebuild. This is the only duty that depends on the wall clock.
 *
 * Due keys go in batches, at the leader's regular checks. No linearizable request may see one meanwhile, so a request
 * can bring its keys forward:
 * - A read, or a write with a range, waits and names the due keys that it has found (`want`).
 * - A write of single keys does not wait. Their deletions stand directly before it in the log (`prepareWrite`).
 */
import {
  listKeyRanges,
  UNKNOWN_TIME_MS,
  WantedKeys,
  type ByteString,
  type ExpireKey,
  type ExpireKeys,
  type Store,
  type WriteOperation,
} from '#core/kv/index.js';

/** A watch gets the deletions of one entry in one message, and gRPC's clients accept 4 MiB by default. */
const BATCH_LIMITS = { keysMax: 1_000, bytesMax: 512 * 1024 };
/** The log has at most this many batches that are not applied. So writes and leases never wait behind all due keys. */
const BATCHES_MAX = 8;
const NO_COMMANDS: readonly ExpireKey[] = [];

export type DueKeys = Pick<Store, 'appliedIndex' | 'countDueBatches' | 'isKeyDue'>;

/** Times on the leader's wall clock, in ms since 1970. */
export interface WriteTimes {
  /** The time of the write's entry. */
  readonly timeMs: number;
  /** The earliest time since the write has arrived. It waits for no key that is due later, or it could starve. */
  readonly arrivedMs: number;
  /** The earliest deadline that an unapplied proposal of this leader sets, or Infinity. */
  readonly proposedDeadlineMs: number;
}

export class KeyExpiry {
  /** The entries of earlier leaders may set any deadline, up to this log index. */
  readonly #inheritedUpToIndex: number;
  readonly #wanted = new WantedKeys();
  #isUrgent = false;
  #hasProposed = false;
  /** The batches of earlier checks end at or before this log index. */
  #proposedUpToIndex = 0;

  constructor(inheritedUpToIndex = 0) {
    this.#inheritedUpToIndex = inheritedUpToIndex;
  }

  /** Whether a request waits, so that `poll` should not wait for the next check. */
  get isUrgent(): boolean {
    return this.#isUrgent;
  }

  /** Call it when a request waits for the deletion of these keys. */
  want(keys: readonly ByteString[]): void {
    this.#wanted.add(keys);
    this.#isUrgent ||= keys.length > 0;
  }

  /** Returns the commands to propose. If Raft refuses them, a later check finds the same keys again. */
  poll(store: DueKeys, lastIndex: number, timeMs: number): (ExpireKey | ExpireKeys)[] {
    if (this.#hasProposed) this.#proposedUpToIndex = lastIndex;
    this.#hasProposed = false;
    this.#isUrgent = false;
    if (store.appliedIndex < this.#proposedUpToIndex) return [];

    const batch = { kind: 'expire-keys', timeMs, ...BATCH_LIMITS } as const;
    const count = store.countDueBatches(batch, BATCHES_MAX);
    this.#hasProposed = count > 0;

    // Unless there is a backlog, the batches include the wanted keys.
    const wanted = this.#wanted.take();
    const first = count < BATCHES_MAX ? [] : wanted.filter((key) => store.isKeyDue(key, timeMs));
    return [...expireEach(first, timeMs), ...Array.from({ length: count }, () => batch)];
  }

  /** Returns the commands that must precede the write in the log, or null if the write must wait, and ask again. */
  prepareWrite(
    operation: WriteOperation,
    store: Store,
    { timeMs, arrivedMs, proposedDeadlineMs }: WriteTimes,
  ): readonly ExpireKey[] | null {
    // The store does not show the deadlines of unapplied entries. From this time on, any key may be due.
    const unknownFromMs = store.appliedIndex < this.#inheritedUpToIndex ? 0 : proposedDeadlineMs;
    if (timeMs < unknownFromMs && timeMs < store.earliestDeadlineMs) return NO_COMMANDS;

    const all = listKeyRanges(operation);
    const ranges = all.filter(({ end }) => end !== null);
    if (ranges.length > 0) {
      const due = store.findDueKeys(ranges, arrivedMs);
      if (due !== null) this.want(due);
      if (due !== null || arrivedMs >= unknownFromMs) return null;
    }

    const keys = new Set(all.filter(({ end }) => end === null).map(({ key }) => key));
    const mayBeDue = (key: ByteString): boolean =>
      timeMs >= unknownFromMs || store.isKeyDue(key, timeMs);
    return expireEach([...keys].filter(mayBeDue), timeMs);
  }

  /** Whether the write sets a deadline, or may see a key that has one. */
  dependsOnTime(operation: WriteOperation, store: Store, proposedDeadlineMs: number): boolean {
    if (operation.kind === 'modify' && operation.ttlMs > 0) return true;
    const times = { timeMs: UNKNOWN_TIME_MS, arrivedMs: UNKNOWN_TIME_MS, proposedDeadlineMs };
    return this.prepareWrite(operation, store, times)?.length !== 0;
  }
}

function expireEach(keys: readonly ByteString[], timeMs: number): ExpireKey[] {
  return keys.map((key) => ({ kind: 'expire-key', key, timeMs }));
}
