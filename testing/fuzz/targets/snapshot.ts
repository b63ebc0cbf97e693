/** Snapshots: the file, and the state that its lines make. */
import { CommandMalformed, SnapshotMalformed } from '../../../core/kv/index.js';
import type { Random } from '../../../simulator/cluster/random.js';
import {
  SnapshotReader,
  type SnapshotContents,
} from '../../../core/storage/snapshot/snapshot-file.js';
import { parseJsonLine, parseStateLine } from '../../../core/kv/snapshot/state-lines.js';
import { Malformed } from '../../../core/kv/text/json-readers.js';
import { mutateBytes, splice } from '../mutations/bytes.js';
import { mutateJson } from '../mutations/json.js';
import { mutateLines } from '../mutations/text.js';
import { someCommandText } from '../sources/operations.js';
import { snapshotOf, someStateLines } from '../sources/storage.js';
import {
  bytesOf,
  checkSame,
  checkMessage,
  holds,
  plain,
  textOf,
  unlessRefused,
  type Target,
} from '../target.js';
import { storeFrom } from '../../../core/kv/testing/driver.js';

type Read = SnapshotContents & { readonly lines: readonly string[] };

function read(parts: readonly Uint8Array[]): Read | string {
  const lines: string[] = [];
  const state = { begin: () => undefined, add: (line: string) => void lines.push(line) };
  const reader = new SnapshotReader(state);
  for (const part of parts) reader.feed(part);
  const contents = reader.finish();
  return typeof contents === 'string' ? contents : { ...contents, lines };
}

function inParts(bytes: Uint8Array, size: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += size) parts.push(bytes.slice(at, at + size));
  return parts;
}

/** Pieces: the file, and the originals. A splice of two files may equal either original. */
export const snapshotFile: Target = {
  name: 'snapshot-file',
  about: 'files of snapshots, in parts of any size: a reason why not, or what was written',
  weight: 7,
  shows: 'text',
  make(random) {
    const file = snapshotOf(random, someStateLines(random));
    if (random.chance(0.05)) return [file, file];
    if (!random.chance(0.15)) return [mutateBytes(random, file), file];
    const other = snapshotOf(random, someStateLines(random));
    return [splice(random, file, other), file, other];
  },
  take([file = new Uint8Array(0), ...originals]) {
    const whole = read([file]);
    const size = 1 + (file.length % 37);
    const parted = read(inParts(file, size));
    // When it reads in parts, it cannot always name the same wrong line.
    if (typeof whole === 'string')
      holds(
        typeof parted === 'string',
        () => 'an invalid input is accepted when it is read in parts',
      );
    else checkSame(parted, whole, `in parts of ${size} bytes it differs`);
    if (typeof whole === 'string') {
      checkMessage(whole);
      return 'refused';
    }
    const written = originals.map((original) => plain(read([original])));
    holds(written.includes(plain(whole)), () => 'a changed file is accepted as another');
    return 'accepted';
  },
};

function changedLines(random: Random): string[] {
  return mutateLines(random, someStateLines(random), mutateJson);
}

/** Pieces: the lines of the state, an empty piece, and commands to apply to the state. */
export const restore: Target = {
  name: 'restore',
  about: 'state lines: SnapshotMalformed, or a state that is kept as it is and goes on',
  weight: 5,
  shows: 'text',
  make(random) {
    const lines = random.chance(0.1) ? someStateLines(random) : changedLines(random);
    const commands = Array.from({ length: random.below(5) }, () => someCommandText(random));
    return [...lines.filter((line) => line !== ''), '', ...commands].map(bytesOf);
  },
  take(input) {
    const texts = input.map(textOf);
    const end = texts.includes('') ? texts.indexOf('') : texts.length;
    const lines = texts.slice(0, end);
    for (const line of lines) {
      const fast = unlessRefused(() => parseStateLine(line), Malformed);
      checkSame(
        fast,
        unlessRefused(() => parseJsonLine(line), Malformed),
        'the two readers differ',
      );
    }
    const store = unlessRefused(() => storeFrom(lines, 100), SnapshotMalformed);
    if (store === null) return 'refused';
    const kept = [...store.lines()];
    const again = storeFrom(kept, 100);
    checkSame([...again.lines()], kept, 'the state differs after it was saved and restored');
    for (const text of texts.slice(end + 1)) {
      const [one, other] = [store, again].map((each) =>
        unlessRefused(() => each.apply(each.appliedIndex + 1, text), CommandMalformed),
      );
      checkSame(one, other, 'the same command gives another result');
    }
    while (store.freeCompacted(100));
    holds(store.hash() === again.hash(), () => 'two replicas of it differ');
    return 'accepted';
  },
};
