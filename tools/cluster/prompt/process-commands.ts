/** The commands that kill, pause, start, add and remove processes, so that a user can try failures by hand. */
import {
  ExitCode,
  PreconditionFailed,
  type Invocation,
  type Command,
} from '../../../services/client/cli/index.js';
import type { Cluster } from '../cluster.js';
import { describeEnd, endNode, endProxy, type StopSignal } from '../failover.js';
import { addMember, promote, removeMember } from '../members.js';
import type { ClusterProcess, ProcessState } from '../process.js';
import { rejoin, describeRejoin, waitForProxy } from '../rejoin.js';
import { restoreLinks } from './network-commands.js';
import { print, showNoteIfSlow } from './output.js';
import { ANY_STATE, findNode, findProcesses, listNodeWords, listProcesses } from './targets.js';

type Behaviour = Pick<Command<[string[]]>, 'usage' | 'completes' | 'nodes' | 'run'>;

export function processCommands(cluster: Cluster): readonly Command<[string[]]>[] {
  return [
    {
      name: 'kill',
      aliases: ['crash'],
      summary: 'end a node or a proxy immediately, like a crash, and measure the failover',
      example: ['kill leader', 'end the process of the leader: another node takes over'],
      ...ending(cluster, 'SIGKILL', ['running', 'paused']),
    },
    {
      name: 'stop',
      aliases: ['shutdown'],
      summary: 'stop a node or a proxy cleanly; a leader transfers the leadership first',
      ...ending(cluster, 'SIGTERM', ['running', 'paused']),
    },
    {
      name: 'start',
      aliases: ['revive'],
      summary: 'start a process that has ended; without a name, all of them',
      example: ['start all', 'start the processes that have ended'],
      ...returning(cluster, 'stopped'),
    },
    {
      name: 'restart',
      aliases: ['reboot'],
      summary: 'stop a node or a proxy cleanly, and start it again',
      usage: '<names...>',
      ...completion(cluster, ANY_STATE),
      async run(invocation, [words]) {
        const targets = await findProcesses(cluster, words);
        const alive = targets.filter(({ state }) => state !== 'stopped');
        await endAll(cluster, invocation, alive, 'SIGTERM');
        return bringBack(cluster, invocation, targets);
      },
    },
    {
      name: 'pause',
      aliases: ['freeze', 'suspend'],
      summary: 'pause a node or a proxy (SIGSTOP); it keeps its connections but does not answer',
      ...ending(cluster, 'SIGSTOP', ['running']),
    },
    {
      name: 'resume',
      aliases: ['unpause', 'unfreeze', 'continue'],
      summary: 'continue a paused process (SIGCONT); without a name, all of them',
      ...returning(cluster, 'paused'),
    },
  ];
}

export function memberCommands(cluster: Cluster): readonly Command[] {
  return [
    {
      name: 'add-node',
      usage: '',
      summary: 'start one more node: a learner first, and a voter when it has the log',
      async run(invocation) {
        const name = await addMember(cluster);
        print(invocation, `${name} is a learner`);
        await showNoteIfSlow(
          invocation,
          `waiting until ${name} has the log`,
          promote(cluster, name),
        );
        print(invocation, `${name} votes`);
        return ExitCode.ok;
      },
    },
    {
      name: 'remove-node',
      usage: '<name>',
      summary: 'remove a node from the cluster, and end its process; its files stay',
      completes: 'node',
      nodes: () => listNodeWords(cluster),
      async run(invocation, [word]: [string]) {
        const { name } = await findNode(cluster, word);
        await showNoteIfSlow(
          invocation,
          `waiting for the end of ${name}`,
          removeMember(cluster, name),
        );
        print(invocation, `${name} is removed`);
        return ExitCode.ok;
      },
    },
  ];
}

/** A command that sends a signal to processes, which must be in one of `states`. */
function ending(cluster: Cluster, signal: StopSignal, states: readonly ProcessState[]): Behaviour {
  return {
    usage: '<names...>',
    ...completion(cluster, states),
    async run(invocation, [words]) {
      const targets = await findProcesses(cluster, words, states);
      requireState(targets, states);
      return endAll(cluster, invocation, targets, signal);
    },
  };
}

/** A command that brings back processes from `state`. Here `all` includes the proxies. */
function returning(cluster: Cluster, state: ProcessState): Behaviour {
  return {
    usage: '[names...]',
    ...completion(cluster, [state]),
    async run(invocation, [words]) {
      const targets = words.every((word) => word.toLowerCase() === 'all')
        ? listProcesses(cluster).filter((process) => process.state === state)
        : await findProcesses(cluster, words, [state]);
      if (targets.length === 0) print(invocation, `no process is ${state}`);
      requireState(targets, [state]);
      return bringBack(cluster, invocation, targets);
    },
  };
}

function completion(
  cluster: Cluster,
  states: readonly ProcessState[],
): Pick<Command, 'completes' | 'nodes'> {
  return {
    completes: 'node',
    nodes: () => [
      ...(states.includes('running') ? ['leader', 'follower'] : []),
      ...listProcesses(cluster).flatMap(({ name, state }) => (states.includes(state) ? name : [])),
      'all',
    ],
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

/** Ends the followers first, so that none of them is elected meanwhile. The proxies are last: they report the failover. */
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
    if (report.measurementProblem !== null) exit = ExitCode.unavailable;
  }
  for (const proxy of targets.filter(isProxy))
    print(invocation, await endProxy(cluster, proxy, signal));
  return invocation.signal.aborted ? ExitCode.interrupted : exit;
}

/** Starts or resumes the proxies, and then all nodes together, because one alone may have no majority. */
async function bringBack(
  cluster: Cluster,
  invocation: Invocation,
  targets: readonly ClusterProcess[],
): Promise<ExitCode> {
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
  // This runs beside the start, because its login may have to wait for a majority.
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
