/** Lists the commands at the prompt of `npm start`: those of `relevo`, adapted to a local cluster, and its own. */
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  COMMANDS,
  clusterCommand,
  ExitCode,
  findCommand,
  parseSeconds,
  PreconditionFailed,
  UsageError,
  type Command,
  type NodeView,
} from '../../../services/client/cli/index.js';
import type { Cluster } from '../cluster.js';
import { ClusterError } from '../error.js';
import { wrapLines } from '../wrap.js';
import { catCommand, findDirectories, logsCommand } from './file-commands.js';
import { networkCommands } from './network-commands.js';
import { memberCommands, processCommands } from './process-commands.js';
import { findNode, listNodeWords } from './targets.js';

/** Words that people know from other programs. */
const ALIASES: Readonly<Record<string, readonly string[]>> = {
  set: ['write'],
  get: ['read'],
  del: ['rm'],
  ls: ['keys'],
  cluster: ['nodes', 'ps', 'health', 'info'],
  leader: ['master'],
  member: ['members'],
  inspect: ['log'],
};

/** How long `probe COMMAND` writes before the command, and after it. */
const PROBE_BEFORE_MS = 1_000;
const PROBE_AFTER_MS = 2_000;
/** Node fires a longer timer at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export function promptCommands(cluster: Cluster): readonly Command[] {
  const faults = [...processCommands(cluster), ...networkCommands(cluster)];
  const commands: readonly Command[] = [
    ...COMMANDS.map((command) => adapt(command, cluster, faults)),
    catCommand(cluster),
    logsCommand(cluster),
    ...faults,
    ...memberCommands(cluster),
    sleep,
    clear,
  ];
  return commands.map((command) => ({
    ...command,
    aliases: [...(command.aliases ?? []), ...(ALIASES[command.name] ?? [])],
    run(invocation, args, options) {
      if (command.failsFast === true) requireProxy(cluster, invocation.settings.endpoints);
      return command.run(invocation, args, options).catch((error: unknown) => {
        // An error of the cluster is a problem of the command, and not a bug.
        if (!(error instanceof ClusterError || error instanceof PreconditionFailed)) throw error;
        const { isTerminal, columns } = invocation.cli.stderr;
        // The errors of `relevo` may have a long command to copy, which must stay on one line.
        const isOwn = findCommand(COMMANDS, command.name) === undefined;
        const width = isTerminal && isOwn ? columns - 'relevo: '.length : Infinity;
        throw new PreconditionFailed(wrapLines(error.message, width).join('\n'));
      });
    },
  }));
}

/** Throws if all endpoints are proxies that do not run. A request would wait for its whole timeout. */
function requireProxy({ proxies }: Cluster, endpoints: readonly string[]): void {
  const down = proxies.filter(
    ({ address, process }) => endpoints.includes(address) && process.state !== 'running',
  );
  const [first] = down;
  if (first === undefined || down.length < endpoints.length) return;
  const { name, state } = first.process;
  throw new PreconditionFailed(
    `${name} is ${state}; try: ${state === 'paused' ? 'resume' : 'start'} ${name}`,
  );
}

/** Adds to a command of `relevo` what only the launcher knows: the processes, their addresses and their directories. */
function adapt(command: Command, cluster: Cluster, faults: readonly Command[]): Command {
  const forNodes = { ...command, completes: 'node', nodes: () => listNodeWords(cluster) } as const;
  switch (command.name) {
    case 'set':
    case 'get':
    case 'del':
    case 'ls':
      return withVia(command, cluster);
    case 'probe':
      return withVia(withFault(command, faults), cluster);
    case 'cluster':
      return clusterCommand((node) => withProcess(cluster, node));
    case 'transfer':
      return {
        ...forNodes,
        run: async (invocation, [word]: [string?], options) =>
          command.run(invocation, [word && (await findNode(cluster, word)).name], options),
      };
    case 'files':
      return {
        ...forNodes,
        usage: '[names...]',
        example: ['files leader', 'list the data files of the leader, which are text'],
        async run(invocation, [words]: [string[]], options) {
          for (const directory of await findDirectories(cluster, words))
            await command.run(invocation, [resolve(directory)], options);
          return ExitCode.ok;
        },
      };
    case 'inspect':
      return {
        ...forNodes,
        usage: '[names...]',
        summary: 'show and compare the logs of nodes (default: all) or of data directories',
        example: ['inspect bob', 'show the vote and the newest log entries of bob'],
        async run(invocation, [words]: [string[]], options) {
          const paths = 'cluster' in options ? words : await findDirectories(cluster, words);
          return command.run(invocation, [paths], options);
        },
      };
    default:
      return command;
  }
}

function withVia(command: Command, cluster: Cluster): Command {
  return {
    ...command,
    options(parser) {
      command.options?.(parser);
      parser.option('--via <node>', 'ask this node directly, and not the proxy');
      parser.hook('preAction', async () => {
        const { via } = parser.opts<{ via?: string }>();
        if (via === undefined || via === 'proxy') return;
        parser.parent?.setOptionValue('endpoints', (await findNode(cluster, via)).address);
      });
    },
  };
}

/** A probe occupies the prompt, so it takes the command that causes the failure: `probe kill leader`. */
function withFault(probe: Command, faults: readonly Command[]): Command {
  return {
    ...probe,
    usage: '[command...]',
    example: ['probe kill leader', 'write during a failure, and count the lost writes'],
    async run(invocation, [[name, ...words]]: [string[]], options) {
      if (name === undefined) return probe.run(invocation, [], options);
      const fault = findCommand(faults, name);
      if (fault === undefined)
        throw new UsageError(`probe can run only: ${faults.map((each) => each.name).join(', ')}`);
      if (words.length === 0 && fault.usage.startsWith('<'))
        throw new UsageError(`${name} needs a name, as in: probe kill leader`);
      const stop = new AbortController();
      const probing = invocation.until(stop.signal);
      const runFault = async (): Promise<void> => {
        await wait(PROBE_BEFORE_MS, probing.signal);
        if (!probing.signal.aborted) await fault.run(probing, [words], {});
        if ('seconds' in options) await exit;
        else await wait(PROBE_AFTER_MS, probing.signal);
      };
      const exit = probe.run(probing, [], options).finally(() => stop.abort());
      const faulted = runFault().finally(() => stop.abort());
      // Both must have ended before the next prompt, even if one fails.
      await Promise.allSettled([exit, faulted]);
      return faulted.then(() => exit);
    },
  };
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

const wait = (ms: number, signal: AbortSignal): Promise<void> =>
  pause(Math.min(ms, TIMER_MS_MAX), undefined, { signal }).catch(() => undefined);

const sleep: Command<[number]> = {
  name: 'sleep',
  aliases: ['wait'],
  usage: '',
  summary: 'wait, for example between lines that you paste together',
  options: (parser) => void parser.argument('[seconds]', 'how long to wait', parseSeconds, 1),
  async run({ signal }, [seconds]) {
    await wait(seconds * 1_000, signal);
    return signal.aborted ? ExitCode.interrupted : ExitCode.ok;
  },
};

const clear: Command = {
  name: 'clear',
  aliases: ['cls'],
  usage: '',
  summary: 'clear the screen',
  run({ cli }) {
    cli.stdout.write('\x1b[H\x1b[J');
    return Promise.resolve(ExitCode.ok);
  },
};
