/**
 * `relevo rolling` does a rolling restart or upgrade. It runs the operator's shell command for one node at a time, and
 * waits for a healthy cluster in between, so that a majority always serves.
 */
import { Option } from 'commander';
import { spawn } from 'node:child_process';
import { NodeRole, type NodeState } from '#proto/generated/relevo/v1/envelope.js';
import { healthText } from '#runtime/rpc/admin/admin.js';
import { poll } from '#runtime/timers/poll.js';
import { describeNode } from '../cluster/status-client.js';
import { ANY_NODE, type Invocation } from '../invocation.js';
import {
  asPartlyDone,
  ExitCode,
  Interrupted,
  PreconditionFailed,
  UsageError,
} from '../exit-code.js';
import { parseDurationMs, parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';

const DEFAULT_WAIT_MS = 120_000;
/** The next node waits until no node is more than this many log entries behind. */
const DEFAULT_LAG_MAX = 1_000;
const POLL_MS = 100;
/** After the command has returned, the old process may seem healthy for this long. */
const OLD_PROCESS_MS_MAX = 10_000;

/**
 * A name, a host, or an IPv6 address in brackets, which can neither start a shell command nor be taken for an option.
 * Quoting would not be enough: the placeholder may stand inside quotes, and ssh passes the command to a second shell.
 */
const SAFE_WORD = /^(?:(?!-)[\p{L}\p{N}._:-]+|\[[\da-f:.]+\])$/iu;

const LEADER = NodeRole.NODE_ROLE_LEADER;

export const rolling: Command<[], RollingOptions> = {
  name: 'rolling',
  usage: '',
  summary: 'run a command for one node at a time, followers first, so that no request fails',
  options(parser) {
    parser
      .requiredOption(
        '--run <command>',
        'shell command for each node, with {name}, {id} and {host}: ssh {host} sudo systemctl restart relevo-node',
      )
      .option(
        '--max-lag <entries>',
        'continue with the next node when none is more than this many log entries behind',
        parseWholeNumber,
        DEFAULT_LAG_MAX,
      )
      .addOption(
        new Option('--wait <time>', 'how long a node may need to become healthy again')
          .argParser(parseDurationMs)
          .default(DEFAULT_WAIT_MS, `${DEFAULT_WAIT_MS / 1_000}s`),
      );
  },
  async run(invocation, _args, options) {
    await waitUntilHealthy(invocation, options, 'before the first node');
    const states = await readStates(invocation);
    if (states.some(({ incarnation }) => incarnation === ''))
      throw new PreconditionFailed('only a proxy sees restarts; give its address with --endpoints');
    // An unsafe name or host is refused before the first node is changed.
    for (const node of states) expandTemplate(options.run, node);
    const finishedIds = new Set<number>();
    try {
      for (;;) {
        const node = await chooseNextNode(invocation, finishedIds);
        if (node === null) break;
        await restartNode(invocation, node, options);
        finishedIds.add(node.nodeId);
      }
    } catch (error) {
      throw asPartlyDone(error, 'another run repeats them');
    }
    invocation.print.line(`done: ${finishedIds.size} nodes, and all are healthy`);
    return ExitCode.ok;
  },
};

interface RollingOptions {
  readonly run: string;
  readonly maxLag: number;
  /** How long a node may take to become healthy, in milliseconds. */
  readonly wait: number;
}

/** Chooses the followers in the order of their ids, and then the leader. Returns null when all are done. */
async function chooseNextNode(
  invocation: Invocation,
  finishedIds: ReadonlySet<number>,
): Promise<NodeState | null> {
  const remaining = (await readStates(invocation)).filter(({ nodeId }) => !finishedIds.has(nodeId));
  return remaining.find(({ role }) => role !== LEADER) ?? remaining[0] ?? null;
}

async function restartNode(
  invocation: Invocation,
  node: NodeState,
  options: RollingOptions,
): Promise<void> {
  const { print } = invocation;
  const { name } = node;
  const startedMs = performance.now();
  const shellCommand = expandTemplate(options.run, node);
  if (node.role === LEADER) await transferLeadership(invocation, node);
  print.line(`${name}: ${shellCommand}`);
  const exit = await runShell(invocation, shellCommand);
  if (exit !== 0) {
    throw new PreconditionFailed(
      `${name}: the command failed with exit code ${exit}, and the remaining nodes were not changed. Repair ${name}, ` +
        'check the cluster with `relevo cluster`, and run this command again',
    );
  }
  const findNewProcess = async (): Promise<true | null> => {
    await waitUntilHealthy(invocation, options, `after ${name}`);
    return (await hasNewProcess(invocation, node)) ? true : null;
  };
  if ((await poll(Math.min(options.wait, OLD_PROCESS_MS_MAX), findNewProcess, POLL_MS)) === null) {
    throw new PreconditionFailed(
      `${name}: the command did not restart the node, and the remaining nodes were not changed. Correct --run`,
    );
  }
  await waitUntilHealthy(invocation, options, `after ${name}`);
  print.line(`${name}: healthy after ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`);
}

/** Whether the node has restarted. Its incarnation is an id that changes at each start, and is empty if unknown. */
async function hasNewProcess(
  invocation: Invocation,
  { nodeId, incarnation }: NodeState,
): Promise<boolean> {
  const current = (await readStates(invocation)).find((state) => state.nodeId === nodeId);
  return current !== undefined && !['', incarnation].includes(current.incarnation);
}

/** Moves the leadership away before the restart, because an election after the leader's stop would take longer. */
async function transferLeadership(
  invocation: Invocation,
  { nodeId, name }: NodeState,
): Promise<void> {
  const { leader, previous } = await invocation.transfer(ANY_NODE, nodeId);
  if (previous !== nodeId) return;
  const next = (await readStates(invocation)).find((state) => state.nodeId === leader);
  invocation.print.line(`${name}: transferred the leadership to ${next?.name ?? `node ${leader}`}`);
}

/** Fills in the placeholders. Their values come from the cluster, so an unsafe value causes a PreconditionFailed. */
function expandTemplate(template: string, { name, nodeId, address }: NodeState): string {
  const values = { name, id: String(nodeId), host: address.replace(/:\d+$/, '') };
  return template.replace(/\{(name|id|host)\}/g, (placeholder, field: keyof typeof values) => {
    if (SAFE_WORD.test(values[field])) return values[field];
    throw new PreconditionFailed(
      `node ${nodeId} has the ${field} "${values[field]}", which is not safe in a shell command; ` +
        `correct it, or use --run without ${placeholder}`,
    );
  });
}

/**
 * Returns the exit status. The shell's output goes to standard error, so that it is not mistaken for the output of
 * `rolling`.
 */
function runShell(invocation: Invocation, shellCommand: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(shellCommand, {
      shell: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      signal: invocation.signal,
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk: Buffer) => invocation.print.note(chunk.toString().trimEnd()));
    }
    child.once('error', (error) =>
      reject(
        invocation.signal.aborted ? new Interrupted() : new UsageError(`--run: ${error.message}`),
      ),
    );
    // The code is null if a signal ended the command.
    child.once('close', (code) => resolve(code ?? 1));
  });
}

/** Waits until every node is connected, healthy and up to date, and one node leads. */
async function waitUntilHealthy(
  invocation: Invocation,
  { maxLag, wait: waitMs }: RollingOptions,
  stage: string,
): Promise<void> {
  let problem: string | null = null;
  const findHealth = async (): Promise<true | null> => {
    problem = await findProblem(invocation, maxLag);
    if (problem !== null && invocation.signal.aborted) throw new Interrupted();
    return problem === null ? true : null;
  };
  if ((await poll(waitMs, findHealth, POLL_MS)) !== null) return;
  throw new PreconditionFailed(
    `${stage}: ${problem}, for ${waitMs / 1_000} s; correct this, and run this command again`,
  );
}

/** Returns why the next node must still wait, or null if the cluster is ready for it. */
async function findProblem(invocation: Invocation, maxLag: number): Promise<string | null> {
  const statusOrError = await invocation.status().catch((error: unknown) => String(error));
  if (typeof statusOrError === 'string') return statusOrError;
  const { nodes, health } = statusOrError;
  const unhealthy = nodes.find(({ problem }) => problem !== '');
  if (unhealthy !== undefined)
    return `${describeNode(unhealthy)} is not healthy: ${unhealthy.problemText}`;
  if (!health.serves) return healthText(health);
  const states = nodes.flatMap(({ state }) => state ?? []);
  const committed = Math.max(...states.map(({ commitIndex }) => commitIndex));
  const behind = states.find(({ appliedIndex }) => committed - appliedIndex > maxLag);
  return behind === undefined
    ? null
    : `${behind.name} is ${committed - behind.appliedIndex} entries behind`;
}

async function readStates(invocation: Invocation): Promise<NodeState[]> {
  const { nodes } = await invocation.status();
  const states = nodes.flatMap(({ state, address }) =>
    state === undefined ? [] : [{ ...state, address }],
  );
  return states.sort((a, b) => a.nodeId - b.nodeId);
}
