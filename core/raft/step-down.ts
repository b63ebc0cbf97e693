/**
 * The transition to the follower role (paper, figure 4). Leaders, candidates and voters all need this transition, so it
 * has a file of its own.
 */
import { InvariantBroken } from './invariants.js';
import type { RunningState } from './running-state.js';
import { resetElectionTimer } from './election-timers.js';
import { setVote, dropVoteRequests } from './outbox.js';
import { failLeaderReads, failFollowerReads } from './read-index.js';
import { observeOwnPause, stopWatching } from './suspicion.js';
import { endTransfer } from './leadership-transfer.js';
import type { NodeId, Term } from './types.js';

/**
 * Makes this node a follower of `leader` in `term`, from any role. `leader` is null if it is not known yet. A node that
 * sees a higher term always enters it (paper, 5.1). The state of the earlier role ends here.
 */
export function becomeFollower(raft: RunningState, term: Term, leader: NodeId | null): void {
  const { leadership, role } = raft;
  const newTerm = term > raft.term;
  if (!newTerm && raft.leader !== null && leader !== null && raft.leader !== leader) {
    throw new InvariantBroken(
      `nodes ${raft.leader} and ${leader} both lead in term ${term}: ` +
        'compare the vote files of all nodes',
    );
  }
  if (newTerm) {
    setVote(raft, { term, votedFor: null, ...(raft.muted && { muted: true }) });
  }
  if (raft.leader !== leader) failFollowerReads(raft, 'leader-changed');
  if (raft.leader !== leader || newTerm) {
    raft.timers.leaderLost = false;
    stopWatching(raft);
  }
  raft.role = 'follower';
  raft.leader = leader;
  raft.election = null;
  dropVoteRequests(raft);
  // A follower keeps its timer. Otherwise a candidate that can't win could delay all other candidates with ever newer
  // terms.
  if (role !== 'follower') resetElectionTimer(raft);
  if (leadership !== null) {
    if (newTerm) observeOwnPause(raft, leadership);
    raft.leadership = null;
    failLeaderReads(raft, leadership.reads);
    endTransfer(raft, leadership, newTerm);
  }
}
