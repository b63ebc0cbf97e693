/**
 * Chooses the mode of `relevo`. With a command it runs that command. Without a command it opens the prompt on a
 * terminal, and otherwise runs standard input as a script.
 */
import { Command as Parser, CommanderError } from 'commander';
import { decodeText } from '#runtime/text/encoding.js';
import { loadCommands } from './commands/index.js';
import { Connections } from './connections.js';
import { ExitCode, Interrupted } from './exit-code.js';
import { readInput, SIZE_LIMITS } from './input-limits.js';
import { withPassword } from './login.js';
import { refuseUnusedOptions } from './option-scopes.js';
import { runCommand } from './run-command.js';
import { addGlobalOptions, loadSettings, type Options, type Settings } from './settings.js';
import type { Command } from './command.js';
import type { CliEnvironment } from './environment.js';

const SUMMARY = 'The client of a Relevo cluster. Without a command, it opens a prompt.';

export interface Terminal {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream;
  readonly isInteractive: boolean;
  readonly historyFile: string;
}

/** Returns the exit code. `argv` has the arguments without the name of the program. `signal` is aborted at Ctrl+C. */
export async function runCli(
  argv: readonly string[],
  cli: CliEnvironment,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<ExitCode> {
  // `relevo 6787` is short for `relevo --node 6787`. npm passes such a word on without a `--`.
  const words = /^\d+$/.test(argv[0] ?? '') ? ['--node', ...argv] : argv;
  const { options, command } = parseGlobalOptions(words);
  const commands = await loadCommands(command);
  if (options !== undefined) {
    let settings: Settings;
    try {
      settings = loadSettings(await withPassword(options, cli, signal), cli);
    } catch (error) {
      if (error instanceof Interrupted) return ExitCode.interrupted;
      throw error;
    }
    if (!terminal.isInteractive) return runScript(settings, commands, cli, signal);
    const { Prompt } = await import('./prompt/prompt.js');
    const prompt = new Prompt({ ...terminal, cli, settings, commands });
    signal.addEventListener('abort', () => prompt.close());
    const exit = await prompt.run();
    return signal.aborted ? ExitCode.interrupted : exit;
  }
  const connections = new Connections(cli);
  const context = { cli, connections, commands, signal, summary: SUMMARY };
  return closeIfSafe(await runCommand(words, context), connections);
}

/**
 * Returns the options if there is nothing else, or else the word in the place of the command. It returns neither for
 * a syntax error, which `runCommand` will report.
 */
function parseGlobalOptions(words: readonly string[]): { options?: Options; command?: string } {
  const program = addGlobalOptions(new Parser())
    .helpOption(false)
    .helpCommand(false)
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .allowUnknownOption()
    .allowExcessArguments(true);
  try {
    program.parse([...words], { from: 'user' });
    const [command] = program.args;
    if (command !== undefined) return { command };
    refuseUnusedOptions(program.opts());
    return { options: program.opts() };
  } catch (error) {
    if (error instanceof CommanderError) return {};
    throw error;
  }
}

/** Runs all lines. Returns `unknown` if any write had an unknown outcome, or else the code of the last failure. */
async function runScript(
  settings: Settings,
  commands: readonly Command[],
  cli: CliEnvironment,
  signal: AbortSignal,
): Promise<ExitCode> {
  const { runLine } = await import('./prompt/run-line.js');
  const connections = new Connections(cli);
  const text = decodeText(await readInput(cli.openInput(), SIZE_LIMITS.commands));
  let exit: ExitCode = ExitCode.ok;
  for (const line of text.split(/\r?\n/)) {
    if (signal.aborted) return closeIfSafe(ExitCode.interrupted, connections);
    const lineExit = await runLine(line, { cli, settings, commands, connections, signal });
    if (lineExit !== ExitCode.ok && exit !== ExitCode.unknown) exit = lineExit;
  }
  return closeIfSafe(exit, connections);
}

/**
 * Closes the sessions, so that they do not have to expire, and returns `exit`. The sessions stay open if the outcome of
 * a write may be unknown, because a write can be retried safely only while its session lives.
 */
async function closeIfSafe(exit: ExitCode, connections: Connections): Promise<ExitCode> {
  if (exit !== ExitCode.unknown && exit !== ExitCode.interrupted) await connections.close();
  return exit;
}
