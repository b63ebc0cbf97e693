/**
 * Reconstructs an election, so that the user can step through it. A whole election may fit between two frames (statuses
 * of the cluster). So this applies the reported role changes and votes to the earlier frame.
 */
import type {
  ClusterStatus,
  Failover,
  FeedLine,
  MemberStatus,
  NodeStatus,
  ProxyStatus,
} from '#proto/generated/relevo/v1/status.js';
import { isSimulated, REPORT_AGE_MS_MAX } from './consistent-view.js';
import { knowsLaterRole } from './report-order.js';

/** Followers count as healthy only with their next report after an election. That takes up to this long. */
export const HEALTH_LAG_MS = 500;

/** When the old leader failed, in ms on the source's clock. `atMs` is the time of the status that reports it. */
export const failedAtMs = ({ agoMs, detectionMs, electionMs }: Failover, atMs: number): number =>
  atMs - agoMs - electionMs - detectionMs;

/** The last time that the proxy held requests, unless it belongs to an election before the last one. */
export function findCurrentHold({ lastHold, lastFailover }: ProxyStatus): ProxyStatus['lastHold'] {
  if (lastHold === undefined || lastFailover === undefined) return lastHold;
  const { agoMs, electionMs, detectionMs } = lastFailover;
  return lastHold.agoMs <= agoMs + electionMs + detectionMs ? lastHold : undefined;
}

export const isElectionLine = ({ role, vote }: FeedLine): boolean =>
  role !== undefined || vote !== undefined;

/** Returns the status at `atMs`, from the frame before it (`status`), the `later` frames and the events (`lines`). */
export function statusAt(
  status: ClusterStatus,
  later: readonly ClusterStatus[],
  lines: readonly FeedLine[],
  atMs: number,
): ClusterStatus {
  const events = lines.filter((line) => isElectionLine(line) && line.atMs <= atMs);
  const byTime = status.members.map((member) =>
    isDownAt(member, later, atMs) ? { ...member, state: 'down' } : memberAt(member, status, events),
  );
  const nearby = lines.filter((line) => Math.abs(line.atMs - atMs) < REPORT_AGE_MS_MAX);
  const members = isSimulated(status) ? byTime : applyCauses(byTime, nearby);
  const isSame = members.every((member, index) => member === status.members[index]);
  if (isSame) return status;
  // The frame does not tell when the proxy noticed a crash. So its route to that node is unknown.
  const isRunning = (id: number) =>
    members.some(({ node, state }) => node === id && state !== 'down');
  const proxies = status.proxies.map((proxy) => ({
    ...proxy,
    leader: isRunning(proxy.leader) ? proxy.leader : 0,
    routes: proxy.routes.filter(({ node, health }) => isRunning(node) || health !== 'healthy'),
  }));
  return { ...status, members, proxies };
}

/**
 * The times of different nodes are not exact, so a node may follow the winner before the time of the victory. This
 * applies each role change whose effect another node already shows. Otherwise the winner would be drawn as unknown.
 */
function applyCauses(members: MemberStatus[], lines: readonly FeedLine[]): MemberStatus[] {
  const reports = members.flatMap(({ state, status }) => (state === 'up' ? (status ?? []) : []));
  for (const line of lines) {
    const report = reports.find(({ node }) => node === line.node);
    if (report === undefined || line.role === undefined) continue;
    const { term } = line.role;
    // Each applied event raises a term or ends an election, so the recursion ends.
    if (term <= report.term && !isLaterVictory(line, report)) continue;
    if (!reports.some((witness) => witness.term >= term && knowsLaterRole(witness, report)))
      continue;
    const status = applyEvent(report, line);
    return applyCauses(
      members.map((each) => (each.node === line.node ? { ...each, status } : each)),
      lines,
    );
  }
  return members;
}

/** Crashes are noticed late. So a node that is down in a later frame counts as down since its last report. */
function isDownAt(
  { node, state }: MemberStatus,
  later: readonly ClusterStatus[],
  atMs: number,
): boolean {
  if (state !== 'up' && state !== 'silent') return false;
  return later.some((status) => {
    const next = status.members.find((each) => each.node === node);
    return next?.state === 'down' && status.atMs - next.seenMsAgo < atMs;
  });
}

function memberAt(
  member: MemberStatus,
  frame: ClusterStatus,
  events: readonly FeedLine[],
): MemberStatus {
  const { status, seenMsAgo, state } = member;
  if (status === undefined || state !== 'up') return member;
  // The node's report arrived `seenMsAgo` before the frame. But a real one may have been on its way while the node won.
  const arrivedMs = frame.atMs - seenMsAgo;
  const earliestMs = isSimulated(frame) ? arrivedMs : arrivedMs - REPORT_AGE_MS_MAX;
  const eventsSinceReport = events.filter(
    (line) => line.atMs > (isLaterVictory(line, status) ? earliestMs : arrivedMs),
  );
  const next = eventsSinceReport.reduce(applyEvent, status);
  return next === status ? member : { ...member, status: next };
}

/** Whether the node wins an election that it had not yet won in its report. */
function isLaterVictory({ node, role }: FeedLine, report: NodeStatus): boolean {
  if (node !== report.node || role?.role !== 'leader') return false;
  return role.term > report.term || (role.term === report.term && report.role === 'candidate');
}

/** The status of a node after an event of this node, or after another node voted for it. */
function applyEvent(status: NodeStatus, { node, role, vote }: FeedLine): NodeStatus {
  if (node === status.node && role !== undefined) {
    const isPreVote = role.role === 'pre-candidate';
    const isCampaigning = isPreVote || role.role === 'candidate';
    // A new term clears the vote (0 means none).
    const votedFor = role.term > status.term ? 0 : status.votedFor;
    return {
      ...status,
      ...role,
      votedFor: role.role === 'candidate' ? node : votedFor,
      election: isCampaigning ? { preVote: isPreVote, granted: [node] } : undefined,
    };
  }
  if (vote?.granted !== true) return status;
  if (node === status.node) {
    return vote.preVote ? status : { ...status, term: vote.term, votedFor: vote.candidate };
  }
  const { election } = status;
  const isForThisNode = vote.candidate === status.node && election?.preVote === vote.preVote;
  if (!isForThisNode || election.granted.includes(node)) return status;
  return { ...status, election: { ...election, granted: [...election.granted, node] } };
}

/** Returns the newest answer of each voter to a candidate of the newest term, within the last `windowMs`. */
export function voteRepliesAt(
  lines: readonly FeedLine[],
  atMs: number,
  windowMs: number,
): readonly FeedLine[] {
  const recent = lines.filter(
    (line) => line.vote !== undefined && line.atMs <= atMs && line.atMs > atMs - windowMs,
  );
  const term = Math.max(0, ...recent.map(({ vote }) => vote?.term ?? 0));
  const newest = new Map(recent.map((line) => [line.node, line]));
  return [...newest.values()].filter(({ vote }) => vote?.term === term);
}
