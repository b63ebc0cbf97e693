/**
 * A new leader accepts writes before it has applied the entries of earlier terms, so that a failover is short. It must
 * then know whether those entries hold something that its store does not show yet.
 */
import { logIndex, type EntryBody, type RaftView } from '#core/raft/index.js';

/** A new leader searches this many unapplied entries. If it has more, it assumes that the last one matches. */
const INHERITED_ENTRIES_MAX = 2_000;

/** Returns the index of the last unapplied entry whose command may match, or 0. */
export function findInherited(
  raft: RaftView,
  appliedIndex: number,
  matches: (body: EntryBody & { readonly kind: 'command' }) => boolean,
): number {
  const isShort =
    appliedIndex >= Math.max(raft.firstIndex - 1, raft.lastIndex - INHERITED_ENTRIES_MAX);
  if (!isShort) return raft.lastIndex;

  const entries = raft.entriesBetween(logIndex(appliedIndex), raft.lastIndex);
  return entries.findLast(({ body }) => body.kind === 'command' && matches(body))?.index ?? 0;
}
