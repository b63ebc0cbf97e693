/**
 * The cluster checks of `relevo doctor`. They read the status of each process, and find clock skew, settings that name
 * another cluster, unhealthy nodes, a full quota and mixed releases.
 */
import { isOfCluster } from '../../../../core/session/cluster-id.js';
import {
  listsConflict,
  parseNodeList,
  formatNodeList,
  type NodeAddress,
} from '../../../../runtime/config/index.js';
import { connectionCauses } from '../../../../runtime/rpc/admin/connection-causes.js';
import {
  healthText,
  evaluateHealth,
  unheardState,
  type ClusterView,
} from '../../../../runtime/rpc/admin/admin.js';
import { NodeRole, type NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import { releaseOf, printableRelease } from '../../../../core/session/versions.js';
import { quotaUsageOf } from '../cluster/quota-usage.js';
import { ExitCode, exitCodeOfHealth } from '../exit-code.js';
import { problemAmong } from '../cluster/compatibility.js';
import type { StatusReader } from '../environment.js';
import { bad, poor, well, type Finding } from './finding.js';

const CLOCK_MS_MAX = 2_000;

/** The result of one status request. */
export interface Answer {
  /** The cluster as the process sees it, or null if the process did not answer. */
  readonly view: ClusterView | null;
  /** Why there was no answer. */
  readonly failure: string;
  /** How far its clock is ahead of this host's clock, in ms. */
  readonly aheadMs: number;
}

/** Reads the status once and closes the connection. It never rejects. */
export async function ask(status: StatusReader, timeoutMs: number): Promise<Answer> {
  const asked = Date.now();
  try {
    const view = await status.read(timeoutMs);
    const aheadMs = view.clockMs - (asked + Date.now()) / 2;
    return { view, failure: '', aheadMs };
  } catch (error) {
    const failure = error instanceof Error ? error.message : String(error);
    return { view: null, failure, aheadMs: 0 };
  } finally {
    status.close();
  }
}

/** Checks the clock skew. `name` is the process that answered, for example `node 6787`. */
export function clockFinding(name: string, { aheadMs }: Answer): Finding {
  const what = `clock of ${name}`;
  const seen = `differs by ${(Math.abs(aheadMs) / 1_000).toFixed(1)} s from the clock of this host`;
  if (Math.abs(aheadMs) <= CLOCK_MS_MAX) return well(what, seen);
  const remedy =
    'synchronise both clocks with NTP; certificates and log times depend on them, consensus does not';
  return poor(what, seen, remedy);
}

/**
 * Builds the view of the cluster from what each node reports about itself, for hosts that know no proxy. Returns null
 * if no node answered.
 */
export function viewOfNodes(
  nodes: readonly NodeAddress[],
  answers: readonly Answer[],
): ClusterView | null {
  const views = answers.flatMap(({ view }) => view ?? []);
  const [first] = views;
  if (first === undefined) return null;
  const nameOf = (id: number): string =>
    views.flatMap((view) => view.nodes).find(({ state }) => state?.nodeId === id && state.name)
      ?.state?.name ?? '';
  const heard = nodes.map(({ id, host, port }, at) => {
    const own = answers[at]?.view?.nodes.find(({ state }) => state?.nodeId === id);
    if (own !== undefined) return own;
    const state = unheardState(id, nameOf(id));
    const address = `${host}:${port}`;
    return { state, address, connected: false, silentMs: 0, reads: 0, writes: 0 };
  });
  return { ...first, ...evaluateHealth(heard) };
}

/** Checks that the processes belong to the cluster that this host's settings name. */
export function identityFindings(
  expected: { readonly clusterName: string; readonly nodes: readonly NodeAddress[] },
  answers: readonly Answer[],
): Finding[] {
  const views = answers.flatMap(({ view }) => view ?? []);
  if (views.length === 0) return [];
  const ours = formatNodeList(expected.nodes);
  const idsOf = (list: readonly NodeAddress[]): string => list.map(({ id }) => id).join();
  const other = views.find(({ clusterId }) => !isOfCluster(clusterId, expected.clusterName));
  const otherList = views
    .flatMap(({ nodes }) => nodes.map(({ state }) => parseNodeList(state?.members ?? '')))
    .filter((list) => list !== null)
    .find((list) => idsOf(list) !== idsOf(expected.nodes) || listsConflict(list, expected.nodes));
  return [
    other === undefined
      ? well('cluster', `the name is ${expected.clusterName}`)
      : bad(
          'cluster',
          `${other.servedBy} belongs to cluster ${other.clusterId}, not to ${expected.clusterName}`,
          'set the same CLUSTER_NAME on all hosts',
        ),
    otherList === undefined
      ? well('list of nodes', ours)
      : poor(
          'list of nodes',
          `the members are ${formatNodeList(otherList)}, and NODES on this host is ${ours}`,
          'correct NODES before the next start; `relevo member list` shows the addresses',
        ),
  ];
}

/** Checks the health of the nodes, with the same definition as `relevo cluster`. */
export function healthFindings(view: ClusterView): Finding[] {
  const { nodes, health } = view;
  const exit = exitCodeOfHealth(view);
  const isTolerable = exit === ExitCode.ok || exit === ExitCode.impaired;
  const grade = isTolerable && health.statesDiffer !== true ? poor : bad;
  const sick = nodes
    .filter(({ problem }) => problem !== '')
    .map(({ state, address, problem, problemText }) =>
      grade(`node ${state?.name || address}`, problem, problemText),
    );
  const leader = nodes.find(({ state, problem }) => {
    return problem === '' && state?.role === NodeRole.NODE_ROLE_LEADER;
  });
  const led =
    leader?.state === undefined ? '' : `; ${leader.state.name} leads in term ${leader.state.term}`;
  const seen = `${healthText(health)}${led}`;
  const remedy = 'repair the nodes that have a problem, one at a time';
  return [
    ...sick,
    ...connectionCauses(view).map((cause) => grade('network', cause, '')),
    exit === ExitCode.ok ? well('health', seen) : grade('health', seen, remedy),
    ...dataFindings(view),
    releasesFinding(nodes.flatMap(({ state }) => (state?.incarnation ? [state] : []))),
  ];
}

function dataFindings(view: ClusterView): Finding[] {
  const room = quotaUsageOf(view);
  if (room === null) return [];
  const grades = { enough: well, low: poor, refused: bad } as const;
  return [grades[room.state]('data', room.text, room.remedy)];
}

/** Checks that the nodes that have reported their state run the same release. */
function releasesFinding(states: readonly NodeState[]): Finding {
  const seen = states.map((state) => `${state.name} ${printableRelease(state)}`).join(', ');
  const apart = problemAmong(states);
  if (apart !== null) return bad('releases', seen, apart);
  const releases = new Set(states.map(({ release }) => release));
  if (releases.size > 1) {
    return poor(
      'releases',
      seen,
      'finish the upgrade with `relevo rolling`, or go back to the old release',
    );
  }
  const [first] = states;
  // A member of etcd has no format level.
  const format = first?.formatLevel ? `, format level ${first.formatLevel}` : '';
  return first === undefined
    ? poor('releases', 'no node reports its release', 'check the logs of the nodes')
    : well('releases', releaseOf(first) + format);
}
