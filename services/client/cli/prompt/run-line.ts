/**
 * Runs one line of the prompt, or of a script on standard input. The line is parsed like the arguments of `relevo`,
 * with the settings of the prompt as its defaults.
 */
import { isDeepStrictEqual } from 'node:util';
import { toTlsProfile } from '#library/tls.js';
import { printable } from '#core/text/safe-text.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { runCommand, type CommandContext } from '../run-command.js';
import type { Settings } from '../settings.js';
import { splitWords } from './shell-words.js';
import { findCommand } from '../command.js';
import { formatFirstSteps, formatPromptOverview } from '../overview.js';
import type { CliEnvironment } from '../environment.js';

export interface LineContext extends Omit<CommandContext, 'summary' | 'format'> {
  /** The defaults for the options of the line. */
  readonly settings: Settings;
  /**
   * The function with which a command asks the user. The prompt supplies it, because the prompt owns the terminal. A
   * script asks no questions.
   */
  readonly ask?: CliEnvironment['ask'];
  readonly onLogin?: CliEnvironment['onLogin'];
}

const SUMMARY =
  'Type one command per line. JSON such as {"a": 1} needs no quotes. Put quotes around a value with spaces. ' +
  'To leave, type exit or press Ctrl+D.';

/** Returns the exit code of the line. Errors are printed and not thrown. */
export async function runLine(line: string, context: LineContext): Promise<ExitCode> {
  const { settings, commands, ask, onLogin } = context;
  const cli = { ...createLineEnvironment(context.cli, settings), ask, onLogin };
  try {
    const words = splitWords(line);
    const [first] = words;
    if (first === undefined || first.startsWith('#')) return ExitCode.ok;
    // A line pasted from a shell works too.
    const args = first === 'relevo' ? words.slice(1) : [...words];
    // Users of Redis and SQL type SET.
    const name = args[0]?.toLowerCase() ?? '';
    if (findCommand(commands, name) !== undefined) args[0] = name;
    const isHelp = ['help', 'h', '?', '--help', '-h'].includes(name);
    const topic = args.slice(1).join(' ');
    if (isHelp && (topic === '' || topic === 'more')) {
      cli.stdout.write(topic === '' ? formatFirstSteps() : formatPromptOverview());
      return ExitCode.ok;
    }
    return await runCommand(args, { ...context, cli, summary: SUMMARY, format: settings.format });
  } catch (error) {
    if (error instanceof UsageError) {
      cli.stderr.write(`${error.message}\n`);
      return ExitCode.usage;
    }
    // A bug must not end the prompt: under `npm start`, that would also stop the local cluster.
    const trace = error instanceof Error ? (error.stack ?? error.message) : String(error);
    cli.stderr.write(`relevo: ${printable(trace)}\n`);
    return ExitCode.usage;
  }
}

/**
 * Passes the settings of the prompt to a line as environment variables, so that the line's flags override these
 * settings.
 */
function createLineEnvironment(cli: CliEnvironment, settings: Settings): CliEnvironment {
  const { endpoints, timeoutMs, consistency, tlsDirectory, plaintext, user } = settings;
  // If the TLS files follow from TLS_DIR, their variables stay empty, so that a line can name another directory.
  const hasExplicitFiles =
    tlsDirectory === null ||
    !isDeepStrictEqual(settings.tls, toTlsProfile({ directory: tlsDirectory }));
  const files = hasExplicitFiles ? settings.tls?.files : undefined;
  // These fields are set only for a cluster that `npm start` has started in this directory. Each line looks up its
  // endpoints again, because they may have changed.
  const usesLocalCluster = settings.clusterId !== null || settings.unreachableReason !== null;
  return {
    ...cli,
    now: () => cli.now(),
    environment: {
      ...cli.environment,
      ...(!usesLocalCluster && { RELEVO_ENDPOINTS: endpoints.join(',') }),
      // Some commands behave differently if the user has chosen a timeout.
      ...(settings.isTimeoutGiven && { RELEVO_TIMEOUT: `${timeoutMs}ms` }),
      RELEVO_CONSISTENCY: consistency,
      RELEVO_PROXY_ONLY: String(settings.proxyOnly),
      ...(user !== null && { RELEVO_USER: `${user.name}:${user.password}` }),
      TLS_DIR: '',
      RELEVO_TLS_DIR: tlsDirectory ?? '',
      RELEVO_CACERT: files?.authority ?? '',
      RELEVO_CERT: files?.certificate ?? '',
      RELEVO_KEY: files?.key ?? '',
      RELEVO_PLAINTEXT: plaintext,
    },
    openInput: () => {
      throw new UsageError('- cannot be used here, because standard input contains the commands');
    },
  };
}
