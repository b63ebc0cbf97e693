/**
 * Finds the due keys that an operation would see. A key is due from its deadline until its deletion is applied, and a
 * linearizable request must wait for that deletion. Hiding the key would not do: it could come back with a clock that
 * steps back, and a revision would have two states. See docs/decisions.md#due-keys.
 */
import { deadlineOf } from '../api/reserved.js';
import { inRange } from './data/key-range.js';
import { NEWEST } from './data/keyspace.js';
import type { WriteOperation } from './operations/index.js';
import type { State } from './state.js';
import type { ByteString, KeyRange, Pair } from './types.js';

/** A search stops when it has found this many keys in ranges. */
const FOUND_KEYS_MAX = 128;
/** A search visits at most this many keys in ranges, which takes a few milliseconds. */
const VISITED_KEYS_MAX = 10_000;
/** `earliestDeadlineIn` is exact for a range with up to this many keys that have a lease or a deadline. */
const EXACT_KEYS_MAX = 128;

type Contents = Pick<State, 'keyspace' | 'leases'>;

/** Returns the keys that the operation reads or changes in either branch. A read of a given revision has none. */
export function listKeyRanges(operation: WriteOperation): KeyRange[] {
  switch (operation.kind) {
    case 'put':
      return [{ key: operation.key, end: null }];
    case 'modify':
      return [{ key: operation.key, end: null }, ...operation.compares];
    case 'delete':
      return [operation];
    case 'range':
      return operation.revision === NEWEST ? [operation] : [];
    case 'txn':
      return [
        ...operation.compares,
        ...[...operation.success, ...operation.failure].flatMap(listKeyRanges),
      ];
    case 'grant':
    case 'revoke':
    case 'compact':
    case 'auth':
    case 'alarm':
    case 'change-member':
      return [];
  }
}

/**
 * Returns null if no key of the ranges is due at `timeMs`. Otherwise it returns some of the due keys, or none if the
 * search was too long to tell. `asOf` is the revision that reads see.
 */
export function findDueKeys(
  contents: Contents,
  ranges: readonly KeyRange[],
  timeMs: number,
  asOf: number,
): ByteString[] | null {
  const { keyspace } = contents;
  const found: ByteString[] = [];
  const workLimit = keyspace.counter.total + VISITED_KEYS_MAX;

  for (const range of ranges) {
    for (const pair of listCandidates(contents, range, timeMs, asOf)) {
      if (pair === null || ++keyspace.counter.total > workLimit) return found;
      if (deadlineOf(pair.lease) > timeMs || !inRange(pair.key, range)) continue;
      if (found.push(pair.key) === FOUND_KEYS_MAX) return found;
    }
  }
  return found.length === 0 ? null : found;
}

/** Yields pairs that include all due pairs of the range. Null stands for pairs that it cannot list. */
function* listCandidates(
  { keyspace, leases }: Contents,
  range: KeyRange,
  timeMs: number,
  asOf: number,
): Generator<Pick<Pair, 'key' | 'lease'> | null, void> {
  if (range.end === null) {
    const pair = keyspace.getAsOf(range.key, asOf);
    if (pair !== undefined) yield pair;
    return;
  }

  // The shorter of the two lists is enough. So a range is quick beside many due keys, and a few are quick to rule out.
  const { deadlines } = leases;
  if (leases.countKeysIn(range) < deadlines.countUpTo(timeMs)) yield* leases.pairsIn(range);
  else yield* deadlines.pairs(timeMs);
  yield* deadlines.leaving(timeMs);
}

/** Returns a time before which no key of the range is due, or Infinity. No entry may be partly applied. */
export function earliestDeadlineIn({ leases }: Contents, range: KeyRange): number {
  const { earliestMs } = leases.deadlines;
  if (earliestMs === Infinity || leases.countKeysIn(range) > EXACT_KEYS_MAX) return earliestMs;

  let deadlineMs = Infinity;
  for (const { lease } of leases.pairsIn(range))
    deadlineMs = Math.min(deadlineMs, deadlineOf(lease));
  return deadlineMs;
}
