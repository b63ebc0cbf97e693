/**
 * `relevo ls` lists the keys with a prefix. It reads them in pages of one revision, so the list is consistent at any
 * size.
 */
import { Option } from 'commander';
import type { Pair, RangeOptions } from '../../index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode } from '../exit-code.js';
import { readPages } from '../paged-range.js';
import { bytesJson } from '../../library/results.js';
import { pairJson } from '../output/results.js';
import { parseWholeNumber } from '../option-values.js';
import { numberOption, optionalArgument, type Options, type Command } from '../command.js';

const COLUMNS = ['KEY', 'VALUE', 'REVISION', 'VERSION'];
const LINE_FEED = new Uint8Array([0x0a]);

export const ls: Command = {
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
  async run(invocation, args, options) {
    const prefix = invocation.key(optionalArgument(args, 0) ?? '');
    const revision = numberOption(options, 'rev');
    const keysOnly = options['keys'] === true;
    const range: RangeOptions = {
      ...invocation.readOptions(),
      keysOnly,
      ...(revision === undefined ? {} : { revision }),
    };
    if (options['count'] === true) await reportCount(invocation, prefix, range);
    else await reportPairs(invocation, prefix, range, options);
    return ExitCode.ok;
  },
};

async function reportCount(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
): Promise<void> {
  const client = await invocation.client();
  const selector = prefix.length === 0 ? { all: true as const } : { prefix };
  const { count, revision } = await client.range(selector, { ...range, countOnly: true });
  const { print } = invocation;
  if (print.isJson) print.json({ count, revision });
  else print.line(String(count));
}

/** `table` and `json` are written at the end, `ndjson` and `raw` while the pairs arrive. */
async function reportPairs(
  invocation: Invocation,
  prefix: Uint8Array,
  range: RangeOptions,
  options: Options,
): Promise<void> {
  const { print } = invocation;
  const keysOnly = range.keysOnly === true;
  const asJson = keysOnly ? (pair: Pair) => bytesJson('key', pair.key) : pairJson;
  const collected: Pair[] = [];
  let count: number | null = null;
  let revision = 0;
  const limit = numberOption(options, 'limit') ?? 0;
  for await (const page of readPages(await invocation.client(), prefix, limit, range)) {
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
  const first = listed < count ? `, of which the first ${listed} are shown` : '';
  print.line(print.colors.dim(`${keys} at rev ${revision}${first}`));
}

function pairRow(pair: Pair): readonly string[] {
  return [
    formatBytes(pair.key),
    formatBytes(pair.value),
    String(pair.modRevision),
    String(pair.version),
  ];
}
