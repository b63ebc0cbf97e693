/**
 * Defines the commands at the prompt of `npm start`. To those of `relevo` it adds commands that kill, pause, start, add
 * and remove nodes, so that a user can try failures by hand.
 */
import {
  ExitCode,
  PreconditionFailed,
  findLeader,
  COMMANDS,
  clusterCommand,
  type Invocation,
  type NodeView,
  type Command,
} from '../../services/client/cli/index.js';
import type { Cluster } from './cluster.js';
import { ClusterError } from './error.js';
import { rejoin, describeRejoin } from './rejoin.js';
import { describeEnd, endNode, type StopSignal } from './failover.js';
import { addMember, promote, removeMember } from './members.js';
import type { ProcessState } from './process.js';
import { wrapLines } from './wrap.js';

/** When to show a note while a command waits. Even a failover from a paused leader is usually faster. */
const NOTE_MS = 2_500;

/**
 * Returns all commands. Here `files` knows the directories of the nodes, and `cluster` knows which processes are
 * paused.
 */
export function promptCommands(cluster: Cluster): readonly Command[] {
  const files = COMMANDS.find((command) => command.name === 'files');
  if (files === undefined) throw new Error('the client has no command "files"');
  return [
    ...COMMANDS.filter(({ name }) => name !== 'files' && name !== 'cluster'),
    clusterCommand((node) => withProcess(cluster, node)),
    filesCommand(cluster, files),
    signalCommand(cluster, {
      name: 'kill',
      stopSignal: 'SIGKILL',
      summary: 'end a node immediately, like a crash, and measure the failover',
      example: ['kill leader', 'end the process of the leader: another node takes over'],
      states: ['running', 'paused'],
    }),
    signalCommand(cluster, {
      name: 'stop',
      stopSignal: 'SIGTERM',
      summary: 'stop a node cleanly; a leader transfers the leadership first',
      states: ['running', 'paused'],
    }),
    startCommand(cluster),
    signalCommand(cluster, {
      name: 'pause',
      stopSignal: 'SIGSTOP',
      summary: 'pause a node (SIGSTOP); it keeps its connections but does not answer',
      states: ['running'],
    }),
    resumeCommand(cluster),
    addNodeCommand(cluster),
    removeNodeCommand(cluster),
  ];
}

/** For a paused or ended process, shows its state and the command that brings it back. */
function withProcess({ nodes }: Cluster, view: NodeView): NodeView {
  const node = nodes.find(
    ({ name, address }) => name === view.state?.name || address === view.address,
  );
  if (node === undefined || node.process.state === 'running') return view;
  const { name, process } = node;
  const problemText =
    process.state === 'paused'
      ? `its process is paused; type: resume ${name}`
      : `its process has ended; type: start ${name}`;
  return { ...view, problem: process.state, problemText };
}

interface SignalCommandSpec {
  readonly name: string;
  readonly stopSignal: StopSignal;
  readonly summary: string;
  readonly example?: Command['example'] & {};
  /** The states of the nodes that completion offers. */
  readonly states: readonly ProcessState[];
}

function signalCommand(
  cluster: Cluster,
  { stopSignal, ...description }: SignalCommandSpec,
): Command {
  const spec = { ...description, usage: '<leader|NAME>' };
  return nodeCommand(cluster, spec, async (invocation, node) => {
    if (stopSignal === 'SIGSTOP' && cluster.node(node).process.state === 'paused') {
      throw new PreconditionFailed(`${node} is already paused; to continue it: resume ${node}`);
    }
    const work = endNode(cluster, node, stopSignal, () => invocation.client(), invocation.signal);
    const report = await showNoteIfSlow(invocation, 'waiting for a new leader', work);
    print(invocation, describeEnd(report));
    if (report.measurementProblem === null) return ExitCode.ok;
    return invocation.signal.aborted ? ExitCode.interrupted : ExitCode.unavailable;
  });
}

function startCommand(cluster: Cluster): Command {
  const startOne = (invocation: Invocation, node: string): Promise<ExitCode> =>
    rejoinAndReport(cluster, invocation, node, () => cluster.start(node));
  const example = ['start', 'start the nodes that do not run'] as const;
  const summary = 'start a node that does not run; without a name, all of them';
  const spec = { name: 'start', usage: '[NAME]', summary, example, states: ['stopped'] } as const;
  const singleNodeCommand = nodeCommand(cluster, spec, startOne);
  return {
    ...singleNodeCommand,
    run: async (invocation, args, options) => {
      if (args[0] !== undefined) return singleNodeCommand.run(invocation, args, options);
      const stopped = listNodeNames(cluster, spec.states, false);
      if (stopped.length === 0) throw new PreconditionFailed('all nodes are running; see: cluster');
      let exit: ExitCode = ExitCode.ok;
      for (const node of stopped) if (exit === ExitCode.ok) exit = await startOne(invocation, node);
      return exit;
    },
  };
}

function resumeCommand(cluster: Cluster): Command {
  const spec = { name: 'resume', usage: '<NAME>', summary: 'continue a paused node (SIGCONT)' };
  return nodeCommand(cluster, { ...spec, states: ['paused'] }, (invocation, node) => {
    const { state } = cluster.node(node).process;
    if (state === 'running')
      throw new PreconditionFailed(`${node} is running, not paused; see: cluster`);
    return rejoinAndReport(cluster, invocation, node, () => {
      cluster.resume(node);
      return Promise.resolve();
    });
  });
}

function addNodeCommand(cluster: Cluster): Command {
  return {
    name: 'add-node',
    usage: '',
    summary: 'start one more node: a learner first, and a voter when it has the log',
    run: async (invocation) => {
      const name = await addMember(cluster);
      print(invocation, `${name} is a learner`);
      await showNoteIfSlow(invocation, `waiting until ${name} has the log`, promote(cluster, name));
      print(invocation, `${name} votes`);
      return ExitCode.ok;
    },
  };
}

function removeNodeCommand(cluster: Cluster): Command {
  const summary = 'remove a node from the cluster, and end its process; its files stay';
  const spec = { name: 'remove-node', usage: '<leader|NAME>', summary } as const;
  return nodeCommand(
    cluster,
    { ...spec, states: ['running', 'paused', 'stopped'] },
    async (invocation, node) => {
      await showNoteIfSlow(
        invocation,
        `waiting for the end of ${node}`,
        removeMember(cluster, node),
      );
      print(invocation, `${node} is removed`);
      return ExitCode.ok;
    },
  );
}

async function rejoinAndReport(
  cluster: Cluster,
  invocation: Invocation,
  node: string,
  begin: () => Promise<void>,
): Promise<ExitCode> {
  const work = rejoin(cluster, node, begin, invocation.signal);
  const result = await showNoteIfSlow(invocation, `waiting for ${node} to follow a leader`, work);
  print(invocation, describeRejoin(node, cluster, result));
  if (result.type === 'interrupted') return ExitCode.interrupted;
  return result.type === 'rejoined' ? ExitCode.ok : ExitCode.negative;
}

/** Shows a note if the work takes long, so that the user knows why. */
async function showNoteIfSlow<Result>(
  invocation: Invocation,
  text: string,
  work: Promise<Result>,
): Promise<Result> {
  const timer = setTimeout(() => {
    if (invocation.print.isInteractive)
      invocation.print.note(`${text} (press Ctrl+C to stop waiting) ...`);
  }, NOTE_MS);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}

function print({ print: printer, cli }: Invocation, text: string): void {
  const lines = printer.isInteractive ? wrapLines(text, cli.stdout.columns) : text.split('\n');
  for (const line of lines) printer.line(line);
}

function filesCommand(cluster: Cluster, files: Command): Command {
  return {
    ...files,
    example: ['files leader', 'list the data files of the leader, which are text'],
    nodes: () => listNodeNames(cluster, ['running', 'paused', 'stopped'], true),
    run: async (invocation, [name]: [string], options) => {
      const directory = /[/\\]/.test(name)
        ? name
        : await translateErrors(
            async () => cluster.node(await resolveNodeName(cluster, name)).dataDirectory,
          );
      return files.run(invocation, [directory], options);
    },
  };
}

type NodeWork = (invocation: Invocation, node: string) => Promise<ExitCode>;

/** Creates a command whose argument is a node. Completion offers the nodes in `spec.states`. */
function nodeCommand(
  cluster: Cluster,
  spec: Pick<Command, 'name' | 'usage' | 'summary' | 'example'> & {
    readonly states: readonly ProcessState[];
  },
  work: NodeWork,
): Command {
  const { states, ...description } = spec;
  return {
    ...description,
    completes: 'node',
    nodes: () => listNodeNames(cluster, states, description.usage.includes('leader')),
    run: (invocation, [name]: [string]) =>
      translateErrors(async () => work(invocation, await resolveNodeName(cluster, name))),
  };
}

/** Returns the names for completion. They come from the process list, so this works without a proxy. */
function listNodeNames(
  { nodes }: Cluster,
  states: readonly ProcessState[],
  withLeader: boolean,
): readonly string[] {
  const matching = nodes.filter(({ process }) => states.includes(process.state));
  return [...(withLeader ? ['leader'] : []), ...matching.map(({ name }) => name)];
}

/** Reports errors of the cluster as problems of the command, not as bugs. */
async function translateErrors<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof ClusterError) throw new PreconditionFailed(error.message);
    throw error;
  }
}

/** Resolves `leader` to the current leader; otherwise accepts a name or an id. */
async function resolveNodeName(cluster: Cluster, name: string): Promise<string> {
  if (name !== 'leader') return cluster.node(name).name;
  const leader = findLeader(await cluster.status());
  if (leader !== null) return leader.name;
  throw new PreconditionFailed('there is no leader at the moment; give the name of a node');
}
