/**
 * The cluster checks of `relevo doctor`. They read the status of each process, and find clock skew, settings that name
 * another cluster, unhealthy nodes, a full quota and mixed releases.
 */
import { offsetOfAnswer } from '#core/diagnostics/clock-offset.js';
import { matchesCluster } from '#core/identity/cluster-id.js';
import { clustersWithData } from '#core/identity/seen-clusters.js';
import {
  endpointText,
  listsConflict,
  parseNodeList,
  formatNodeList,
  type NodeAddress,
  type NodeConfig,
} from '#runtime/config/index.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { CLOCK_REMEDY, describeClockSkew, listClocks } from '../cluster/clock-skew.js';
import { connectionCauses } from '../cluster/connection-causes.js';
import {
  healthText,
  evaluateHealth,
  unknownNodeState,
  type ClusterView,
} from '#runtime/rpc/admin/admin.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { describeRelease, printableRelease } from '#core/identity/versions.js';
import { adviseOnOutage, describeConflict } from '../cluster/outage-advice.js';
import { describeQuotaUsage } from '../cluster/quota-usage.js';
import { ExitCode, exitCodeForHealth } from '../exit-code.js';
import type { StatusReader } from '../environment.js';
import { badFinding, warnFinding, okFinding, skippedFinding, type Finding } from './finding.js';
import { checkHistory } from './history.js';
import { retryIfSlow } from './slow-server.js';

export type ExpectedCluster = Pick<NodeConfig, 'clusterName' | 'nodes'>;

/** The result of one status request. */
export interface Answer {
  /** The cluster as the process sees it, or null if the process did not answer. */
  readonly view: ClusterView | null;
  /** The error message, or an empty string if the process answered. */
  readonly failure: string;
  /** How far the clock of the process is ahead of this host's clock, in ms. */
  readonly aheadMs: number;
}

/** Reads the status and closes the connection. It never rejects. */
export async function queryStatus(status: StatusReader, address: string): Promise<Answer> {
  try {
    return await retryIfSlow(address, async (timeoutMs) => {
      const sentAt = Date.now();
      const view = await status.read(timeoutMs);
      const aheadMs = offsetOfAnswer(view.clockMs, sentAt, Date.now());
      return { view, failure: '', aheadMs };
    });
  } catch (error) {
    const failure = error instanceof Error ? error.message : String(error);
    return { view: null, failure, aheadMs: 0 };
  } finally {
    status.close();
  }
}

/** Compares the clocks of this host, of the processes that answered, and of the nodes behind a proxy that answered. */
export function checkClocks(answers: readonly Answer[]): Finding {
  const clocks = answers.flatMap(({ view, aheadMs }) =>
    view === null ? [] : listClocks(view, aheadMs),
  );
  if (clocks.length === 0) return skippedFinding('clocks', 'no process answers');
  const skew = describeClockSkew(clocks);
  if (skew !== null) return warnFinding('clocks', skew, CLOCK_REMEDY);
  const names = [...new Set(clocks.map(({ name }) => name))];
  return okFinding('clocks', `${names.join(', ')} and this host agree`);
}

/** Returns the name of a node, if any answer has it. */
export function findName(answers: readonly Answer[], id: number): string | undefined {
  const nodes = answers.flatMap(({ view }) => view?.nodes ?? []);
  return nodes.find(({ state }) => state?.nodeId === id && state.name)?.state?.name;
}

/** Merges what each node reports about itself. `answers` is in the order of `nodes`. Returns null if none answered. */
export function combineNodeViews(
  nodes: readonly NodeAddress[],
  answers: readonly Answer[],
): ClusterView | null {
  const views = answers.flatMap(({ view }) => view ?? []);
  const [first] = views;
  if (first === undefined) return null;
  const outside = findNonMembers(nodes, answers);
  const reports = nodes.flatMap(({ id, host, port }, index) => {
    if (outside.some((node) => node.id === id)) return [];
    const selfReport = answers[index]?.view?.nodes.find(({ state }) => state?.nodeId === id);
    if (selfReport !== undefined) return selfReport;
    const state = unknownNodeState(id, findName(answers, id) ?? '');
    const address = endpointText(host, port);
    return { state, address, connected: false, silentMs: 0, reads: 0, writes: 0 };
  });
  const selfReports = views.flatMap(({ clusterId, nodes: known }) =>
    known.flatMap(({ state }) => (state?.incarnation ? { clusterId, state } : [])),
  );
  const clusters = clustersWithData(selfReports);
  const conflict = clusters.length > 1 ? { clusters } : undefined;
  const nonMembers = outside.length > 0 ? formatNodeList(outside) : undefined;
  return { ...first, ...evaluateHealth(reports), conflict, nonMembers };
}

/**
 * Returns the nodes that answer, but are not members. Only nodes that serve know the members:
 * an empty one may list itself.
 */
function findNonMembers(nodes: readonly NodeAddress[], answers: readonly Answer[]): NodeAddress[] {
  const members = answers.flatMap(({ view }) => (view?.health.serves ? view.nodes : []));
  if (members.length === 0) return [];
  return nodes.filter(({ id }, at) => {
    if (members.some(({ state }) => state?.nodeId === id)) return false;
    // Only a node's own state has an incarnation. If that state has another id, the mistake is in NODES.
    return answers[at]?.view?.nodes.every(
      ({ state }) => !state?.incarnation || state.nodeId === id,
    );
  });
}

/**
 * Returns the nodes of the settings, without those that were removed and do not answer, and with the members that were
 * added. `answers` has the order of `nodes`. If this cluster does not answer, the function returns the nodes of the
 * settings.
 */
export function currentNodes(
  { nodes, clusterName }: ExpectedCluster,
  answers: readonly Answer[],
): readonly NodeAddress[] {
  const view = combineNodeViews(nodes, answers);
  if (view === null || !matchesCluster(view.clusterId, clusterName)) return nodes;
  // The node with the highest commit index decides, because the leader may be a new node, which was not asked.
  const [newest] = view.nodes
    .flatMap(({ state, connected }) => (connected ? (state ?? []) : []))
    .sort((a, b) => b.commitIndex - a.commitIndex);
  const members = parseNodeList(newest?.members ?? '');
  if (members === null) return nodes;
  const has = (list: readonly NodeAddress[], node: NodeAddress): boolean =>
    list.some(({ id }) => id === node.id);
  return [
    ...nodes.filter((node, at) => has(members, node) || answers[at]?.view !== null),
    ...members.filter((member) => !has(nodes, member)),
  ];
}

/** Checks that the processes belong to the cluster that this host's settings name. */
export function checkIdentity(expected: ExpectedCluster, answers: readonly Answer[]): Finding[] {
  const views = answers.flatMap(({ view }) => view ?? []);
  if (views.length === 0) return [];
  const configured = formatNodeList(expected.nodes);
  const joinIds = (list: readonly NodeAddress[]): string => list.map(({ id }) => id).join();
  const foreignView = views.find(
    ({ clusterId }) => !matchesCluster(clusterId, expected.clusterName),
  );
  const conflictingList = views
    .flatMap(({ nodes }) => nodes.map(({ state }) => parseNodeList(state?.members ?? '')))
    .filter((list) => list !== null)
    .find(
      (list) => joinIds(list) !== joinIds(expected.nodes) || listsConflict(list, expected.nodes),
    );
  return [
    foreignView === undefined
      ? okFinding('cluster', `the name is ${expected.clusterName}`)
      : badFinding(
          'cluster',
          `${foreignView.servedBy} belongs to cluster ${foreignView.clusterId}, not to ${expected.clusterName}`,
          'set the same CLUSTER_NAME on all hosts',
        ),
    conflictingList === undefined
      ? okFinding('list of nodes', configured)
      : warnFinding(
          'list of nodes',
          `the members are ${formatNodeList(conflictingList)}, and NODES on this host is ${configured}`,
          'correct NODES before the next start; `relevo member list` shows the addresses',
        ),
  ];
}

/** Checks the health of the nodes, with the same definition as `relevo cluster`. */
export function checkHealth(view: ClusterView): Finding[] {
  const { nodes, health, conflict } = view;
  // The problems of single nodes follow from the conflict, and their remedies could hit the wrong cluster.
  if (conflict !== undefined)
    return [badFinding('clusters', describeConflict(conflict).join('\n'), '')];
  const exit = exitCodeForHealth(view);
  const isTolerable = exit === ExitCode.ok || exit === ExitCode.degraded;
  const createFinding = isTolerable && health.statesDiffer !== true ? warnFinding : badFinding;
  const unhealthy = nodes
    .filter(({ problem }) => problem !== '')
    .map(({ state, address, problem, problemText }) =>
      createFinding(`node ${state?.name || address}`, problem, problemText),
    );
  const leader = nodes.find(({ state, problem }) => {
    return problem === '' && state?.role === NodeRole.NODE_ROLE_LEADER;
  });
  const leaderText =
    leader?.state === undefined ? '' : `; ${leader.state.name} leads in term ${leader.state.term}`;
  const detail = `${healthText(health)}${leaderText}`;
  const remedy = health.serves
    ? 'repair the nodes that have a problem, one at a time'
    : adviseOnOutage(view);
  return [
    ...unhealthy,
    ...connectionCauses(view).map((cause) => createFinding('network', cause, '')),
    exit === ExitCode.ok ? okFinding('health', detail) : createFinding('health', detail, remedy),
    ...checkQuota(view),
    ...checkHistory(view),
    // Only a node that has reported its own state has an incarnation (the id of its current run).
    checkReleases(nodes.flatMap(({ state }) => (state?.incarnation ? [state] : []))),
  ];
}

/**
 * Reports the nodes that run beside the cluster, as after a restore whose --nodes left them out. `format` returns the
 * command line for some arguments.
 */
export function checkNonMembers(
  { nonMembers, conflict }: ClusterView,
  format: (words: string) => string,
): Finding[] {
  // A node with the data of another cluster must not be added.
  if (nonMembers === undefined || conflict !== undefined) return [];
  return (parseNodeList(nonMembers) ?? []).map((node) => {
    const add = format(`member add ${shellQuote(formatNodeList([node]))}`);
    const promote = format(`member promote ${node.id}`);
    return badFinding(
      `node ${node.id}`,
      `it runs at ${endpointText(node.host, node.port)}, but it is not a member, so it gets no data`,
      `stop it, or add it with \`${add}\` and \`${promote}\``,
    );
  });
}

function checkQuota(view: ClusterView): Finding[] {
  const usage = describeQuotaUsage(view);
  if (usage === null) return [];
  const findingByState = { enough: okFinding, low: warnFinding, refused: badFinding } as const;
  return [findingByState[usage.state]('data', usage.text, usage.remedy)];
}

/** Checks that the nodes that have reported their state run the same release. */
function checkReleases(states: readonly NodeState[]): Finding {
  const detail = states.map((state) => `${state.name} ${printableRelease(state)}`).join(', ');
  const releases = new Set(states.map(({ release }) => release));
  if (releases.size > 1) {
    return warnFinding(
      'releases',
      detail,
      'finish the upgrade with `relevo rolling`, or go back to the old release',
    );
  }
  const [first] = states;
  return first === undefined
    ? warnFinding('releases', 'no node reports its release', 'check the logs of the nodes')
    : okFinding('releases', describeRelease(first));
}
