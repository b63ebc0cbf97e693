/** Turns the error of a command into a message, advice on a safe retry, and an exit code. */
import { isAnswerMissing } from '#core/api/errors.js';
import { CommanderError } from 'commander';
import { printable } from '#core/text/safe-text.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { RelevoError } from '#library/index.js';
import { findCommand, type Command } from './command.js';
import type { CliEnvironment } from './environment.js';
import {
  ExitCode,
  exitCodeForError,
  Interrupted,
  PreconditionFailed,
  UsageError,
} from './exit-code.js';
import { withLoginAdvice } from './login.js';
import { mayHavePassword } from './prompt/shell-words.js';

interface ReportContext {
  readonly cli: CliEnvironment;
  readonly commands: readonly Command[];
  /** This signal is aborted at Ctrl+C. */
  readonly signal: AbortSignal;
}

/** Prints an expected error, and returns its exit code. Any other error is a bug, and is thrown again. */
export function reportError(
  error: unknown,
  words: readonly string[],
  { cli, signal, commands }: ReportContext,
): ExitCode {
  // Commander has already printed the error. Help and version also end here, with exit code 0.
  if (error instanceof CommanderError) return error.exitCode === 0 ? ExitCode.ok : ExitCode.usage;
  if (error instanceof Interrupted) return ExitCode.interrupted;
  const exit = exitCodeForError(error);
  if (exit === null || !(error instanceof Error)) throw error;

  const cancelled = signal.aborted && error instanceof RelevoError;
  // After Ctrl+C, the user needs a message only if a write may have happened.
  if (!cancelled || exit === ExitCode.unknown) {
    cli.stderr.write(`relevo: ${printable(withLoginAdvice(error.message, cli))}\n`);
    if (error instanceof RelevoError)
      cli.stderr.write(formatRetryAdvice(error, words, cli.command));
    else if (error instanceof UsageError && !(error instanceof PreconditionFailed))
      cli.stderr.write(`${formatHelpHint(words, commands)}\n`);
  }
  return cancelled ? ExitCode.interrupted : exit;
}

function formatHelpHint(words: readonly string[], commands: readonly Command[]): string {
  const command = words.find((word) => findCommand(commands, word) !== undefined);
  return `(see: help ${command ?? 'COMMAND'})`;
}

/**
 * Says whether the user can retry. For an unknown outcome, it returns a command that repeats the write under its
 * request id, so that the write happens at most once.
 */
function formatRetryAdvice(
  { code, outcome, requestId }: RelevoError,
  words: readonly string[],
  command: string,
): string {
  const isRetry = withoutRequestId(words).length < words.length;
  if (outcome === 'not-done' && isRetry)
    return 'This retry was not sent. Run the same command again, with its request id.\n';
  if (outcome === 'not-done') return 'Nothing was changed. You can run the same command again.\n';

  if (outcome !== 'unknown' || requestId === undefined) return '';
  if (code === 'session-expired' || isAnswerMissing(code)) {
    const why = isAnswerMissing(code) ? 'Its answer is not available' : 'Its session has expired';
    return (
      `It is unknown whether the write (request id ${requestId}) was carried out. ${why}, so it ` +
      'cannot be repeated safely.\nRead the key first, and write again only if the write is missing.\n'
    );
  }

  const retryArguments = ['--request-id', requestId, ...withoutRequestId(words)]
    .map(shellQuote)
    .join(' ');
  const stdinNote = words.includes('-') ? ' (with the same standard input)' : '';
  // The command is not printed if it may hold a password, or if escaping it for the terminal would change its data.
  const instruction =
    mayHavePassword(words.join(' ')) || printable(retryArguments) !== retryArguments
      ? `Run the same command with --request-id ${requestId}${stdinNote}, so that it happens only once.`
      : `This command repeats it safely, so that it happens only once${stdinNote}:\n  ${command} ${retryArguments}`;
  return `It is unknown whether the write was carried out. Request id: ${requestId}\n${instruction}\n`;
}

/** Removes the option `--request-id`. After `--`, the same words are keys or values, and must stay. */
function withoutRequestId(words: readonly string[]): readonly string[] {
  const optionsEnd = words.includes('--') ? words.indexOf('--') : words.length;
  const isRequestId = (word: string, at: number): boolean =>
    word === '--request-id' || words[at - 1] === '--request-id' || word.startsWith('--request-id=');
  return words.filter((word, at) => at >= optionsEnd || !isRequestId(word, at));
}
