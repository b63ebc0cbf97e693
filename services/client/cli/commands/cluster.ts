/** `relevo cluster` shows the role, health and log indexes of each node. Its exit code reports the cluster's health. */
import { offsetOfAnswer } from '#core/diagnostics/clock-offset.js';
import {
  checkValidity,
  describeWarning,
  mergeWarnings,
} from '#core/diagnostics/certificate-expiry.js';
import { readFileValidity } from '#runtime/tls/index.js';
import { healthText, isHalted, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { CLOCK_REMEDY, describeClockSkew, listClocks } from '../cluster/clock-skew.js';
import type { ClusterReport } from '../cluster/cluster-status.js';
import { connectionCauses, explainDownProcess } from '../cluster/connection-causes.js';
import { explainFailover, explainTimeouts } from '../cluster/failover-text.js';
import type { NodeView } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { printableRelease } from '#core/identity/versions.js';
import type { Invocation } from '../invocation.js';
import { adviseOnOutage, adviseOnProxy, describeConflict } from '../cluster/outage-advice.js';
import { describeQuotaUsage } from '../cluster/quota-usage.js';
import type { Service } from '../cluster/services.js';
import { describeNode, findNodeName } from '../cluster/status-client.js';
import { ExitCode, exitCodeForError, exitCodeForHealth } from '../exit-code.js';
import { CLEAR_SCREEN, formatTable, type Printer } from '../output/printer.js';
import type { Command } from '../command.js';

const REDRAW_MS = 500;

const COLUMNS = [
  'NAME',
  'ROLE',
  'HEALTHY',
  'TERM',
  'LAST',
  'COMMITTED',
  'APPLIED',
  'LAG',
  'SNAPSHOT',
  'READS',
  'WRITES',
  'ADDRESS',
  'PID',
  'RELEASE',
];

const LEADER: number = NodeRole.NODE_ROLE_LEADER;

/** The columns that are left out on a narrow terminal, in this order. */
const OPTIONAL_COLUMNS = [
  'RELEASE',
  'SNAPSHOT',
  'PID',
  'APPLIED',
  'LAST',
  'COMMITTED',
  'ADDRESS',
  'LAG',
  'WRITES',
  'READS',
];

const ROLE_NAMES: Readonly<Record<number, string>> = {
  [NodeRole.NODE_ROLE_FOLLOWER]: 'follower',
  [NodeRole.NODE_ROLE_PRE_CANDIDATE]: 'pre-candidate',
  [NodeRole.NODE_ROLE_CANDIDATE]: 'candidate',
  [NodeRole.NODE_ROLE_LEADER]: 'leader',
  [NodeRole.NODE_ROLE_LEARNER]: 'learner',
};

export const cluster: Command<[], { watch?: true }> = {
  name: 'cluster',
  usage: '',
  summary:
    'show the role, health, log and address of each node; exit code 0 if all are healthy, 5 to 7 if not, 3 if no proxy answers, 1 for two clusters',
  options(parser) {
    parser.option('-w, --watch', 'refresh the table until you press Ctrl+C');
  },
  async run(invocation, _args, options) {
    if (options.watch !== true) return printStatus(invocation, await readStatus(invocation));
    while (!invocation.signal.aborted) {
      const status = await readStatus(invocation);
      if (invocation.print.isInteractive) invocation.cli.stdout.write(CLEAR_SCREEN);
      printStatus(invocation, status);
      await sleepUnlessAborted(REDRAW_MS, invocation.signal);
    }
    return ExitCode.interrupted;
  },
};

interface Status extends ClusterReport {
  /** How far the wall clock of the answering process is ahead of this host's. */
  readonly clockAheadMs: number;
}

async function readStatus(invocation: Invocation): Promise<Status> {
  const sentAt = Date.now();
  const answer = await invocation.status();
  const clockAheadMs = offsetOfAnswer(answer.clockMs, sentAt, Date.now());
  const status = await fillInNames(invocation, answer);
  const launched = invocation.launcher?.services().all ?? [];
  const validity = readFileValidity(invocation.settings.tls?.files.certificate ?? null);
  const ownWarning = checkValidity('this client', validity, Date.now());
  return {
    ...status,
    nodes: status.nodes.map((view) => withProcessState(launched, view)),
    clockAheadMs,
    certificateWarning: mergeWarnings([status.certificateWarning, ownWarning]),
  };
}

/** The cluster sees only that a node does not answer. A launcher knows whether its process is paused or has ended. */
function withProcessState(launched: readonly Service[], view: NodeView): NodeView {
  const found = launched.find(
    ({ name, address }) => name === view.state?.name || address === view.address,
  );
  if (found === undefined || found.state === 'running') return view;
  return { ...view, problem: found.state, problemText: explainDownProcess(found) };
}

/**
 * A proxy knows the name of a node only after it has reached the node. The leader knows all names, so it is asked if a
 * name is missing. If the leader does not answer, the names stay empty.
 */
async function fillInNames(invocation: Invocation, view: ClusterView): Promise<ClusterView> {
  if (!view.health.serves || view.nodes.every(({ state }) => state?.name !== '')) return view;
  const { members } = await invocation.members().catch((error: unknown) => {
    if (exitCodeForError(error) === null) throw error;
    return { members: [] };
  });
  const nodes = view.nodes.map((node) => {
    const name = members.find(({ id }) => id === node.state?.nodeId)?.name ?? '';
    return node.state?.name === '' ? { ...node, state: { ...node.state, name } } : node;
  });
  return { ...view, nodes };
}

/** Returns one row for each node, in the order of `COLUMNS`. */
function formatRows(status: ClusterView): readonly (readonly string[])[] {
  const commitMax = Math.max(0, ...status.nodes.map(({ state }) => state?.commitIndex ?? 0));
  return status.nodes.map((view) => formatRow(view, commitMax));
}

function formatRow(view: NodeView, commitMax: number): readonly string[] {
  const { state, address } = view;
  // The incarnation identifies one run of a node's process. It is empty unless the node itself has reported.
  if (state === undefined || state.incarnation === '') return formatPartialRow(view);
  const role = isHalted(state) ? 'halted' : (roleLabel(state.role) ?? 'unknown');
  return [
    state.name,
    formatRoleCell(view, withProblem(role, view.problem)),
    healthyText(view),
    ...[state.term, state.lastIndex, state.commitIndex, state.appliedIndex].map(String),
    String(Math.max(0, commitMax - state.appliedIndex)),
    ...[state.snapshotIndex, view.reads, view.writes].map(String),
    address,
    state.processId === 0 ? '-' : String(state.processId),
    printableRelease(state) || '-',
  ];
}

/** The row of a node that is unreachable, or that is known only from the report of another node. */
function formatPartialRow(view: NodeView): readonly string[] {
  const { state, address } = view;
  const role = roleLabel(state?.role ?? NodeRole.NODE_ROLE_UNSPECIFIED);
  const cells: Readonly<Record<string, string | number | undefined>> = {
    NAME: address === '' ? describeNode(view) : state?.name || '?',
    ROLE: formatRoleCell(view, withProblem(role ?? 'reachable', view.problem)),
    HEALTHY: healthyText(view),
    TERM: state?.term || undefined,
    LAST: state?.lastIndex || undefined,
    ADDRESS: address || undefined,
  };
  return COLUMNS.map((column) => String(cells[column] ?? '-'));
}

const healthyText = ({ problem }: NodeView): string => (problem === '' ? 'yes' : 'no');

/** Replaces the role of a node that does not answer by the time since its last answer (0 if it never answered). */
function formatRoleCell({ connected, silentMs, problem }: NodeView, role: string): string {
  const seconds = (silentMs / 1_000).toFixed(silentMs < 10_000 ? 1 : 0);
  if (!connected) return silentMs === 0 ? 'unreachable' : `unreachable ${seconds} s`;
  return problem === 'silent' ? `silent ${seconds} s` : role;
}

/** Returns undefined for a role that this release does not know. */
const roleLabel = (role: number): string | undefined =>
  role === LEADER ? 'leader ★' : ROLE_NAMES[role];

const withProblem = (role: string, problem: string): string =>
  problem === '' ? role : `${role} (${problem})`;

/** Replaces the number of the role by its name, for the JSON output. */
function nodeJson(view: NodeView): unknown {
  const { state } = view;
  return state === undefined
    ? view
    : { ...view, state: { ...state, role: ROLE_NAMES[state.role] ?? 'unknown' } };
}

/** On a narrow terminal, the least important columns are left out, so that no line is wrapped. */
function printTable(print: Printer, rows: readonly (readonly string[])[], width: number): void {
  const hidden: string[] = [];
  for (;;) {
    const visible = COLUMNS.flatMap((name, at) => (hidden.includes(name) ? [] : [at]));
    const cells = (row: readonly string[]): string[] => visible.map((at) => row[at] ?? '');
    const lines = formatTable(cells(COLUMNS), rows.map(cells));
    const next = OPTIONAL_COLUMNS[hidden.length];
    if (next === undefined || lines.every((line) => line.length < width)) {
      print.table(cells(COLUMNS), rows.map(cells));
      if (hidden.length > 0) print.line(print.colors.dim(describeHiddenColumns(hidden, width)));
      return;
    }
    hidden.push(next);
  }
}

function describeHiddenColumns(names: readonly string[], width: number): string {
  const all = `not shown: ${names.join(', ')}`;
  if (all.length < width) return all;
  return `not shown: ${names.slice(0, 2).join(', ')} and ${names.length - 2} more (see -o json)`;
}

/** Returns a sentence for each problem, one for the health of the cluster, and one for the size of the data. */
function healthLines(view: ClusterView, launched: readonly Service[]): readonly string[] {
  const { nodes, health } = view;
  const problems = nodes
    .filter(({ problem }) => problem !== '')
    .map((node) => `${describeNode(node)}: ${node.problemText}`);
  // A process that does not run is both a problem and a cause.
  const sentences = new Set([...problems, ...connectionCauses(view, launched)]);
  return [...sentences, healthText(health), ...quotaLines(view)];
}

function quotaLines(view: ClusterView): readonly string[] {
  const usage = describeQuotaUsage(view);
  if (usage === null) return [];
  return [`data: ${usage.text}${usage.remedy === '' ? '' : `; ${usage.remedy}`}`];
}

/** Explains the election timeouts of the nodes, and how long the last failover took. */
function failoverLines(view: ClusterView): readonly string[] {
  const { nodes, lastFailover } = view;
  const timeouts = nodes.flatMap(({ state, problem }) =>
    state?.timeout === undefined || problem === 'silent'
      ? []
      : [{ name: state.name, isLeader: state.leader === state.nodeId, timeout: state.timeout }],
  );
  const findName = (id: number): string => findNodeName(view, id);
  const failovers = lastFailover === undefined ? [] : [explainFailover(lastFailover, findName)];
  return [...explainTimeouts(timeouts), ...failovers].flatMap(({ summary, details }) =>
    details === '' ? [summary] : [summary, `  ${details}`],
  );
}

function printStatus(invocation: Invocation, status: Status): ExitCode {
  const { print, cli, launcher } = invocation;
  if (print.format === 'json') {
    print.json({ ...status, nodes: status.nodes.map(nodeJson) });
  } else if (print.format === 'ndjson') {
    for (const view of status.nodes) print.json(nodeJson(view));
  } else if (print.isInteractive) {
    printTable(print, formatRows(status), cli.stdout.columns);
    const health = healthLines(status, launcher?.services().all ?? []);
    for (const line of [...health, ...failoverLines(status)]) print.line(line);
    if (status.queued > 0) print.line(`requests that wait for a leader: ${status.queued}`);
  } else {
    // Unlike keys and values, these numbers mean nothing without their names.
    print.line(COLUMNS.join('\t'));
    print.table(COLUMNS, formatRows(status));
    if (status.health.isReadOnly === true) print.note(healthText(status.health));
  }
  const skew = describeClockSkew(listClocks(status, status.clockAheadMs));
  if (skew !== null) print.note(`warning: ${skew}; ${CLOCK_REMEDY}`);
  if (status.certificateWarning !== undefined)
    print.note(`warning: ${describeWarning(status.certificateWarning, status.clockMs)}`);
  if (status.conflict !== undefined)
    for (const line of describeConflict(status.conflict)) print.note(line);
  else if (!status.health.serves) print.note(adviseOnOutage(status));
  if (status.proxyProblem === undefined) return exitCodeForHealth(status);

  print.note(`no proxy answers: ${adviseOnProxy(invocation)}`);
  return ExitCode.unavailable;
}
