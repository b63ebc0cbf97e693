/** `relevo files` lists the files of a node with their checksums. It must run on the host of that node. */
import { printableLine } from '../../../../core/text/safe-text.js';
import type { Invocation } from '../invocation.js';
import { findLeader } from '../cluster/status-client.js';
import { listDataFiles, type DataFile } from '../files/data-files.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { checkReadable } from '../files/data-directory.js';
import type { Command } from '../command.js';

const SHA256_DIGITS = 16;
const PREVIEW_COLUMNS_MIN = 20;

export const files: Command<[string]> = {
  name: 'files',
  usage: '<node>',
  summary:
    'list the files of a node with size, sha256 and first line; give its name or its data directory',
  completes: 'node',
  async run(invocation, [node]) {
    const directory = await resolveDirectory(invocation, node);
    checkReadable(directory);
    const found = await listDataFiles(directory);
    const { print } = invocation;
    if (print.format === 'json') print.json({ directory, files: found });
    else if (print.format === 'ndjson') for (const file of found) print.json(file);
    else if (print.format === 'raw')
      for (const file of found) print.line(`${file.sha256}  ${file.path}`);
    else printTable(invocation, directory, found);
    return ExitCode.ok;
  },
};

function printTable(
  { print, cli }: Invocation,
  directory: string,
  found: readonly DataFile[],
): void {
  if (print.isInteractive) print.line(directory);
  const rows = found.map(({ path, size, sha256 }) => [
    path,
    String(size),
    sha256.slice(0, SHA256_DIGITS),
  ]);
  print.table(['FILE', 'BYTES', 'SHA256'], rows);
  if (!print.isInteractive) return;
  for (const { path, firstLine } of found) {
    if (!path.endsWith('.jsonl')) continue;
    const width = Math.max(PREVIEW_COLUMNS_MIN, cli.stdout.columns - `${path}: `.length - 2);
    const text = printableLine(firstLine).slice(0, width);
    print.line(print.colors.dim(`${path}: ${text}`));
  }
}

/** Returns a path unchanged. For a node's name, its id, or `leader`, returns the directory that the node reports. */
async function resolveDirectory(invocation: Invocation, argument: string): Promise<string> {
  if (argument.includes('/') || argument.includes('\\')) return argument;
  const response = await invocation.status();
  const { nodes } = response;
  const named = nodes.find(
    ({ state }) => state?.name === argument || String(state?.nodeId) === argument,
  )?.state;
  const found = named ?? (argument === 'leader' ? findLeader(response) : null);
  if (found === null) {
    const names = nodes.flatMap(({ state }) => state?.name ?? []).join(', ');
    throw new UsageError(
      `there is no node "${argument}"; the nodes are ${names}; you can also give a directory`,
    );
  }
  return found.dataDirectory;
}
