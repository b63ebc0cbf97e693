/** Prints the reports of the launcher's actions. */
import type { Invocation } from '#services/client/cli/index.js';
import { wrapLines } from '../wrap.js';

/** When to show a note while a command waits. Even a failover from a paused leader is usually faster. */
const NOTE_MS = 2_500;
const CLEAR_LINE = '\r\x1b[K';

/** On a terminal, this breaks lines between words, and replaces the status line of a running `probe`. */
export function print({ print: printer, cli }: Invocation, text: string): void {
  if (printer.isInteractive) cli.stdout.write(CLEAR_LINE);
  const lines = printer.isInteractive ? wrapLines(text, cli.stdout.columns) : text.split('\n');
  for (const line of lines) printer.line(line);
}

/** Shows a note if the work takes long, so that the user knows why. */
export async function showNoteIfSlow<Result>(
  invocation: Invocation,
  text: string,
  work: Promise<Result>,
): Promise<Result> {
  const timer = setTimeout(() => {
    if (invocation.print.isInteractive)
      print(invocation, `${text} (press Ctrl+C to stop waiting) ...`);
  }, NOTE_MS);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}
