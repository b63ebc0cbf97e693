/**
 * A follower checks that its leader has all entries that are committed here (paper, figure 3, "Leader Completeness").
 * Raft guarantees this only if disks keep their data. A node on an older copy of its disk can help to elect a leader
 * that lacks committed entries. Both functions throw `LeaderLacksEntries`.
 */
import { LeaderLacksEntries } from './invariants.js';
import type { RunningState } from './running-state.js';
import { logIndex, type Entry, type LogPosition, type MessageOf } from './types.js';

/**
 * Checks one position of the leader's log. Terms never decrease, so the position can also contradict an entry at
 * another index.
 */
export function checkLeaderPosition(
  { log, commitIndex }: RunningState,
  { index, term }: LogPosition,
): void {
  const nearest = logIndex(Math.max(log.base.index, Math.min(index, commitIndex)));
  const ownTerm = log.termAt(nearest) ?? term;
  if ((index <= nearest && term > ownTerm) || (index >= nearest && term < ownTerm)) {
    throw new LeaderLacksEntries(
      `its entry ${index} has term ${term}, and entry ${nearest} has term ${ownTerm} here`,
    );
  }
}

/** Checks the entries of a request that are committed here, and not yet verified with this leader. */
export function checkLeaderEntries(
  raft: RunningState,
  { previous, entries }: MessageOf<'append-request'>,
): void {
  if (raft.verifiedIndex >= raft.commitIndex) return;
  checkLeaderPosition(raft, previous);
  for (const [at, entry] of entries.entries()) {
    if (entry.index > raft.commitIndex) return;
    checkLeaderPosition(raft, entry);
    if (entries[at - 1]?.body.kind === 'no-op') checkFirstCommand(raft, entry);
  }
}

/**
 * An older disk also forgets votes, so two leaders may have used one term. Their first commands have
 * different random ids.
 */
function checkFirstCommand({ log }: RunningState, { index, term, body }: Entry): void {
  if (body.kind !== 'command' || index <= log.base.index) return;
  const own = log.between(logIndex(index - 1), index)[0]?.body;
  if (own?.kind === 'command' && own.text === body.text) return;
  throw new LeaderLacksEntries(`its entry ${index} is from another leader of term ${term}`);
}
