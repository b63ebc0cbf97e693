/** The commands that show the data files and the logs of the processes. They also work for a process that has ended. */
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { KEYS } from '../../../core/storage/index.js';
import {
  ExitCode,
  PreconditionFailed,
  parseWholeNumber,
  type Command,
  type Invocation,
} from '../../../services/client/cli/index.js';
import type { Cluster } from '../cluster.js';
import { formatSentence } from '../../../runtime/telemetry/log-line.js';
import { LogReader, type LogLine } from '../log-reader.js';
import { poll } from '../until.js';
import { shortPath } from '../banner.js';
import { print } from './output.js';
import { findNodes, findProcesses, listNodeWords, listProcesses } from './targets.js';

const LOG_LINES = 15;

/** Returns the data directories of the nodes that the words mean (default: all). A word with a slash is a path already. */
export async function findDirectories(
  cluster: Cluster,
  words: readonly string[],
): Promise<readonly string[]> {
  const paths = words.filter((word) => /[/\\]/.test(word));
  const names = words.length > 0 ? words.filter((word) => !paths.includes(word)) : ['all'];
  const nodes = names.length > 0 ? await findNodes(cluster, names) : [];
  return [...nodes.map(({ dataDirectory }) => shortPath(dataDirectory)), ...paths];
}

export function catCommand(cluster: Cluster): Command<[string?, string?]> {
  return {
    name: 'cat',
    aliases: ['less', 'more'],
    usage: '[node] [file]',
    summary: `print a data file (default: ${KEYS} of all nodes): cat bob, cat bob vote.json, cat bob log, or cat PATH`,
    example: ['cat bob', 'print the file with the keys of bob'],
    completes: 'node',
    nodes: () => listNodeWords(cluster),
    async run(invocation, [first = 'all', second]) {
      for (const path of await findPaths(cluster, first, second)) {
        if (!existsSync(path)) throw new PreconditionFailed(`${path} does not exist; see: files`);
        const regular = listRegularFiles(path);
        if (regular.length === 0) print(invocation, `${path} has no files`);
        for (const file of regular) await printFile(invocation, file);
      }
      return invocation.signal.aborted ? ExitCode.interrupted : ExitCode.ok;
    },
  };
}

function listRegularFiles(path: string): readonly string[] {
  try {
    const files = statSync(path).isDirectory()
      ? readdirSync(path).map((name) => join(path, name))
      : [path];
    return files.sort().filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile());
  } catch (error) {
    throw new PreconditionFailed(`cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Accepts `NODE`, `NODE FILE`, `NODE/FILE`, a `FILE` of all nodes, and any other path. */
async function findPaths(
  cluster: Cluster,
  first: string,
  second: string | undefined,
): Promise<readonly string[]> {
  const inNodes = async (word: string, file: string): Promise<readonly string[]> =>
    (await findDirectories(cluster, [word])).map((directory) => join(directory, file));
  if (second !== undefined) return inNodes(first, second);
  const inAll = (await inNodes('all', first)).filter((path) => existsSync(path));
  if (inAll.length > 0) return inAll;
  if (!/[./\\]/.test(first)) return inNodes(first, KEYS);
  const inCluster = join(cluster.dataDirectory, first);
  return [existsSync(inCluster) ? inCluster : first];
}

async function printFile({ print: printer, cli, signal }: Invocation, file: string): Promise<void> {
  printer.line(printer.colors.bold(`${file}:`));
  const input = createReadStream(file);
  try {
    for await (const line of createInterface({ input })) {
      if (signal.aborted) return;
      printer.line(line);
      await cli.stdout.flush?.();
    }
  } catch (error) {
    throw new PreconditionFailed(`cannot read ${file}: ${(error as Error).message}`);
  } finally {
    input.destroy();
  }
}

export function logsCommand(
  cluster: Cluster,
): Command<[string[]], { lines: number; follow?: true }> {
  return {
    name: 'logs',
    aliases: ['tail', 'events'],
    usage: '[names...]',
    summary: "show what the processes have reported, such as votes; for Raft's log, use inspect",
    example: ['logs', 'show what the processes have reported, such as votes'],
    completes: 'node',
    nodes: () => [...listNodeWords(cluster), ...cluster.proxies.map(({ name }) => name)],
    options(parser) {
      parser
        .option(
          '-n, --lines <count>',
          'how many of the newest lines to show',
          parseWholeNumber,
          LOG_LINES,
        )
        .option('-f, --follow', 'show new lines, until you press Ctrl+C');
    },
    async run(invocation, [words], { lines: count, follow }) {
      const processes =
        words.length > 0 ? await findProcesses(cluster, words) : listProcesses(cluster);
      const readers = processes.map(({ name, settings }) => ({
        name,
        reader: new LogReader(settings.logFile, 0),
      }));
      const printNew = (limit: number): void => {
        const lines = readers
          .flatMap(({ name, reader }) => reader.lines().map((line) => ({ name, line })))
          .sort((a, b) => a.line.timeMs - b.line.timeMs);
        for (const { name, line } of lines.slice(Math.max(0, lines.length - limit)))
          print(invocation, formatLogLine(name, line));
      };
      printNew(count);
      if (follow !== true) return ExitCode.ok;
      await poll(Infinity, () => {
        printNew(Infinity);
        return invocation.signal.aborted || null;
      });
      return ExitCode.interrupted;
    },
  };
}

function formatLogLine(name: string, { timeMs, event, fields }: LogLine): string {
  const time = new Date(timeMs).toISOString();
  return formatSentence({ time, level: String(fields['level']), node: name, event, fields });
}
