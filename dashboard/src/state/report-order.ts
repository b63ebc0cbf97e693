/** Tells from Raft's rules that one node's report is older than another's. The nodes have no common clock for that. */
import type { NodeStatus } from '#proto/generated/relevo/v1/status.js';

/** Undefined if the entry is not among the reported ones. */
export const termAt = ({ log }: NodeStatus, index: number): number | undefined =>
  log[index - (log[0]?.index ?? 0)]?.term;

/** Whether the node has entries or a commit index that the leader can have sent only after its own report. */
export function isAheadOf(report: NodeStatus, leader: NodeStatus): boolean {
  if (report.lastTerm === leader.term && report.lastIndex > leader.lastIndex) return true;
  // A new leader may not know yet that an entry of an earlier term is committed (paper, section 8).
  const committedTerm = termAt(leader, report.commitIndex) ?? leader.term;
  return report.commitIndex > leader.commitIndex && committedTerm === leader.term;
}

/** Whether `reports` prove that the node has changed since `report`. `defaultVoters` is for reports that list none. */
export function isOutdated(
  report: NodeStatus,
  reports: readonly NodeStatus[],
  defaultVoters: readonly number[],
): boolean {
  const others = reports.filter(({ node }) => node !== report.node);
  return others.some((witness) => {
    const voters = witness.voters.length > 0 ? witness.voters : defaultVoters;
    // Each election and each commit has reached a majority, so no majority can be without it.
    const isInMajority = (isBehind: (each: NodeStatus) => boolean): boolean => {
      const behind = [report, ...others].filter(
        (each) => voters.includes(each.node) && isBehind(each),
      );
      return behind.includes(report) && 2 * behind.length > voters.length;
    };
    return (
      hasLaterMessage(witness, report) ||
      isInMajority((each) => lacksCommittedEntry(each, witness)) ||
      isInMajority(({ term }) => witness.role === 'leader' && term < witness.term)
    );
  });
}

/** Whether the witness has received a message that the node sent after its report. */
function hasLaterMessage(witness: NodeStatus, report: NodeStatus): boolean {
  const { term, role } = report;
  if (role === 'leader' && witness.lastTerm === term && isAheadOf(witness, report)) return true;
  return knowsLaterRole(witness, report);
}

/** Whether the witness knows that the node has reached a higher term, or has won its election, since its report. */
export function knowsLaterRole(witness: NodeStatus, { node, term, role }: NodeStatus): boolean {
  const isFollowed = witness.leader === node;
  const hasAcknowledged = witness.peers.some((peer) => peer.node === node && peer.matchIndex > 0);
  const hasVoted = witness.election?.preVote === false && witness.election.granted.includes(node);
  if (term < witness.term)
    return isFollowed || hasAcknowledged || hasVoted || witness.votedFor === node;
  return term === witness.term && role === 'candidate' && (isFollowed || hasAcknowledged);
}

function lacksCommittedEntry(report: NodeStatus, witness: NodeStatus): boolean {
  // Members of etcd do not report their logs.
  if (witness.lastIndex === 0) return false;
  if (report.durableIndex < witness.commitIndex) return true;
  const [own, committed] = [report, witness].map((each) => termAt(each, witness.commitIndex));
  return own !== undefined && committed !== undefined && own !== committed;
}
