/**
 * The commands that need control of the processes, such as `kill`, `isolate` and `logs`. The launcher of `npm start`
 * carries them out. Without a launcher, the commands say what to do instead.
 */
import { COMMAND_NAMES } from '#runtime/text/command-names.js';
import { ANY_STATE, findServices } from '../cluster/services.js';
import type { Command } from '../command.js';
import { PreconditionFailed } from '../exit-code.js';
import type { ActionOptions, Invocation, LauncherAction } from '../invocation.js';
import { parseWholeNumber } from '../option-values.js';

const LOG_LINES = 15;
const STATUS_TIMEOUT_MS = 1_000;
const PROXY = /^prox(?:y-?\d*|ies)$/i;

/** The process that the advice is about. If its pid is unknown, `pid` is the placeholder PID. */
interface Subject {
  readonly name: string;
  readonly pid: string;
  /** The systemd unit of the process. */
  readonly unit: string;
}

interface Definition extends Omit<Command, 'run'> {
  readonly name: LauncherAction;
  /** Returns the lines that say how to get the same result without a launcher. */
  readonly advice: (subject: Subject) => readonly string[];
}

function define({
  advice,
  ...command
}: Definition): Command<[(string | string[])?], ActionOptions> {
  const { name } = command;
  return {
    ...command,
    async run(invocation, [argument = []], options) {
      const words = [argument].flat();
      const { launcher } = invocation;
      if (launcher !== undefined) return launcher.run(name, invocation, words, options);
      const lines = [
        `${name} cannot work here, because this client did not start the services.`,
        `If "${COMMAND_NAMES.start}" runs the cluster, type it at that prompt. Otherwise:`,
        ...advice(await findSubject(invocation, name, words)).map((line) => `  ${line}`),
      ];
      throw new PreconditionFailed(lines.join('\n'));
    },
  };
}

/** The advice is more general if the cluster does not answer, or if the words do not mean one node. */
async function findSubject(
  invocation: Invocation,
  action: LauncherAction,
  words: readonly string[],
): Promise<Subject> {
  if (words.some((word) => PROXY.test(word)))
    return { name: 'the proxy', pid: 'PID', unit: 'relevo-proxy' };
  const services = await invocation.services(STATUS_TIMEOUT_MS).catch(() => null);
  const states = action === 'start' ? (['stopped'] as const) : ANY_STATE;
  const found = services && (await findServices(services, words, states).catch(() => null));
  const node = found?.length === 1 ? found[0] : undefined;
  const unit = services?.all.some(({ overEtcd }) => overEtcd === true) ? 'etcd' : 'relevo-node';
  return { name: node?.name ?? 'the node', pid: String(node?.pid ?? 'PID'), unit };
}

const ifInstalled = (command: string): string => `on an installed host: sudo ${command}`;

const signalAdvice =
  (signal: string) =>
  ({ name, pid, unit }: Subject) => [
    `in a shell on the host of ${name}: kill -${signal} ${pid}`,
    ifInstalled(`systemctl kill -s ${signal} ${unit}`),
    `for a container, whose pids are not those of its host: docker kill -s ${signal} CONTAINER`,
  ];

const firewallAdvice = (): readonly string[] => [
  'block the port for peers between the hosts, with a firewall',
];

export const kill = define({
  name: 'kill',
  usage: '<names...>',
  summary: 'end a node or a proxy immediately, like a crash, and measure the failover',
  completes: ['running', 'paused'],
  advice: (subject) => [
    ...signalAdvice('KILL')(subject),
    `on Windows: taskkill /F /PID ${subject.pid}`,
  ],
});

export const stop = define({
  name: 'stop',
  usage: '<names...>',
  summary: 'stop a node or a proxy cleanly; a leader transfers the leadership first',
  completes: ['running', 'paused'],
  advice: ({ name, unit }) => [
    `press Ctrl+C in the terminal of ${name}`,
    ifInstalled(`systemctl stop ${unit}`),
    'for a container: docker stop CONTAINER',
  ],
});

export const start = define({
  name: 'start',
  usage: '[names...]',
  summary: 'start a process that has ended; without a name, all of them',
  completes: ['stopped'],
  advice: ({ name, unit }) => [
    `in the terminal of ${name}, repeat the command that started it`,
    ifInstalled(`systemctl start ${unit}`),
    'for a container: docker start CONTAINER',
    `for a new cluster, in a shell, and before all options: ${COMMAND_NAMES.start}`,
  ],
});

export const restart = define({
  name: 'restart',
  usage: '<names...>',
  summary: 'stop a node or a proxy cleanly, and start it again',
  completes: ANY_STATE,
  advice: ({ name, unit }) => [
    `press Ctrl+C in the terminal of ${name}, and repeat its command`,
    ifInstalled(`systemctl restart ${unit}`),
    'for a container: docker restart CONTAINER',
  ],
});

export const pause = define({
  name: 'pause',
  usage: '<names...>',
  summary: 'pause a node or a proxy (SIGSTOP); it keeps its connections but does not answer',
  completes: ['running'],
  advice: signalAdvice('STOP'),
});

export const resume = define({
  name: 'resume',
  usage: '[names...]',
  summary: 'continue a paused process (SIGCONT); without a name, all of them',
  completes: ['paused'],
  advice: signalAdvice('CONT'),
});

export const isolate = define({
  name: 'isolate',
  usage: '[names...]',
  summary: 'cut the links between these nodes (default: the leader) and the other nodes',
  completes: 'node',
  advice: firewallAdvice,
});

export const cut = define({
  name: 'cut',
  usage: '<names...>',
  summary: 'cut the link between two nodes, or hold back the answers of a node: cut ada proxy',
  completes: 'node',
  advice: firewallAdvice,
});

export const heal = define({
  name: 'heal',
  usage: '[names...]',
  summary: 'restore the links and the disks of these nodes (default: all)',
  completes: 'node',
  advice: () => ['remove the firewall rules that block the port for peers'],
});

export const campaign = define({
  name: 'campaign',
  usage: '[names...]',
  summary: 'expire the election timers of these nodes (default: a follower) at the same time',
  completes: 'node',
  advice: () => ['let the leader hand over, which also causes an election: transfer NAME'],
});

export const addNode = define({
  name: 'add-node',
  usage: '',
  summary: 'start one more node: a learner first, and a voter when it has the log',
  advice: () => ['add a member, and follow the steps that this prints: member add NAME HOST'],
});

export const removeNode = define({
  name: 'remove-node',
  usage: '<name>',
  summary: 'remove a node from the cluster, and end its process; its files stay',
  completes: 'node',
  advice: () => ['remove the member, which then stops by itself: member remove NAME'],
});

export const logs = define({
  name: 'logs',
  usage: '[names...]',
  summary: "show what the processes have reported, such as votes; for Raft's log, use inspect",
  completes: ANY_STATE,
  options(parser) {
    parser
      .option(
        '-n, --lines <count>',
        'how many of the newest lines to show',
        parseWholeNumber,
        LOG_LINES,
      )
      .option('-f, --follow', 'show new lines, until you press Ctrl+C');
  },
  advice: ({ name, unit }) => [
    `look at the terminal of ${name}`,
    ifInstalled(`journalctl -u ${unit} -f`),
    'for a container: docker logs -f CONTAINER',
  ],
});

/** The commands that `probe` can run while it writes. */
export const FAULTS: readonly Command[] = [
  kill,
  stop,
  start,
  restart,
  pause,
  resume,
  isolate,
  cut,
  heal,
  campaign,
];
