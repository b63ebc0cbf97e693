/** The versions of a key. They are read backwards, one revision after another, and without their values. */
import type { Bytes } from './bytes.js';
import { only, type KeyStore, type Pair } from './key-store.js';

export interface Version {
  readonly modRevision: number;
  /** Null: the key was deleted. */
  readonly pair: Pair | null;
  /** The last revision that had this version. The revision of the change itself may be compacted. */
  readonly seenAt: number;
}

export interface History {
  /** The newest first. */
  readonly versions: readonly Version[];
  /** Why there are no more. `absent`: the key did not exist before, and no earlier deletion is known. */
  readonly end: 'more' | 'compacted' | 'absent';
}

/** `revision`: where to begin. `deletions`: revisions at which the key was deleted. Ranges do not show them. */
export async function readHistory(
  store: KeyStore,
  key: Bytes,
  { revision, most, deletions }: { revision: number; most: number; deletions: readonly number[] },
): Promise<History> {
  const versions: Version[] = [];
  for (let at = revision; at > 0;) {
    const found = await store.range({ ...only(key), limit: 1, revision: at });
    if (found === null) return { versions, end: 'compacted' };
    const [pair = null] = found.pairs;
    const seenAt = at;
    const modRevision =
      pair?.modRevision ?? Math.max(0, ...deletions.filter((each) => each <= seenAt));
    if (modRevision === 0) break;
    if (versions.length === most) return { versions, end: 'more' };
    versions.push({ modRevision, pair, seenAt });
    at = modRevision - 1;
  }
  return { versions, end: 'absent' };
}
