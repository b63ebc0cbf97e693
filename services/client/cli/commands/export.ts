/** `relevo export` writes keys for `relevo import`, and settings for programs that read a file. */
import { Option } from 'commander';
import {
  isFolder,
  isPermanent,
  quoteKey,
  type Snapshot,
  type Source,
} from '#library/settings/layers.js';
import { SettingsError } from '#library/settings/error.js';
import type { Pair, ReadOptions } from '#library/index.js';
import { readListing } from '#library/listing.js';
import { withoutLease } from '#library/pairs.js';
import type { Command } from '../command.js';
import { ExitCode } from '../exit-code.js';
import { escapeNonAscii, writeKeyLines } from '../export/key-lines.js';
import {
  EXPORT_FORMATS,
  parseRequest,
  RELOAD_TIMEOUT_SECONDS,
  type ExportOptions,
  type ExportRequest,
} from '../export/request.js';
import { checkAmount, formatSettings, type Content } from '../export/settings-file.js';
import { openTarget, updateTarget } from '../export/target-file.js';
import { WatchedFile } from '../export/watched-file.js';
import { formatUpstream } from '../formats/nginx.js';
import type { Invocation } from '../invocation.js';
import { momentOption, NEWEST_REVISION, resolveMoment } from '../moment.js';
import { ENDED_KEYS_NOTE } from '../output/time-left.js';
import { parseSeconds } from '../option-values.js';
import { NO_LIMIT, readPages, type Page } from '../pages.js';
import { addPrefixOptions } from '../prefix-options.js';
import { formatKeyCount } from '../undo/preview.js';

const HELP = `
The default, text, has whole keys and any bytes. The other formats are for
settings. They leave out the prefix and keys that expire, and refuse a binary
value, a prefix without keys, and more than import reads. A later prefix wins.
  env          for dotenv, Node's --env-file and Compose. It can't hold a name
               with /, and warns of a value that one of them will misread.
               Never let a shell read it, which could run a value.
  shell        for sh: db/host becomes export DB_HOST='...'
  docker       for docker run --env-file: DB_HOST=value, without line breaks
  json         one flat object, whose values are text
  nested-json  nested objects, with lists. 5432, true and null get their type,
  yaml         but 1.10, 007 and no stay text.
  nginx        "server VALUE;" for each IP address with a port. It skips other
               values, and implies --expiring.

--to keeps the mode and owner of the file. Only you can read a new file.
For a container, mount the file's folder: a mounted file never changes.
With --watch, a command after -- runs whenever the file's bytes have changed:
  relevo export base/ production/ --to app.yaml --watch -- systemctl reload app
It runs again, ever more slowly, until it exits with 0, also after a restart.
After the start, an outage, a wrong value or a failed command ends nothing.`;

export const exportKeys: Command<[string[], string[]], ExportOptions> = {
  name: 'export',
  usage: '[prefix...]',
  summary: 'write keys as text, .env, JSON, YAML or for a shell, once or after each change',
  completes: 'key',
  takesProgram: true,
  failsFast: ({ watch }) => watch !== true,
  savesData: true,
  options(parser) {
    parser
      .addOption(
        new Option('--format <format>', 'by default, the extension of --to tells it').choices(
          EXPORT_FORMATS,
        ),
      )
      .option(
        '--expiring',
        'include keys that expire, such as services, and accept an empty prefix',
      )
      .option('--to <file>', 'replace this file atomically, instead of printing')
      .addOption(new Option('--watch', 'keep that file up to date').conflicts('rev'))
      .option(
        '--reload-timeout <time>',
        `end the command after this time (default: ${RELOAD_TIMEOUT_SECONDS}s)`,
        parseSeconds,
      )
      .addOption(momentOption('--rev', 'read the keys at this revision or time'));
    addPrefixOptions(parser).addHelpText('after', HELP);
  },
  async run(invocation, words, options) {
    const { print, cli } = invocation;
    const request = parseRequest(invocation, words, options);
    const { format, path, hasExpiring } = request;
    const revision = await resolveMoment(invocation, options.rev ?? NEWEST_REVISION);
    const [client, reading] = [
      await invocation.client(),
      { ...invocation.readOptions(), revision },
    ];
    // The second attempt of `readListing` could list a service whose time has ended.
    const list = <Result>(
      read: (each: ReadOptions, hasEndedKeys: boolean) => Promise<Result>,
    ): Promise<Result> => (hasExpiring ? read(reading, false) : readListing(client, reading, read));
    if (format === 'text' && !options.watch)
      return list((...read) => streamText(invocation, request, ...read));

    const render = async ({ parts: all }: Snapshot): Promise<Content> => {
      const parts = all.map(({ source, pairs }) => ({ source, pairs: toLasting(request, pairs) }));
      if (format === 'text') return formatText(parts);
      if (format === 'nginx') return formatServers(parts);
      return formatSettings(
        { parts },
        {
          format,
          keepCase: options.keepCase,
          allow: options.allow,
          needsAscii: path === null && cli.stdout.needsAscii === true,
          isTerminal: path === null && cli.stdout.isTerminal,
        },
      );
    };
    // Nothing is written before all is checked, because a reader could not tell that a `.env` is incomplete.
    const content = await render(await list((each) => readSources(invocation, request, each)));
    if (path !== null && options.watch) {
      await new WatchedFile(invocation, { ...request, path, render }).run(content);
      return ExitCode.interrupted;
    }
    for (const warning of content.warnings) print.note(warning);
    if (path === null) print.bytes(content.bytes);
    else updateTarget(path, content.bytes);
    return ExitCode.ok;
  },
};

/** With `--expiring`, no key shows its lease or deadline. So a renewal changes no byte of the file. */
function toLasting({ hasExpiring }: ExportRequest, pairs: readonly Pair[]): Pair[] {
  return pairs.map((pair) => (hasExpiring && !isPermanent(pair) ? withoutLease(pair) : pair));
}

async function* readSource(
  invocation: Invocation,
  request: ExportRequest,
  { prefix }: Source,
  options: ReadOptions,
  showsProgress = true,
): AsyncGenerator<Page> {
  const pages = readPages(
    await invocation.client(),
    { prefix: Buffer.from(prefix) },
    NO_LIMIT,
    options,
  );
  const progress = invocation.progress();
  let read = 0;
  for await (const page of pages) {
    // `count` includes the keys of later pages. It is 0 if that number is unknown.
    const total = page.count === 0 ? null : read + page.count;
    read += page.pairs.length;
    if (showsProgress) progress.count('read', read, total);
    yield { ...page, pairs: toLasting(request, page.pairs) };
  }
  if (read === 0 && request.hasExpiring)
    invocation.print.note(`No key has the prefix ${quoteKey(prefix)} now.`);
}

/** Reads in pages, so that it can refuse a prefix that is far too large before it fills the memory. */
async function readSources(
  invocation: Invocation,
  request: ExportRequest,
  options: ReadOptions,
): Promise<Snapshot> {
  const { format, sources } = request;
  const parts = [];
  let [revision, leased] = [options.revision ?? NEWEST_REVISION, 0];
  for (const source of sources) {
    const pairs: Pair[] = [];
    const leasedBefore = leased;
    let bytes = 0;
    for await (const page of readSource(invocation, request, source, { ...options, revision })) {
      const permanent = page.pairs.filter(isPermanent);
      revision = page.revision;
      leased += page.pairs.length - permanent.length;
      pairs.push(...permanent);
      // Nested formats do not repeat the names of folders, so only the values are sure to be in the file.
      for (const { value } of permanent) bytes += value.length;
      if (format !== 'text' && format !== 'nginx') checkAmount(format, bytes, pairs.length);
    }
    if (leased > leasedBefore && pairs.every(isFolder) && !source.isOptional) {
      const text = `all keys with the prefix ${quoteKey(source.prefix)} expire, as those of services do; to export them, add --expiring`;
      throw new SettingsError(Buffer.from(source.prefix).toString(), text, 'key-not-found');
    }
    parts.push({ source, pairs });
  }
  if (leased > 0)
    invocation.print.note(
      `Left out: ${formatKeyCount(leased)} with a time to live or a lease. --expiring includes such keys.`,
    );
  return { revision, parts };
}

async function streamText(
  invocation: Invocation,
  request: ExportRequest,
  options: ReadOptions,
  hasEndedKeys: boolean,
): Promise<ExitCode> {
  const { print, cli } = invocation;
  const { sources, path } = request;
  const file = path === null ? null : openTarget(path);
  try {
    // At a terminal, the text itself shows the progress.
    const pages = readSource(
      invocation,
      request,
      sources[0],
      options,
      file !== null || !cli.stdout.isTerminal,
    );
    const leased = await writeKeyLines(pages, async (lines) => {
      if (file !== null) file.write(lines);
      else print.bytes(cli.stdout.needsAscii === true ? escapeNonAscii(lines) : lines);
      await invocation.flush();
    });
    file?.commit();
    if (hasEndedKeys) print.note(ENDED_KEYS_NOTE);
    if (leased > 0)
      print.note(
        `The text has ${formatKeyCount(leased)} with a time to live or a lease only as comments, which import ignores. --expiring includes such keys.`,
      );
    return ExitCode.ok;
  } finally {
    file?.abandon();
  }
}

function formatServers(parts: Snapshot['parts']): Content {
  const warnings: string[] = [];
  const services = parts.flatMap(({ pairs }) => pairs.filter((pair) => !isFolder(pair)));
  const text = formatUpstream(services, (warning) => warnings.push(warning));
  return { bytes: Buffer.from(text), warnings };
}

/** For `--watch`, which writes no comments for the keys that expire. */
async function formatText(parts: Snapshot['parts']): Promise<Content> {
  const chunks: Buffer[] = [];
  const pages = parts.map(({ pairs }) => ({ pairs: pairs.filter(isPermanent) }));
  await writeKeyLines(pages, (lines) => chunks.push(lines));
  return { bytes: Buffer.concat(chunks), warnings: [] };
}
