/** Reads the input of `relevo import`, whose first bytes or name tell its format. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { parseStateLine } from '#core/kv/index.js';
import { toUtf8 } from '#runtime/text/encoding.js';
import { decodeUtf8 } from '../../library/utf8.js';
import { BackupReader, tryRead } from '../backup/backup-reader.js';
import { EtcdSnapshotFile } from '../backup/etcd-snapshot-file.js';
import { readHead, withPlainFile } from '../backup/plain-file.js';
import type { Invocation } from '../invocation.js';
import { Progress } from '../output/progress.js';
import type { Entry } from '../undo/plan.js';
import { isInScope, type Scope } from '../undo/scope.js';
import { invalid } from './entries.js';
import { parseEnv } from './env.js';
import { parseConsul, parseJson, toPlainJson } from './json.js';
import { EXPORT_HEADER, parseEtcdJson, parseKeyText } from './key-text.js';

/** Backups and snapshots are always recognized, so they need no name. */
export const IMPORT_FORMATS = ['env', 'json', 'yaml', 'consul', 'etcdctl', 'text'] as const;
type Format = (typeof IMPORT_FORMATS)[number];

/**
 * How the JSON of `etcdctl get` begins, also with its fields in another order.
 * Settings may have a "header" or a "count" too.
 */
const ETCDCTL_START =
  /^\{("count":\d+(\}|,"(header|kvs)")|"kvs":\[|"header":\{(\}|"(cluster_id|member_id|revision)"))/;

/**
 * How a backup or a node's snapshot begins. Settings may have a "backup" too, so the number of the format must follow.
 * A later format of an export must begin with `{"export":{"format":2}}`, which `BackupReader` refuses.
 */
const BACKUP_START = /^\{"(backup|snapshot|export)":\{"format":\d/;

export interface FileOptions {
  readonly format?: Format;
  /** Chooses one document of a YAML file. The first is 1. */
  readonly document?: number;
  readonly into?: string;
  readonly prefix?: string;
  readonly prune?: true;
  readonly skipHashCheck?: true;
}

/** Returns the sorted entries of the scope. Throws a UsageError if any part of the file is wrong. */
export function readImportFile(
  invocation: Invocation,
  source: string,
  scope: Scope,
  options: FileOptions,
): Promise<Entry[]> {
  const name = source === '-' ? 'standard input' : source;
  return withPlainFile(invocation, source, async (path) => {
    const entries = [];
    for await (const entry of readEntries(invocation, path, name, options)) {
      if (isInScope(scope, entry.key)) entries.push(entry);
    }
    return entries;
  });
}

async function* readEntries(
  invocation: Invocation,
  path: string,
  name: string,
  options: FileOptions,
): AsyncGenerator<Entry> {
  const progress = new Progress(invocation);
  const snapshot = options.format ? null : EtcdSnapshotFile.open(path, progress);
  if (snapshot !== null) {
    try {
      yield* parseStateLines(snapshot.lines(snapshot.check(options.skipHashCheck === true), false));
      return;
    } finally {
      snapshot.close();
    }
  }
  const head = toUtf8(await readHead(path)).toString();
  if (!options.format && BACKUP_START.test(head)) {
    const backup = new BackupReader(path, progress);
    yield* parseStateLines(backup.keyLines(backup.check()));
    return;
  }
  // An export as JSON leaves its prefix out, so the same command would write other keys.
  if (head.startsWith(EXPORT_HEADER) && options.into !== undefined && options.prefix === undefined)
    throw invalid(
      name,
      'a text export has whole keys, so --into would keep their old prefix. Export with --format json, or name the old prefix with --prefix',
    );
  if (head.startsWith('# outdated '))
    invocation.print.note(`${name} is marked as outdated: it may lack the newest writes`);
  const bytes = tryRead(name, () => toUtf8(readFileSync(path)));
  yield* await parse(options.format ?? detectFormat(name, head), bytes, name, options);
}

/** Only a name tells `.env` and YAML from our own text: a line such as `a = "1"` would have another value in each. */
function detectFormat(name: string, head: string): Format {
  if (head.startsWith(EXPORT_HEADER)) return 'text';
  // The extension need not come last, as in `.env.production` and `app.yml.gz`.
  const extensions = basename(name).toLowerCase().split('.').slice(1);
  const named = extensions.findLast((each) => /^(env|jsonc?|ya?ml)$/.test(each));
  if (named === 'env') return 'env';
  if (named === 'yaml' || named === 'yml') return 'yaml';
  const start = toPlainJson(head).replace(/\s/g, '');
  if (ETCDCTL_START.test(start)) return 'etcdctl';
  if (start.startsWith('[{')) {
    if (start.includes('"flags":')) return 'consul';
    // The values of some other list may only look like base64.
    throw invalid(
      name,
      'it is a list. If it has the format of consul kv export, add --format consul',
    );
  }
  return named === 'json' || named === 'jsonc' || /^\{["}]/.test(start) ? 'json' : 'text';
}

async function parse(
  format: Format,
  bytes: Buffer,
  name: string,
  { prune, document }: FileOptions,
): Promise<Entry[]> {
  if (document !== undefined && format !== 'yaml')
    throw invalid(name, '--document is only for YAML. If it is YAML, add --format yaml');
  if (format === 'text') return parseKeyText(bytes, name, prune);
  if (format === 'etcdctl') return parseEtcdJson(bytes, name);
  const text = decodeUtf8(bytes);
  if (text === null) throw invalid(name, 'it is not UTF-8 text');
  if (format === 'env') return parseEnv(text, name);
  if (format === 'consul') return parseConsul(text, name);
  // Other commands start faster without the YAML package.
  const { parseNested } = await import('./nested.js');
  if (format === 'yaml') return parseNested(text, name, document);
  const json = toPlainJson(text);
  // Broken JSON may be valid YAML with another meaning.
  parseJson(json, name);
  return parseNested(json, name);
}

function* parseStateLines(lines: Iterable<string>): Generator<Entry> {
  for (const line of lines) {
    const parsed = parseStateLine(line);
    if (parsed.kind !== 'key') continue;
    const { key, value, lease } = parsed.pair;
    yield { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1'), lease };
  }
}
