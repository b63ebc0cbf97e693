/** `relevo cat` prints the data files of a node, which are text. It must run on the host of that node. */
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { SNAPSHOTS, KEYS, LOG } from '#core/storage/index.js';
import type { Command } from '../command.js';
import { ExitCode, PreconditionFailed } from '../exit-code.js';
import { findDirectories } from '../files/node-directories.js';
import type { Invocation } from '../invocation.js';

export const cat: Command<[string?, string?]> = {
  name: 'cat',
  usage: '[node] [file]',
  summary: `print a data file (default: ${KEYS} of all nodes on this host): cat bob, cat bob vote.json, cat bob log, or cat PATH`,
  completes: 'node',
  async run(invocation, [first = KEYS, second]) {
    for (const path of await findPaths(invocation, first, second)) {
      const regular = listRegularFiles(path);
      if (regular.length === 0) invocation.print.note(`${path} has no files`);
      for (const file of regular) await printFile(invocation, file);
    }
    return invocation.signal.aborted ? ExitCode.interrupted : ExitCode.ok;
  },
};

/** Accepts `NODE`, `NODE FILE`, `NODE/FILE`, a `FILE` of all nodes, and any other path. */
async function findPaths(
  invocation: Invocation,
  first: string,
  second: string | undefined,
): Promise<readonly string[]> {
  const inNodes = async (words: readonly string[], file: string): Promise<readonly string[]> =>
    (await findDirectories(invocation, words)).map((directory) => join(directory, file));
  if (second !== undefined) return inNodes([first], second);
  if ([KEYS, LOG, SNAPSHOTS].includes(first)) return inNodes([], first);
  const startsLikePath = /^[./\\]/.test(first);
  const hasDotOrSlash = /[./\\]/.test(first);
  if (startsLikePath || (hasDotOrSlash && existsSync(first))) return [first];
  const [head = '', ...rest] = first.split(/[/\\]/);
  const isInEachNode = head === LOG || head === SNAPSHOTS || /\.(?:json|txt)$/.test(head);
  return isInEachNode ? inNodes([], first) : inNodes([head], rest.join('/') || KEYS);
}

function listRegularFiles(path: string): readonly string[] {
  try {
    const files = statSync(path).isDirectory()
      ? readdirSync(path).map((name) => join(path, name))
      : [path];
    return files.sort().filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT')
      throw new PreconditionFailed(`${path} does not exist; see: files`);
    throw new PreconditionFailed(`cannot read ${path}: ${(error as Error).message}`);
  }
}

async function printFile({ print, cli, signal }: Invocation, file: string): Promise<void> {
  print.line(print.colors.bold(`${file}:`));
  const input = createReadStream(file);
  try {
    for await (const line of createInterface({ input })) {
      if (signal.aborted) return;
      print.line(line);
      await cli.stdout.flush?.();
    }
  } catch (error) {
    throw new PreconditionFailed(`cannot read ${file}: ${(error as Error).message}`);
  } finally {
    input.destroy();
  }
}
