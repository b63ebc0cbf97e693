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
import {
  dieOfSignalAtExit,
  exitProcess,
  handleHangup,
  onSignals,
  TERMINATED_STATUS,
} from '#runtime/lifecycle/signals.js';

/** It is enough to release a lock and to close the connections. */
const CLEANUP_MS_MAX = 5_000;

/**
 * Runs `relevo` and exits. The first Ctrl+C cancels the command, and a second Ctrl+C ends the process at once. SIGTERM
 * cancels it too, but nobody repeats that signal. So it ends the process soon, unless the command listens for it.
 */
export async function runProgram(): Promise<void> {
  const interrupt = new AbortController();
  let interruptedStatus: number = ExitCode.interrupted;
  onSignals(['SIGINT'], () => {
    if (interrupt.signal.aborted) exitProcess(ExitCode.interrupted);
    interrupt.abort();
  });
  process.on('SIGTERM', () => {
    if (!interrupt.signal.aborted) interruptedStatus = TERMINATED_STATUS;
    interrupt.abort();
    if (process.listenerCount('SIGTERM') > 1) return;
    dieOfSignalAtExit('SIGTERM');
    setTimeout(exitProcess, CLEANUP_MS_MAX, TERMINATED_STATUS);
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
    const exit = await runCli(process.argv.slice(2), cli, terminal, interrupt.signal);
    await cli.exit(exit === ExitCode.interrupted ? (interruptedStatus as ExitCode) : exit);
  } catch (error) {
    const exit = exitCodeForError(error);
    if (exit === null) throw error;
    cli.stderr.write(`relevo: ${printable((error as Error).message)}\n`);
    await cli.exit(exit);
  }
}
