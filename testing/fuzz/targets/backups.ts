/** Backup files, which may have been stored for years. */
import {
  BackupCheck,
  backupHead,
  tableLines,
  SnapshotMalformed,
  keyLine,
  restoredLine,
  type RestorePlan,
} from '../../../core/kv/index.js';
import { backupReader, backupWriter, type BackupHeader } from '../../../core/storage/index.js';
import type { Random } from '../../../simulator/cluster/random.js';
import { mutateBytes } from '../mutations/bytes.js';
import { mutateJson } from '../mutations/json.js';
import { mutateLines } from '../mutations/text.js';
import {
  checkSame,
  checkMessage,
  holds,
  unlessRefused,
  type Input,
  type Target,
} from '../target.js';
import { storeFrom } from '../../../core/kv/testing/driver.js';

const HEADER = { clusterId: 'c0ffee', takenAt: '2026-11-26T19:19:48.265Z' };

function someLines(random: Random): string[] {
  const revision = random.integer(2, 50);
  const pairs = Array.from({ length: random.below(6) }, (_, at) => ({
    key: `k${at}${random.pick(['', '\xff', '\0', ' é'])}`,
    value: random.pick(['', '1', 'x'.repeat(50)]),
    createRevision: 1,
    modRevision: random.integer(1, revision),
    version: 1,
    lease: 0,
  }));
  return [backupHead(revision, pairs.length), ...pairs.map(keyLine)];
}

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

export const backups: Target = {
  name: 'backup',
  about:
    'backup files, altered, or of altered lines: a reason why not, or a state that can be kept',
  weight: 10,
  shows: 'text',
  make(random): Input {
    const lines = someLines(random);
    if (random.chance(0.4)) return [mutateBytes(random, whole(lines))];
    return [whole(random.chance(0.2) ? lines : mutateLines(random, lines, mutateJson))];
  },
  take([bytes = new Uint8Array(0)]) {
    const backup = read(bytes, Infinity);
    const parted = read(bytes, 1 + (bytes.length % 37));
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
