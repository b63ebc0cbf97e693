/**
 * The ledger of `relevo probe` records the outcome of each write, and finds writes that were lost or applied twice.
 *
 * The version of a key counts the writes that were applied to it. So between two linearizable reads the version must
 * grow by the number of acknowledged writes. A write with an unknown outcome may add 1 to the version, at any later
 * time.
 */
import type { FailedOutcome, KeyState, ProbeEvent, Violation } from './events.js';

/** Writes use this many keys in turn. With one key, a lost write and a repeated one would hide each other. */
const KEYS_IN_USE = 4;
/** The keys beyond `KEYS_IN_USE` are spares, which replace keys that have a write with an unknown outcome. */
export const KEYS_MAX = 32;

const ABSENT_KEY: KeyState = { version: 0, value: null };

export interface Write {
  /** Writes are numbered from 1. */
  readonly number: number;
  readonly key: string;
  readonly value: string;
}

export interface WriteCounts {
  acknowledged: number;
  /** All writes that ended with an error. */
  failed: number;
  /** The failed writes that may have been applied, and that no read has found. */
  unknown: number;
  lost: number;
  appliedTwice: number;
  /** Writes that were applied although their error said that nothing was changed. */
  appliedAfterRefusal: number;
}

/** What the ledger knows about one key. */
interface KeyRecord {
  readonly key: string;
  /** The state at the last read, plus the writes that were acknowledged since. */
  expected: KeyState;
  /** The number of writes with an unknown outcome that may still be applied. */
  unknown: number;
  /** The value of the last write whose error said that nothing was changed, or null if there is none. */
  refusedValue: string | null;
}

/** The caller makes one call at a time: a write, or a linearizable read of all keys. */
export class Ledger {
  readonly #records: readonly KeyRecord[];
  readonly #counts: WriteCounts = {
    acknowledged: 0,
    failed: 0,
    unknown: 0,
    lost: 0,
    appliedTwice: 0,
    appliedAfterRefusal: 0,
  };
  #writeCount = 0;
  #writeCountAtCheck = 0;

  /** No key may begin with `prefix` yet, and nobody else may write such a key. */
  constructor(prefix: string) {
    this.#records = Array.from({ length: KEYS_MAX }, (_, at) => ({
      key: `${prefix}${at + 1}`,
      expected: ABSENT_KEY,
      unknown: 0,
      refusedValue: null,
    }));
  }

  get counts(): Readonly<WriteCounts> {
    return { ...this.#counts };
  }

  /** Whether the next write would replace a value that no read has checked. */
  get needsCheck(): boolean {
    return this.#writeCount - this.#writeCountAtCheck >= KEYS_IN_USE;
  }

  /** Returns the next write. It avoids keys with writes of unknown outcome, which could hide a duplicate. */
  next(): Write {
    // Rotate over the `KEYS_IN_USE` keys that have the fewest such writes.
    const fewestFirst = this.#records.toSorted((a, b) => a.unknown - b.unknown);
    const record = fewestFirst[this.#writeCount % KEYS_IN_USE];
    if (record === undefined) throw new RangeError('there are too few keys');
    this.#writeCount += 1;
    return { number: this.#writeCount, key: record.key, value: String(this.#writeCount) };
  }

  recordSuccess({ key, value }: Write): void {
    const record = this.#findRecord(key);
    record.expected = { version: record.expected.version + 1, value };
    this.#counts.acknowledged += 1;
  }

  recordFailure({ key, value }: Write, outcome: FailedOutcome): void {
    const record = this.#findRecord(key);
    this.#counts.failed += 1;
    if (outcome === 'unknown') {
      record.unknown += 1;
      this.#counts.unknown += 1;
    } else record.refusedValue = value;
  }

  /** Compares a read with the expected state, and then expects what was read. So each difference is reported once. */
  check(stored: ReadonlyMap<string, KeyState>): ProbeEvent[] {
    this.#writeCountAtCheck = this.#writeCount;
    return this.#records.flatMap((record) =>
      this.#reconcileKey(record, stored.get(record.key) ?? ABSENT_KEY),
    );
  }

  #reconcileKey(record: KeyRecord, found: KeyState): ProbeEvent[] {
    const { key, expected } = record;
    const events: ProbeEvent[] = [];
    const report = (event: Violation['event'], count: number): void => {
      events.push({ event, key, count, expected, found });
      this.#counts[VIOLATION_COUNTERS[event]] += count;
    };
    // A version that is too high is explained first by a refused write, then by writes with an unknown outcome. The
    // rest are duplicates.
    let unexplainedWrites = found.version - expected.version;
    record.expected = found;
    if (unexplainedWrites < 0) report('lost', -unexplainedWrites);
    else if (unexplainedWrites === 0 && found.value !== expected.value) report('lost', 1);
    const hasRefusedValue = record.refusedValue !== null && found.value === record.refusedValue;
    if (unexplainedWrites > 0 && hasRefusedValue) {
      report('applied-after-refusal', 1);
      record.refusedValue = null;
      unexplainedWrites -= 1;
    }
    for (; unexplainedWrites > 0 && record.unknown > 0; unexplainedWrites -= 1) {
      record.unknown -= 1;
      this.#counts.unknown -= 1;
      events.push({ event: 'write-found', key });
    }
    if (unexplainedWrites > 0) report('applied-twice', unexplainedWrites);
    return events;
  }

  #findRecord(key: string): KeyRecord {
    const record = this.#records.find((each) => each.key === key);
    if (record === undefined) throw new RangeError(`${key} is not a key of this probe`);
    return record;
  }
}

const VIOLATION_COUNTERS = {
  lost: 'lost',
  'applied-twice': 'appliedTwice',
  'applied-after-refusal': 'appliedAfterRefusal',
} as const;
