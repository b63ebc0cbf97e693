import type { Keyspace } from '../data/keyspace.js';
import { omittedRange } from '../sessions/outline.js';
import { needsSelection, select, selectedPair, shownPair } from './range-selection.js';
import { BYTES_OF_NUMBERS, bytesOfPair } from '../data/stored-pair.js';
import type { KeyRange, Pair, Range, RangeResult } from '../types.js';
import { unitsOf, type Steps } from '../work.js';

/** Limit for all data that one operation reads, in bytes. The caller reads data above it with long ranges (`outline.ts`). */
const READ_BYTES_MAX = 4 * 1024 * 1024;
/** After this much work for the ranges of a transaction, the others are left out in the same way. */
const READ_UNITS_MAX = 100_000;
/** The most keys that a read-only transaction visits in one event, and that a range of any transaction visits in the history. */
export const TXN_READ_KEYS_MAX = 10_000;

/**
 * Reads the data for one answer, up to its maximum size and work. What it leaves out may differ between replicas, so nothing of it
 * may become part of the state.
 */
export class AnswerReader {
  readonly #keyspace: Keyspace;
  #bytesLeft: number;
  #unitsLeft = READ_UNITS_MAX;
  #hasOmitted = false;

  constructor(keyspace: Keyspace, bytesMax = READ_BYTES_MAX) {
    this.#keyspace = keyspace;
    this.#bytesLeft = bytesMax;
  }

  /** True if the data was larger than the limit, and part of it was left out. */
  get isOver(): boolean {
    return this.#bytesLeft < 0 || this.#hasOmitted;
  }

  *range(range: Range, at: number, revision: number): Steps<RangeResult> {
    const keyspace = this.#keyspace;
    const isLimited = at !== 0 && range.end !== null && this.#bytesLeft !== Infinity;
    if (this.#unitsLeft <= 0 || (isLimited && keyspace.span(range) > TXN_READ_KEYS_MAX)) {
      this.#unitsLeft = 0;
      this.#hasOmitted = true;
      return omittedRange(revision);
    }
    const before = keyspace.counter.total;
    const result = yield* this.#read(range, at, revision);
    this.#unitsLeft -= keyspace.counter.total - before;
    return result;
  }

  *#read(range: Range, at: number, revision: number): Steps<RangeResult> {
    if (needsSelection(range)) return yield* this.#selected(range, at, revision);
    const { limit, countOnly, keysOnly } = range;
    if (countOnly && at === 0) return rangeResult(range, [], this.#keyspace.count(range), revision);
    const bytesMax = countOnly ? 0 : Math.max(0, this.#bytesLeft);
    const found = yield* this.#keyspace.pairs(range, { at, limit, bytesMax, keysOnly });
    if (!countOnly) this.#bytesLeft -= found.bytes;
    return rangeResult(range, found.pairs, found.count, revision);
  }

  *#selected(range: Range, at: number, revision: number): Steps<RangeResult> {
    const { counter } = this.#keyspace;
    // An answer with this number of pairs is too large, even if they are empty.
    const tooMany = Math.floor(Math.max(0, this.#bytesLeft) / BYTES_OF_NUMBERS) + 1;
    const size = range.limit === 0 ? tooMany : Math.min(range.limit, tooMany);
    const query = { at, after: undefined, size };
    const { items, more, count } = yield* select(this.#keyspace, range, query);
    const pairs: Pair[] = [];
    for (const item of items) {
      if (counter.left <= 0) yield;
      const pair = shownPair(selectedPair(this.#keyspace, item, at), range);
      counter.total += unitsOf(bytesOfPair(pair));
      this.#bytesLeft -= bytesOfPair(pair);
      if (this.isOver) return { kind: 'range', revision, pairs: [], more: true, count };
      pairs.push(pair);
    }
    return { kind: 'range', revision, pairs, more, count };
  }

  /** The previous pairs that a deletion of this range returns. */
  *previous(range: KeyRange, at: number): Steps<readonly Pair[]> {
    const bytesMax = Math.max(0, this.#bytesLeft);
    const wanted = { at, limit: 0, bytesMax, keysOnly: false };
    const { pairs, bytes } = yield* this.#keyspace.pairs(range, wanted);
    this.#bytesLeft -= bytes;
    return pairs;
  }

  one(pair: Pair | undefined): Pair | null {
    if (pair === undefined) return null;
    this.#bytesLeft -= bytesOfPair(pair);
    return this.isOver ? null : pair;
  }
}

/** `pairs` are the first pairs of the range, and not more than its limit. */
export function rangeResult(
  range: Range,
  pairs: readonly Pair[],
  count: number,
  revision: number,
): RangeResult {
  if (range.countOnly) return { kind: 'range', revision, pairs: [], more: false, count };
  const shown = range.keysOnly ? pairs.map((pair) => shownPair(pair, range)) : pairs;
  return { kind: 'range', revision, pairs: shown, more: count > pairs.length, count };
}
