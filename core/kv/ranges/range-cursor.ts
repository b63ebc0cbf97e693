/**
 * Reads a long range at one revision, in parts, while writes continue. `Store.beginRange` opens the cursor, and the
 * node sends each part as one message of the response. The versions of that revision stay in memory until the cursor is
 * closed. The cursor closes itself at the end of the range. `History` closes the cursor earlier if these versions take
 * too much memory.
 */
import { NEWEST, type Keyspace } from '../data/keyspace.js';
import {
  needsSelection,
  select,
  selectedPair,
  applyKeysOnly,
  type Selection,
} from './range-selection.js';
import type { Handle } from '../data/slabs.js';
import { bytesOfPair, type StoredPair } from '../data/stored-pair.js';
import type { ByteString, Pair, Range, RangeProgress, RangeResult } from '../types.js';
import type { Steps } from '../work.js';
import { exclusiveEnd } from '../data/key-range.js';
import { READER_CLOSED } from '../refusal.js';

/** The limits for one part, which takes about 2 ms: the keys that it visits, and the approximate bytes of its pairs. */
const KEYS_PER_PART = 1_000;
const BYTES_PER_PART = 256 * 1024;
/**
 * A step that only filters and sorts (`SelectingScan`) encodes nothing. So such a step visits this many times as many
 * keys.
 */
export const SELECTING_FACTOR = 10;
/** The maximum number of pairs that one pass through a range selects. These pairs take 2 MiB in all. */
const PAIRS_PER_PASS = 128 * 1024;
const BYTES_PER_SELECTED_PAIR = 16;

/** Returns the most memory that a cursor needs to sort or filter this range, in bytes. */
export function bytesToSelect(range: Range): number {
  if (!needsSelection(range)) return 0;
  return BYTES_PER_SELECTED_PAIR * Math.min(range.limit || Infinity, PAIRS_PER_PASS);
}

/** A range with at most this many keys is read in one piece. */
export const LONG_RANGE_KEYS = KEYS_PER_PART;

/** One part of the answer. Only the last part has `more`, and a `count` that is sure to be complete. */
interface Part extends Pick<RangeResult, 'pairs' | 'more' | 'count'> {
  readonly isLast: boolean;
}

type ScanPosition = Omit<RangeProgress, 'revision' | 'messages'>;

/** Finds the pairs of an answer, part by part. */
interface Scan {
  readonly position: ScanPosition;
  next(keysPerPart: number, pairsPerPass: number): Part;
}

export class RangeCursor {
  /**
   * While a cursor is open, `History` keeps the versions that are visible from its oldest to its newest revision. A
   * snapshot needs such a span. A range reads only one revision, so here the two are equal.
   */
  readonly oldestRevision: number;
  readonly newestRevision: number;
  readonly #headerRevision: number;
  readonly #scan: Scan;
  readonly #onClose: (cursor: RangeCursor) => void;
  #partCount: number;
  #isOpen = true;

  /**
   * Begins at the start of the range, or after its `progress`. `asOf` is the revision to read, or `NEWEST`.
   * `isApplying` says that the next revision is partly applied.
   */
  constructor(
    keyspace: Keyspace,
    range: Range,
    asOf: number,
    isApplying: boolean,
    onClose: (cursor: RangeCursor) => void,
  ) {
    const { progress } = range;
    const revision = asOf === NEWEST ? keyspace.revision : asOf;
    this.oldestRevision = revision;
    this.newestRevision = revision;
    this.#headerRevision = progress?.revision ?? keyspace.revision;
    this.#partCount = progress?.messages ?? 0;
    this.#onClose = onClose;

    const position = progress ?? startPosition(keyspace, range, revision, isApplying);
    this.#scan = needsSelection(range)
      ? new SelectingScan(keyspace, range, revision, position)
      : new KeyOrderScan(keyspace, range, revision, position);
  }

  /** The position from which another node can continue after a failover. */
  get progress(): RangeProgress {
    return { revision: this.#headerRevision, messages: this.#partCount, ...this.#scan.position };
  }

  /** The number of parts that all nodes together have returned. The number is 0 again if the read had to restart. */
  get parts(): number {
    return this.#partCount;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * Returns the next part, which may have no pairs. After the last part, `isOpen` is false. Only the last part has a
   * valid `count`, or sets `more`: the parts are joined as protobuf messages, where a later false can't replace a true.
   * Throws if the cursor is closed, because its versions may be freed.
   */
  next(keysPerPart = KEYS_PER_PART, pairsPerPass = PAIRS_PER_PASS): RangeResult {
    if (!this.#isOpen) throw new Error(READER_CLOSED.message);
    const { pairs, more, count, isLast } = this.#scan.next(keysPerPart, pairsPerPass);
    this.#partCount++;
    if (isLast) this.close();
    return { kind: 'range', revision: this.#headerRevision, pairs, more, count };
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#onClose(this);
  }
}

/**
 * The response reports the total count. If the index gives that count cheaply, the scan can stop at the limit.
 * Otherwise the count is null, and the scan counts the keys itself. A resumed read takes the count from its `progress`.
 */
function startPosition(
  keyspace: Keyspace,
  range: Range,
  revision: number,
  isApplying: boolean,
): ScanPosition {
  // `countAsOf` subtracts the logged changes from the present count, and is valid only between two revisions.
  const count = isApplying ? null : keyspace.countAsOf(range, revision, KEYS_PER_PART);
  return { nextKey: range.key, sent: 0, counted: 0, count };
}

/** Walks through the range once, and returns the pairs as it finds them. */
class KeyOrderScan implements Scan {
  readonly #keyspace: Keyspace;
  readonly #range: Range;
  readonly #asOf: number;
  /** The count of the whole range, if it was known at the start. */
  readonly #total: number | null;
  #nextKey: ByteString;
  #sent: number;
  #counted: number;

  constructor(keyspace: Keyspace, range: Range, asOf: number, position: ScanPosition) {
    this.#keyspace = keyspace;
    this.#range = range;
    this.#asOf = asOf;
    this.#total = position.count;
    this.#nextKey = position.nextKey;
    this.#sent = position.sent;
    this.#counted = position.counted;
  }

  get position(): ScanPosition {
    return { nextKey: this.#nextKey, sent: this.#sent, counted: this.#counted, count: this.#total };
  }

  next(keysPerPart: number): Part {
    const range = this.#range;
    const pairs: Pair[] = [];
    const items = this.#keyspace.iterate(this.#nextKey, exclusiveEnd(range));
    let visited = 0;
    let bytes = 0;
    for (let item = items.next(); item !== null; item = items.next()) {
      if (visited++ === keysPerPart || bytes >= BYTES_PER_PART) {
        this.#nextKey = item.key;
        return { pairs, more: false, count: this.#total ?? this.#counted, isLast: false };
      }
      const pair = item.asOf(this.#asOf);
      if (pair === undefined) continue;
      this.#counted++;
      if (range.countOnly || (range.limit !== 0 && this.#sent >= range.limit)) {
        // No more pairs are wanted. The scan continues only if it must still count the keys.
        if (this.#total !== null) break;
        continue;
      }
      this.#sent++;
      bytes += bytesOfPair(pair);
      pairs.push(applyKeysOnly(pair, range));
    }
    const count = this.#total ?? this.#counted;
    return { pairs, more: !range.countOnly && count > this.#sent, count, isLast: true };
  }
}

/** A `SelectingScan` goes through these phases once for each pass. */
type Phase = Idle | Selecting | Sending;

/** The next part begins a pass. */
interface Idle {
  readonly kind: 'idle';
}

/** Each part does one step of the pass. */
interface Selecting {
  readonly kind: 'selecting';
  readonly pass: Steps<Selection>;
}

/** Each part returns some of the pairs that the pass has selected. */
interface Sending {
  readonly kind: 'sending';
  readonly selection: Selection;
  /** How many items of the selection were returned. */
  taken: number;
}

const IDLE: Idle = { kind: 'idle' };

/**
 * Reads a range that is sorted or filtered. It selects the next pairs in a pass through the whole range, returns them,
 * and begins another pass. So a long response costs several passes, but no more memory. During a pass the parts are
 * empty. The node still sends the empty parts, to show that the node is alive and to notice a client that has stopped
 * reading.
 */
class SelectingScan implements Scan {
  readonly #keyspace: Keyspace;
  readonly #range: Range;
  readonly #asOf: number;
  #sent: number;
  #lastSent: StoredPair | undefined;
  #phase: Phase = IDLE;

  constructor(keyspace: Keyspace, range: Range, asOf: number, { nextKey, sent }: ScanPosition) {
    this.#keyspace = keyspace;
    this.#range = range;
    this.#asOf = asOf;
    this.#sent = sent;
    this.#lastSent = sent === 0 ? undefined : keyspace.getAsOf(nextKey, asOf);
  }

  /** Here `nextKey` is the key of the last pair that was sent. A node that resumes looks up that pair by its key. */
  get position(): ScanPosition {
    const nextKey = this.#lastSent?.key ?? this.#range.key;
    return { nextKey, sent: this.#sent, counted: this.#sent, count: null };
  }

  next(keysPerPart: number, pairsPerPass: number): Part {
    // One call may go through all three phases.
    if (this.#phase.kind === 'idle') this.#beginPass(pairsPerPass);
    if (this.#phase.kind === 'selecting') this.#continuePass(this.#phase, keysPerPart);
    if (this.#phase.kind === 'sending') return this.#sendPart(this.#phase, keysPerPart);
    return { pairs: [], more: false, count: 0, isLast: false };
  }

  get #pairsLeft(): number {
    const { limit } = this.#range;
    return limit === 0 ? Infinity : Math.max(0, limit - this.#sent);
  }

  #beginPass(pairsPerPass: number): void {
    const size = Math.min(this.#pairsLeft, pairsPerPass);
    const query = { at: this.#asOf, after: this.#lastSent, size };
    this.#phase = { kind: 'selecting', pass: select(this.#keyspace, this.#range, query) };
  }

  #continuePass({ pass }: Selecting, keysPerPart: number): void {
    this.#keyspace.counter.beginSlice(keysPerPart * SELECTING_FACTOR);
    const step = pass.next();
    if (step.done === true) this.#phase = { kind: 'sending', selection: step.value, taken: 0 };
  }

  #sendPart(sending: Sending, keysPerPart: number): Part {
    const { items, more, count } = sending.selection;
    const pairs = this.#take(sending, keysPerPart);
    if (sending.taken < items.length) return { pairs, more: false, count, isLast: false };

    this.#phase = IDLE;
    const isLast = !more || this.#pairsLeft === 0;
    return { pairs, more: isLast && more, count, isLast };
  }

  #take(sending: Sending, keysPerPart: number): Pair[] {
    const { items } = sending.selection;
    const end = Math.min(items.length, sending.taken + keysPerPart);
    const pairs: Pair[] = [];
    let bytes = 0;
    for (let at = sending.taken; at < end && bytes < BYTES_PER_PART; at++) {
      this.#lastSent = selectedPair(this.#keyspace, items[at] as Handle, this.#asOf);
      const pair = applyKeysOnly(this.#lastSent, this.#range);
      pairs.push(pair);
      bytes += bytesOfPair(pair);
    }

    this.#keyspace.counter.total += pairs.length;
    sending.taken += pairs.length;
    this.#sent += pairs.length;
    return pairs;
  }
}
