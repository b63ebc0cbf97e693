/**
 * The transition to the follower role (paper, figure 4). Leaders, candidates and voters all need it, so it has a file
 * of its own.
 */
import { InvariantBroken } from './invariants.js';
import type { Core } from './core.js';
import { armElection } from './election-timers.js';
import { setVote, dropVoteRequests } from './outbox.js';
import { failPendingReads, failReads } from './read-index.js';
import { observeOwnPause, stopWatching } from './suspicion.js';
import { endTransfer } from './transfer.js';
import type { NodeId, Term } from './types.js';

/**
 * Makes this node a follower of `leader` in `term`, from any role. `leader` is null if it is not known yet. A node that
 * sees a higher term always enters it (paper, 5.1). The state of the earlier role ends here.
 */
export function becomeFollower(core: Core, term: Term, leader: NodeId | null): void {
  const { leadership, role } = core;
  const newTerm = term > core.term;
  if (!newTerm && core.leader !== null && leader !== null && core.leader !== leader) {
    throw new InvariantBroken(
      `nodes ${core.leader} and ${leader} both lead in term ${term}: ` +
        'compare the vote files of all nodes',
    );
  }
  if (newTerm) {
    setVote(core, { term, votedFor: null, ...(core.muted && { muted: true }) });
  }
  if (core.leader !== leader) failReads(core, 'leader-changed');
  if (core.leader !== leader || newTerm) {
    core.timers.leaderLost = false;
    stopWatching(core);
  }
  core.role = 'follower';
  core.leader = leader;
  core.election = null;
  dropVoteRequests(core);
  // A follower keeps its timer. Otherwise a candidate that can't win could delay all other candidates with ever newer
  // terms.
  if (role !== 'follower') armElection(core);
  if (leadership !== null) {
    if (newTerm) observeOwnPause(core, leadership);
    core.leadership = null;
    failPendingReads(core, leadership.reads);
    endTransfer(core, leadership, newTerm);
  }
}
