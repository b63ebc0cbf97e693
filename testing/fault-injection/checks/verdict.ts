/** Compares a history with the committed log. */
import type { Entry } from '#core/raft/index.js';
import { verify, ReferenceStore, type Status } from '#simulator/cluster/oracle/index.js';
import type { Merged } from './merged-history.js';
import { settle } from './settlement.js';

export interface RunVerdict {
  /** What is wrong, for people; empty if nothing is. */
  readonly violations: readonly string[];
  /** Calls of keys whose history was decided. */
  readonly checked: number;
  readonly undecidedKeys: number;
  readonly unknown: { readonly committed: number; readonly gone: number };
}

/**
 * Per key: linearizable (a search that trusts nothing), and exactly once. Over all keys: every read shows
 * what the committed log says of its revision, and revisions follow real time.
 */
export function verifyRun(
  merged: Merged,
  entries: readonly Entry[],
  final: ReadonlyMap<string, Status>,
): RunVerdict {
  const settlement = settle(merged, entries);
  const reference = new ReferenceStore();
  for (const entry of entries) reference.committed(entry);
  const { objection, checked, undecided } = verify(merged.history, reference, final);
  return {
    violations: [settlement.objection, objection].filter((one) => one !== null),
    checked,
    undecidedKeys: undecided,
    unknown: { committed: settlement.committed, gone: settlement.gone },
  };
}
