/** `relevo inspect --follow` polls the log files of a node, and prints new entries, like `tail -f`. */
import { LogTail, type LogEvent } from '#core/storage/index.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import {
  checkReadable,
  explainReadError,
  inspectDirectory,
  readOrRefuse,
} from '../files/data-directory.js';
import { streamDirectory } from '../files/disk-operations.js';
import { describeEntry, isClientWrite } from './entry-description.js';
import { MemberNames } from './member-names.js';

const POLL_MS = 100;

/**
 * Prints the `count` newest writes, and then each new write until Ctrl+C. With `all` or JSON, the other entries are
 * printed too.
 */
export async function followLog(
  { print, signal, cli }: Invocation,
  directory: string,
  { entries: count, all }: { readonly entries: number; readonly all?: true },
  isJson: boolean,
): Promise<ExitCode> {
  checkReadable(directory);
  const tail = new LogTail();
  const showsAll = all === true || isJson;
  const names = new MemberNames();
  if (showsAll) inspectDirectory(directory, /* entriesMax */ 0, names);
  const isShown = (event: LogEvent): boolean =>
    showsAll || event.type !== 'entry' || isClientWrite(event.content);
  const show = (event: LogEvent): void => {
    if (event.type === 'entry') names.addCommand(event.content);
    if (isShown(event)) print.line(isJson ? formatJson(event, names) : formatText(event, names));
  };
  const earlier: LogEvent[] = [];
  const keepNewest = (): void => void earlier.splice(0, earlier.length - count);
  const collect = (event: LogEvent): void => {
    if (isShown(event)) earlier.push(event);
    // Trimming moves the whole list, so it happens only once for `count` events.
    if (earlier.length > 2 * count) keepNewest();
  };
  readOrRefuse(directory, tail.read(collect));
  keepNewest();
  if (!isJson) print.line(print.colors.dim(formatRow('INDEX', 'TERM', 'ENTRY')));
  // `splice` empties the list, to free the memory.
  for (const event of earlier.splice(0)) show(event);
  for (;;) {
    await sleepUnlessAborted(POLL_MS, signal);
    if (signal.aborted) return ExitCode.interrupted;
    await streamDirectory(directory, tail.read(show), cli.stdout).catch((error: unknown) => {
      throw explainReadError(directory, error);
    });
  }
}

const formatRow = (index: string, term: string, description: string): string =>
  `${index.padEnd(7)}  ${term.padEnd(4)}  ${description}`;

function formatText(event: LogEvent, { nameOf }: MemberNames): string {
  switch (event.type) {
    case 'entry':
      return formatRow(
        String(event.index),
        String(event.term),
        describeEntry(event.content, nameOf),
      );
    case 'replaced':
      return `(the entries from ${event.from} on were not committed; those of a new leader replace them)`;
    case 'skipped':
      return `(entries ${event.from} to ${event.to} are not in this log; a snapshot has their result)`;
  }
}

function formatJson(event: LogEvent, { nameOf }: MemberNames): string {
  if (event.type !== 'entry') return JSON.stringify(event);
  const { type, index, term, content } = event;
  return JSON.stringify({ type, index, term, words: describeEntry(content, nameOf) });
}
