import { logIndex } from '../../raft/index.js';
import { commands, StorageHarness } from '#simulator/cluster/index.js';
import { LogTail } from './log-tail.js';
import { segmentPath } from '../paths.js';

/** A log with small segments, and a reader that returns what is new as `index/term`. */
function followed() {
  const bench = new StorageHarness(1, { segmentBytes: 512 });
  bench.start();
  const follower = new LogTail();
  const append = (first: number, count: number, term = 1): void => {
    bench.storage.append(commands(first, count, term));
    bench.settle();
  };
  const read = (): string[] => {
    const lines: string[] = [];
    const steps = follower.read((event) => {
      lines.push(
        event.type === 'entry' ? `${event.index}/${event.term}` : Object.values(event).join(' '),
      );
    });
    bench.disk.runStart(steps);
    return lines;
  };
  const segments = (): string[] =>
    bench.disk.files().flatMap(([path]) => (path.startsWith('log/') ? path : []));
  return { bench, append, read, segments };
}

const entries = (first: number, last: number, term = 1): string[] =>
  Array.from({ length: last - first + 1 }, (_, at) => `${first + at}/${term}`);

test('each entry comes once, across new segments, and notes do not come', () => {
  const { append, read, segments } = followed();
  expect(read()).toEqual([]);
  append(1, 2);
  expect(read()).toEqual(entries(1, 2));
  expect(read()).toEqual([]);
  append(3, 40);
  expect(segments().length).toBeGreaterThan(3);
  expect(read()).toEqual(entries(3, 42));
});

test('the first read begins near the end of a long log', () => {
  const { append, read } = followed();
  append(1, 60);
  const first = read();
  expect(first.at(-1)).toBe('60/1');
  expect(first).not.toContain('1/1');
});

test.each([2, 19, 30])('if a new leader replaces the entries from %d on, it says so', (from) => {
  const { bench, append, read } = followed();
  append(1, 1);
  read();
  append(2, 29);
  read();
  bench.storage.truncate(logIndex(from));
  append(from, 40, 2);
  expect(read()).toEqual([`replaced ${from}`, ...entries(from, from + 39, 2)]);
  expect(read()).toEqual([]);
});

test('entries whose segment was deleted before they were read are named', () => {
  const { bench, append, read, segments } = followed();
  append(1, 2);
  read();
  append(3, 40);
  bench.disk.runStart(
    (function* () {
      yield { op: 'remove', path: segmentPath(1) } as const;
    })(),
  );
  const oldest = Number(/\d+/.exec(segments().sort()[0] ?? ''));
  expect(read()).toEqual([`skipped 3 ${oldest - 1}`, ...entries(oldest, 42)]);
});
