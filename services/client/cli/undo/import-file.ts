/** Reads the input of `relevo import`, whose first bytes tell its format. */
import { readFileSync } from 'node:fs';
import { parseStateLine } from '#core/kv/index.js';
import { toUtf8 } from '#runtime/text/encoding.js';
import { BackupReader, tryRead } from '../backup/backup-reader.js';
import { EtcdSnapshotFile } from '../backup/etcd-snapshot-file.js';
import { readHead, withPlainFile } from '../backup/plain-file.js';
import type { Invocation } from '../invocation.js';
import { Progress } from '../output/progress.js';
import { parseEtcdJson, parseKeyText } from './key-text.js';
import type { Entry } from './plan.js';
import { isInScope, type Scope } from './scope.js';

export interface FileOptions {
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
  const snapshot = EtcdSnapshotFile.open(path, progress);
  if (snapshot !== null) {
    try {
      yield* parseStateLines(snapshot.lines(snapshot.check(options.skipHashCheck === true), false));
      return;
    } finally {
      snapshot.close();
    }
  }
  const head = toUtf8(await readHead(path)).toString();
  // A later format of an export must begin with `{"export":{"format":2}}`, which `BackupReader` refuses.
  if (/^\{"(backup|snapshot|export)":/.test(head)) {
    const backup = new BackupReader(path, progress);
    yield* parseStateLines(backup.keyLines(backup.check()));
    return;
  }
  if (head.startsWith('# outdated '))
    invocation.print.note(`${name} is marked as outdated: it may lack the newest writes`);
  const bytes = tryRead(name, () => toUtf8(readFileSync(path)));
  const isJson = /^\s*\{\s*"(header|kvs|count)"\s*:/.test(head);
  yield* isJson ? parseEtcdJson(bytes, name) : parseKeyText(bytes, name, options.prune);
}

function* parseStateLines(lines: Iterable<string>): Generator<Entry> {
  for (const line of lines) {
    const parsed = parseStateLine(line);
    if (parsed.kind !== 'key') continue;
    const { key, value, lease } = parsed.pair;
    yield { key: Buffer.from(key, 'latin1'), value: Buffer.from(value, 'latin1'), lease };
  }
}
