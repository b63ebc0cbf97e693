/**
 * Reads the earlier versions of a key for the data browser. etcd's API has no call for that, so this walks backwards:
 * it reads the key at the revision just before its last change, again and again. It does not read the values.
 */
import type { Bytes } from './bytes.js';
import { singleKey, type KeyStore, type Pair } from './key-store.js';

export interface Version {
  readonly modRevision: number;
  /** The key after the change, or null if the change has deleted it. */
  readonly pair: Pair | null;
  /** The last revision that had this version. Read the value there, because `modRevision` may be compacted. */
  readonly seenAt: number;
}

export interface History {
  /** The versions, newest first. */
  readonly versions: readonly Version[];
  /** Why the list ends. `absent` means that the key did not exist before, and that no earlier deletion is known. */
  readonly end: 'more' | 'compacted' | 'absent';
}

/** Reads versions from `revision` backwards. A read shows no deletions, so `deletions` must list their revisions. */
export async function readHistory(
  store: KeyStore,
  key: Bytes,
  {
    revision,
    versionsMax,
    deletions,
  }: { revision: number; versionsMax: number; deletions: readonly number[] },
): Promise<History> {
  const versions: Version[] = [];
  for (let readRevision = revision; readRevision > 0;) {
    const found = await store.range({
      ...singleKey(key),
      limit: 1,
      revision: readRevision,
      withLease: true,
    });
    if (found === null) return { versions, end: 'compacted' };
    const [pair = null] = found.pairs;
    const seenAt = readRevision;
    const modRevision =
      pair?.modRevision ?? Math.max(0, ...deletions.filter((each) => each <= seenAt));
    // 0 means that the key is missing here, and that no earlier deletion is known.
    if (modRevision === 0) break;
    if (versions.length === versionsMax) return { versions, end: 'more' };
    versions.push({ modRevision, pair, seenAt });
    readRevision = modRevision - 1;
  }
  return { versions, end: 'absent' };
}

/** Returns the revision at which the key got the lease of `pair`. It bisects, because a busy key has many versions. */
export async function findLeaseStart(store: KeyStore, pair: Pair): Promise<number> {
  let [first, last] = [pair.createRevision, pair.modRevision];
  while (first < last) {
    const revision = Math.floor((first + last) / 2);
    const found = await store.range({
      ...singleKey(pair.key),
      limit: 1,
      revision,
      withLease: true,
    });
    const earlier = found?.pairs[0];
    if (earlier?.lease === pair.lease) last = earlier.modRevision;
    else first = revision + 1;
  }
  return last;
}
