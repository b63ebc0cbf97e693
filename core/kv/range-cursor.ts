/**
 * Reads a long range at one revision, in slices, while writes continue. The versions visible at that revision stay in
 * memory until the cursor is closed. It closes itself at the end of the range.
 */
import { bytesOfPair, endOf, type Keyspace } from './keyspace.js';
import type { ByteString, Pair, Range, RangeProgress, RangeResult } from './types.js';

/**
 * Limits for one slice: the keys that it visits, and the approximate bytes of its pairs. This takes about 2 ms,
 * including the encoding.
 */
const KEYS_AT_ONCE = 1_000;
const BYTES_AT_ONCE = 256 * 1024;

/** A range with fewer keys than this is read without slices. */
export const LONG_RANGE_KEYS = KEYS_AT_ONCE;

/** What a cursor reads, and how far it is. */
interface Position {
  readonly range: Range;
  /** The revision of the store when the read began. */
  readonly revision: number;
  /** Versions that are visible from this revision on stay in memory while the cursor is open. */
  readonly compacted: number;
  /** The parts returned so far, by all nodes together. */
  parts: number;
  /** The first key of the next slice. */
  from: ByteString;
  /** The number of pairs returned so far. */
  shown: number;
  /** The number of pairs found so far. */
  count: number;
  /** The count of the whole range, if the read is at the newest revision: then the tree knows it. Otherwise null. */
  readonly countAhead: number | null;
}

export class RangeCursor {
  readonly #keyspace: Keyspace;
  readonly #state: Position;
  readonly #closed: (cursor: RangeCursor) => void;
  #isOpen = true;

  /** Begins at the start of the range, or after its `progress`. `asOf`: the revision to read; 0: now. */
  constructor(
    keyspace: Keyspace,
    range: Range,
    asOf: number,
    closed: (cursor: RangeCursor) => void,
  ) {
    this.#keyspace = keyspace;
    this.#state = startOf(keyspace, range, asOf);
    this.#closed = closed;
  }

  /** With this, another node can continue. */
  get progress(): RangeProgress {
    const { revision, parts: messages, from: nextKey, shown: sent } = this.#state;
    const { count: counted, countAhead: count } = this.#state;
    return { revision, nextKey, messages, sent, counted, count };
  }

  /** How many parts were returned, by all nodes together. 0: the read begins, perhaps again. */
  get parts(): number {
    return this.#state.parts;
  }

  get compacted(): number {
    return this.#state.compacted;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * The next part. When `isOpen` becomes false, it was the last one. Only the last part has a valid `count` and `more`.
   */
  next(keysAtOnce = KEYS_AT_ONCE): RangeResult {
    const pairs = this.#slice(keysAtOnce);
    this.#state.parts++;
    const { range, revision, countAhead, shown } = this.#state;
    const count = countAhead ?? this.#state.count;
    return { kind: 'range', revision, pairs, more: !range.countOnly && count > shown, count };
  }

  /** Ends the read early. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#closed(this);
  }

  #slice(keysAtOnce: number): Pair[] {
    const state = this.#state;
    const { range, compacted, countAhead } = state;
    const pairs: Pair[] = [];
    const items = this.#keyspace.items(state.from, endOf(range));
    let looked = 0;
    let bytes = 0;
    for (let item = items.next(); item !== null; item = items.next()) {
      if (looked++ === keysAtOnce || bytes >= BYTES_AT_ONCE) {
        state.from = item.key;
        return pairs;
      }
      const pair = item.asOf(compacted);
      if (pair === undefined) continue;
      state.count++;
      if (range.countOnly || (range.limit !== 0 && state.shown >= range.limit)) {
        if (countAhead !== null) break;
        continue;
      }
      state.shown++;
      bytes += bytesOfPair(pair);
      pairs.push(range.keysOnly ? { ...pair, value: '' } : pair);
    }
    this.close();
    return pairs;
  }
}

function startOf(keyspace: Keyspace, range: Range, asOf: number): Position {
  const { progress } = range;
  if (progress !== undefined) {
    const { revision, messages: parts, nextKey, sent, counted, count } = progress;
    return {
      range,
      revision,
      compacted: asOf,
      parts,
      from: nextKey,
      shown: sent,
      count: counted,
      countAhead: count,
    };
  }
  const { revision } = keyspace;
  return {
    range,
    revision,
    compacted: asOf === 0 ? revision : asOf,
    parts: 0,
    from: range.key,
    shown: 0,
    count: 0,
    countAhead: asOf === 0 ? keyspace.count(range) : null,
  };
}
