/**
 * `relevo cluster` shows a table of the nodes with their roles, health and log positions. Its exit code reports the
 * health of the cluster, so that scripts can use it as a check.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { healthText, isHalted, type ClusterView } from '../../../../runtime/rpc/admin/admin.js';
import { connectionCauses } from '../../../../runtime/rpc/admin/connection-causes.js';
import { explainFailover, explainTimeouts } from '../../../../runtime/rpc/admin/failover-text.js';
import type { NodeView } from '../../../../proto/generated/relevo/v1/admin.js';
import { NodeRole, type NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import { printableRelease } from '../../../../core/session/versions.js';
import type { Invocation } from '../invocation.js';
import { quotaUsageOf } from '../cluster/quota-usage.js';
import { ExitCode, exitCodeOf, exitCodeOfHealth } from '../exit-code.js';
import { tableLines, type Printer } from '../output/printer.js';
import type { Command } from '../command.js';

const REDRAW_MS = 500;
const CLEAR = '\x1b[H\x1b[J';

const HEAD = [
  'NAME', 'ROLE', 'HEALTHY', 'TERM', 'LAST', 'COMMITTED', 'APPLIED', 'LAG', 'SNAPSHOT', 'READS', 'WRITES',
  'ADDRESS', 'PID', 'RELEASE', 'PROTOCOL', 'FORMAT',
]; // prettier-ignore

const LEADER: number = NodeRole.NODE_ROLE_LEADER;

/** The columns that are left out on a narrow terminal, in this order. The address always stays: it tells which host to look at. */
const OPTIONAL_COLUMNS = [
  'FORMAT',
  'PROTOCOL',
  'RELEASE',
  'SNAPSHOT',
  'PID',
  'WRITES',
  'READS',
  'LAST',
  'APPLIED',
  'COMMITTED',
];

const ROLE_NAMES: Readonly<Record<number, string>> = {
  [NodeRole.NODE_ROLE_FOLLOWER]: 'follower',
  [NodeRole.NODE_ROLE_PRE_CANDIDATE]: 'pre-candidate',
  [NodeRole.NODE_ROLE_CANDIDATE]: 'candidate',
  [NodeRole.NODE_ROLE_LEADER]: 'leader',
  [NodeRole.NODE_ROLE_LEARNER]: 'learner',
};

export const cluster = clusterCommand();

/**
 * Creates the command. The cluster sees only that a node does not answer. `npm start` knows whether the process is
 * paused or stopped, and adds that through `withProcess`.
 */
export function clusterCommand(
  withProcess: (node: NodeView) => NodeView = (node) => node,
): Command {
  const statusOf = async (invocation: Invocation): Promise<ClusterView> => {
    const status = await withNames(invocation, await invocation.status());
    return { ...status, nodes: status.nodes.map(withProcess) };
  };
  return {
    name: 'cluster',
    aliases: ['status'],
    usage: '',
    summary:
      'show the role, health, log and address of each node; exit code 0 if all are healthy, otherwise 5 to 7',
    example: ['cluster', 'show the nodes, and which one leads'],
    completes: 'none',
    options(parser) {
      parser.option('-w, --watch', 'refresh the table until you press Ctrl+C');
    },
    async run(invocation, _args, options) {
      if (options['watch'] !== true) return show(invocation, await statusOf(invocation));
      while (!invocation.signal.aborted) {
        const response = await statusOf(invocation);
        if (invocation.print.decorated) invocation.cli.stdout.write(CLEAR);
        show(invocation, response);
        await pause(REDRAW_MS, undefined, { signal: invocation.signal }).catch(() => undefined);
      }
      return ExitCode.interrupted;
    },
  };
}

/**
 * A proxy knows the name of a node only after it has reached the node. The leader knows all names, so it is asked if one
 * is missing. If it does not answer, the names stay empty.
 */
async function withNames(invocation: Invocation, view: ClusterView): Promise<ClusterView> {
  if (!view.health.serves || view.nodes.every(({ state }) => state?.name !== '')) return view;
  const { members } = await invocation.members().catch((error: unknown) => {
    if (exitCodeOf(error) === null) throw error;
    return { members: [] };
  });
  const nodes = view.nodes.map((node) => {
    const name = members.find(({ id }) => id === node.state?.nodeId)?.name ?? '';
    return node.state?.name === '' ? { ...node, state: { ...node.state, name } } : node;
  });
  return { ...view, nodes };
}

/** Returns one row for each node, in the order of `COLUMNS`. */
function clusterRows(response: ClusterView): readonly (readonly string[])[] {
  const committed = Math.max(0, ...response.nodes.map(({ state }) => state?.commitIndex ?? 0));
  return response.nodes.map((view) => rowOf(view, committed));
}

function rowOf(view: NodeView, committed: number): readonly string[] {
  const { state, address } = view;
  if (state === undefined || state.incarnation === '') return unheardRow(view);
  const role = isHalted(state) ? 'halted' : (titleOf(state.role) ?? 'unknown');
  return [
    state.name,
    standingOf(view, withProblem(role, view.problem)),
    healthyText(view),
    ...[state.term, state.lastIndex, state.commitIndex, state.appliedIndex].map(String),
    String(Math.max(0, committed - state.appliedIndex)),
    ...[state.snapshotIndex, view.reads, view.writes].map(String),
    address,
    state.processId === 0 ? '-' : String(state.processId),
    ...versionCells(state),
  ];
}

/**
 * Returns the cells RELEASE, PROTOCOL and FORMAT, for example `0.1.0`, `1-2`, `1 of 2`. The last one is the format
 * level that the cluster writes, and the highest level that the node reads. Members of etcd have only a release.
 */
function versionCells(state: NodeState): readonly string[] {
  const { protocolMin, protocolMax, formatLevel, formatMax } = state;
  const release = printableRelease(state);
  if (protocolMax === 0) return [release || '-', '-', '-'];
  const protocol = protocolMin === protocolMax ? `${protocolMin}` : `${protocolMin}-${protocolMax}`;
  return [release, protocol, `${formatLevel} of ${formatMax}`];
}

/** The row of a node that is unreachable, or that is known only from the report of another node. */
function unheardRow(view: NodeView): readonly string[] {
  const { state, address } = view;
  const role = titleOf(state?.role ?? NodeRole.NODE_ROLE_UNSPECIFIED);
  const cells: Readonly<Record<string, string | number | undefined>> = {
    NAME: state?.name || '?',
    ROLE: standingOf(view, withProblem(role ?? 'reachable', view.problem)),
    HEALTHY: healthyText(view),
    TERM: state?.term || undefined,
    LAST: state?.lastIndex || undefined,
    ADDRESS: address,
  };
  return HEAD.map((column) => String(cells[column] ?? '-'));
}

const healthyText = ({ problem }: NodeView): string => (problem === '' ? 'yes' : 'no');

/**
 * The last reported role of a silent or unreachable node may be outdated, so its cell shows how long it has not
 * answered.
 */
function standingOf({ connected, silentMs, problem }: NodeView, role: string): string {
  const seconds = (silentMs / 1_000).toFixed(silentMs < 10_000 ? 1 : 0);
  if (!connected) return silentMs === 0 ? 'unreachable' : `unreachable ${seconds} s`;
  return problem === 'silent' ? `silent ${seconds} s` : role;
}

/** Returns undefined for a role that this release does not know. */
const titleOf = (role: number): string | undefined =>
  role === LEADER ? 'leader ★' : ROLE_NAMES[role];

const withProblem = (name: string, problem: string): string =>
  problem === '' ? name : `${name} (${problem})`;

/** Replaces the number of the role by its name, for the JSON output. */
function viewJson(view: NodeView): unknown {
  const { state } = view;
  return state === undefined
    ? view
    : { ...view, state: { ...state, role: ROLE_NAMES[state.role] ?? 'unknown' } };
}

/** On a narrow terminal, the least important columns are left out, so that no line is wrapped. */
function showTable(print: Printer, rows: readonly (readonly string[])[], columns: number): void {
  const left: string[] = [];
  for (;;) {
    const shown = HEAD.flatMap((name, at) => (left.includes(name) ? [] : [at]));
    const cells = (row: readonly string[]): string[] => shown.map((at) => row[at] ?? '');
    const lines = tableLines(cells(HEAD), rows.map(cells));
    const next = OPTIONAL_COLUMNS[left.length];
    if (next === undefined || lines.every((line) => line.length < columns)) {
      print.table(cells(HEAD), rows.map(cells));
      if (left.length > 0) print.line(print.colors.dim(leftOut(left, columns)));
      return;
    }
    left.push(next);
  }
}

function leftOut(names: readonly string[], columns: number): string {
  const all = `not shown: ${names.join(', ')}`;
  if (all.length < columns) return all;
  return `not shown: ${names.slice(0, 2).join(', ')} and ${names.length - 2} more (see -o json)`;
}

/** Returns a sentence for each problem, one for the health of the cluster, and one for the size of the data. */
function healthLines(view: ClusterView): readonly string[] {
  const { nodes, health } = view;
  const problems = nodes
    .filter(({ problem }) => problem !== '')
    .map(({ state, address, problemText }) => `${state?.name || address}: ${problemText}`);
  return [...problems, ...connectionCauses(view), healthText(health), ...dataLines(view)];
}

function dataLines(view: ClusterView): readonly string[] {
  const room = quotaUsageOf(view);
  if (room === null) return [];
  return [`data: ${room.text}${room.remedy === '' ? '' : `; ${room.remedy}`}`];
}

/** Explains the election timeouts of the nodes, and how long the last failover took. */
function failoverLines({ nodes, lastFailover }: ClusterView): readonly string[] {
  const timeouts = nodes.flatMap(({ state, problem }) =>
    state?.timeout === undefined || problem === 'silent'
      ? []
      : [{ name: state.name, isLeader: state.leader === state.nodeId, timeout: state.timeout }],
  );
  const nameOf = (id: number): string =>
    nodes.find(({ state }) => state?.nodeId === id)?.state?.name || `node ${id}`;
  const failovers = lastFailover === undefined ? [] : [explainFailover(lastFailover, nameOf)];
  return [...explainTimeouts(timeouts), ...failovers].flatMap(({ summary, details }) =>
    details === '' ? [summary] : [summary, `  ${details}`],
  );
}

function show({ print, cli }: Invocation, response: ClusterView): ExitCode {
  if (print.form === 'json') {
    print.json({ ...response, nodes: response.nodes.map(viewJson) });
  } else if (print.form === 'ndjson') {
    for (const view of response.nodes) print.json(viewJson(view));
  } else if (print.decorated) {
    showTable(print, clusterRows(response), cli.stdout.columns);
    for (const line of [...healthLines(response), ...failoverLines(response)]) print.line(line);
    if (response.queued > 0) print.line(`requests that wait for a leader: ${response.queued}`);
  } else {
    print.table(HEAD, clusterRows(response));
  }
  return exitCodeOfHealth(response);
}
