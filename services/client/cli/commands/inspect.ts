/**
 * `relevo inspect` shows the writes, vote, log and snapshots in data directories, and finds damage and contradictions
 * between them. It only reads, so the nodes may keep running. `../inspect/` implements `--follow` and `--cluster`.
 */
import { Option } from 'commander';
import { escapeControl, escapeLines } from '#core/text/safe-text.js';
import {
  compare,
  extractContent,
  KEYS,
  readState,
  type Comparison,
  type Inspection,
  type NamedInspection,
  type EntryStatus,
  type InspectedEntry,
} from '#core/storage/index.js';
import type { Invocation } from '../invocation.js';
import { streamDirectory } from '../files/disk-operations.js';
import { compareNodes } from '../inspect/compare-nodes.js';
import { inspectDirectory, describeKeysFile, readLog } from '../files/data-directory.js';
import { findDirectories } from '../files/node-directories.js';
import { MemberNames } from '../inspect/member-names.js';
import { describeEntry, isClientWrite } from '../inspect/entry-description.js';
import { followLog } from '../inspect/follow-log.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { formatTable, type Printer } from '../output/printer.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';

const TITLE_COLUMNS = 11;
const DEFAULT_ENTRY_COUNT = 10;

const STATUS_LABELS: Readonly<Record<EntryStatus, string>> = {
  committed: 'committed',
  synced: 'uncommitted',
  written: 'uncommitted, unsynced',
};

interface Directory extends NamedInspection {
  readonly names: MemberNames;
}

interface InspectOptions {
  readonly all?: true;
  readonly follow?: true;
  readonly cluster?: true;
  readonly json?: true;
  readonly entries: number;
  readonly snapshot?: true;
}

export const inspect: Command<[string[]], InspectOptions> = {
  name: 'inspect',
  usage: '[names...]',
  completes: 'node',
  summary:
    'show and compare the Raft logs of nodes (default: all on this host) or of data directories; exit code 1 if one is damaged or they differ',
  options(parser) {
    parser
      .option('-a, --all', 'show all kinds of entries, and not only the writes of clients')
      .option('-f, --follow', 'show new log entries as they are written, until you press Ctrl+C')
      .addOption(
        new Option('--cluster', 'compare the keys of all nodes; works from any host').conflicts([
          'follow',
          'snapshot',
          'entries',
          'all',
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
  async run(invocation, [words], options) {
    const isJson = options.json === true || invocation.print.isJson;
    if (options.cluster === true) {
      if (words.length > 0)
        throw new UsageError('--cluster asks the nodes, and takes no directory or name');
      return compareNodes(invocation, isJson);
    }
    const paths = await findDirectories(invocation, words);
    if (options.follow !== true) return printDirectories(invocation, paths, options, isJson);
    const [name = '', ...others] = paths;
    if (others.length > 0) {
      throw new UsageError(`--follow takes one node, such as: inspect --follow ${name}`);
    }
    return followLog(invocation, name, options, isJson);
  },
};

async function printDirectories(
  invocation: Invocation,
  paths: readonly string[],
  options: InspectOptions,
  isJson: boolean,
): Promise<ExitCode> {
  const directories = paths.map((name): Directory => {
    const names = new MemberNames();
    const inspection = inspectDirectory(name, options.entries, names);
    if (inspection.identity) names.set(inspection.identity.nodeId, inspection.identity.name);
    return { name, inspection, names };
  });
  const comparison =
    directories.length > 1
      ? compare(directories, ({ name, inspection }) => readLog(name, inspection))
      : null;
  const { print } = invocation;
  if (isJson) {
    const inspections = directories.map(({ name, inspection }) => ({ name, inspection }));
    const indent = print.format === 'ndjson' ? 0 : 2;
    print.line(escapeLines(JSON.stringify({ directories: inspections, comparison }, null, indent)));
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
  directory: Directory,
  options: InspectOptions,
): Promise<void> {
  const { print } = invocation;
  const { name, inspection } = directory;
  const { verdict } = inspection;
  print.line(`${print.colors.bold(name)}: ${verdict.message}`);
  printEntries(print, directory, options);
  const rows = [voteRow(directory), ...logRows(inspection), ...snapshotRows(inspection)];
  rows.push(['keys', `${KEYS}, ${describeKeysFile(name)}`], identityRow(inspection));
  for (const [title, text] of rows) print.line(`  ${title.padEnd(TITLE_COLUMNS)}${text}`);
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

function identityRow({ identity }: Inspection): Row {
  if (identity === null) return ['identity', 'none'];
  const { name, nodeId, clusterId, storeId, format } = identity;
  return [
    'identity',
    `${name}, node ${nodeId} of cluster ${clusterId}, store ${storeId}, format ${format}`,
  ];
}

function voteRow({ inspection: { vote }, names }: Directory): Row {
  if (vote === null) return ['vote', 'none'];
  const choice = vote.votedFor === null ? 'not voted' : `voted for ${names.nameOf(vote.votedFor)}`;
  return ['vote', `current term ${vote.term}, ${choice}`];
}

function logRows(inspection: Inspection): readonly Row[] {
  // The log begins after the index `base`. `bad` is its first invalid line.
  const { base, last, committed, synced, segments, bad } = inspection;
  const extent = `entries ${base + 1} to ${last}; commit index ${committed}, synced to ${synced}`;
  const rows: Row[] = [
    ['log', last === base ? `no entries after ${base}` : extent],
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

function printEntries(print: Printer, directory: Directory, options: InspectOptions): void {
  if (options.entries === 0) return;
  const { inspection, names } = directory;
  const entries = options.all ? inspection.entries : readNewestWrites(directory, options.entries);
  const rows = entries.map(({ index, term, status, text }) => [
    String(index),
    String(term),
    STATUS_LABELS[status],
    describeEntry(extractContent(text), names.nameOf),
  ]);
  if (rows.length > 0)
    for (const line of formatTable(['INDEX', 'TERM', 'STATE', 'ENTRY'], rows))
      print.line(`  ${line}`);
  const note = (text: string): void => print.line(`  ${print.colors.dim(`(${text})`)}`);
  if (entries.some(({ status }) => status !== 'committed'))
    note('uncommitted: as far as this log says; a new leader may replace the entry');
  if (entries.some(({ status }) => status === 'written'))
    note('unsynced: the entry may not be on the disk yet, so a crash could lose it');
  if (!options.all && inspection.last > inspection.base)
    note(
      `${rows.length > 0 ? 'the newest' : 'no'} writes of clients; --all also shows no-ops, sessions and more`,
    );
}

/** Reads the files of the log from the newest to the oldest, until `count` writes are found. */
function readNewestWrites(
  { name, inspection }: Directory,
  count: number,
): readonly InspectedEntry[] {
  let writes: InspectedEntry[] = [];
  for (const segment of inspection.segments.toReversed()) {
    const missing = count - writes.length;
    if (missing === 0) break;
    const older: InspectedEntry[] = [];
    for (const entry of readLog(name, { ...inspection, segments: [segment] })) {
      if (isClientWrite(extractContent(entry.text))) older.push(entry);
      if (older.length > missing) older.shift();
    }
    writes = [...older, ...writes];
  }
  return writes;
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
