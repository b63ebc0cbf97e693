import { logIndex, nodeId, term } from '../raft/index.js';
import { commands, StorageHarness } from '#simulator/cluster/index.js';
import { encodeVote } from './metadata-files.js';
import { inspect, readEntries, type Inspection } from './inspect.js';
import { segmentPath } from './paths.js';
import { compare } from './comparison.js';

function written(seed: number, entryTerm = 1): StorageHarness {
  const bench = new StorageHarness(seed);
  bench.start();
  bench.storage.saveVote({ term: term(2), votedFor: nodeId(3) });
  bench.storage.append(commands(1, 3));
  bench.settle();
  bench.storage.noteCommit(logIndex(2));
  bench.storage.append(commands(4, 2, entryTerm));
  while (bench.deliver());
  return bench;
}

const inspected = (bench: StorageHarness): Inspection => bench.disk.runStart(inspect());

test('an inspection tells what is committed, what is synced, and what is not', () => {
  const bench = written(1);
  const before = JSON.stringify(bench.disk.files());

  const found = inspected(bench);

  expect(found.entries.map(({ index, status, line }) => [index, status, line])).toEqual([
    [1, 'committed', 2],
    [2, 'committed', 3],
    [3, 'synced', 4],
    [4, 'written', 7],
    [5, 'written', 8],
  ]);
  expect(found.notes.map(({ synced, committed, line }) => [synced, committed, line])).toEqual([
    [3, 0, 5],
    [3, 2, 6],
  ]);
  expect(found).toMatchObject({
    identity: { name: 'ada', nodeId: 1 },
    vote: { term: 2, votedFor: 3 },
    synced: 3,
    committed: 2,
    bad: null,
    verdict: { code: 'sound' },
  });
  expect(JSON.stringify(bench.disk.files())).toBe(before);
});

test('a tail and damage are told apart, and nothing is changed', () => {
  const bench = written(1);
  const text = bench.text(segmentPath(1));
  bench.disk.setFile(segmentPath(1), new TextEncoder().encode(`${text}{"ind`));
  expect(inspected(bench)).toMatchObject({
    bad: { line: 9, expected: 6, isDamage: false },
    verdict: { code: 'tail-will-be-cut', message: expect.stringContaining('line 9') as unknown },
  });

  bench.disk.setFile(segmentPath(1), new TextEncoder().encode(text.replace('v1.2', 'v1.X')));

  expect(inspected(bench)).toMatchObject({
    bad: { line: 3, expected: 2, isDamage: true },
    verdict: {
      code: 'refused',
      message: expect.stringContaining('Entry 2 should be at or after that line') as unknown,
    },
  });
  expect(bench.disk.files().some(([name]) => name.startsWith('quarantine'))).toBe(false);
});

test("a file of another node's directory is named", () => {
  const bench = written(1);
  const vote = bench.text('vote.json');
  const foreign = encodeVote({
    owner: { clusterId: 'a1b2c3d4', storeId: '99aa' },
    vote: { term: term(7), votedFor: nodeId(1) },
  });
  bench.disk.setFile('vote.json', foreign);

  expect(inspected(bench)).toMatchObject({
    segments: [{ owner: { clusterId: 'a1b2c3d4', storeId: '0011223344' } }],
    verdict: {
      code: 'refused',
      message: expect.stringMatching(/^vote\.json, line 1: .*another directory.*99aa/) as unknown,
    },
  });
  bench.disk.setFile('vote.json', new TextEncoder().encode(vote));
  expect(inspected(bench)).toMatchObject({ verdict: { code: 'sound' } });
});

test('an empty directory is blank', () => {
  expect(inspected(new StorageHarness(1))).toMatchObject({
    verdict: { code: 'blank' },
    entries: [],
  });
});

test('directories of equal logs do not differ, however far each one is', () => {
  const ahead = written(2);
  ahead.storage.append(commands(6, 4));
  ahead.settle();

  const found = compare([
    { name: 'a', inspection: inspected(written(1)) },
    { name: 'b', inspection: { ...inspected(ahead), identity: null } },
  ]);

  expect(found.differences).toEqual([]);
  expect(found.positions).toEqual([
    { name: 'a', last: 5, committed: 2, snapshot: 0 },
    { name: 'b', last: 9, committed: 2, snapshot: 0 },
  ]);
});

test('the first entry that differs is named, and whether both call it committed', () => {
  const found = compare([
    { name: 'a', inspection: inspected(written(1)) },
    { name: 'b', inspection: inspected(written(2, 2)) },
  ]);

  expect(found.differences).toMatchObject([
    { kind: 'node', message: 'both are node 1' },
    {
      kind: 'entry',
      index: 4,
      message: expect.stringContaining('will be replaced') as unknown,
      values: [{ name: 'a' }, { name: 'b', value: expect.stringContaining('"term":2') as unknown }],
    },
  ]);
});

describe('a log in many files', () => {
  /** The entries from `newTermFrom` on have the term 2. */
  function longLog(newTermFrom: number): StorageHarness {
    const bench = new StorageHarness(1, { segmentBytes: 600 });
    bench.start();
    for (let index = 1; index <= 40; index++) {
      bench.storage.append(commands(index, 1, index < newTermFrom ? 1 : 2));
      bench.settle();
    }
    return bench;
  }

  function* readLog(bench: StorageHarness, inspection: Inspection) {
    for (const segment of inspection.segments)
      yield* bench.disk.runStart(readEntries(inspection, segment)) ?? [];
  }

  test.each([0, 1, 17, 40])('keeps only %i entries, and the others can be read again', (count) => {
    const bench = longLog(5);
    const { entries, segments } = inspected(bench);
    expect(segments.length).toBeGreaterThan(3);

    const found = bench.disk.runStart(inspect(count));

    expect(found).toMatchObject({ last: 40, entries: entries.slice(40 - count) });
    expect(found.notes.length).toBeLessThanOrEqual(count);
    expect([...readLog(bench, found)]).toEqual(entries);
  });

  test('a file that has changed since the inspection gives no entries', () => {
    const bench = longLog(5);
    const found = inspected(bench);
    const changed = bench.text(segmentPath(1)).replace('v1.2', 'v1.X');
    bench.disk.setFile(segmentPath(1), new TextEncoder().encode(changed));

    expect([...readLog(bench, found)][0]?.index).toBe(found.segments[1]?.first);
  });

  test('a comparison reads both logs only as far as their first difference', () => {
    const [a, b] = [longLog(20), longLog(30)];
    const directories = Object.entries({ a, b }).map(([name, bench]) => {
      return { name, inspection: bench.disk.runStart(inspect(1)) };
    });
    let read = 0;

    const { differences } = compare(directories, function* ({ name, inspection }) {
      for (const entry of readLog(name === 'a' ? a : b, inspection)) {
        read += 1;
        yield entry;
      }
    });

    expect(differences.at(-1)).toMatchObject({ kind: 'entry', index: 20 });
    expect(read).toBe(2 * 20);
  });
});
