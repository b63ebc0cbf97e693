/** `relevo export` prints keys in a format that `relevo import` reads: that of keys.txt, `.env`, JSON or YAML. */
import { Option } from 'commander';
import { NO_LEASE, ReadableBytes } from '#core/kv/index.js';
import { decodeUtf8, describeKey } from '#library/utf8.js';
import type { Command } from '../command.js';
import { ExitCode, PreconditionFailed, UsageError } from '../exit-code.js';
import { requireSeparator } from '../formats/entries.js';
import { formatEnv } from '../formats/env.js';
import { formatJson } from '../formats/json.js';
import { EXPORT_END, EXPORT_HEADER } from '../formats/key-text.js';
import {
  checkSize,
  invalid,
  KEYS_MAX,
  SIZE_LIMITS,
  TOO_MANY_KEYS,
  type SizeLimit,
} from '../input-limits.js';
import type { Invocation } from '../invocation.js';
import { momentOption, NEWEST_REVISION, resolveMoment, type Moment } from '../moment.js';
import { NO_LIMIT, readPages, type Page } from '../pages.js';
import { formatKeyCount } from '../undo/preview.js';

const FORMATS = ['text', 'env', 'json', 'yaml'] as const;
/** Begins an error about a limit. The text format has far higher limits. */
const REFUSAL = 'import would refuse this export, so use --format text';

export const exportKeys: Command<[string?], { rev?: Moment; format?: (typeof FORMATS)[number] }> = {
  name: 'export',
  usage: '[prefix]',
  summary: 'print keys and values as text, .env, JSON or YAML, which you can edit and import',
  completes: 'key',
  failsFast: true,
  savesData: true,
  options(parser) {
    parser
      .addOption(
        new Option('--format <format>', 'env, json and yaml leave out the prefix').choices(FORMATS),
      )
      .addOption(momentOption('--rev', 'read the keys at this revision or time'));
  },
  async run(invocation, [argument = ''], { rev = NEWEST_REVISION, format = 'text' }) {
    const { print, cli } = invocation;
    if (print.isJson && format !== 'json') throw new UsageError('for JSON, use --format json');
    const prefix = invocation.key(argument);
    if (format !== 'text') requireSeparator(prefix);
    const options = { ...invocation.readOptions(), revision: await resolveMoment(invocation, rev) };
    const pages = readPages(await invocation.client(), { prefix }, NO_LIMIT, options);
    if (format === 'text') {
      // At a terminal, the text itself shows the progress.
      await printText(invocation, cli.stdout.isTerminal ? pages : withProgress(invocation, pages));
    } else {
      // Nothing is printed before all is checked, because an import could not tell that a `.env` is incomplete.
      const settings = await readSettings(
        invocation,
        withProgress(invocation, pages),
        prefix,
        SIZE_LIMITS[format],
      );
      print.bytes(await formatSettings(settings, format, cli.stdout.needsAscii === true));
    }
    return ExitCode.ok;
  },
};

/** Throws a PreconditionFailed if an import would refuse the result. */
async function formatSettings(
  settings: ReadonlyMap<string, string>,
  format: 'env' | 'json' | 'yaml',
  needsAscii: boolean,
): Promise<Buffer> {
  // Other commands start faster without the YAML package.
  const formatAll =
    format === 'yaml'
      ? (await import('../formats/yaml-writer.js')).formatYaml
      : { env: formatEnv, json: formatJson }[format];
  const text = formatAll(settings, needsAscii);
  checkSize(Buffer.byteLength(text), SIZE_LIMITS[format], REFUSAL);
  if (format === 'yaml') (await import('../formats/yaml.js')).parseYaml(text, REFUSAL);
  return Buffer.from(text);
}

async function* withProgress(
  invocation: Invocation,
  pages: AsyncIterable<Page>,
): AsyncGenerator<Page> {
  const progress = invocation.progress();
  let read = 0;
  for await (const page of pages) {
    // `count` includes the keys of later pages. It is 0 if that number is unknown.
    const total = page.count === 0 ? null : read + page.count;
    read += page.pairs.length;
    progress.count('read', read, total);
    yield page;
  }
}

/** Returns the values of the permanent keys, by their names without the prefix. */
async function readSettings(
  { print }: Invocation,
  pages: AsyncIterable<Page>,
  prefix: Uint8Array,
  limit: SizeLimit,
): Promise<Map<string, string>> {
  const settings = new Map<string, string>();
  let [total, bytes] = [0, 0];
  for await (const { pairs } of pages) {
    total += pairs.length;
    for (const { key, value } of pairs.filter(({ lease }) => lease === NO_LEASE)) {
      const [name, text] = [decodeUtf8(key.subarray(prefix.length)), decodeUtf8(value)];
      if (name === null || text === null)
        throw new PreconditionFailed(
          `${describeKey(key)} or its value is not UTF-8; use --format text`,
        );
      settings.set(name, text);
      // Nested YAML does not repeat the names of folders, so only the values are sure to be in the file.
      bytes += value.length;
    }
    checkSize(bytes, limit, REFUSAL);
    if (settings.size > KEYS_MAX) throw invalid(REFUSAL, TOO_MANY_KEYS);
  }
  if (total === 0) print.note('No key has this prefix.');
  if (total > settings.size)
    print.note(
      `Left out: ${formatKeyCount(total - settings.size)} with a time to live or a lease.`,
    );
  return settings;
}

async function printText({ print, cli }: Invocation, pages: AsyncIterable<Page>): Promise<void> {
  const text = new ReadableBytes();
  text.addAscii(`${EXPORT_HEADER}\n`);
  let leased = 0;
  for await (const { pairs } of pages) {
    for (const { key, value, lease } of pairs) text.addLine(key, value, lease);
    leased += pairs.filter(({ lease }) => lease !== NO_LEASE).length;
    const lines = Buffer.from(text.take());
    print.bytes(cli.stdout.needsAscii === true ? escapeNonAscii(lines) : lines);
    await cli.stdout.flush?.();
  }
  print.bytes(Buffer.from(`${EXPORT_END}\n`));
  if (leased > 0)
    print.note(
      `The text has ${formatKeyCount(leased)} with a time to live or a lease only as comments, which import ignores.`,
    );
}

function escapeNonAscii(lines: Buffer): Buffer {
  const escape = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16)}`;
  return Buffer.from(lines.toString('latin1').replace(/[\x80-\xff]/g, escape));
}
