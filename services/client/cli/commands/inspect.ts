/**
 * `relevo inspect` shows the identity, vote, log and snapshots in data directories, and finds damage and contradictions
 * between them. It only reads, so the nodes may keep running. `../inspect/` implements `--follow` and `--cluster`.
 */
import { Option } from 'commander';
import { escapeControl, escapeLines } from '../../../../core/text/safe-text.js';
import {
  compare,
  extractContent,
  KEYS,
  readState,
  type Comparison,
  type Inspection,
  type NamedInspection,
  type EntryStatus,
} from '../../../../core/storage/index.js';
import type { Invocation } from '../invocation.js';
import { streamDirectory } from '../files/disk-operations.js';
import { compareNodes } from '../inspect/compare-nodes.js';
import {
  inspectDirectory,
  describeKeysFile,
  findLocalDirectories,
  readLog,
} from '../files/data-directory.js';
import { describeEntry } from '../inspect/entry-description.js';
import { followLog } from '../inspect/follow-log.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { formatTable, type Printer } from '../output/printer.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';

const DEFAULT_ENTRY_COUNT = 10;

/** The legend for entries that are not committed yet. */
const STATUS_LEGEND: Readonly<Record<Exclude<EntryStatus, 'committed'>, string>> = {
  confirmed: 'the entry is on disk, but the log does not say yet that it is committed',
  unconfirmed: 'the entry may not be synced to disk, so a crash could lose it',
};

interface InspectOptions {
  readonly follow?: true;
  readonly cluster?: true;
  readonly json?: true;
  readonly entries: number;
  readonly snapshot?: true;
}

export const inspect: Command<[string[]], InspectOptions> = {
  name: 'inspect',
  aliases: ['log'],
  usage: '[directories...]',
  summary:
    'show the log of a data directory (default: DATA_DIR), or compare nodes; exit code 1 if one is damaged or they differ',
  options(parser) {
    parser
      .option('-f, --follow', 'show new log entries as they are written, until you press Ctrl+C')
      .addOption(
        new Option('--cluster', 'compare the keys of all nodes; works from any host').conflicts([
          'follow',
          'snapshot',
          'entries',
        ]),
      )
      .option('--json', 'print JSON')
      .option(
        '--entries <count>',
        'how many of the newest log entries to show',
        parseWholeNumber,
        DEFAULT_ENTRY_COUNT,
      )
      .addOption(
        new Option('--snapshot', 'also print the lines of the newest snapshot').conflicts([
          'follow',
          'json',
        ]),
      );
  },
  async run(invocation, [pathArguments], options) {
    const isJson = options.json === true || invocation.print.isJson;
    if (options.cluster === true) {
      if (pathArguments.length > 0)
        throw new UsageError('--cluster asks the nodes, and takes no directory');
      return compareNodes(invocation, isJson);
    }
    const paths = pathArguments.length > 0 ? pathArguments : findLocalDirectories(invocation.cli);
    if (options.follow !== true) return printDirectories(invocation, paths, options, isJson);
    const [name = '', ...others] = paths;
    if (others.length > 0) {
      throw new UsageError(`--follow takes one directory, such as: inspect --follow ${name}`);
    }
    return followLog(invocation, name, options.entries, isJson);
  },
};

async function printDirectories(
  invocation: Invocation,
  paths: readonly string[],
  options: InspectOptions,
  isJson: boolean,
): Promise<ExitCode> {
  const directories = paths.map((name) => ({
    name,
    inspection: inspectDirectory(name, options.entries),
  }));
  const comparison =
    directories.length > 1
      ? compare(directories, ({ name, inspection }) => readLog(name, inspection))
      : null;
  const { print } = invocation;
  if (isJson) {
    const json = JSON.stringify(
      { directories, comparison },
      null,
      print.format === 'ndjson' ? 0 : 2,
    );
    print.line(escapeLines(json));
  } else {
    for (const directory of directories) await printDirectory(invocation, directory, options);
    if (comparison !== null) printComparison(print, comparison);
  }
  // The verdict `refused` means that a node would refuse to start with this directory.
  const isDamaged = directories.some(({ inspection }) => inspection.verdict.code === 'refused');
  const hasDifferences = comparison !== null && comparison.differences.length > 0;
  return isDamaged || hasDifferences ? ExitCode.negative : ExitCode.ok;
}

async function printDirectory(
  invocation: Invocation,
  { name, inspection }: NamedInspection,
  options: InspectOptions,
): Promise<void> {
  const { print } = invocation;
  const { verdict } = inspection;
  print.line(`${print.colors.bold(name)}: ${verdict.message}`);
  const rows = [...identityRows(inspection), ...logRows(inspection), ...snapshotRows(inspection)];
  rows.push(['keys', `${KEYS}, ${describeKeysFile(name)}`]);
  for (const [title, text] of rows) print.line(`  ${title.padEnd(11)}${text}`);
  printEntries(print, inspection);
  if (options.snapshot !== true) return;
  const newest = inspection.snapshots.find(({ fault }) => fault === null);
  print.line(newest === undefined ? '  there is no snapshot yet' : `  lines of ${newest.path}:`);
  if (newest === undefined) return;
  const linePrinter = {
    begin: () => undefined,
    add: (line: string) => print.line(`    ${escapeControl(line)}`),
  };
  await streamDirectory(name, readState(newest.index, linePrinter), invocation.cli.stdout);
}

type Row = readonly [title: string, text: string];

function identityRows({ identity, vote }: Inspection): readonly Row[] {
  const rows: Row[] = [];
  if (identity === null) rows.push(['identity', 'none']);
  else {
    const { name, nodeId, clusterId, storeId, format } = identity;
    const node = `${name}, node ${nodeId} of cluster ${clusterId}`;
    rows.push(['identity', `${node}, store ${storeId}, format ${format}`]);
  }
  if (vote === null) return [...rows, ['vote', 'none']];
  const choice = vote.votedFor === null ? 'not voted' : `voted for ${vote.votedFor}`;
  return [...rows, ['vote', `term ${vote.term}, ${choice}`]];
}

function logRows(inspection: Inspection): readonly Row[] {
  // The log begins after the index `base`, and is synced up to `confirmed`. `bad` is its first invalid line.
  const { base, last, committed, confirmed, segments, bad } = inspection;
  const rows: Row[] = [
    [
      'log',
      last === base
        ? `no entries after ${base}`
        : `entries ${base + 1} to ${last}; committed to ${committed}, synced to ${confirmed}`,
    ],
    ...segments.map((file): Row => ['', `${file.path}, ${file.size} bytes, crc ${file.checksum}`]),
  ];
  if (bad === null) return rows;
  const damage = bad.isDamage ? ' (damage)' : '';
  return [...rows, ['bad line', `${bad.path}, line ${bad.line}: ${bad.why}${damage}`]];
}

function snapshotRows({ snapshots }: Inspection): readonly Row[] {
  return snapshots.map(({ path, index, size, checksum, fault }): Row => {
    const state = fault === null ? `state after entry ${index}` : `damaged: ${fault}`;
    return ['snapshot', `${path}, ${size} bytes, crc ${checksum}, ${state}`];
  });
}

function printEntries(print: Printer, { entries }: Inspection): void {
  if (entries.length === 0) return;
  const rows = entries.map(({ index, term, status, text }) => {
    return [String(index), String(term), status, describeEntry(extractContent(text))];
  });
  for (const line of formatTable(['INDEX', 'TERM', 'STATE', 'ENTRY'], rows)) {
    print.line(`  ${line}`);
  }
  for (const status of ['confirmed', 'unconfirmed'] as const) {
    if (entries.some((entry) => entry.status === status)) {
      print.line(`  ${print.colors.dim(`${status}: ${STATUS_LEGEND[status]}`)}`);
    }
  }
}

function printComparison(print: Printer, { positions, differences }: Comparison): void {
  const rows = positions.map(({ name, last, committed, snapshot }) => {
    return [name, String(last), String(committed), String(snapshot)];
  });
  print.aligned(['DIRECTORY', 'LAST', 'COMMITTED', 'SNAPSHOT'], rows);
  if (differences.length === 0) print.line('the directories do not contradict each other');
  for (const { message, values } of differences) {
    print.line(`${print.colors.red('differs')}: ${message}`);
    for (const { name, value } of values) print.line(`  ${name}: ${value}`);
  }
}
