/** Rule 41: what a start makes of files that are not as they were written. */
import { entryText } from '../../raft/testing/entry-text.js';
import { commands, StorageHarness, type RecoveredWithLines } from '#simulator/cluster/index.js';
import { segmentPath } from '../paths.js';
import { encodeNote } from '../log/notes-and-headers.js';
import {
  withSnapshot,
  isRefusal,
  LOG,
  withFile,
  written,
  type Outcome,
} from '../testing/damaged.js';
import { BYTE_STEP } from '#testing/jest/size.js';

const decoder = new TextDecoder();
const encoder = new TextEncoder();

const summary = ({ entries, vote, snapshot, stateLines, identity }: RecoveredWithLines): string =>
  JSON.stringify({ entries: entries.map(entryText), vote, snapshot, stateLines, identity });

function undamaged(bench: StorageHarness): string {
  const before = bench.disk.snapshot();
  const found = bench.recover();
  bench.disk.restore(before);
  if (isRefusal(found)) throw new Error(found.message);
  return summary(found);
}

/** The last entries before a snapshot, unconfirmed by their own segment: the snapshot may stand for them. */
function withoutReplaced(bench: StorageHarness): string {
  const before = bench.disk.snapshot();
  const found = bench.recover();
  bench.disk.restore(before);
  if (isRefusal(found)) throw new Error(found.message);
  const first = found.snapshot?.index ?? 0;
  return summary({ ...found, entries: found.entries.filter(({ index }) => index > first) });
}

test.each([
  ['vote.json', written],
  ['identity.json', written],
  [LOG, written],
  [LOG, withSnapshot],
  [segmentPath(11), withSnapshot],
  ['snapshots/00000000000000000010.jsonl', withSnapshot],
])('rule 41: any byte of a confirmed %s flipped is refused or harmless', (path, make) => {
  const bench = make();
  const whole = undamaged(bench);
  const replaced = withoutReplaced(bench);
  const file = bench.file(path);
  // From here on, no note in this segment confirms the entries that are to follow.
  const unconfirmed = path === LOG ? bench.text(LOG).indexOf('{"note":{"synced":9') : file.length;
  let refused = 0;
  // Most refusals are equal, and `expect` is slow.
  const refusals = new Map<string, { code: string; message: string; untouched: boolean }>();
  for (let at = 0; at < file.length; at += BYTE_STEP) {
    for (const flip of [0x01, 0x0a ^ (file[at] ?? 0)]) {
      if (flip === 0) continue;
      const changed = file.slice();
      changed[at] = (changed[at] ?? 0) ^ flip;
      const { found, untouched } = withFile(bench, path, changed);
      if (isRefusal(found)) {
        refused++;
        refusals.set(`${found.code} ${untouched} ${found.message}`, { ...found, untouched });
      } else if (summary(found) !== whole && !(at >= unconfirmed && summary(found) === replaced)) {
        throw new Error(`byte ${at} ^ ${flip} was not noticed:\n${decoder.decode(changed)}`);
      }
    }
  }
  expect(refused).toBeGreaterThan(file.length / BYTE_STEP);
  for (const { code, message, untouched } of refusals.values()) {
    expect([code, untouched]).toEqual(['damaged', true]);
    expect(message).toContain(path);
    expect(message).toMatch(/Keep this directory.*the only node.*relevo recover/);
  }
});

test('a log that is cut at any length keeps whole entries, or is refused', () => {
  const bench = written();
  const file = bench.file(LOG);
  const text = decoder.decode(file);
  const header = text.indexOf('\n') + 1;
  for (let size = 0; size < file.length; size++) {
    const { found } = withFile(bench, LOG, file.slice(0, size));
    const lines = text.slice(0, size).split('\n').slice(0, -1);
    const whole = lines.filter((line) => line.startsWith('{"index"'));
    if (size < header) {
      expect(found).toMatchObject({ code: 'damaged' });
    } else if (isRefusal(found)) {
      throw new Error(`a tail that was lost at byte ${size} was refused: ${found.message}`);
    } else {
      expect(found.entries).toHaveLength(whole.length);
    }
  }
});

describe('rule 41: lines that are not where they were', () => {
  const bench = written();
  const lines = bench.text(LOG).split('\n');
  const entries = lines.flatMap((line, at) => (line.startsWith('{"index"') ? [at] : []));
  const without = (at: number): string[] => lines.filter((_, line) => line !== at);
  const swapped = (at: number, other: number): string[] =>
    lines.map(
      (line, place) => (place === at ? lines[other] : place === other ? lines[at] : line) ?? line,
    );
  const doubled = (at: number): string[] =>
    lines.flatMap((line, place) => (place === at ? [line, line] : [line]));
  const outcome = (changed: string[]): Outcome =>
    withFile(bench, LOG, encoder.encode(changed.join('\n')));

  test.each(entries)('the entry in line %i dropped, doubled, or swapped with the next', (at) => {
    const next = entries[entries.indexOf(at) + 1];
    expect(outcome(without(at)).found).toMatchObject({ code: 'damaged' });
    if (next === undefined) {
      // Behind the last entry there is nothing confirmed: what stands there twice is cut.
      const { found } = outcome(doubled(at));
      expect(isRefusal(found) ? found.message : found.entries.length).toBe(9);
      return;
    }
    expect(outcome(doubled(at)).found).toMatchObject({ code: 'damaged' });
    expect(outcome(swapped(at, next)).found).toMatchObject({ code: 'damaged' });
  });

  test('the message names file, line, what is wrong and what to do', () => {
    const { found, untouched } = outcome(without(entries[4] ?? 0));

    expect(found).toMatchObject({
      message: expect.stringMatching(
        /^log\/0{19}1\.jsonl, line 8: its checksum is [0-9a-f]{8}, and [0-9a-f]{8} was expected\. Entry 5 should be at or after that line, and entries up to 9 were synced: this is damage, not a write that a crash interrupted\. Nothing was changed\. Keep/,
      ) as unknown,
    });
    expect(untouched).toBe(true);
  });
});

test('rule 41: an unsynced tail of which a later page survived without an earlier one is cut', () => {
  const bench = new StorageHarness(3);
  bench.start();
  bench.storage.append(commands(1, 3));
  bench.settle();
  const synced = bench.file(LOG).length;
  bench.storage.append(commands(4, 40));
  bench.wait(0.01);
  bench.kill();
  const torn = bench.file(LOG).slice();
  torn.fill(0, Math.ceil(synced / 512) * 512, Math.ceil(synced / 512) * 512 + 512);

  const { found } = withFile(bench, LOG, torn);

  if (isRefusal(found)) throw new Error(found.message);
  expect(found.entries.length).toBeGreaterThanOrEqual(3);
  expect(found.entries.length).toBeLessThan(10);
  expect(found.remarks).toEqual([expect.stringContaining('no note confirms it')]);
});

test('what is cut is kept in quarantine with the reason', () => {
  const bench = written();
  const tail = '{"index":10,"te';
  bench.disk.setFile(LOG, encoder.encode(bench.text(LOG) + tail));

  bench.start();

  expect(bench.text('quarantine/0001-log-00000000000000000001.jsonl')).toBe(tail);
  expect(bench.text('quarantine/0001-log-00000000000000000001.jsonl.reason.txt')).toContain(
    'No note confirms entry 10',
  );
});

test('a missing vote beside a log refuses to start (rule 2)', () => {
  const { found, untouched } = withFile(written(), 'vote.json', null);

  expect(found).toMatchObject({
    code: 'vote-missing',
    message: expect.stringContaining('vote.json') as unknown,
  });
  expect(untouched).toBe(true);
});

test.each([LOG, 'identity.json'])('a missing %s in a used directory refuses to start', (path) => {
  expect(withFile(written(), path, null).found).toMatchObject({ code: 'damaged' });
});

test.each([segmentPath(1), segmentPath(11), 'snapshots/00000000000000000010.jsonl'])(
  'of a log with a snapshot, a missing %s',
  (path) => {
    const { found } = withFile(withSnapshot(), path, null);
    // Segment 1 holds nothing that the snapshot does not; segment 11 was the newest.
    if (path === segmentPath(1)) expect(found).toMatchObject({ base: { index: 10 } });
    if (path === segmentPath(11)) expect(found).toMatchObject({ commitIndex: 10 });
    if (path.startsWith('snapshots')) expect(found).toMatchObject({ commitIndex: 12 });
  },
);

test('a torn tail of the log that a snapshot has replaced is no damage', () => {
  const bench = withSnapshot();
  const tail = Buffer.byteLength(bench.text(segmentPath(1)).split('\n').at(-2) ?? '');
  const torn = encoder.encode(bench.text(segmentPath(1))).slice(0, -tail);

  const { found } = withFile(bench, segmentPath(1), torn);

  expect(found).toMatchObject({ base: { index: 10 }, commitIndex: 12 });
  expect(JSON.stringify(found)).toContain('the snapshot replaces it');
  // Without its snapshot, the same is a hole.
  bench.disk.setFile('snapshots/00000000000000000010.jsonl', null);
  expect(withFile(bench, segmentPath(1), torn).found).toMatchObject({ code: 'damaged' });
});

test('a segment missing in the middle is damage, unless a snapshot stands for it', () => {
  const bench = new StorageHarness(5, { segmentBytes: 600 });
  bench.start();
  for (let first = 1; first <= 30; first++) {
    bench.storage.append(commands(first, 1));
    bench.settle();
  }
  bench.kill();
  const segments = bench.disk.files().flatMap(([name]) => (name.startsWith('log/') ? [name] : []));
  expect(segments.length).toBeGreaterThan(3);

  expect(withFile(bench, segments[1] ?? '', null).found).toMatchObject({
    code: 'damaged',
    message: expect.stringMatching(/entries \d+ to \d+ are missing/) as unknown,
  });
  // The first one takes the beginning with it.
  expect(withFile(bench, segments[0] ?? '', null).found).toMatchObject({
    code: 'damaged',
    message: expect.stringContaining('there is no snapshot') as unknown,
  });
});

test('a disk that fails while recovery reads or syncs is named', () => {
  const bench = written();
  bench.disk.failNext('failed', 'sync');

  expect(bench.recover()).toMatchObject({
    code: 'disk-failed',
    message: expect.stringContaining('sync of') as unknown,
  });
});

test('a note that confirms more than the log holds is not believed', () => {
  const bench = written();
  const file = bench.file(LOG);
  const note = encodeNote({ synced: 12, committed: 12 });
  const longer = new Uint8Array(file.length + note.length);
  longer.set(file);
  longer.set(note, file.length);

  expect(withFile(bench, LOG, longer).found).toMatchObject({ code: 'damaged' });
});
