import { jest } from '@jest/globals';
import { compaction, encodeCommand, Store, UNKNOWN_TIME_MS, type Range } from '#core/kv/index.js';
import {
  LongRanges,
  OPEN_PER_CALLER_MAX,
  STALLED_MS,
  type LongRead,
  type Part,
} from './long-ranges.js';
import { ClientMemory } from '#core/memory/client-memory.js';

const KEYS = 2_500;
const ALL: Range = {
  kind: 'range',
  key: '\0',
  end: '\0',
  limit: 0,
  revision: 0,
  keysOnly: false,
  countOnly: false,
};

const putOf = (key: string): string => {
  const operation = { kind: 'put', key, value: 'v', lease: 0, prevKv: false } as const;
  return encodeCommand({ kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation });
};
const PUT = putOf('k000001');

function filled(): Store {
  const store = new Store();
  for (let index = 1; index <= KEYS; index++) {
    store.apply(index, putOf(`k${String(index).padStart(6, '0')}`));
  }
  return store;
}

const readOf = (connection: number, id: number, more: Partial<LongRead> = {}): LongRead => ({
  connection,
  id,
  operation: ALL,
  caller: {},
  linearizable: true,
  minRevision: 0,
  dueAt: 100_000,
  credit: 0,
  ...more,
});

const idsOf = (parts: readonly Part[]): number[] => parts.map(({ read }) => read.id);
const numbersOf = (parts: readonly Part[]): number[] => parts.map(({ number }) => number);

describe('LongRanges', () => {
  test('the client of a snapshot may pause for longer than that of a range', () => {
    const ranges = new LongRanges(() => 0);
    const waiting = { credit: 1, dueAt: Infinity };
    ranges.add(readOf(1, 1, waiting));
    ranges.add(readOf(1, 2, { ...waiting, operation: { kind: 'save-snapshot' } }));
    const store = filled();
    expect(idsOf([...ranges.next(store, 0), ...ranges.next(store, 10)])).toEqual([1, 2]);
    expect(ranges.expire(2 * STALLED_MS).map(({ id }) => id)).toEqual([1]);
    expect(ranges.expire(3_600_000).map(({ id }) => id)).toEqual([2]);
  });

  test('parts come one in each event, in turn', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1));
    ranges.add(readOf(2, 2));
    const order: string[] = [];
    for (let now = 0; ranges.size > 0; now = ranges.deadline) {
      const slice = ranges.next(store, now);
      expect(slice).toHaveLength(1);
      for (const { read, result, number, more } of slice) {
        const pairs = result.kind === 'range' ? result.pairs.length : 0;
        order.push(`${read.id}:${number}:${pairs}:${more}`);
      }
    }
    expect(order).toEqual([
      '1:0:1000:true',
      '2:0:1000:true',
      '1:1:1000:true',
      '2:1:1000:true',
      '1:2:500:false',
      '2:2:500:false',
    ]);
    expect(ranges.deadline).toBe(Infinity);
  });

  test('a range without credit needs no timer, and goes on as soon as it gets some', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1, { credit: 1 }));
    expect([ranges.next(store, 0), ranges.next(store, 0)].map(numbersOf)).toEqual([[0], []]);
    expect(ranges.deadline).toBe(Infinity);
    ranges.grant(1, 1, 1);
    expect(numbersOf(ranges.next(store, 0))).toEqual([1]);
  });

  test('who does not take the parts is waited for, and holds up nobody else', () => {
    const store = filled();
    const unread = new Map([[1, 2 ** 30]]);
    const ranges = new LongRanges((connection) => unread.get(connection) ?? 0);
    ranges.add(readOf(1, 1));
    ranges.add(readOf(2, 2));
    const served: number[] = [];
    for (let now = 0; now < 100; now += 10) served.push(idsOf(ranges.next(store, now))[0] ?? 0);
    expect(served).toEqual([2, 2, 2, 0, 0, 0, 0, 0, 0, 0]);
    unread.clear();
    expect(idsOf(ranges.next(store, 200))).toEqual([1]);
  });

  test('one that is given up holds nothing any more', () => {
    const store = filled();
    const memory = new ClientMemory(2 ** 30);
    const ranges = new LongRanges(() => 0, memory);
    for (const id of [1, 2, 3]) ranges.add(readOf(id, id, { dueAt: id * 100 }));
    for (const now of [0, 10, 20]) ranges.next(store, now);
    expect(ranges.open).toBe(3);
    ranges.forget(3);
    expect(ranges.expire(100).map(({ id }) => id)).toEqual([1]);
    expect(ranges.expire(Infinity).map(({ id }) => id)).toEqual([2]);
    expect([ranges.open, ranges.size, memory.bytes]).toEqual([0, 0, 0]);
  });

  test('one whose parts nobody takes is ended, and lets the history go', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1, { credit: 1 }));
    ranges.next(store, 0);
    for (let index = KEYS + 1; index <= KEYS + 100; index++) store.apply(index, PUT);
    store.apply(KEYS + 101, encodeCommand(compaction(store.revision)));
    const removed = (): number => {
      const before = store.workDone;
      while (store.freeCompacted(1_000));
      return store.workDone - before;
    };
    // The first version of each key replaced none, so there is nothing to keep for it.
    // The change at the range's revision stays.
    expect(removed()).toBe(KEYS - 1);
    expect(ranges.expire(STALLED_MS - 1)).toEqual([]);
    expect(ranges.expire(STALLED_MS).map(({ id }) => id)).toEqual([1]);
    expect(removed()).toBeGreaterThanOrEqual(100);
    expect(removed()).toBe(0);
  });

  test('few are read at a time, for each connection and in all; the others wait without holding anything', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0, new ClientMemory(32 * 2 ** 20));
    const connections = [1, 2, 3, 4, 5, 6];
    for (const connection of connections) {
      for (let id = 1; id <= 100; id++) ranges.add(readOf(connection, id, { credit: 1 }));
    }
    let now = 0;
    const served = new Set<number>();
    for (; now < 5_000; now += 4) {
      for (const { read } of ranges.next(store, now)) served.add(read.connection);
    }
    // Six addresses take about six sevenths of the pool.
    const { open } = ranges;
    expect(open).toBeGreaterThan(100);
    expect(open).toBeLessThan(120);
    expect(served.size).toBe(connections.length);
    // They are ended, and others follow.
    expect(ranges.expire(now + STALLED_MS)).toHaveLength(open);
    expect(ranges.next(store, now + STALLED_MS)).toHaveLength(1);
  });

  test.each([
    ['plain', ALL, OPEN_PER_CALLER_MAX],
    ['sorted', { ...ALL, sortOrder: 'descend' }, 14],
  ] as const)(
    'stalled %s ranges do not block another client of the same proxy',
    (_, operation, openMax) => {
      const store = filled();
      const ranges = new LongRanges(() => 0, new ClientMemory(64 * 2 ** 20), 10);
      const stalled = { operation, credit: 1, caller: { address: '10.0.0.1' } };
      for (let id = 1; id <= 40; id++) ranges.add(readOf(1, id, stalled));
      while (ranges.next(store, 0).length > 0);
      expect(ranges.open).toBe(openMax);
      ranges.add(readOf(1, 41, { operation, caller: { address: '10.0.0.2' } }));
      expect(idsOf(ranges.next(store, 0))).toEqual([41]);
    },
  );

  test('no more parts go out than were granted, until others are', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1, { credit: 1 }));
    expect(numbersOf(ranges.next(store, 0))).toEqual([0]);
    expect(ranges.next(store, 10)).toEqual([]);
    ranges.grant(1, 2, 5);
    ranges.grant(2, 1, 5);
    expect(ranges.next(store, 20)).toEqual([]);
    ranges.grant(1, 1, 2);
    expect(ranges.next(store, 30).map(({ number, more }) => [number, more])).toEqual([[1, true]]);
    expect(ranges.next(store, 40).map(({ number, more }) => [number, more])).toEqual([[2, false]]);
  });

  test('one that is cancelled is told of once, and holds nothing any more', () => {
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1));
    ranges.next(filled(), 0);
    expect(ranges.cancel(1, 2)).toBeNull();
    expect(ranges.cancel(1, 1)).toMatchObject({ connection: 1, id: 1 });
    expect(ranges.cancel(1, 1)).toBeNull();
    expect(ranges.open).toBe(0);
  });

  test('answers of one part each share a slice, up to a megabyte', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    const one: Range = { ...ALL, key: 'k000001', end: null };
    for (let id = 1; id <= 1_500; id++) ranges.add(readOf(1, id, { operation: one }));
    expect(ranges.next(store, 0)).toHaveLength(1_000);
    expect(ranges.next(store, 10)).toHaveLength(500);
    expect(ranges.deadline).toBe(Infinity);
  });

  test('short answers that take much work do not share one slice', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    const last: Range = { ...ALL, sortOrder: 'descend', limit: 1 };
    for (let id = 1; id <= 100; id++) ranges.add(readOf(1, id, { operation: last }));
    expect(idsOf(ranges.next(store, 0))).toEqual([1, 2, 3, 4]);
  });

  test('a range that is being sorted sends a part in each turn, so it does not count as stalled', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0, undefined, 10);
    const operation: Range = { ...ALL, sortOrder: 'descend', sortTarget: 'mod', limit: 1 };
    ranges.add(readOf(1, 1, { operation, dueAt: Infinity }));
    const pairs: number[] = [];
    for (let now = 0; ranges.deadline !== Infinity; now += STALLED_MS - 1) {
      expect(ranges.expire(now)).toEqual([]);
      const [part] = ranges.next(store, now);
      pairs.push(part?.result.kind === 'range' ? part.result.pairs.length : NaN);
    }
    expect(pairs.join('')).toMatch(/^0{20,}1$/);
  });

  test('what was compacted before its turn came is refused', () => {
    const store = filled();
    const ranges = new LongRanges(() => 0);
    ranges.add(readOf(1, 1, { operation: { ...ALL, revision: 5 } }));
    store.apply(KEYS + 1, encodeCommand(compaction(10)));
    const [part] = ranges.next(store, 0);
    expect(part).toMatchObject({ more: false, result: { code: 'revision-compacted' } });
    expect(ranges.deadline).toBe(Infinity);
  });
});

test.each([
  [5_000, 5_000],
  [UNKNOWN_TIME_MS, 9_000],
  [undefined, 9_000],
])("with the leader's time %p, a snapshot counts times to live from %d", (leaderTimeMs, fromMs) => {
  const store = new Store();
  const begin = jest.spyOn(store, 'beginDatabase');
  const ranges = new LongRanges(
    () => 0,
    undefined,
    undefined,
    0,
    () => 9_000,
  );
  ranges.add(readOf(1, 1, { operation: { kind: 'save-snapshot' }, leaderTimeMs }));
  expect([...ranges.next(store, 0)]).not.toEqual([]);
  expect(begin.mock.calls).toEqual([[fromMs]]);
});
