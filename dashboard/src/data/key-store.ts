/**
 * The interface through which the data browser reads keys. A running cluster implements it with etcd's API (etcd.ts),
 * and the playground with a simulated node, so the same views work for both.
 */
import type { Bytes } from './bytes.js';

export { COUNT_ONLY } from '#runtime/folders/folders.js';
export const NO_LEASE = '0';

export interface KeyRange {
  readonly from: Bytes;
  /** The first key after the range, or null if the range has no end. */
  readonly to: Bytes | null;
}

export interface Query extends KeyRange {
  /** The maximum number of pairs, or `COUNT_ONLY`. Unlike in etcd's API, 0 does not mean "no limit". */
  readonly limit: number;
  /** The revision to read. The default is the newest. */
  readonly revision?: number;
  readonly withValues?: true;
  /** Reads the lease without the value. The server sorts the whole range for that, so keep the range small. */
  readonly withLease?: true;
}

export interface Pair {
  readonly key: Bytes;
  /** The value is empty unless the query has `withValues`. */
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The id of the key's lease in decimal, or `NO_LEASE`. It is reliable only with `withValues` or `withLease`. */
  readonly lease: string;
}

export interface RangeResult {
  /** The newest revision of the store. */
  readonly revision: number;
  /** The number of keys in the range, including those beyond the limit. */
  readonly count: number;
  readonly pairs: readonly Pair[];
}

export interface KeyStore {
  /** Leaves out the keys that the user may not read. Resolves with null if the revision is compacted. */
  range(query: Query): Promise<RangeResult | null>;
  /** Reports the revisions at which the key was deleted, from `revision` on, as far as they are not compacted. */
  followDeletions(
    key: Bytes,
    revision: number,
    onDeleted: (revisions: readonly number[]) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

/** A key followed by a zero byte is the next possible key, so this range contains only `key`. */
export const singleKey = (key: Bytes): KeyRange => ({ from: key, to: `${key}\0` });

/** Reads a range at the newest revision, which is never compacted. */
export async function readLatest(
  store: KeyStore,
  query: Omit<Query, 'revision'>,
): Promise<RangeResult> {
  const result = await store.range(query);
  if (result === null) throw new Error('the newest revision is compacted');
  return result;
}

/** Adds the current lease to a pair from a list of keys. */
export async function addLease(store: KeyStore, pair: Pair): Promise<Pair> {
  const { pairs } = await readLatest(store, { ...singleKey(pair.key), limit: 1, withLease: true });
  return { ...pair, lease: pairs[0]?.lease ?? NO_LEASE };
}

/** Reads a value at `revision`, by default the newest. Returns null if the key is missing there, or is compacted. */
export async function readValue(
  store: KeyStore,
  key: Bytes,
  revision?: number,
): Promise<Bytes | null> {
  const query = { ...singleKey(key), limit: 1, withValues: true } as const;
  const found = await store.range(revision === undefined ? query : { ...query, revision });
  return found?.pairs[0]?.value ?? null;
}

/** Returns the parts of `range` that lie in one of `allowed`, in order and without overlap. */
export function intersectRanges(
  range: KeyRange,
  allowed: readonly KeyRange[],
): readonly KeyRange[] {
  const parts: KeyRange[] = [];
  let uncoveredFrom: Bytes | null = range.from;
  for (const each of [...allowed].sort((a, b) => (a.from < b.from ? -1 : 1))) {
    if (uncoveredFrom === null) break;
    const from: Bytes = each.from > uncoveredFrom ? each.from : uncoveredFrom;
    const to = range.to === null || (each.to !== null && each.to < range.to) ? each.to : range.to;
    if (to !== null && to <= from) continue;
    parts.push({ from, to });
    uncoveredFrom = to;
  }
  return parts;
}

/** Whether each key of `range` lies in one of `allowed`. */
export function isCovered(range: KeyRange, allowed: readonly KeyRange[]): boolean {
  const parts = intersectRanges(range, allowed);
  const hasNoHole = parts.every(({ from }, at) => from === (parts[at - 1]?.to ?? range.from));
  return hasNoHole && parts.at(-1)?.to === range.to;
}
