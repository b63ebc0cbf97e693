/** `relevo ls` lists the keys with a prefix. It reads all pages at the same revision, so the list is consistent. */
import { Option } from 'commander';
import { NO_LEASE } from '#core/kv/index.js';
import type { Pair, RangeOptions } from '#library/index.js';
import { formatBytes } from '../output/bytes.js';
import { NO_LIMIT, readLevel, readPages, type Folder } from '../pages.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { readListing } from '#library/listing.js';
import { bytesJson } from '#library/utf8.js';
import { pairJson } from '../output/results.js';
import { formatSource } from '../output/source.js';
import { describeTimesLeft, ENDED_KEYS_NOTE } from '../output/time-left.js';
import { momentOption, NEWEST_REVISION, resolveMoment, type Moment } from '../moment.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';
import { formatKeyCount } from '../undo/preview.js';

const COLUMNS = ['KEY', 'VALUE', 'REVISION', 'VERSION'];
const LINE_FEED = new Uint8Array([0x0a]);

interface ListOptions {
  readonly limit?: number;
  readonly keys?: true;
  readonly folders?: true;
  readonly count?: true;
  readonly rev?: Moment;
}

type Row = Pair | Folder;
const isFolder = (row: Row): row is Folder => 'count' in row;
const leaseOf = (row: Row) => (isFolder(row) ? NO_LEASE : row.lease);

export const ls: Command<[string?], ListOptions> = {
  name: 'ls',
  usage: '[prefix]',
  summary: 'list keys and values, sorted by key',
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--folders', 'show one level: a folder stands for all keys below its /')
      .option('--limit <count>', 'show at most this many keys', parseWholeNumber)
      .option('--keys', 'show only the keys')
      .addOption(
        new Option('--count', 'show only the number of keys').conflicts(['limit', 'folders']),
      )
      .addOption(momentOption('--rev', 'read the keys at this revision or time'));
  },
  async run(invocation, [argument = ''], options) {
    const { keys = false, count = false, rev = NEWEST_REVISION } = options;
    const prefix = invocation.key(argument);
    const revision = await resolveMoment(invocation, rev);
    const range = { ...invocation.readOptions(), keysOnly: keys, revision };
    await readListing(await invocation.client(), range, async (each, hasEndedKeys) => {
      if (count) await reportCount(invocation, prefix, each);
      else await reportPairs(invocation, prefix, each, { ...options, hasEndedKeys });
      if (hasEndedKeys) invocation.print.note(ENDED_KEYS_NOTE);
    });
    return ExitCode.ok;
  },
};

async function reportCount(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
): Promise<void> {
  const client = await invocation.client();
  const { count, revision, servedBy } = await client.range(
    { prefix },
    { ...range, countOnly: true },
  );
  const { print } = invocation;
  if (print.isJson) print.json({ count, revision });
  else print.line(`${count}${print.colors.dim(await formatSource(invocation, { servedBy }))}`);
}

/**
 * Prints each page when it arrives, so a list may have any size. Only `json` is one document,
 * and is written at the end.
 */
async function reportPairs(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
  { limit = NO_LIMIT, folders, hasEndedKeys }: ListOptions & { readonly hasEndedKeys: boolean },
): Promise<void> {
  const { print } = invocation;
  const keysOnly = range.keysOnly === true;
  const asJson = (row: Row) => rowJson(row, keysOnly);
  const read = folders ? readLevel : readPages;
  const collected: Row[] = [];
  let listed = 0;
  let count = 0;
  let revision = 0;
  const nodes = new Set<number>();
  for await (const page of read(await invocation.client(), { prefix }, limit, range)) {
    const { pairs } = page;
    // The last page counts the keys from its start to the end of the range.
    count = listed + page.count;
    for (const row of pairs) listed += isFolder(row) ? row.count : 1;
    revision = page.revision;
    if (page.servedBy !== undefined) nodes.add(page.servedBy);
    if (print.format === 'json') for (const pair of pairs) collected.push(pair);
    else if (print.format === 'ndjson') for (const pair of pairs) print.json(asJson(pair));
    else if (print.format === 'raw')
      for (const pair of pairs) reportRaw(invocation, pair, keysOnly);
    else if (keysOnly) for (const pair of pairs) print.line(formatBytes(pair.key));
    else if (pairs.length > 0) await reportTable(invocation, pairs, range, hasEndedKeys);
    if (page.more) await invocation.cli.stdout.flush?.();
  }
  if (print.format === 'json') print.json({ revision, count, pairs: collected.map(asJson) });
  if (print.isInteractive) {
    const source = await formatSource(invocation, { servedBy: [...nodes] });
    print.line(print.colors.dim(formatTotal(listed, count, revision) + source));
  }
}

/** The table has one more column if a key expires. An old version has no remaining time. */
async function reportTable(
  invocation: Invocation,
  rows: readonly Row[],
  { revision }: RangeOptions,
  hasEndedKeys: boolean,
): Promise<void> {
  const isNewest = revision === NEWEST_REVISION || hasEndedKeys;
  const times = await describeTimesLeft(
    invocation,
    isNewest ? rows.map(leaseOf) : [],
    hasEndedKeys,
  );
  const withTime = (row: Row) => [...tableRow(row), times.get(leaseOf(row)) ?? '-'];
  if (times.size === 0) invocation.print.table(COLUMNS, rows.map(tableRow));
  else invocation.print.table([...COLUMNS, 'EXPIRES IN'], rows.map(withTime));
}

function rowJson(row: Row, keysOnly: boolean): object {
  if (isFolder(row)) return { ...bytesJson('folder', row.key), count: row.count };
  return keysOnly ? bytesJson('key', row.key) : pairJson(row);
}

/** Prints the unchanged bytes of the key and of the value, each on its own line. A folder has an empty value. */
function reportRaw({ print }: Invocation, row: Row, keysOnly: boolean): void {
  print.bytes(row.key);
  print.bytes(LINE_FEED);
  if (keysOnly) return;
  if (!isFolder(row)) print.bytes(row.value);
  print.bytes(LINE_FEED);
}

function formatTotal(listed: number, count: number, revision: number): string {
  const limitNote = listed < count ? `, of which the first ${listed} are shown` : '';
  return `${formatKeyCount(count)} at rev ${revision}${limitNote}`;
}

function tableRow(row: Row): readonly string[] {
  if (isFolder(row)) return [formatBytes(row.key), `(${formatKeyCount(row.count)})`, '-', '-'];
  const { key, value, modRevision, version } = row;
  return [formatBytes(key), formatBytes(value), String(modRevision), String(version)];
}
