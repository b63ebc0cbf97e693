/**
 * Cheap checks after every Raft event (step), also in production. A failure stops the node before it sends anything.
 */
import type { RunningState } from './running-state.js';
import type { LogIndex, NodeId, Role, Term } from './types.js';

/** A bug in this program, or a damaged disk. The node must stop, because its state in memory is not reliable. */
export class InvariantBroken extends Error {
  override readonly name = 'InvariantBroken';
}

/**
 * The leader lacks entries that are committed here. This node may have the only copy of these entries, so its files
 * must stay.
 */
export class LeaderLacksEntries extends InvariantBroken {
  constructor(evidence: string) {
    super(`the leader lacks entries that this node has committed: ${evidence}`);
  }
}

interface StateBeforeStep {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  readonly role: Role;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly durableIndex: LogIndex;
}

/** Records the values that `checkStep` compares with the state after the step. */
export function captureBefore(raft: RunningState): StateBeforeStep {
  const { vote, role, commitIndex, log } = raft;
  const { lastIndex, durableIndex } = log;
  return { term: vote.term, votedFor: vote.votedFor, role, commitIndex, lastIndex, durableIndex };
}

/** Throws InvariantBroken if a check fails. */
export function checkStep(raft: RunningState, previous: StateBeforeStep): void {
  const broken = checkOrder(raft) ?? checkTransition(raft, previous) ?? checkRole(raft, previous);
  if (broken === null) return;
  const { id, term, commitIndex, log } = raft;
  throw new InvariantBroken(
    `invariant broken: ${broken} (node ${id}, ${raft.role} in term ${term}, ` +
      `base ${log.base.index}, durable ${log.durableIndex}, ` +
      `commit ${commitIndex}, last ${log.lastIndex}); restart it from its disk`,
  );
}

// Each of the following functions returns the first invariant that does not hold, or null.

/** Checks the order of the indexes and of the terms (paper, figure 2, "State"). */
function checkOrder(raft: RunningState): string | null {
  const { log, commitIndex, verifiedIndex, outbox } = raft;
  const { base, durableIndex, lastIndex } = log;
  // Each condition is the negated invariant, so that NaN fails too.
  if (!(base.index <= commitIndex && commitIndex <= lastIndex)) return 'base <= commit <= last';
  if (!(base.index <= durableIndex && durableIndex <= lastIndex)) return 'base <= durable <= last';
  if (!(verifiedIndex <= lastIndex)) return 'verified <= last';
  if (!(log.lastTerm <= raft.term)) return 'no entry of a later term';
  if (!(outbox.durable.term <= raft.term)) return 'durable term <= term';
  return log.membershipIndex <= lastIndex ? null : 'a membership is in the log';
}

/** Checks that the step took nothing back that other nodes rely on: a term, a vote, or a committed or durable entry. */
function checkTransition(raft: RunningState, previous: StateBeforeStep): string | null {
  const { vote, commitIndex, log, truncatedFrom, installed } = raft;
  if (!(vote.term >= previous.term)) return 'the term never decreases';
  const hadVoted = vote.term === previous.term && previous.votedFor !== null;
  if (hadVoted && vote.votedFor !== previous.votedFor) return 'one vote a term';
  if (!(commitIndex >= previous.commitIndex)) return 'the commit index never decreases';
  // An installed snapshot replaces the whole log, so the remaining checks do not apply.
  if (installed) return null;
  const firstTruncated = truncatedFrom ?? Infinity;
  if (!(firstTruncated > previous.commitIndex)) return 'committed entries are never truncated';
  if (!(log.lastIndex >= Math.min(previous.lastIndex, firstTruncated - 1)))
    return 'only a truncation shortens the log';
  const staysDurable = log.durableIndex >= Math.min(previous.durableIndex, firstTruncated - 1);
  return staysDurable ? null : 'durable stays durable';
}

/** Checks what must hold for a leader, such as "Leader Append-Only" (paper, figure 3). */
function checkRole(raft: RunningState, previous: StateBeforeStep): string | null {
  const { leadership, outbox, log, id, term } = raft;
  const hasLeaderRole = raft.role === 'leader';
  const isOwnLeader = raft.leader === id;
  if (isOwnLeader !== hasLeaderRole || (leadership !== null) !== hasLeaderRole)
    return 'the role and the known leader agree';
  if (leadership === null) return null;
  const { durable } = outbox;
  if (durable.term !== term || durable.votedFor !== id) return 'a leader has its own vote on disk';
  if (log.lastTerm !== term) return 'a leader has an entry of its term';
  const wasLeader = previous.role === 'leader' && previous.term === term;
  if (wasLeader && (raft.truncatedFrom !== null || raft.installed)) return 'a leader only appends';
  for (const { matchIndex, nextIndex } of leadership.peers) {
    const inOrder = matchIndex < nextIndex && nextIndex <= log.lastIndex + 1;
    if (!inOrder) return 'match < next <= last + 1';
  }
  return null;
}
