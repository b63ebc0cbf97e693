/** How much of the log may stay in memory is said in bytes, and given back in small pieces. */
import fc from 'fast-check';
import { commandBody, logIndex, term, type Entry } from '../../raft/index.js';
import { StorageHarness } from '#simulator/cluster/index.js';
import { sized, upTo } from '#testing/jest/size.js';
import { LogCache } from './log-cache.js';
import { segmentPath } from '../paths.js';
import { decodeLines } from './entry-line.js';
import { Storage } from '../storage.js';

const valueOf = (index: number, size: number): string =>
  `"put":{"key":"k${index}","value":"${'x'.repeat(size)}"}`;

function entries(sizes: readonly number[]): Entry[] {
  return sizes.map((size, at) => ({
    index: logIndex(at + 1),
    term: term(1),
    body: { kind: 'command', text: valueOf(at + 1, size) },
  }));
}

test('how far back so many bytes reach', () => {
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 0, max: 300_000 }), { minLength: 1, maxLength: 12 }),
      fc.integer({ min: 0, max: 1_000_000 }),
      fc.nat(),
      (sizes, bytesMax, some) => {
        const bench = new StorageHarness(1);
        bench.start();
        for (const entry of entries(sizes)) bench.storage.append([entry]);
        const last = 1 + (some % sizes.length);
        const bytesAfter = (index: number): number =>
          bench.storage.linesBetween(logIndex(index + 1), logIndex(last)).length;
        let expected = last;
        while (expected > 0 && bytesAfter(expected - 1) <= bytesMax) expected -= 1;
        expect(bench.storage.indexBeforeTail(logIndex(last), bytesMax)).toBe(expected);
      },
    ),
    { numRuns: sized(50, upTo(20)) },
  );
});

test('a start keeps the log in pieces that can be let go one by one', () => {
  const bench = new StorageHarness(1);
  bench.start();
  bench.storage.append(entries(Array.from({ length: 12 }, () => 200_000)));
  bench.settle();
  bench.kill();
  const { log } = bench.start();
  expect(log.lines.pieces.length).toBeGreaterThanOrEqual(6);
  const sizes = log.lines.pieces.map(({ bytes }) => bytes.length);
  expect(Math.max(...sizes)).toBeLessThan(500_000);
  expect(log.lines.pieces.map(({ first }) => first)[0]).toBe(1);
});

test('a slice of a snapshot is bounded in bytes, however long its lines are', () => {
  const bench = new StorageHarness(1);
  bench.start();
  const marker = { index: logIndex(1), term: term(1), membership: { voters: [], learners: [] } };
  bench.storage.append([{ ...marker, body: { kind: 'snapshot' } }]);
  bench.settle();
  bench.storage.noteCommit(logIndex(1));
  const line = `{"key":"k","value":"${'x'.repeat(500_000)}"}`;
  let left = 8;
  let taken = 0;
  bench.storage.beginSnapshot(marker, {
    // As the state's own: it stops behind the line with which it comes to so many characters.
    next: (linesMax, charsMax) => {
      if (left === 0) return null;
      const count = Math.min(left, linesMax, Math.ceil(charsMax / line.length));
      left -= count;
      taken += count;
      return Array.from({ length: count }, () => line);
    },
    close: () => undefined,
  });
  for (let slices = 0; left > 0; slices++) {
    taken = 0;
    bench.storage.writeSnapshotSlice(500);
    expect(taken).toBeLessThanOrEqual(1);
    expect(slices).toBeLessThan(100);
    while (bench.deliver());
  }
  bench.settle();
  expect(bench.events.some(({ type }) => type === 'snapshot-saved')).toBe(true);
});

test('a command that is made again from its line is equal to it', () => {
  fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.nat(400), fc.nat(40_000)), { minLength: 1, maxLength: 12 }),
      (sizes) => {
        const bench = new StorageHarness(1);
        bench.start();
        const appended = entries(sizes).map((entry, at) => ({
          ...entry,
          term: term(1 + (at >> 2)),
        }));
        for (const entry of appended) bench.storage.append([entry]);
        for (const entry of appended) {
          const {
            index,
            term: entryTerm,
            body,
          } = bench.storage.sourceOf(entry).entryAt(entry.index);
          if (body.kind !== 'command') throw new Error(`it is ${body.kind}`);
          const { kind, text, bytes } = body;
          expect({ index, term: entryTerm, body: { kind, text } }).toEqual(entry);
          expect(bytes).toBe(Buffer.byteLength(text));
          expect(body.opening).toBe(text.slice(0, 400));
          for (const start of ['"put":', '"pun":', text, `${text},`]) {
            expect(body.startsWith?.(start)).toBe(text.startsWith(start));
          }
        }
      },
    ),
    { numRuns: sized(50, upTo(20)) },
  );
});

test('consecutive commands share their source, but not with a log that a snapshot has replaced', () => {
  const cache = new LogCache({ base: { index: 0, term: 0, chain: 0 }, pieces: [] });
  const [first, second] = entries([1, 1, 1]) as [Entry, Entry];
  cache.append(entries([1, 1, 1]));
  expect(cache.sourceOf(first)).toBe(cache.sourceOf(second));
  cache.reset({ index: 2, term: 1, chain: 7 });
  const third = entries([5, 5, 5])[2] as Entry;
  cache.append([third]);
  const { body } = cache.sourceOf(third).entryAt(third.index);
  expect(body.kind === 'command' && body.text).toBe(valueOf(3, 5));
});

test('the lines in memory are right when texts that are not ASCII reach the end of a buffer', () => {
  const bench = new StorageHarness(1);
  bench.start();
  const body = commandBody(`"text":"${'€'.repeat(9_000)}"`, 27_009);
  const appended = entries(Array<number>(25).fill(0)).map((entry) => ({ ...entry, body }));
  for (const entry of appended) bench.storage.append([entry]);
  const lines = bench.storage.linesBetween(logIndex(1), logIndex(appended.length));
  expect(decodeLines(bench.storage.chainAt(logIndex(0)), lines)).toEqual(appended);
});

describe('lines that are no longer in memory', () => {
  /** Each entry is written by itself, so there are notes between them. */
  function written(sizes: readonly number[]): StorageHarness {
    const bench = new StorageHarness(1, { segmentBytes: 400_000 });
    bench.start();
    for (const entry of entries(sizes)) {
      bench.storage.append([entry]);
      bench.settle();
    }
    return bench;
  }

  test('are read from their segments, and are the same as before', () => {
    const sizes = fc.array(fc.oneof(fc.nat(300), fc.nat(300_000)), { maxLength: 20 });
    fc.assert(
      fc.property(sizes, fc.nat(), (some, pick) => {
        // Long lines are pieces of their own, so all before the last can go.
        const all = [...some, 40_000, 40_000];
        const { storage } = written(all);
        const [after, last] = [logIndex(pick % all.length), logIndex(all.length)];
        storage.evictLog(last, 0);
        expect(storage.evictedIndex).toBe(last - 1);
        const lines = decodeLines(
          storage.chainAt(after),
          storage.linesBetween(logIndex(after + 1), last),
        );
        expect(lines).toEqual(entries(all).slice(after));
        const [first] = entries(all) as [Entry];
        const { body } = storage.sourceOf(first).entryAt(first.index);
        expect(body.kind === 'command' && body.text).toBe(valueOf(1, all[0] ?? 0));
      }),
      { numRuns: sized(30, upTo(10)) },
    );
  });

  test('include the committed ones after a start, which are read when they are used', () => {
    const sizes = [300_000, 200, 200_000, 262_000, 200_000, 200_000, 200_000, 200_000];
    const bench = written(sizes);
    bench.storage.noteCommit(logIndex(6));
    bench.settle();
    bench.kill();
    let reads = 0;
    const readNow = (...place: [string, number, number]) => (reads++, bench.disk.readNow(...place));
    const { identity } = bench.start();
    const found = bench.disk.runStart(Storage.recover(identity, undefined, undefined, { readNow }));
    if ('code' in found) throw new Error(found.message);
    const commands = found.entries.flatMap(({ body }) => (body.kind === 'command' ? [body] : []));
    const texts = sizes.map((size, at) => valueOf(at + 1, size));
    expect(commands.some((body) => body.startsWith?.('"format":'))).toBe(false);
    expect(commands.slice(5).map(({ text }) => text)).toEqual(texts.slice(5));
    expect(reads).toBe(0);
    // As a node that replays its log, this releases the earlier lines after each command.
    const cache = new LogCache(found.log.lines);
    commands.forEach((command, at) => {
      expect(command.text).toBe(texts[at]);
      cache.evict(at);
    });
    expect(reads).toBeGreaterThan(1);
    expect(reads).toBeLessThanOrEqual(5);
  });

  test('are never sent if the disk has changed them', () => {
    const bench = written([40_000, 40_000, 40_000]);
    bench.storage.evictLog(3, 0);
    bench.disk.spoil(segmentPath(1), 1_000, Uint8Array.of(0x79));
    expect(() => bench.storage.linesBetween(logIndex(1), logIndex(2))).toThrow(
      'the checksum of entry 1 is wrong',
    );
  });
});
