/** What the data browser reads. A running cluster answers through etcd's API, and the playground from a simulated node. */
import type { Bytes } from './bytes.js';

export interface KeyRange {
  readonly from: Bytes;
  /** The first key after the range; null: there is no end. */
  readonly to: Bytes | null;
}

export interface Query extends KeyRange {
  /** 0: only the count. */
  readonly limit: number;
  /** Default: the newest. */
  readonly revision?: number;
  readonly withValues?: true;
}

export interface Pair {
  readonly key: Bytes;
  /** Empty without `withValues`. */
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** In decimal; `0`: none. */
  readonly lease: string;
}

export interface Found {
  /** The newest revision of the store. */
  readonly revision: number;
  /** All keys of the range, also those beyond the limit. */
  readonly count: number;
  readonly pairs: readonly Pair[];
}

export interface KeyStore {
  /** Leaves out the keys that the user may not read. Resolves with null if the revision is compacted. */
  range(query: Query): Promise<Found | null>;
  /** Reports the revisions at which the key was deleted, from `revision` on, as far as they are not compacted. */
  followDeletions(
    key: Bytes,
    revision: number,
    deleted: (revisions: readonly number[]) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

export const only = (key: Bytes): KeyRange => ({ from: key, to: `${key}\0` });

/** A range at the newest revision, which is never compacted. */
export async function newest(store: KeyStore, query: Omit<Query, 'revision'>): Promise<Found> {
  const found = await store.range(query);
  if (found === null) throw new Error('the newest revision is compacted');
  return found;
}

/** The parts of `range` that are in one of `allowed`: in order, and without overlap. */
export function partsWithin(range: KeyRange, allowed: readonly KeyRange[]): readonly KeyRange[] {
  const parts: KeyRange[] = [];
  let next: Bytes | null = range.from;
  for (const each of [...allowed].sort((one, other) => (one.from < other.from ? -1 : 1))) {
    if (next === null) break;
    const from: Bytes = each.from > next ? each.from : next;
    const to = range.to === null || (each.to !== null && each.to < range.to) ? each.to : range.to;
    if (to !== null && to <= from) continue;
    parts.push({ from, to });
    next = to;
  }
  return parts;
}
