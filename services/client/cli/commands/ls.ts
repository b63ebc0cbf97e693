/** `relevo ls` lists the keys with a prefix. It reads all pages at the same revision, so the list is consistent. */
import { Option } from 'commander';
import { endOfPrefix } from '../../index.js';
import type { Pair, RangeOptions, RangeResult, RelevoClient } from '../../index.js';
import { formatBytes, keyAfter } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { bytesJson } from '../../library/results.js';
import { pairJson } from '../output/results.js';
import { parseWholeNumber } from '../option-values.js';
import type { Command } from '../command.js';

const COLUMNS = ['KEY', 'VALUE', 'REVISION', 'VERSION'];
const PAGE_SIZE = 1_000;
const LINE_FEED = new Uint8Array([0x0a]);

export const ls: Command<[string?], { limit?: number; keys?: true; count?: true; rev?: number }> = {
  name: 'ls',
  aliases: ['list'],
  usage: '[prefix]',
  summary: 'list keys and values, sorted by key',
  example: ['ls', 'list all keys'],
  completes: 'key',
  failsFast: true,
  options(parser) {
    parser
      .option('--limit <count>', 'show at most this many keys', parseWholeNumber)
      .option('--keys', 'show only the keys')
      .addOption(new Option('--count', 'show only the number of keys').conflicts('limit'))
      .option('--rev <revision>', 'read the keys at this revision', parseWholeNumber);
  },
  async run(invocation, [argument = ''], { limit = 0, keys = false, count = false, rev = 0 }) {
    const prefix = invocation.key(argument);
    const range = { ...invocation.readOptions(), keysOnly: keys, revision: rev };
    if (count) await reportCount(invocation, prefix, range);
    else await reportPairs(invocation, prefix, range, limit);
    return ExitCode.ok;
  },
};

async function reportCount(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
): Promise<void> {
  const client = await invocation.client();
  const { count, revision } = await client.range({ prefix }, { ...range, countOnly: true });
  const { print } = invocation;
  if (print.isJson) print.json({ count, revision });
  else print.line(String(count));
}

/** `table` and `json` are written at the end, `ndjson` and `raw` while the pairs arrive. */
async function reportPairs(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
  limit: number,
): Promise<void> {
  const { print } = invocation;
  const keysOnly = range.keysOnly === true;
  const asJson = keysOnly ? (pair: Pair) => bytesJson('key', pair.key) : pairJson;
  const collected: Pair[] = [];
  let count: number | null = null;
  let revision = 0;
  for await (const page of readPages(await invocation.client(), prefix, limit, range)) {
    // A page counts the keys from its start to the end of the range, so only the first page has the total.
    count ??= page.count;
    revision = page.revision;
    if (print.format === 'ndjson') for (const pair of page.pairs) print.json(asJson(pair));
    else if (print.format === 'raw')
      for (const pair of page.pairs) reportRaw(invocation, pair, keysOnly);
    else collected.push(...page.pairs);
  }
  if (print.format === 'json') print.json({ revision, count, pairs: collected.map(asJson) });
  if (print.format !== 'table') return;
  if (keysOnly) for (const pair of collected) print.line(formatBytes(pair.key));
  else if (collected.length > 0) print.table(COLUMNS, collected.map(pairRow));
  if (print.isInteractive) reportTotal(invocation, collected.length, count ?? 0, revision);
}

/** Prints the unchanged bytes of the key and of the value, each on its own line. */
function reportRaw({ print }: Invocation, pair: Pair, keysOnly: boolean): void {
  print.bytes(pair.key);
  print.bytes(LINE_FEED);
  if (keysOnly) return;
  print.bytes(pair.value);
  print.bytes(LINE_FEED);
}

function reportTotal({ print }: Invocation, listed: number, count: number, revision: number): void {
  const keys = count === 1 ? '1 key' : `${count} keys`;
  const limitNote = listed < count ? `, of which the first ${listed} are shown` : '';
  print.line(print.colors.dim(`${keys} at rev ${revision}${limitNote}`));
}

function pairRow({ key, value, modRevision, version }: Pair): readonly string[] {
  return [formatBytes(key), formatBytes(value), String(modRevision), String(version)];
}

/** Yields pages until it has `limit` pairs; 0 means no limit. There is at least one page, which may be empty. */
async function* readPages(
  client: RelevoClient,
  prefix: Uint8Array,
  limit: number,
  options: RangeOptions,
): AsyncGenerator<RangeResult> {
  const end = endOfPrefix(prefix);
  // The server refuses an empty key, so an empty prefix starts at the smallest key, one zero byte.
  let key = prefix.length === 0 ? new Uint8Array(1) : prefix;
  let revision = options.revision ?? 0;
  let remaining = limit;
  for (;;) {
    const size = limit === 0 ? PAGE_SIZE : Math.min(PAGE_SIZE, remaining);
    const page = await client.range({ key, end }, { ...options, limit: size, revision });
    // Revision 0 means the latest. The following pages must use the revision of the first page.
    if (revision === 0) revision = page.revision;
    yield { ...page, revision };
    remaining -= page.pairs.length;
    const last = page.pairs.at(-1);
    if (!page.more || last === undefined || (limit !== 0 && remaining <= 0)) return;
    key = keyAfter(last.key);
  }
}
