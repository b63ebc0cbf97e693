/** Reads the keys in the state of one node. */
import type { Pair, RangeResult, Store } from '../../core/kv/index.js';
import { fromText } from '../../core/kv/index.js';
import { rangeOf } from '../cluster/actions.js';
import { shown } from './calls.js';
import type { HistoryStatus, KeyStatus, VersionStatus } from './types.js';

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

export function historyOf(store: Store, key: string): HistoryStatus {
  const subject = fromText(key);
  const { revision, compactedRevision } = store;
  const from = compactedRevision + 1;
  const history = store.changesFrom({ revision: from, sub: 0, key: '' }, Infinity);
  const changes = 'kind' in history ? [] : history.changes;
  const versions = changes
    .filter(({ pair }) => pair.key === subject)
    .map(({ pair }) => versionOf(pair))
    .reverse();
  // Nothing was compacted. Revision 0 would mean the newest revision in the read below.
  if (compactedRevision === 0) return { revision, from, versions };
  // Add the version that existed at the last compaction.
  const { pairs } = store.read(rangeOf(subject, false, compactedRevision)) as RangeResult;
  return { revision, from, versions: [...versions, ...pairs.map(versionOf)] };
}

function versionOf({ modRevision: revision, version, value }: Pair): VersionStatus {
  return { revision, version, value: version === 0 ? null : shown(value) };
}
