/**
 * The cluster checks of `relevo doctor`. They take the status of each process, and find clock skew, settings that name
 * another cluster, unhealthy nodes, a full quota and mixed releases.
 */
import { matchesCluster } from '#core/identity/cluster-id.js';
import {
  endpointText,
  listsConflict,
  parseNodeList,
  formatNodeList,
  type NodeAddress,
} from '#runtime/config/index.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { CLOCK_REMEDY, describeClockSkew, listClocks } from '../cluster/clock-skew.js';
import { connectionCauses } from '../cluster/connection-causes.js';
import { healthText, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { describeRelease, printableRelease } from '#core/identity/versions.js';
import { adviseOnOutage, describeConflict } from '../cluster/outage-advice.js';
import { describeQuotaUsage } from '../cluster/quota-usage.js';
import { ExitCode, exitCodeForHealth } from '../exit-code.js';
import { viewsOf, type Answer } from './answer.js';
import { badFinding, warnFinding, okFinding, skippedFinding, type Finding } from './finding.js';
import { checkHistory } from './history.js';
import { isSelfReport, type ExpectedCluster } from './membership.js';

/** Compares the clocks of this host, of the processes that answered, and of the nodes behind a proxy that answered. */
export function checkClocks(answers: readonly Answer[]): Finding {
  const clocks = answers.flatMap((answer) =>
    answer.kind === 'answered' ? listClocks(answer.view, answer.aheadMs) : [],
  );
  if (clocks.length === 0) return skippedFinding('clocks', 'no process answers');

  const skew = describeClockSkew(clocks);
  if (skew !== null) return warnFinding('clocks', skew, CLOCK_REMEDY);

  const names = [...new Set(clocks.map(({ name }) => name))];
  return okFinding('clocks', `${names.join(', ')} and this host agree`);
}

/** Checks that the processes belong to the cluster that this host's settings name. */
export function checkIdentity(expected: ExpectedCluster, answers: readonly Answer[]): Finding[] {
  const views = viewsOf(answers);
  if (views.length === 0) return [];
  return [checkClusterName(expected.clusterName, views), checkNodeList(expected.nodes, views)];
}

function checkClusterName(name: string, views: readonly ClusterView[]): Finding {
  const foreign = views.find(({ clusterId }) => !matchesCluster(clusterId, name));
  if (foreign === undefined) return okFinding('cluster', `the name is ${name}`);

  return badFinding(
    'cluster',
    `${foreign.servedBy} belongs to cluster ${foreign.clusterId}, not to ${name}`,
    'set the same CLUSTER_NAME on all hosts',
  );
}

function checkNodeList(configured: readonly NodeAddress[], views: readonly ClusterView[]): Finding {
  const joinIds = (list: readonly NodeAddress[]): string => list.map(({ id }) => id).join();
  const reportedLists = views
    .flatMap(({ nodes }) => nodes.map(({ state }) => parseNodeList(state?.members ?? '')))
    .filter((list) => list !== null);
  const conflicting = reportedLists.find(
    (list) => joinIds(list) !== joinIds(configured) || listsConflict(list, configured),
  );
  if (conflicting === undefined) return okFinding('list of nodes', formatNodeList(configured));

  return warnFinding(
    'list of nodes',
    `the members are ${formatNodeList(conflicting)}, and NODES on this host is ${formatNodeList(configured)}`,
    'correct NODES before the next start; `relevo member list` shows the addresses',
  );
}

/** `off` in the middle of a move would lose the writes that follow. */
const READ_ONLY_WARNING = [
  'the cluster is read-only, so writes wait or fail, and nothing expires',
  'unless its data is moving to another cluster, run: relevo read-only off',
] as const;

/** Checks the health of the nodes, with the same definition as `relevo cluster`. */
export function checkHealth(view: ClusterView): Finding[] {
  const { nodes, health, conflict } = view;
  // The problems of single nodes follow from the conflict, and their remedies could hit the wrong cluster.
  if (conflict !== undefined)
    return [badFinding('clusters', describeConflict(conflict).join('\n'), '')];
  // The usual remedy for a node that has stopped could destroy the only copy of those writes.
  if (health.writesLost !== undefined) return [badFinding('health', health.writesLost, '')];

  const exit = exitCodeForHealth(view);
  const isTolerable = exit === ExitCode.ok || exit === ExitCode.degraded;
  const createFinding = isTolerable && health.statesDiffer !== true ? warnFinding : badFinding;
  const unhealthy = nodes
    .filter(({ problem }) => problem !== '')
    .map(({ state, address, problem, problemText }) =>
      createFinding(`node ${state?.name || address || state?.nodeId}`, problem, problemText),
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
    ...(health.isReadOnly === true ? [warnFinding('writes', ...READ_ONLY_WARNING)] : []),
    ...checkQuota(view),
    ...checkHistory(view),
    checkReleases(nodes.map(({ state }) => state).filter(isSelfReport)),
  ];
}

/**
 * Reports the nodes that run beside the cluster, as after a restore whose --nodes left them out. `format` returns the
 * command line for some arguments.
 */
export function checkNonMembers(
  { nodes, nonMembers, conflict }: ClusterView,
  format: (words: string) => string,
): Finding[] {
  // A node with the data of another cluster must not be added.
  if (nonMembers === undefined || conflict !== undefined) return [];
  const awaited = nodes.flatMap(({ state }) => state?.membersWithoutAddress ?? [])[0];
  return (parseNodeList(nonMembers) ?? []).map((node) => {
    const add = format(`member add ${shellQuote(formatNodeList([node]))}`);
    const promote = format(`member promote ${node.id}`);
    const address = endpointText(node.host, node.port);
    const expected = nodes.find((each) => each.address === address)?.state;
    const readLog = `the log of node ${node.id} names the settings to use`;
    let remedy = `stop it, or add it with \`${add}\` and \`${promote}\``;
    if (expected !== undefined)
      remedy = `the cluster expects node ${expected.nodeId} there; ${readLog}`;
    // To add this node too would leave two members for one host.
    else if (awaited)
      remedy = `the cluster waits for node ${awaited}, which has no address yet; ${readLog}`;
    return badFinding(
      `node ${node.id}`,
      `it runs at ${address}, but it is not a member, so it gets no data`,
      remedy,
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
