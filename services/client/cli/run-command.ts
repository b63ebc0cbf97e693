/**
 * Runs one command, from the shell or from the prompt. It parses the arguments with commander, prints the help, and
 * gives the command its settings. `error-report.ts` handles the errors.
 */
import { Command as Parser } from 'commander';
import { withoutSecrets, printable } from '#core/text/safe-text.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { RelevoError } from '#library/index.js';
import { Invocation, type Launcher } from './invocation.js';
import type { Connections } from './connections.js';
import { reportError } from './error-report.js';
import { ExitCode, PreconditionFailed, UsageError } from './exit-code.js';
import { withPassword, withPermissions } from './login.js';
import { refuseUnusedOptions } from './option-scopes.js';
import { formatShellOverview } from './overview.js';
import { findNode } from './cluster/services.js';
import { OutageMonitor } from './cluster/outage-monitor.js';
import { StatusUnavailable } from './cluster/status-client.js';
import {
  addGlobalOptions,
  loadSettings,
  type Options,
  type OutputFormat,
  type Settings,
} from './settings.js';
import { mayHavePassword } from './prompt/shell-words.js';
import { findCommand, QUOTES_ADVICE, requireUtf8, type Command } from './command.js';
import type { CliEnvironment } from './environment.js';

export interface CommandContext {
  readonly cli: CliEnvironment;
  readonly connections: Connections;
  readonly commands: readonly Command[];
  /** The owner of the cluster's processes. Only the prompt of `npm start` has a launcher. */
  readonly launcher?: Launcher | undefined;
  /** This signal is aborted at Ctrl+C. */
  readonly signal: AbortSignal;
  /** The first paragraph of the help. */
  readonly summary: string;
  /** The settings of the prompt or the script in which the command is a line. */
  readonly settings?: Settings;
  /** The default format of answers. */
  readonly format?: OutputFormat;
}

const EXIT_CODES_HELP = `
Exit codes:
    0  success
    1  no such key, or a check failed (cas, probe)
    2  wrong usage, or refused request
    3  cluster unavailable; nothing was changed
    4  unknown outcome; the output says how to retry safely
    8  a file or the output could not be written
  130  interrupted (Ctrl+C)
  141  the output pipe was closed early
If nodes are not healthy, cluster and doctor return:
    5  writes work, even if one more node fails
    6  writes work, but stop if one more node fails
    7  writes do not work`;

/** The minimum width of explanations in the help. A narrower column would have one word per line. */
const HELP_COLUMNS_MIN = 20;
const TRIAL_READS_MS = 2_000;

/** Returns the exit code, and rejects only for a bug. `words` are the arguments without the name of the program. */
export async function runCommand(
  words: readonly string[],
  context: CommandContext,
): Promise<ExitCode> {
  if (words.length === 1 && ['help', '--help', '-h'].includes(words[0] ?? '')) {
    context.cli.stdout.write(formatShellOverview(context.cli.command));
    return ExitCode.ok;
  }

  let exit: ExitCode = ExitCode.ok;
  const program = buildProgram(words, context);
  for (const command of context.commands) {
    const parser = addCommand(program, command);
    parser.action(async () => {
      refuseExcessArguments(parser, words);
      exit = await invoke(command, parser, argumentsOf(command, parser, words), context);
    });
  }

  try {
    words.forEach(requireUtf8);
    await program.parseAsync(normalizeHelpArguments(words, context.commands), { from: 'user' });
    return exit;
  } catch (error) {
    return reportError(error, words, context);
  }
}

/** Rewrites `help all` to commander's `help`. Rewrites `help TYPO` to `TYPO`, so that commander reports an error. */
function normalizeHelpArguments(
  words: readonly string[],
  commands: readonly Command[],
): readonly string[] {
  const [first, name] = words;
  if (first !== 'help' || name === undefined || name === 'help') return words;
  if (name === 'all') return ['help'];
  return findCommand(commands, name) === undefined ? [name] : words;
}

function buildProgram(words: readonly string[], context: CommandContext): Parser {
  const { cli } = context;
  const program = new Parser('relevo')
    .description(context.summary)
    .version(context.cli.version, '-V, --version')
    .configureHelp({
      minWidthToWrap: HELP_COLUMNS_MIN,
      // With the aliases, or a program after `--`, this column would leave no room for the explanations.
      subcommandTerm: (parser) =>
        `${parser.name()} ${parser.usage().replaceAll(/^\[options\] ?| -- .*/g, '')}`.trim(),
    })
    .exitOverride()
    .configureOutput({
      writeOut: (text) => cli.stdout.write(text),
      writeErr: (text) => cli.stderr.write(printable(text)),
      outputError: (text, write) => write(redactPasswords(text, words)),
      getOutHelpWidth: () => cli.stdout.columns,
    })
    .showHelpAfterError('(see: help COMMAND)')
    .addHelpText('after', EXIT_CODES_HELP);
  return addGlobalOptions(program, context.format);
}

/**
 * Redacts the unknown word that commander quotes in an error. That word may be a password, as in `--user root secret`.
 */
function redactPasswords(error: string, words: readonly string[]): string {
  return error.replace(/(?<=unknown (?:option|command) ').*(?=')/s, (word) => {
    const before = words.slice(0, words.indexOf(word)).join(' ');
    return mayHavePassword(`${before} `) ? '...' : withoutSecrets(word.replace(/[= ].*/s, ''));
  });
}

function addCommand(program: Parser, command: Command): Parser {
  const parser = program
    .command(`${command.name} ${command.usage}`.trim())
    .description(command.summary)
    // `refuseExcessArguments` has a better message.
    .allowExcessArguments(command.usage !== '');
  parser.showHelpAfterError(`(see: help ${command.name})`);
  if (command.aliases !== undefined) parser.aliases([...command.aliases]);
  command.options?.(parser);

  // For `del --prefix a --prefix b`, commander would keep only b. `required` marks an option that takes a value.
  for (const option of parser.options.filter(({ required }) => required)) {
    if (Array.isArray(option.defaultValue)) continue;
    const event = `option:${option.name()}`;
    let count = 0;
    parser.on(event, () => {
      if (++count > 1) throw new UsageError(`--${option.name()} can be given only once`);
    });
  }
  return parser;
}

/**
 * Throws a UsageError for too many arguments. If they look like one text with spaces, it shows the command with quotes.
 */
function refuseExcessArguments(parser: Parser, words: readonly string[]): void {
  const { args, registeredArguments: expected } = parser;
  const last = expected.at(-1);
  if (last === undefined || last.variadic || args.length <= expected.length) return;

  const usage = expected.map((argument) => argument.name().toUpperCase()).join(' ');
  const message = `too many arguments for ${parser.name()} ${usage}; ${QUOTES_ADVICE}`;

  const parts = args.slice(expected.length - 1);
  const start = words.findLastIndex((_, at) =>
    parts.every((part, offset) => words[at + offset] === part),
  );
  const isText = ['key', 'prefix', 'value'].includes(last.name());
  if (!isText || start < 0 || mayHavePassword(words.join(' '))) throw new UsageError(message);

  const quoted = words.toSpliced(start, parts.length, parts.join(' ')).map(shellQuote);
  throw new UsageError(`${message}:\n  ${quoted.join(' ')}`);
}

/** Commander drops the `--`, so only `words` show where a program begins. */
function argumentsOf(command: Command, parser: Parser, words: readonly string[]): unknown[] {
  if (command.takesProgram !== true) return parser.processedArgs;
  const program = words.includes('--') ? words.slice(words.indexOf('--') + 1) : [];
  return [parser.args.slice(0, parser.args.length - program.length), program];
}

/** Runs the command with the options that `parser` has read. */
async function invoke(
  command: Command,
  parser: Parser,
  args: unknown[],
  context: CommandContext,
): Promise<ExitCode> {
  const { cli, connections, launcher } = context;
  const options = parser.optsWithGlobals();
  refuseUnusedOptions(options, command.name, parser.args[0]);
  const settings = await resolveSettings(options, context);
  const failsFast = command.failsFast === true || command.failsFast?.(options) === true;
  if (failsFast) requireProxy(context, settings);

  const monitor = new OutageMonitor(settings, cli, connections, failsFast, launcher);
  const running = monitor.run(context.signal, async (signal) => {
    const { onConnecting } = monitor;
    const invocation = new Invocation(settings, cli, connections, signal, launcher, onConnecting);
    try {
      const exit = await command.run(invocation, args, options);
      invocation.proxyWarning.check();
      return exit;
    } catch (error) {
      throw await withPermissions(error, invocation);
    }
  });
  if (command.savesData !== true) return running;
  return running.catch(async (error: unknown) => {
    throw await withRescueAdvice(error, settings, context);
  });
}

/** Says how to save the data without a leader. It tries a stale read first, which does not help if no node answers. */
async function withRescueAdvice(
  error: unknown,
  settings: Settings,
  { connections, signal }: CommandContext,
): Promise<unknown> {
  if (!(error instanceof RelevoError) || error.outcome !== 'not-done') return error;
  const { reason } = error;
  if (error.code === 'no-leader' && settings.user !== null) {
    return new StatusUnavailable(
      `${reason}\nA login with a password needs a leader. To save the data that a node still has, run on its host: relevo recover DATA_DIR backup.jsonl`,
    );
  }
  if (settings.consistency === 'stale') return error;

  const limit = AbortSignal.any([signal, AbortSignal.timeout(TRIAL_READS_MS)]);
  const works = (consistency: Settings['consistency']): Promise<boolean> =>
    connections
      .client(settings, limit)
      .then((client) => client.auth.status({ consistency, signal: limit }))
      .then(Boolean, () => false);
  if (!(await works('stale')) || (await works('linearizable'))) return error;
  return new StatusUnavailable(
    `${reason}\nTo save the data that a node still has, add --consistency stale. The newest writes may then be missing.`,
  );
}

/** With `--via NAME`, the address of that node replaces the endpoints. */
async function resolveSettings(
  options: Options,
  { cli, connections, signal, launcher, settings: inherited }: CommandContext,
): Promise<Settings> {
  const loaded = loadSettings(await withPassword(options, cli, signal), cli);
  // A line gets the prompt's endpoints as a variable, which would seem to belong to any NODES in the environment.
  const isInherited =
    loaded.areEndpointsGiven && (options['endpoints'] ?? options['node']) === undefined;
  const settings =
    inherited !== undefined && isInherited
      ? { ...loaded, nodes: inherited.nodes, areEndpointsGiven: inherited.areEndpointsGiven }
      : await connections.keepLocalCluster(loaded);
  const { via } = options;
  if (typeof via !== 'string') return settings;
  if (via === 'proxy') return { ...settings, proxyOnly: true };

  const services = await new Invocation(settings, cli, connections, signal, launcher).services();
  const { name, address, state, overEtcd } = await findNode(services, via);
  if (overEtcd === true)
    throw new PreconditionFailed(
      `${name} is a member of etcd; to ask it directly, use: etcdctl --endpoints ${shellQuote(address)}`,
    );
  // Without a launcher, the node may only be cut off from the proxy.
  if (launcher !== undefined && state === 'stopped')
    throw new PreconditionFailed(`${name} is stopped; try: start ${name}`);
  return { ...settings, endpoints: [address], areEndpointsGiven: true, proxyOnly: true };
}

/**
 * Throws if the launcher knows that all endpoints are proxies that do not run, and that no node can answer instead.
 * A request would wait for its whole timeout.
 */
function requireProxy({ launcher }: CommandContext, { endpoints, proxyOnly }: Settings): void {
  const services = launcher?.services().all ?? [];
  if (!proxyOnly && services.some(({ node, state }) => node !== null && state === 'running'))
    return;

  const down = services.filter(
    ({ node, address, state }) =>
      node === null && endpoints.includes(address) && state !== 'running',
  );
  const [first] = down;
  if (first === undefined || down.length < endpoints.length) return;
  const { name, state } = first;
  throw new PreconditionFailed(
    `${name} is ${state}; try: ${state === 'paused' ? 'resume' : 'start'} ${name}`,
  );
}
