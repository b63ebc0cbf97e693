/** Compares one page of keys between the nodes. */
import type { ReplicaKeys } from '../sources/source.js';
import type { Bytes } from './bytes.js';

export interface Comparison {
  /** A revision is null for a node that has not answered, and undefined for one that lacks the key. */
  readonly rows: readonly {
    readonly key: Bytes;
    readonly revisions: readonly (number | null | undefined)[];
    readonly differs: boolean;
  }[];
  /** The number of keys from the beginning of this page on. */
  readonly count: number;
  /** Where the next page begins, or null after the last key. */
  readonly next: Bytes | null;
}

/** Null stands for a node that has not answered. */
export function compareReplicas(replicas: readonly (ReplicaKeys | null)[]): Comparison {
  const answered = replicas.filter((each) => each !== null);
  // A node's list may be truncated. The page ends there, because later keys would wrongly appear to be missing.
  const [end] = answered
    .flatMap(({ count, pairs }) => (count > pairs.length ? (pairs.at(-1)?.key ?? []) : []))
    .sort();
  const rows = [...new Set(answered.flatMap(({ pairs }) => pairs.map(({ key }) => key)))]
    .filter((key) => end === undefined || key <= end)
    .sort()
    .map((key) => {
      const revisions = replicas.map(
        (replica) => replica && replica.pairs.find((pair) => pair.key === key)?.modRevision,
      );
      return {
        key,
        revisions,
        differs: new Set(revisions.filter((each) => each !== null)).size > 1,
      };
    });
  const count = Math.max(rows.length, ...answered.map((each) => each.count));
  return { rows, count, next: end === undefined ? null : `${end}\0` };
}
