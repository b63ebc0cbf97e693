/**
 * `relevo rolling` does a rolling restart or upgrade. It runs the operator's shell command for one node at a time, and
 * waits for a healthy cluster in between, so that a majority always serves.
 */
import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { NodeRole, type NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import { healthText } from '../../../../runtime/rpc/admin/admin.js';
import type { Invocation } from '../invocation.js';
import { AdminUnknown, leaderOf } from '../cluster/status-client.js';
import { ExitCode, Interrupted, PreconditionFailed, UsageError } from '../exit-code.js';
import { duration, wholeNumber } from '../option-values.js';
import { problemAmong, problemOfNewcomer } from '../cluster/compatibility.js';
import { numberOption, type Command } from '../command.js';

const BACK_MS_MAX = 120_000;
/** The next node waits until no node is more than this many log entries behind. */
const LAG_MAX = 1_000;
const LOOK_MS = 100;
/** How long the proxy may take to notice a new process. */
const NOTICED_MS_MAX = 3_000;

const LEADER = NodeRole.NODE_ROLE_LEADER;

export const rolling: Command = {
  name: 'rolling',
  usage: '',
  summary:
    'run a command for one node at a time, followers first, so that no request fails; for an upgrade, use the relevo command of the new release',
  completes: 'none',
  options(parser) {
    parser
      .requiredOption(
        '--run <command>',
        'shell command for each node, with {name}, {id} and {host}: ssh {host} sudo systemctl restart relevo-node',
      )
      .option(
        '--max-lag <entries>',
        'continue with the next node when none is more than this many log entries behind',
        wholeNumber,
        LAG_MAX,
      )
      .option(
        '--wait <time>',
        'how long a node may need to become healthy again',
        duration,
        BACK_MS_MAX,
      );
  },
  async run(invocation, _args, options) {
    const template = String(options['run']);
    const terms = {
      lagMax: numberOption(options, 'maxLag') ?? LAG_MAX,
      waitMs: numberOption(options, 'wait') ?? BACK_MS_MAX,
    };
    await untilHealthy(invocation, terms, 'before the first node');
    await refuseIncompatible(invocation);
    const done = new Set<number>();
    for (;;) {
      const node = await nextOf(invocation, done);
      if (node === null) break;
      await step(invocation, node, template, terms);
      done.add(node.nodeId);
    }
    invocation.print.line(`done: ${done.size} nodes, and all are healthy`);
    return ExitCode.ok;
  },
};

interface RollingOptions {
  readonly lagMax: number;
  readonly waitMs: number;
}

/**
 * Checks that the new release can work with the existing nodes. This command must be of the new release, because it
 * compares its own versions with theirs.
 */
async function refuseIncompatible(invocation: Invocation): Promise<void> {
  const problem = problemOfNewcomer(
    invocation.cli.program,
    'the new release',
    await statesOf(invocation),
  );
  if (problem === null) return;
  throw new PreconditionFailed(
    `the releases are not compatible, so no node was changed: ${problem}. This command assumes that the nodes will ` +
      'run its own release; use the relevo command of the release that you install',
  );
}

/** Chooses the followers in the order of their ids, and then the leader. Returns null when all are done. */
async function nextOf(
  invocation: Invocation,
  done: ReadonlySet<number>,
): Promise<NodeState | null> {
  const left = (await statesOf(invocation)).filter(({ nodeId }) => !done.has(nodeId));
  return left.find(({ role }) => role !== LEADER) ?? left[0] ?? null;
}

async function step(
  invocation: Invocation,
  node: NodeState,
  template: string,
  terms: RollingOptions,
): Promise<void> {
  const { print } = invocation;
  const { name } = node;
  const began = performance.now();
  if (node.role === LEADER) await handOver(invocation, node);
  const words = filledIn(template, node);
  print.line(`${name}: ${words}`);
  const exit = await shell(invocation, words);
  if (exit !== 0) {
    throw new PreconditionFailed(
      `${name}: the command failed with exit code ${exit}, and the remaining nodes were not changed. Repair ${name}, ` +
        'check the cluster with `relevo cluster`, and run this command again',
    );
  }
  const wasRestarted = await isRestarted(invocation, node);
  await untilHealthy(invocation, terms, `after ${name}`);
  // On a slow host, the new process may appear only after `isRestarted` has given up.
  const restarted = wasRestarted || (await isReplaced(invocation, node));
  const seconds = ((performance.now() - began) / 1_000).toFixed(1);
  print.line(`${name}: healthy after ${seconds} s${restarted ? '' : ' (it was not restarted)'}`);
}

/** Waits for a new process. The proxy may not have noticed yet that the old one is gone. */
async function isRestarted(invocation: Invocation, node: NodeState): Promise<boolean> {
  const end = performance.now() + NOTICED_MS_MAX;
  while (performance.now() < end) {
    if (await isReplaced(invocation, node)) return true;
    await pause(LOOK_MS);
  }
  return false;
}

/** Whether another process now answers as this node. */
async function isReplaced(
  invocation: Invocation,
  { nodeId, incarnation }: NodeState,
): Promise<boolean> {
  const now = (await statesOf(invocation)).find((state) => state.nodeId === nodeId);
  return now !== undefined && !['', incarnation].includes(now.incarnation);
}

/**
 * The leader is restarted last, after it has transferred the leadership: an election after its stop would take longer.
 */
async function handOver(invocation: Invocation, { nodeId, name }: NodeState): Promise<void> {
  const leader = await transferAway(invocation, nodeId);
  if (leader === nodeId)
    throw new PreconditionFailed(`${name} could not transfer the leadership; try again`);
  const next = (await statesOf(invocation)).find((state) => state.nodeId === leader);
  invocation.print.line(`${name}: transferred the leadership to ${next?.name ?? `node ${leader}`}`);
}

/** Transfers the leadership away from the node `from`, and returns the id of the new leader. */
async function transferAway(invocation: Invocation, from: number): Promise<number> {
  try {
    return (await invocation.transfer(0)).leader;
  } catch (error) {
    const leader = error instanceof AdminUnknown ? leaderOf(await invocation.status()) : null;
    if (leader === null || leader.nodeId === from) throw error;
    return leader.nodeId;
  }
}

function filledIn(template: string, { name, nodeId, address }: NodeState): string {
  const host = address.replace(/:\d+$/, '');
  return template
    .replaceAll('{name}', name)
    .replaceAll('{id}', String(nodeId))
    .replaceAll('{host}', host);
}

/** Returns the exit status. The output goes to standard error, so that it is not mistaken for that of this command. */
function shell(invocation: Invocation, words: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(words, {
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
    child.once('close', (code) => resolve(code ?? 1));
  });
}

/** Waits until every node is connected, healthy and up to date, and one node leads. */
async function untilHealthy(
  invocation: Invocation,
  { lagMax, waitMs }: RollingOptions,
  when: string,
): Promise<void> {
  const end = performance.now() + waitMs;
  for (;;) {
    const problem = await problemOf(invocation, lagMax);
    if (problem === null) return;
    if (invocation.signal.aborted) throw new Interrupted();
    if (performance.now() > end) {
      throw new PreconditionFailed(
        `${when}: ${problem}, for ${waitMs / 1_000} s; correct this, and run this command again`,
      );
    }
    await pause(LOOK_MS);
  }
}

/** Returns why the next node must still wait, or null if the cluster is ready for it. */
async function problemOf(invocation: Invocation, lagMax: number): Promise<string | null> {
  const response = await invocation.status().catch((error: unknown) => String(error));
  if (typeof response === 'string') return response;
  const { nodes, health } = response;
  const sick = nodes.find(({ problem }) => problem !== '');
  if (sick !== undefined)
    return `${sick.state?.name || sick.address} is not healthy: ${sick.problemText}`;
  if (!health.serves) return healthText(health);
  const states = nodes.flatMap(({ state }) => state ?? []);
  const apart = problemAmong(states);
  if (apart !== null) return `two nodes have incompatible releases: ${apart}`;
  const committed = Math.max(...states.map(({ commitIndex }) => commitIndex));
  const behind = states.find(({ appliedIndex }) => committed - appliedIndex > lagMax);
  return behind === undefined
    ? null
    : `${behind.name} is ${committed - behind.appliedIndex} entries behind`;
}

async function statesOf(invocation: Invocation): Promise<NodeState[]> {
  const { nodes } = await invocation.status();
  const states = nodes.flatMap(({ state, address }) =>
    state === undefined ? [] : [{ ...state, address }],
  );
  return states.sort((a, b) => a.nodeId - b.nodeId);
}
