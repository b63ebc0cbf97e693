/**
 * Defines the commands at the prompt of `npm start`. To those of `relevo` it adds commands that kill, pause, start, add
 * and remove nodes, so that a user can try failures by hand.
 */
import {
  ExitCode,
  PreconditionFailed,
  leaderOf,
  optional,
  required,
  COMMANDS,
  clusterCommand,
  type Invocation,
  type NodeView,
  type Command,
} from '../../services/client/cli/index.js';
import type { Cluster } from './cluster.js';
import { ClusterError } from './error.js';
import { comeBack, describeComeback } from './comeback.js';
import { describeEnd, endNode, type How } from './failover.js';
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
    filesOf(cluster, files),
    endingOf(cluster, {
      name: 'kill',
      how: 'SIGKILL',
      summary: 'end a node immediately, like a crash, and measure the failover',
      example: ['kill leader', 'end the process of the leader: another node takes over'],
      states: ['running', 'paused'],
    }),
    endingOf(cluster, {
      name: 'stop',
      how: 'SIGTERM',
      summary: 'stop a node cleanly; a leader transfers the leadership first',
      states: ['running', 'paused'],
    }),
    start(cluster),
    endingOf(cluster, {
      name: 'pause',
      how: 'SIGSTOP',
      summary: 'pause a node (SIGSTOP); it keeps its connections but does not answer',
      states: ['running'],
    }),
    thaw(cluster),
    addNode(cluster),
    removeNode(cluster),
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

interface Ending {
  readonly name: string;
  readonly how: How;
  readonly summary: string;
  readonly example?: Command['example'] & {};
  /** The states of the nodes that completion offers. */
  readonly states: readonly ProcessState[];
}

function endingOf(cluster: Cluster, { how, ...described }: Ending): Command {
  const form = { ...described, usage: '<leader|NAME>' };
  return onNode(cluster, form, async (invocation, node) => {
    if (how === 'SIGSTOP' && cluster.node(node).process.state === 'paused') {
      throw new PreconditionFailed(`${node} is already paused; to continue it: resume ${node}`);
    }
    const work = endNode(cluster, node, how, () => invocation.client(), invocation.signal);
    const report = await noted(invocation, 'waiting for a new leader', work);
    print(invocation, describeEnd(report));
    if (report.missing === null) return ExitCode.ok;
    return invocation.signal.aborted ? ExitCode.interrupted : ExitCode.unavailable;
  });
}

function start(cluster: Cluster): Command {
  const startOne = (invocation: Invocation, node: string): Promise<ExitCode> =>
    back(cluster, invocation, node, () => cluster.start(node));
  const example = ['start', 'start the nodes that do not run'] as const;
  const summary = 'start a node that does not run; without a name, all of them';
  const form = { name: 'start', usage: '[NAME]', summary, example, states: ['stopped'] } as const;
  const one = onNode(cluster, form, startOne);
  return {
    ...one,
    run: async (invocation, args, options) => {
      if (optional(args, 0) !== undefined) return one.run(invocation, args, options);
      const stopped = namesOf(cluster, form.states, false);
      if (stopped.length === 0) throw new PreconditionFailed('all nodes are running; see: cluster');
      let exit: ExitCode = ExitCode.ok;
      for (const node of stopped) if (exit === ExitCode.ok) exit = await startOne(invocation, node);
      return exit;
    },
  };
}

function thaw(cluster: Cluster): Command {
  const form = { name: 'resume', usage: '<NAME>', summary: 'continue a paused node (SIGCONT)' };
  return onNode(cluster, { ...form, states: ['paused'] }, (invocation, node) => {
    const { state } = cluster.node(node).process;
    if (state === 'running')
      throw new PreconditionFailed(`${node} is running, not paused; see: cluster`);
    return back(cluster, invocation, node, () => {
      cluster.resume(node);
      return Promise.resolve();
    });
  });
}

function addNode(cluster: Cluster): Command {
  return {
    name: 'add-node',
    usage: '',
    summary: 'start one more node: a learner first, and a voter when it has the log',
    completes: 'none',
    run: async (invocation) => {
      const name = await addMember(cluster);
      print(invocation, `${name} is a learner`);
      await noted(invocation, `waiting until ${name} has the log`, promote(cluster, name));
      print(invocation, `${name} votes`);
      return ExitCode.ok;
    },
  };
}

function removeNode(cluster: Cluster): Command {
  const summary = 'remove a node from the cluster, and end its process; its files stay';
  const form = { name: 'remove-node', usage: '<leader|NAME>', summary } as const;
  return onNode(
    cluster,
    { ...form, states: ['running', 'paused', 'stopped'] },
    async (invocation, node) => {
      await noted(invocation, `waiting for the end of ${node}`, removeMember(cluster, node));
      print(invocation, `${node} is removed`);
      return ExitCode.ok;
    },
  );
}

async function back(
  cluster: Cluster,
  invocation: Invocation,
  node: string,
  begin: () => Promise<void>,
): Promise<ExitCode> {
  const work = comeBack(cluster, node, begin, invocation.signal);
  const comeback = await noted(invocation, `waiting for ${node} to follow a leader`, work);
  print(invocation, describeComeback(node, cluster, comeback));
  if (comeback.type === 'unwatched') return ExitCode.interrupted;
  return comeback.type === 'back' ? ExitCode.ok : ExitCode.negative;
}

/** Shows a note if the work takes long, so that the user knows why. */
async function noted<Result>(
  invocation: Invocation,
  text: string,
  work: Promise<Result>,
): Promise<Result> {
  const timer = setTimeout(() => {
    if (invocation.print.decorated)
      invocation.print.note(`${text} (press Ctrl+C to stop waiting) ...`);
  }, NOTE_MS);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}

function print({ print: printer, cli }: Invocation, text: string): void {
  const lines = printer.decorated ? wrapLines(text, cli.stdout.columns) : text.split('\n');
  for (const line of lines) printer.line(line);
}

function filesOf(cluster: Cluster, files: Command): Command {
  return {
    ...files,
    example: ['files leader', 'list the data files of the leader, which are text'],
    nodes: () => namesOf(cluster, ['running', 'paused', 'stopped'], true),
    run: async (invocation, args, options) => {
      const name = required(args, 0);
      const directory = /[/\\]/.test(name)
        ? name
        : await asUsage(async () => cluster.node(await nodeNamed(cluster, name)).dataDirectory);
      return files.run(invocation, [directory], options);
    },
  };
}

type NodeWork = (invocation: Invocation, node: string) => Promise<ExitCode>;

/** Creates a command whose argument is a node. Completion offers the nodes in `spec.states`. */
function onNode(
  cluster: Cluster,
  form: Pick<Command, 'name' | 'usage' | 'summary' | 'example'> & {
    readonly states: readonly ProcessState[];
  },
  work: NodeWork,
): Command {
  const { states, ...described } = form;
  return {
    ...described,
    completes: 'node',
    nodes: () => namesOf(cluster, states, described.usage.includes('leader')),
    run: (invocation, args) =>
      asUsage(async () => work(invocation, await nodeNamed(cluster, required(args, 0)))),
  };
}

/** Returns the names for completion. They come from the process list, so this works without a proxy. */
function namesOf(
  { nodes }: Cluster,
  states: readonly ProcessState[],
  withLeader: boolean,
): readonly string[] {
  const fitting = nodes.filter(({ process }) => states.includes(process.state));
  return [...(withLeader ? ['leader'] : []), ...fitting.map(({ name }) => name)];
}

/** Reports errors of the cluster as problems of the command, not as bugs. */
async function asUsage<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof ClusterError) throw new PreconditionFailed(error.message);
    throw error;
  }
}

/** Resolves `leader` to the current leader; otherwise accepts a name or an id. */
async function nodeNamed(cluster: Cluster, name: string): Promise<string> {
  if (name !== 'leader') return cluster.node(name).name;
  const leader = leaderOf(await cluster.status());
  if (leader !== null) return leader.name;
  throw new PreconditionFailed('there is no leader at the moment; give the name of a node');
}
