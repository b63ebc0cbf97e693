/** A long log that overwrites one key is inspected and recovered. */
import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { keyLine } from '#core/kv/index.js';
import { logIndex, term } from '#core/raft/index.js';
import { StorageHarness } from '#simulator/cluster/index.js';
import { checksumOfKeys, keysOf, valueAt } from './contents.js';
import { relevo, type Report, type Trip } from './measured.js';

const PUTS_PER_COMPACTION = 40;

export async function throughLog(folder: string, mib: number, report: Report): Promise<Trip> {
  const [directory, file] = [join(folder, 'node'), join(folder, 'backup.jsonl')];
  const puts = keysOf(mib);
  writeLog(directory, puts);
  report(await relevo('relevo inspect DIR', 'inspect', directory, '--entries=1'));
  report(await relevo('relevo recover DIR FILE', 'recover', directory, file));
  const revisions = { createRevision: 2, modRevision: puts + 1, version: puts };
  const line = keyLine({ key: 'key', value: valueAt(puts), lease: 0, ...revisions });
  const before = createHash('sha256').update(`${line}\n`).digest('hex');
  return { before, after: await checksumOfKeys(file) };
}

function writeLog(directory: string, puts: number): void {
  const node = new StorageHarness(1);
  node.start();
  let index = 0;
  const append = (text: string): void =>
    node.storage.append([
      { index: logIndex(++index), term: term(1), body: { kind: 'command', text } },
    ]);
  for (let number = 1; number <= puts; number += 1) {
    append(`"put":{"key":"key","value":"${valueAt(number)}"}`);
    if (number % PUTS_PER_COMPACTION === 0) append(`"compact":{"revision":${number}}`);
  }
  node.settle();
  for (const [name] of node.disk.files()) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), node.text(name));
  }
}
