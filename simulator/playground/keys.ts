/** Reads the keys in the state of one node. */
import type { Range, RangeResult, Store } from '../../core/kv/index.js';
import { shown } from './calls.js';
import type { KeyStatus } from './types.js';

const ALL = {
  kind: 'range',
  key: '\0',
  end: '\0',
  revision: 0,
  keysOnly: false,
  countOnly: false,
} as const;

/** Sorted by their bytes; at most `limit` (0: all). */
export function keysOf(store: Store, limit: number): readonly KeyStatus[] {
  const { pairs } = store.read({ ...ALL, limit }) as RangeResult;
  return pairs.map(({ key, value, createRevision, modRevision, version }) => {
    return { key: shown(key), value: shown(value), createRevision, modRevision, version };
  });
}

export type KeyQuery = Omit<Range, 'kind'>;

/** Null: the revision is compacted. */
export function rangeIn(store: Store, query: KeyQuery): RangeResult | null {
  const result = store.read({ kind: 'range', ...query });
  return result.kind === 'range' ? result : null;
}

/** `key`: one character for each byte. */
export function deletionsIn(store: Store, key: string): readonly number[] {
  const from = { revision: store.compactedRevision + 1, sub: 0, key: '' };
  const history = store.changesFrom(from, Infinity);
  return ('kind' in history ? [] : history.changes)
    .filter(({ pair }) => pair.key === key && pair.version === 0)
    .map(({ pair }) => pair.modRevision);
}
