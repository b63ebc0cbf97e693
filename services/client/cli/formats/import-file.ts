/** Reads the input of `relevo import`, whose first bytes or name tell its format. */
import { readFileSync } from 'node:fs';
import { parseStateLine } from '#core/kv/index.js';
import { decodeStrictly, decodeText, REPLACED, toUtf8 } from '#runtime/text/encoding.js';
import { BackupReader, tryRead } from '#services/backup/backup-reader.js';
import { EtcdSnapshotFile } from '#services/backup/etcd-snapshot-file.js';
import { BACKUP_START, isBackup, readHead, withPlainFile } from '../restore/plain-file.js';
import { invalid, SIZE_LIMITS, type SizeLimit } from '../input-limits.js';
import type { Invocation } from '../invocation.js';
import type { Entry } from '../undo/plan.js';
import { isInScope, type Scope } from '../undo/scope.js';
import { detectFormat, type ImportFormat } from './detect-format.js';
import { parseEnv } from './env.js';
import { parseConsul, parseJson } from './json.js';
import { EXPORT_HEADER, hasOwnHeader, parseEtcdJson, parseKeyText } from './key-text.js';
import { parseShell } from './shell.js';

export interface FileOptions {
  readonly format?: ImportFormat;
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
  const limitFor = (head: Buffer): SizeLimit => chooseLimit(name, head, options);
  return withPlainFile(invocation, source, limitFor, async (path) => {
    const entries = [];
    for await (const entry of readEntries(invocation, path, name, options)) {
      if (isInScope(scope, entry.key)) entries.push(entry);
    }
    return entries;
  });
}

function chooseLimit(name: string, headBytes: Buffer, options: FileOptions): SizeLimit {
  if (!options.format && isBackup(headBytes)) return SIZE_LIMITS.backup;
  const head = decodeText(headBytes);
  const format = options.format ?? detectFormat(name, head);
  if (format === 'text' && hasOwnHeader(head)) return SIZE_LIMITS.export;
  return SIZE_LIMITS[format === 'consul' || format === 'etcdctl' ? 'json' : format];
}

async function* readEntries(
  invocation: Invocation,
  path: string,
  name: string,
  options: FileOptions,
): AsyncGenerator<Entry> {
  const progress = invocation.progress();
  const snapshot = options.format ? null : EtcdSnapshotFile.open(path, progress);
  if (snapshot !== null) {
    try {
      yield* parseStateLines(snapshot.lines(snapshot.check(options.skipHashCheck === true), false));
      return;
    } finally {
      snapshot.close();
    }
  }
  const head = decodeText(await readHead(path));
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
  const bytes = tryRead(name, () => readFileSync(path));
  const format = options.format ?? detectFormat(name, head);
  const entries = await parse(format, bytes, name, options, (text) => invocation.print.note(text));
  if (entries.length === 0) checkEmpty(format, head, name);
  yield* entries;
}

/** Only input with a visible end, such as `[]`, is surely empty. A failed program in a pipe leaves no keys either. */
function checkEmpty(format: ImportFormat, head: string, name: string): void {
  const hasNoEnd = ['env', 'toml', 'properties', 'shell'].includes(format);
  if (hasNoEnd || (format === 'text' && !head.startsWith(EXPORT_HEADER)))
    throw invalid(name, 'the file has no keys');
  // Settings such as `{"count": 3}` look the same.
  if (format === 'etcdctl')
    throw invalid(
      name,
      'as output of etcdctl, the file has no keys. For settings, add --format json',
    );
}

async function parse(
  format: ImportFormat,
  bytes: Buffer,
  name: string,
  { prune, document }: FileOptions,
  warn: (text: string) => void,
): Promise<Entry[]> {
  if (document !== undefined && format !== 'yaml')
    throw invalid(name, '--document is only for YAML. If it is YAML, add --format yaml');
  if (format === 'text')
    return parseKeyText(toUtf8(bytes) ?? refuseEncoding(bytes, name), name, prune);
  const text = decodeStrictly(bytes) ?? refuseEncoding(bytes, name);
  // UTF-32 has them too, and so has a line that `>>` in PowerShell has appended.
  if (text.includes('\0'))
    throw invalid(name, 'it has zero bytes, as UTF-16 has. Save the whole file as UTF-8');
  // Other commands start faster without the packages for these formats.
  if (format === 'yaml') return (await import('./yaml.js')).parseYaml(text, name, document);
  if (format === 'toml') return (await import('./toml.js')).parseToml(text, name);
  if (format === 'properties')
    return (await import('./properties.js')).parseProperties(text, name, warn);
  if (format === 'env') return parseEnv(text, name, warn);
  return PARSERS[format](text, name);
}

const PARSERS = {
  shell: parseShell,
  json: parseJson,
  consul: parseConsul,
  etcdctl: parseEtcdJson,
};

function refuseEncoding(bytes: Buffer, name: string): never {
  const [valid = ''] = decodeText(bytes).split(REPLACED, 1);
  const line = valid.split(/\r\n?|\n/).length;
  throw invalid(`${name}, line ${line}`, 'it is not UTF-8 text. Save the file as UTF-8');
}

function* parseStateLines(lines: Iterable<string>): Generator<Entry> {
  for (const line of lines) {
    const parsed = parseStateLine(line);
    if (parsed.kind !== 'key') continue;
    const { key, value, lease } = parsed.pair;
    yield { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1'), lease };
  }
}
