/** Backup files, which may have been stored for years. */
import fc from 'fast-check';
import {
  BackupCheck,
  backupHead,
  tableLines,
  SnapshotMalformed,
  keyLine,
  restoredLine,
  type RestorePlan,
} from '#core/kv/index.js';
import { backupReader, backupWriter, type BackupHeader } from '#core/storage/index.js';
import { storeFrom } from '#core/kv/testing/driver.js';
import { byteChanges, changed, lineChanges, weighted } from '../inputs/mutations.js';
import { checkMessage, checkSame, holds, unlessRefused, type Target } from '../target.js';

const HEADER = { clusterId: 'c0ffee', takenAt: '2026-11-26T19:19:48.265Z' };

const pairs = fc.record({
  key: fc.constantFrom('', '\xff', '\0', ' é'),
  value: fc.constantFrom('', '1', 'x'.repeat(50)),
  modRevision: fc.integer({ min: 1, max: 9 }),
});

const validLines = fc
  .tuple(fc.integer({ min: 9, max: 50 }), fc.array(pairs, { maxLength: 5 }))
  .map(([revision, list]): readonly string[] => [
    backupHead(revision, list.length),
    ...list.map((pair, at) =>
      keyLine({ ...pair, key: `k${at}${pair.key}`, createRevision: 1, version: 1, lease: 0 }),
    ),
  ]);

function whole(lines: readonly string[], header: BackupHeader = HEADER): Uint8Array {
  const writer = backupWriter(header);
  const parts = lines.map((line) => writer.add(line) ?? new Uint8Array(0));
  return new Uint8Array(Buffer.concat([...parts, writer.end()]));
}

type Read = { readonly header: BackupHeader; readonly lines: readonly string[] } | string;

function read(bytes: Uint8Array, partBytes: number): Read {
  const lines: string[] = [];
  const reader = backupReader({
    begin: () => undefined,
    add: (line) => void lines.push(line),
  });
  for (let at = 0; at < bytes.length; at += partBytes) reader.feed(bytes.slice(at, at + partBytes));
  const file = reader.end();
  return typeof file === 'string' ? file : { header: file.header, lines };
}

function headOf(lines: readonly string[]): RestorePlan | null {
  const check = new BackupCheck();
  for (const line of lines) check.add(line);
  return unlessRefused(() => check.toPlan(), SnapshotMalformed);
}

export const backups: Target<Uint8Array> = {
  name: 'backup',
  about:
    'backup files, altered, or of altered lines: a reason why not, or a state that can be kept',
  runs: 1_000,
  inputs: weighted(
    [1, validLines.map(whole)],
    [4, changed(validLines.map(whole), byteChanges)],
    [5, changed(validLines, lineChanges).map(whole)],
  ),
  take(bytes) {
    const backup = read(bytes, Infinity);
    // Each part is an allocation, so a long input gets longer parts.
    const parted = read(bytes, 1 + (bytes.length % 37) + Math.floor(bytes.length / 1_000));
    if (typeof backup === 'string') {
      checkMessage(backup);
      holds(
        typeof parted === 'string',
        () => 'an invalid input is accepted when it is read in parts',
      );
      return 'refused';
    }
    checkSame(parted, backup, 'it differs when it is read in parts');
    const again = read(whole(backup.lines, backup.header), Infinity);
    checkSame(again, backup, 'it differs when it is written again');
    const head = headOf(backup.lines);
    if (head === null) return 'refused';
    const kept = backup.lines
      .map((line) => restoredLine(line, head))
      .filter((line) => line !== null);
    const lines = [head.line, ...kept, ...tableLines(head)];
    const store = storeFrom(lines, 1);
    holds(store.revision === head.revision, () => `its revision is ${store.revision}`);
    checkSame([...store.lines()], lines, 'the state differs after it was saved');
    return 'accepted';
  },
};
