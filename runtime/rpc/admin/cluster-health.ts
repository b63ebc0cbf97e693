/**
 * The one definition of a cluster's health: which nodes are healthy, which of them count towards the majority that
 * writes need, and how many more may fail. Commands, readiness, metrics, alerts and the dashboard all use it.
 */
import { reasonOf } from '#core/api/messages.js';
import type { ClusterResponse, NodeView } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import type { ClusterHealth } from '#proto/generated/relevo/v1/status.js';

/** Nodes report every 100 ms. After this time without a report, a node's last report may be out of date. */
const REPORT_TIMEOUT_MS = 1_000;
const NO_LEADER = 0;

/** What a node reported, before its health is evaluated. */
export type ReportedNode = Omit<NodeView, 'problem' | 'problemText' | 'counts'>;

/** The answer to `Admin.Cluster`, in which `health` is always present. */
export interface ClusterView extends ClusterResponse {
  readonly health: ClusterHealth;
}

interface EvaluatedCluster {
  readonly nodes: NodeView[];
  readonly health: ClusterHealth;
}

interface Problem {
  readonly code: string;
  readonly message: string;
}

/**
 * The newest leader that any healthy node knows. `leader` is its node id, and `voters` is the number of voting members.
 */
interface Leadership {
  readonly leader: number;
  readonly term: number;
  readonly voters: number;
}

/** Finds the problem of each node, and computes whether the cluster can accept writes. */
export function evaluateHealth(reports: readonly ReportedNode[]): EvaluatedCluster {
  const leadership = findLeadership(reports);
  const nodes = reports.map((node): NodeView => {
    const problem =
      checkConnection(node) ?? reportedProblem(node) ?? checkLeader(node, leadership, reports);
    const displayedProblem = problem ?? checkStateDifference(node);
    return {
      ...node,
      problem: displayedProblem?.code ?? '',
      problemText: displayedProblem?.message ?? '',
      // Only a healthy voter counts towards the failures that the cluster survives.
      counts: problem === null && node.state?.role !== NodeRole.NODE_ROLE_LEARNER,
    };
  });
  return { nodes, health: computeHealth(nodes, leadership) };
}

function computeHealth(nodes: readonly NodeView[], leadership: Leadership | null): ClusterHealth {
  const voters = leadership?.voters ?? nodes.length;
  const majority = Math.floor(voters / 2) + 1;
  const votersCounted = Math.min(voters, nodes.filter(({ counts }) => counts).length);
  const serves =
    leadership !== null && votersCounted + countAcknowledging(nodes, leadership) >= majority;
  return {
    serves,
    voters,
    votersCounted,
    failuresTolerated: serves ? Math.max(0, votersCounted - majority) : 0,
    ...(nodes.some((node) => checkStateDifference(node) !== null) && { statesDiffer: true }),
    ...(isReadOnly(nodes) && { isReadOnly: true }),
  };
}

/** The node that has applied the most has the newest state. */
function isReadOnly(nodes: readonly NodeView[]): boolean {
  const states = nodes.flatMap(({ state }) => state ?? []);
  return states.sort((a, b) => b.appliedIndex - a.appliedIndex)[0]?.isReadOnly === true;
}

/**
 * Counts the voters that are behind, but acknowledge the writes of a healthy leader, as during a replay. They keep the
 * cluster serving, but cannot replace another node. A voter that lacks the leader's snapshot acknowledges nothing.
 */
function countAcknowledging(nodes: readonly NodeView[], { leader, term }: Leadership): number {
  const leaderState = nodes.find(({ state, counts }) => counts && state?.nodeId === leader)?.state;
  if (leaderState === undefined) return 0;
  return nodes.filter(
    ({ problem, state }) =>
      problem === 'behind' &&
      state?.role === NodeRole.NODE_ROLE_FOLLOWER &&
      state.term === term &&
      state.leader === leader &&
      state.lastIndex >= leaderState.snapshotIndex,
  ).length;
}

export function healthText({
  serves,
  voters,
  votersCounted,
  failuresTolerated,
  writesLost,
  isReadOnly,
}: ClusterHealth): string {
  if (writesLost !== undefined) return `unavailable: ${reasonOf(writesLost)}`;
  const counted = `${votersCounted} of ${voters} voters are healthy`;
  if (!serves) return `unavailable: ${counted}; writes need a leader and a majority`;
  if (isReadOnly === true) return `read-only: ${counted}; an operator has stopped all writes`;
  if (failuresTolerated > 0)
    return `available: ${counted}; writes continue if ${failuresTolerated} ${failuresTolerated === 1 ? 'fails' : 'fail'}`;
  return `available: ${counted}; one more failure stops writes`;
}

/**
 * Returns true if a node has stopped taking part in Raft. The role and the leader that it reports may
 * then be out of date.
 */
export function isHalted({ problem }: Pick<NodeState, 'problem'>): boolean {
  return problem === 'disk-full' || problem === 'failed' || problem === 'unreadable-entry';
}

function findLeadership(reports: readonly ReportedNode[]): Leadership | null {
  const statesWithLeader = reports
    .filter((node) => (checkConnection(node) ?? reportedProblem(node)) === null)
    .flatMap(({ state }) => (state !== undefined && state.leader !== NO_LEADER ? [state] : []));
  const term = Math.max(0, ...statesWithLeader.map((state) => state.term));
  const newestStates = statesWithLeader.filter((state) => state.term === term);
  const [first] = newestStates;
  if (first === undefined) return null;
  // `voters` is 0 in a state that one node reports for another. If no state has the number, assume that all nodes vote.
  const voters = Math.max(...newestStates.map((state) => state.voters)) || reports.length;
  return { leader: first.leader, term, voters };
}

function checkConnection({ connected, silentMs, address, state }: ReportedNode): Problem | null {
  if (!connected && address === '') {
    const id = state?.nodeId ?? 0;
    const message = `it has never started, and has no address; start it with NODE_ID=${id}, or run: relevo member remove ${id}`;
    return { code: 'unreachable', message };
  }
  const seconds = (silentMs / 1_000).toFixed(1);
  if (!connected) {
    const since = silentMs === 0 ? '' : ` for ${seconds} s`;
    const message = `no connection to ${address}${since}; check that the node runs, and read its log`;
    return { code: 'unreachable', message };
  }
  if (silentMs <= REPORT_TIMEOUT_MS) return null;
  return {
    code: 'silent',
    message: `no answer from ${address} for ${seconds} s; check that its host runs and can be reached`,
  };
}

function reportedProblem({ state }: ReportedNode): Problem | null {
  if (state === undefined || state.problem === '') return null;
  return { code: state.problem, message: state.problemText };
}

/**
 * Reports that the node's data differs from another node's. The node stays healthy until a majority
 * finds its data wrong.
 */
function checkStateDifference(node: ReportedNode): Problem | null {
  const message = checkConnection(node) === null ? node.state?.stateDifference : undefined;
  return message === undefined ? null : { code: 'state-differs', message };
}

/** Reports a node that knows no leader, or is not in the term of the newest leader. */
function checkLeader(
  { state }: ReportedNode,
  leadership: Leadership | null,
  reports: readonly ReportedNode[],
): Problem | null {
  if (state === undefined || state.leader === NO_LEADER || leadership === null) {
    return {
      code: 'no-leader',
      message:
        'it knows no leader; an election needs a majority of nodes that can reach each other',
    };
  }
  if (state.leader === leadership.leader && state.term === leadership.term) return null;
  const nameOf = (id: number): string =>
    reports.find((each) => each.state?.nodeId === id)?.state?.name || `node ${id}`;
  const message = `it follows ${nameOf(state.leader)} in term ${state.term}, but the others follow ${nameOf(leadership.leader)} in term ${leadership.term}`;
  return { code: 'other-leader', message };
}
