/** Carries out the commands that kill, pause, start, add and remove processes. */
import {
  ExitCode,
  findNode,
  PreconditionFailed,
  type Invocation,
} from '#services/client/cli/index.js';
import type { Cluster } from '../cluster.js';
import { describeEnd, endNode, endProxy, type StopSignal } from '../failover.js';
import { addMember, promote, removeMember } from '../members.js';
import { describeOldCode } from '../old-code.js';
import type { ClusterProcess, ProcessState } from '../process.js';
import { builtFolder } from '../programs.js';
import { rejoin, describeRejoin, waitForProxy } from '../rejoin.js';
import { restoreLinks } from './network-actions.js';
import { print, showNoteIfSlow } from './output.js';
import {
  findProcesses,
  listProcesses,
  listServices,
  type Action,
  type Actions,
} from './targets.js';

export function processActions(
  cluster: Cluster,
): Actions<'kill' | 'stop' | 'pause' | 'start' | 'resume' | 'restart'> {
  return {
    kill: ending(cluster, 'SIGKILL', ['running', 'paused']),
    stop: ending(cluster, 'SIGTERM', ['running', 'paused']),
    pause: ending(cluster, 'SIGSTOP', ['running']),
    start: returning(cluster, 'stopped'),
    resume: returning(cluster, 'paused'),
    async restart(invocation, words) {
      const targets = await findProcesses(cluster, words);
      const alive = targets.filter(({ state }) => state !== 'stopped');
      await endAll(cluster, invocation, alive, 'SIGTERM');
      return bringBack(cluster, invocation, targets);
    },
  };
}

export function memberActions(cluster: Cluster): Actions<'add-node' | 'remove-node'> {
  return {
    async 'add-node'(invocation) {
      const { user } = invocation.settings;
      const name = await addMember(cluster, user);
      print(invocation, `${name} is a learner`);
      await showNoteIfSlow(
        invocation,
        `waiting until ${name} has the log`,
        promote(cluster, name, user),
      );
      print(invocation, `${name} votes`);
      return ExitCode.ok;
    },
    async 'remove-node'(invocation, [word = '']) {
      const { name } = await findNode(listServices(cluster), word);
      await showNoteIfSlow(
        invocation,
        `waiting for the end of ${name}`,
        removeMember(cluster, name, invocation.settings.user),
      );
      print(invocation, `${name} is removed`);
      return ExitCode.ok;
    },
  };
}

/** An action that sends a signal to processes, which must be in one of `states`. */
function ending(cluster: Cluster, signal: StopSignal, states: readonly ProcessState[]): Action {
  return async (invocation, words) => {
    const targets = await findProcesses(cluster, words, states);
    requireState(targets, states);
    return endAll(cluster, invocation, targets, signal);
  };
}

/** An action that brings back processes from `state`. Here `all` includes the proxies. */
function returning(cluster: Cluster, state: ProcessState): Action {
  return async (invocation, words) => {
    const targets = words.every((word) => word.toLowerCase() === 'all')
      ? listProcesses(cluster).filter((process) => process.state === state)
      : await findProcesses(cluster, words, [state]);
    if (targets.length === 0) print(invocation, `no process is ${state}`);
    requireState(targets, [state]);
    return bringBack(cluster, invocation, targets);
  };
}

function requireState(targets: readonly ClusterProcess[], states: readonly ProcessState[]): void {
  for (const { name, state } of targets) {
    if (states.includes(state)) continue;
    const next = { running: 'cluster', paused: `resume ${name}`, stopped: `start ${name}` }[state];
    throw new PreconditionFailed(`${name} is ${state}; try: ${next}`);
  }
}

const isProxy = ({ settings }: ClusterProcess): boolean => settings.kind === 'proxy';

/**
 * Ends the followers first, so that none of them is elected meanwhile. The proxies are last: they report the failover.
 */
async function endAll(
  cluster: Cluster,
  invocation: Invocation,
  targets: readonly ClusterProcess[],
  signal: StopSignal,
): Promise<ExitCode> {
  const leader = await cluster.leader().catch(() => null);
  const nodes = targets.filter((target) => !isProxy(target));
  nodes.sort((a, b) => Number(a.name === leader) - Number(b.name === leader));
  let exit: ExitCode = ExitCode.ok;
  for (const { name } of nodes) {
    const work = endNode(cluster, name, signal, () => invocation.client(), invocation.signal);
    const report = await showNoteIfSlow(invocation, 'waiting for a new leader', work);
    print(invocation, describeEnd(report));
    if (report.outcome.kind === 'not-measured') exit = ExitCode.unavailable;
  }
  for (const proxy of targets.filter(isProxy))
    print(invocation, await endProxy(cluster, proxy, signal));
  return invocation.signal.aborted ? ExitCode.interrupted : exit;
}

/** Starts or resumes the proxies, and then all nodes together, because one node alone may have no majority. */
async function bringBack(
  cluster: Cluster,
  invocation: Invocation,
  targets: readonly ClusterProcess[],
): Promise<ExitCode> {
  if (targets.some(({ state }) => state === 'stopped')) {
    const warning = describeOldCode(builtFolder());
    if (warning !== null) print(invocation, warning);
  }
  const begin = async ({ name, state }: ClusterProcess): Promise<void> => {
    if (state === 'paused') cluster.resume(name);
    else await cluster.start(name);
  };
  for (const proxy of targets.filter(isProxy)) {
    await begin(proxy);
    print(invocation, await waitForProxy(cluster, proxy, invocation.signal));
  }
  const nodes = targets.filter((target) => !isProxy(target));
  const stopped = nodes.filter(({ state }) => state === 'stopped');
  // `restoreLinks` runs concurrently with the start, because its login may have to wait for a majority.
  const restored = restoreLinks(
    invocation,
    stopped.map(({ name }) => cluster.node(name)),
  );
  const work = nodes.map(async (node) => {
    const result = await rejoin(cluster, node.name, () => begin(node), invocation.signal);
    print(invocation, describeRejoin(node.name, cluster, result));
    return result.type === 'rejoined';
  });
  const note = `waiting for ${nodes.map(({ name }) => name).join(', ')} to follow a leader`;
  const areBack = await showNoteIfSlow(
    invocation,
    note,
    Promise.all(work).finally(() => restored),
  );
  if (invocation.signal.aborted) return ExitCode.interrupted;
  return areBack.every(Boolean) ? ExitCode.ok : ExitCode.negative;
}
