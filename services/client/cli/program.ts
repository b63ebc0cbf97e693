/**
 * Connects the command line to the real process: its arguments, signals, streams and exit code. `start.ts`
 * loads this file.
 */
import process from 'node:process';
import { printable } from '#core/text/safe-text.js';
import { ExitCode, exitCodeForError } from './exit-code.js';
import { homeHistoryFile, terminalEnvironment } from './terminal.js';
import { runCli } from './run-cli.js';
import { invocationDirectory, misspeltVariables } from '#runtime/config/index.js';
import { handleHangup, onSignals } from '#runtime/lifecycle/signals.js';

/** Runs `relevo` and exits. The first Ctrl+C cancels the command, and a second Ctrl+C ends the process at once. */
export async function runProgram(): Promise<void> {
  const interrupt = new AbortController();
  onSignals(['SIGINT'], () => {
    if (interrupt.signal.aborted) process.exit(ExitCode.interrupted);
    interrupt.abort();
  });
  const cli = terminalEnvironment();
  handleHangup(cli.stdout.isTerminal || cli.stderr.isTerminal);
  for (const remark of misspeltVariables(process.env)) cli.stderr.write(`relevo: ${remark}\n`);
  // Relative paths begin in the user's directory, but npm runs this program in another directory.
  process.chdir(invocationDirectory(process.env, process.cwd()));
  const terminal = {
    input: process.stdin,
    output: process.stdout,
    isInteractive: process.stdin.isTTY && process.stdout.isTTY,
    historyFile: homeHistoryFile(process.env),
  };
  try {
    await cli.exit(await runCli(process.argv.slice(2), cli, terminal, interrupt.signal));
  } catch (error) {
    const exit = exitCodeForError(error);
    if (exit === null) throw error;
    cli.stderr.write(`relevo: ${printable((error as Error).message)}\n`);
    await cli.exit(exit);
  }
}
