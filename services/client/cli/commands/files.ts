/** `relevo files` lists the files of a node with their checksums. It must run on the host of that node. */
import { resolve } from 'node:path';
import { printableLine } from '#core/text/safe-text.js';
import type { Invocation } from '../invocation.js';
import { findDirectories } from '../files/node-directories.js';
import { listDataFiles, type DataFile } from '../files/data-files.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { checkReadable } from '../files/data-directory.js';
import type { Command } from '../command.js';

const SHOWN_SHA256_DIGITS = 16;
const RIGHT_MARGIN = 2;
const PREVIEW_COLUMNS_MIN = 20;

export const files: Command<[string[]]> = {
  name: 'files',
  usage: '[names...]',
  summary:
    'list the files of nodes (default: all on this host) with size, sha256 and first line; give names or data directories',
  completes: 'node',
  async run(invocation, [words]) {
    const directories = await findDirectories(invocation, words);
    const { format, isJson } = invocation.print;
    if (directories.length > 1 && isJson)
      throw new UsageError(
        `-o ${format} lists the files of one node; give its name or its directory`,
      );
    for (const directory of directories) await printFiles(invocation, resolve(directory));
    return ExitCode.ok;
  },
};

async function printFiles(invocation: Invocation, directory: string): Promise<void> {
  checkReadable(directory);
  const found = await listDataFiles(directory);
  const { print } = invocation;
  if (print.format === 'json') print.json({ directory, files: found });
  else if (print.format === 'ndjson') for (const file of found) print.json(file);
  else if (print.format === 'raw')
    for (const file of found) print.line(`${file.sha256}  ${file.path}`);
  else printTable(invocation, directory, found);
}

function printTable(
  { print, cli }: Invocation,
  directory: string,
  found: readonly DataFile[],
): void {
  if (print.isInteractive) print.line(directory);
  const rows = found.map(({ path, size, sha256 }) => [
    path,
    String(size),
    sha256.slice(0, SHOWN_SHA256_DIGITS),
  ]);
  print.table(['FILE', 'BYTES', 'SHA256'], rows);
  if (!print.isInteractive) return;
  for (const { path, firstLine } of found) {
    if (!path.endsWith('.jsonl')) continue;
    const freeColumns = cli.stdout.columns - `${path}: `.length - RIGHT_MARGIN;
    const text = printableLine(firstLine).slice(0, Math.max(PREVIEW_COLUMNS_MIN, freeColumns));
    print.line(print.colors.dim(`${path}: ${text}`));
  }
}
