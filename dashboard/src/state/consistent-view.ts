/**
 * Makes one picture from the reports of a running cluster. Each node reports at its own time. Side by side, the newest
 * reports would show states that never existed, such as a committed entry that is on one node only.
 *
 * The leader's report sets the moment of the logs. Each other log comes from a report that is not ahead of it, and has
 * the entries that the node has acknowledged since (the leader's match index). So each number is one that a node has
 * reported. A node is unknown, and has no `status`, if it does not answer or if its report is outdated.
 */
import type { ClusterStatus, MemberStatus, NodeStatus } from '#proto/generated/relevo/v1/status.js';
import { isAheadOf, isOutdated, termAt } from './report-order.js';

/** A node that answers reports well within this time. A contradiction that lasts longer is real, so it is shown. */
export const REPORT_AGE_MS_MAX = 3_000;

/** The simulator reads all nodes at the same moment. Only its statuses have `conditions`. */
export const isSimulated = ({ conditions }: ClusterStatus): boolean => conditions !== undefined;

/** The reports of the nodes that answer. */
export const currentReports = ({ members }: ClusterStatus): readonly NodeStatus[] =>
  members.flatMap(({ state, status }) => (state === 'up' ? (status ?? []) : []));

/** The leader with the highest term. Another one does not know yet that it was replaced. */
export const findLeader = ({ members }: ClusterStatus): MemberStatus | undefined =>
  members
    .filter(({ state, status }) => state === 'up' && status?.role === 'leader')
    .sort((a, b) => (b.status?.term ?? 0) - (a.status?.term ?? 0))[0];

/** `earlier` has the statuses before `status`, oldest first. It should reach back by `REPORT_AGE_MS_MAX`. */
export function consistentView(
  status: ClusterStatus,
  earlier: readonly ClusterStatus[],
): ClusterStatus {
  const old = earlier.findLast(({ atMs }) => atMs <= status.atMs - REPORT_AGE_MS_MAX);
  const history = { all: earlier.flatMap(currentReports), old: old ? currentReports(old) : [] };
  const leader = findLeader(status)?.status;
  const aligned = currentReports(status).flatMap((report) =>
    leader === undefined || report === leader || report.term > leader.term
      ? report
      : (alignWithLeader(report, leader, history) ?? []),
  );
  // Members of etcd do not list the voters.
  const voters = status.members.flatMap((each) =>
    each.status?.role === 'learner' ? [] : each.node,
  );
  const known = aligned.filter(
    (report) => !isOutdated(report, aligned, voters) || isOutdated(report, history.old, voters),
  );
  const members = status.members.map((member) => ({
    ...member,
    status: known.find(({ node }) => node === member.node),
  }));
  return { ...status, members };
}

/** Earlier reports of all nodes, oldest first. The `old` ones were certainly made before each current report. */
interface History {
  readonly all: readonly NodeStatus[];
  readonly old: readonly NodeStatus[];
}

/** Returns the node with its newest role, and its log at the leader's moment. Null: that log is unknown. */
function alignWithLeader(
  newest: NodeStatus,
  leader: NodeStatus,
  history: History,
): NodeStatus | null {
  const isOwn = ({ node, incarnation }: NodeStatus): boolean =>
    node === newest.node && incarnation === newest.incarnation;
  const report = [...history.all, newest].findLast(
    (each) => isOwn(each) && !isAheadOf(each, leader),
  );
  if (report === undefined) return history.old.some(isOwn) ? newest : null;
  const { role, term, votedFor, election, timers, failure } = newest;
  const log = withAcknowledgedEntries(report, leader);
  return { ...log, role, term, votedFor, leader: newest.leader, election, timers, failure };
}

/** Up to its match index, a node has the leader's entries on its disk (paper, section 5.3). */
function withAcknowledgedEntries(report: NodeStatus, leader: NodeStatus): NodeStatus {
  const peer = leader.peers.find(({ node }) => node === report.node);
  // A new leader knows nothing yet. After a long silence the node knows better: it may have lost its disk.
  if (peer === undefined || peer.matchIndex === 0 || peer.silentMs > REPORT_AGE_MS_MAX)
    return report;
  const { matchIndex } = peer;
  const isReplaced = report.log.some(
    ({ index, term }) => index <= matchIndex && (termAt(leader, index) ?? term) !== term,
  );
  if (report.lastIndex >= matchIndex && !isReplaced)
    return { ...report, durableIndex: Math.max(report.durableIndex, matchIndex) };
  return {
    ...report,
    lastIndex: matchIndex,
    lastTerm: termAt(leader, matchIndex) ?? report.lastTerm,
    durableIndex: matchIndex,
    log: leader.log.filter(({ index }) => index <= matchIndex),
  };
}

/** A node whose disk is full or broken runs, but can neither vote nor take entries. */
export const hasFailed = ({ state, status }: MemberStatus): boolean =>
  state === 'up' && (status?.failure ?? '') !== '';

/** Whether some node can reach a majority of the voters that work. */
export function hasMajority({ members, links }: ClusterStatus): boolean {
  const voters = members.filter(({ status }) => status?.role !== 'learner');
  const running = voters
    .filter((each) => each.state === 'up' && !hasFailed(each))
    .map(({ node }) => node);
  const isCut = (one: number, other: number) =>
    links.some(({ from, to, cut }) => cut && from === one && to === other);
  return running.some((one) => {
    const reached = running.filter((other) => !isCut(one, other) && !isCut(other, one));
    return 2 * reached.length > voters.length;
  });
}
