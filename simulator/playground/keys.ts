/**
 * Reads keys directly from the store of one simulated node, for the data browser and for scenarios. These reads send no
 * message, so they do not change the course of the simulation.
 */
import type { Range, RangeResult, Store } from '#core/kv/index.js';
import { toDisplayText } from './calls.js';
import type { KeyStatus } from './types.js';
import { plainPair } from '#core/kv/data/stored-pair.js';

/** In etcd's API, a range from a zero byte to a zero byte means all keys. */
const ALL_KEYS = {
  kind: 'range',
  key: '\0',
  end: '\0',
  revision: 0,
  keysOnly: false,
  countOnly: false,
} as const;

/** Returns at most `limit` keys, sorted by their bytes. A limit of 0 returns all. */
export function listKeys(store: Store, limit: number): readonly KeyStatus[] {
  const { pairs } = store.read({ ...ALL_KEYS, limit }) as RangeResult;
  return pairs.map(({ key, value, createRevision, modRevision, version }) => {
    return {
      key: toDisplayText(key),
      value: toDisplayText(value),
      createRevision,
      modRevision,
      version,
    };
  });
}

export type KeyQuery = Omit<Range, 'kind'>;

/** Returns null if the requested revision is compacted. */
export function readRange(store: Store, query: KeyQuery): RangeResult | null {
  const result = store.read({ kind: 'range', ...query });
  // The store's pairs have getters, which a message from the web worker would lose.
  return result.kind === 'range'
    ? { ...result, pairs: result.pairs.map((pair) => plainPair(pair)) }
    : null;
}

/**
 * Returns the revisions at which a key was deleted, since the last compaction. `key` has one character for each byte.
 */
export function findDeletions(store: Store, key: string): readonly number[] {
  const from = { revision: store.compactedRevision + 1, sub: 0, key: '' };
  const history = store.history.changesFrom(from, Infinity);
  return ('kind' in history ? [] : history.changes)
    .filter(({ pair }) => pair.key === key && pair.version === 0)
    .map(({ pair }) => pair.modRevision);
}
