/**
 * Checks that must hold after every step, also in production. They are cheap. If one fails, the node stops
 * before it can send anything wrong.
 */
import type { Core } from './core.js';
import type { LogIndex, NodeId, Role, Term } from './types.js';

/** A bug in this program, or a damaged disk. The node must stop, because its state in memory is not reliable. */
export class InvariantBroken extends Error {
  override readonly name = 'InvariantBroken';
}

/** The state before the step. */
interface Before {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  readonly role: Role;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly durableIndex: LogIndex;
}

/** Records the values that `checkStep` compares with the state after the step. */
export function before(core: Core): Before {
  const { vote, role, commitIndex, log } = core;
  const { lastIndex, durableIndex } = log;
  return { term: vote.term, votedFor: vote.votedFor, role, commitIndex, lastIndex, durableIndex };
}

/** Throws InvariantBroken if a check fails. */
export function checkStep(core: Core, was: Before): void {
  const broken = brokenOrder(core) ?? brokenTransition(core, was) ?? brokenRole(core, was);
  if (broken === null) return;
  const { id, term, commitIndex, log } = core;
  throw new InvariantBroken(
    `invariant broken: ${broken} (node ${id}, ${core.role} in term ${term}, ` +
      `base ${log.base.index}, durable ${log.durableIndex}, ` +
      `commit ${commitIndex}, last ${log.lastIndex}); restart it from its disk`,
  );
}

// Each of these returns the first invariant that does not hold, or null.

/** Checks the order of the indexes and of the terms (paper, figure 2, "State"). */
function brokenOrder(core: Core): string | null {
  const { log, commitIndex, verifiedIndex, outbox } = core;
  const { base, durableIndex, lastIndex } = log;
  if (!(base.index <= commitIndex && commitIndex <= lastIndex)) return 'base <= commit <= last';
  if (!(base.index <= durableIndex && durableIndex <= lastIndex)) return 'base <= durable <= last';
  if (!(verifiedIndex <= lastIndex)) return 'verified <= last';
  if (!(log.lastTerm <= core.term)) return 'no entry of a later term';
  if (!(outbox.durable.term <= core.term)) return 'durable term <= term';
  return log.membershipIndex <= lastIndex ? null : 'a membership is in the log';
}

/** Checks that the step took nothing back that other nodes rely on: a term, a vote, or a committed or durable entry. */
function brokenTransition(core: Core, was: Before): string | null {
  const { vote, commitIndex, log, truncatedFrom, installed } = core;
  if (!(vote.term >= was.term)) return 'the term never decreases';
  const hadVoted = vote.term === was.term && was.votedFor !== null;
  if (hadVoted && vote.votedFor !== was.votedFor) return 'one vote a term';
  if (!(commitIndex >= was.commitIndex)) return 'the commit index never decreases';
  if (installed) return null;
  const cut = truncatedFrom ?? Infinity;
  if (!(cut > was.commitIndex)) return 'committed entries are never truncated';
  if (!(log.lastIndex >= Math.min(was.lastIndex, cut - 1)))
    return 'only a truncation shortens the log';
  const isDurable = log.durableIndex >= Math.min(was.durableIndex, cut - 1);
  return isDurable ? null : 'durable stays durable';
}

/** Checks what must hold for a leader, such as "Leader Append-Only" (paper, figure 3). */
function brokenRole(core: Core, was: Before): string | null {
  const { leadership, outbox, log, id, term } = core;
  const leads = core.role === 'leader';
  const isLeader = core.leader === id;
  if (isLeader !== leads || (leadership !== null) !== leads)
    return 'the role and the known leader agree';
  if (leadership === null) return null;
  const { durable } = outbox;
  if (durable.term !== term || durable.votedFor !== id) return 'a leader has its own vote on disk';
  if (log.lastTerm !== term) return 'a leader has an entry of its term';
  const led = was.role === 'leader' && was.term === term;
  if (led && (core.truncatedFrom !== null || core.installed)) return 'a leader only appends';
  for (const { matchIndex, nextIndex } of leadership.peers) {
    const inOrder = matchIndex < nextIndex && nextIndex <= log.lastIndex + 1;
    if (!inOrder) return 'match < next <= last + 1';
  }
  return null;
}
