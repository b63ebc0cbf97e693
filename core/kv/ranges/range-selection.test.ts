/** etcd's order of filter, sort and limit, in each way in which a range is read. */
import fc from 'fast-check';
import { compaction } from '../commands/command-text.js';
import { SELECTING_FACTOR, type RangeCursor } from './range-cursor.js';
import type { Store } from '../store.js';
import { Choices, withSelection } from '../testing/commands.js';
import { Driver, put, range, remove, storeFrom, txn } from '../testing/driver.js';
import { ModelStore } from '../testing/model-store.js';
import type { Operation, Pair, Range, RangeResult } from '../types.js';
import { sized } from '#testing/jest/size.js';

const keyOf = (at: number): string => `k${String(at).padStart(6, '0')}`;
const all = (more: Partial<Range>): Range => range('\0', '\0', more);
const writeOf = (operation: Operation, session = 0) =>
  ({ kind: 'write', session, sequence: session, lowestAwaited: 0, operation }) as const;

function filled(keys: number, valueOf: (at: number) => string = () => 'v'): Store {
  const { store } = new Driver();
  for (let at = 0; at < keys; at++) store.apply(at + 1, '', writeOf(put(keyOf(at), valueOf(at))));
  return store;
}

function begin(store: Store, query: Range): RangeCursor {
  const cursor = store.beginRange(query);
  if ('kind' in cursor) throw new Error(cursor.message);
  return cursor;
}

describe('examples', () => {
  const driver = new Driver();
  for (const key of 'acdb') driver.do(put(key, 'first'));
  for (const [key, value] of ['bz', 'dx', 'cy', 'ax']) driver.do(put(key ?? '', value ?? ''));
  // By creation: a 2, c 3, d 4, b 5. By modification: b 6, d 7, c 8, a 9.

  /** The keys of the answer, and + for `more`. */
  function keysOf(query: Range): string {
    const { pairs, more } = driver.read(query) as RangeResult;
    return pairs.map(({ key }) => key).join('') + (more ? '+' : '');
  }

  test('without an order, the pairs are in the order of their keys', () => {
    expect([0, 2, 4].map((limit) => keysOf(all({ limit })))).toEqual(['abcd', 'ab+', 'abcd']);
  });

  test('the limit applies after the order', () => {
    expect(keysOf(all({ sortOrder: 'descend', limit: 1 }))).toBe('d+');
    expect(keysOf(all({ sortOrder: 'descend', sortTarget: 'mod' }))).toBe('acdb');
    expect(keysOf(all({ sortOrder: 'ascend', sortTarget: 'create', limit: 3 }))).toBe('acd+');
  });

  test('a target without an order sorts only the first pairs by key, and one more, as etcd does', () => {
    expect(keysOf(all({ sortTarget: 'mod', limit: 1 }))).toBe('b+');
    expect(keysOf(all({ sortTarget: 'mod', limit: 2 }))).toBe('bc+');
    expect(keysOf(all({ sortTarget: 'mod', limit: 2, minModRevision: 1 }))).toBe('bd+');
    expect(keysOf(all({ sortTarget: 'mod' }))).toBe('bdca');
  });

  test('filters apply before the limit, include their bounds, and leave the count as it is', () => {
    expect(keysOf(all({ minModRevision: 7, maxModRevision: 8, limit: 2 }))).toBe('cd');
    expect(keysOf(all({ minCreateRevision: 3, maxCreateRevision: 5, limit: 2 }))).toBe('bc+');
    const none = { pairs: [], more: false };
    expect(driver.read(all({ maxModRevision: -1 }))).toMatchObject({ ...none, count: 4 });
    const one = range('a', null, { maxModRevision: 8 });
    expect(driver.read(one)).toMatchObject({ ...none, count: 1 });
  });

  test('equal pairs are in ascending order of their keys, in both directions', () => {
    expect(keysOf(all({ sortOrder: 'ascend', sortTarget: 'value' }))).toBe('adcb');
    expect(keysOf(all({ sortOrder: 'descend', sortTarget: 'value' }))).toBe('bcad');
  });

  test('keys can be sorted by their values without showing them', () => {
    const pairs = ['a', 'd', 'c', 'b'].map((key) => ({ key, value: '' }));
    expect(driver.read(all({ sortTarget: 'value', keysOnly: true }))).toMatchObject({ pairs });
  });
});

describe('compared with the simple model', () => {
  const key = fc.nat(40).map(keyOf);
  const change = fc.oneof(
    {
      weight: 12,
      arbitrary: fc
        .tuple(key, fc.constantFrom('', 'a', 'b', '\xff'))
        .map(([at, value]) => put(at, value)),
    },
    { weight: 1, arbitrary: fc.nat(40).map((at) => remove(keyOf(at), keyOf(at + (at % 5) + 1))) },
  );
  const changes = fc.array(change, { minLength: 10, maxLength: 80, size: 'max' });
  const numbers = fc.array(fc.nat(1 << 20), { minLength: 20, maxLength: 60 });

  /** A store and the model after the changes, with session 1, and a range to read. */
  function prepared(history: readonly Operation[], choices: Choices) {
    const [driver, model] = [new Driver(), new ModelStore()];
    for (const command of [
      { kind: 'open-session' } as const,
      ...history.map((each) => writeOf(each)),
    ]) {
      driver.apply(command);
      model.apply(command);
    }
    const asked = range(choices.one('\0', keyOf(5)), choices.one('\0', keyOf(33)), {
      limit: choices.one(0, 0, 1, 4, 11),
      revision: choices.one(0, 0, 1 + choices.below(model.revision)),
      keysOnly: choices.flag(),
    });
    return { driver, model, query: withSelection(asked, choices, model) };
  }

  test('at once, in a transaction that only reads, and in the log', () => {
    fc.assert(
      fc.property(changes, change, numbers, (history, own, random) => {
        const choices = new Choices(random);
        const { driver, model, query } = prepared(history, choices);
        const { store } = driver;
        expect(store.read(query)).toEqual(model.read(query));
        expect(store.read(txn([], [query]))).toEqual(model.read(txn([], [query])));
        const command = writeOf(txn([], [query, own, query]), 1);
        const expected = model.apply(command);
        let applied = store.beginApply(model.index, '', command, 1 + choices.below(9));
        while (applied === null) applied = store.continueApply();
        expect(applied).toEqual(expected);
      }),
      { numRuns: sized(200) },
    );
  });

  test('in slices and several passes, between writes, while other stores take over', () => {
    const seen = { emptyParts: 0, moves: 0 };
    fc.assert(
      fc.property(changes, changes, numbers, (history, later, random) => {
        const choices = new Choices(random);
        const { driver, model, query } = prepared(history, choices);
        const expected = model.read(query);
        const pairs: Pair[] = [];
        let cursor = begin(driver.store, query);
        for (let slice = 0; ; slice++) {
          const part = cursor.next(1 + (slice % 2), 1 + (slice % 7));
          pairs.push(...part.pairs);
          if (!cursor.isOpen) {
            expect({ ...part, pairs }).toEqual(expected);
            return;
          }
          expect([part.more, slice < 1_000]).toEqual([false, true]);
          if (part.pairs.length === 0) seen.emptyParts++;
          driver.do(later[slice % later.length] as Operation);
          const action = choices.below(12);
          if (action === 11) {
            driver.apply(compaction(driver.store.revision));
            driver.store.freeCompacted(1_000);
          } else if (action > 7 && driver.store.compactedRevision === 0) {
            seen.moves++;
            driver.store = storeFrom(driver.lines(), driver.store.appliedIndex);
            cursor = begin(driver.store, { ...query, progress: cursor.progress });
          }
        }
      }),
      { numRuns: sized(200, 200) },
    );
    expect(Math.min(seen.emptyParts, seen.moves)).toBeGreaterThan(50);
  });
});

describe('bounds', () => {
  const KEYS = 20_000;
  const store = filled(KEYS, (at) => String((at * 7_919) % KEYS));

  /** Reads the range in parts of 100 keys. `units`: the work of each part. */
  function inParts(from: Store, query: Range, selectedAtOnce?: number) {
    const cursor = begin(from, query);
    const [keys, units]: [string[], number[]] = [[], []];
    while (cursor.isOpen) {
      const before = from.workDone;
      keys.push(...cursor.next(100, selectedAtOnce).pairs.map(({ key }) => key));
      units.push(from.workDone - before);
    }
    return { keys, units, total: units.reduce((sum, each) => sum + each) };
  }

  test.each([
    ['the last key', { sortOrder: 'descend' }],
    ['the newest key', { sortOrder: 'descend', sortTarget: 'mod' }],
  ] as const)('%s is one pair, and takes one pass that sorts nothing else', (_, order) => {
    const query = all({ ...order, limit: 1 });
    expect(store.isLong(query)).toBe(true);
    const { keys, total } = inParts(store, query);
    expect(keys).toEqual([keyOf(KEYS - 1)]);
    expect(total).toBeLessThan(KEYS * 1.1);
  });

  test('each part of a long sorted answer does bounded work, and the memory limits each pass', () => {
    const { keys, units, total } = inParts(store, all({ sortTarget: 'value' }), KEYS / 4);
    expect(new Set(keys).size).toBe(KEYS);
    expect(Math.max(...units)).toBeLessThan(100 * SELECTING_FACTOR + 120);
    expect(total).toBeGreaterThan(4 * KEYS);
  });

  test('a transaction in the log sorts in slices', () => {
    const own = filled(3_000);
    const command = writeOf(txn([], [all({ sortOrder: 'descend' })]));
    let before = own.workDone;
    let applied = own.beginApply(own.appliedIndex + 1, '', command, 100);
    for (; applied === null; applied = own.continueApply()) {
      expect(own.workDone - before).toBeLessThan(110);
      before = own.workDone;
    }
    expect(own.workDone - before).toBeLessThan(110);
    expect(applied).toMatchObject({ results: [{ count: 3_000, more: false }] });
  });

  test('large values count as work when they are compared', () => {
    const same = 'v'.repeat(1 << 20);
    const large = filled(30, () => same);
    const query = all({ sortOrder: 'ascend', sortTarget: 'value', keysOnly: true });
    expect([large.isLong(all({ sortTarget: 'mod' })), large.isLong(query)]).toEqual([false, true]);
    expect(large.read(txn([], [query]))).toMatchObject({ pairsOmitted: true });
    expect(inParts(large, query).units.length).toBeGreaterThan(30);
  });

  test('only the pairs that are shown count for the size of the answer of a transaction', () => {
    const large = filled(10, () => 'v'.repeat(1 << 20));
    const newest = (limit: number) =>
      'pairsOmitted' in
      large.read(txn([], [all({ sortOrder: 'descend', sortTarget: 'mod', limit })]));
    expect([newest(3), newest(4), newest(0)]).toEqual([false, true, true]);
  });

  test('any position within the range shows only keys of the range, and not more than the limit', () => {
    const few = filled(20);
    const count = fc.nat(30);
    const progress = fc.record({
      revision: fc.integer({ min: 1, max: few.revision }),
      nextKey: fc
        .tuple(fc.integer({ min: 5, max: 14 }), fc.constantFrom('', 'x'))
        .map(([at, rest]) => keyOf(at) + rest),
      messages: count,
      sent: count,
      counted: count,
      count: fc.option(count),
    });
    fc.assert(
      fc.property(progress, fc.array(fc.nat(99), { minLength: 12 }), (position, random) => {
        const asked = range(keyOf(5), keyOf(15), { limit: 6, progress: position });
        const { keys } = inParts(few, withSelection(asked, new Choices(random), few), 2);
        expect(keys.filter((key) => key < keyOf(5) || key >= keyOf(15))).toEqual([]);
        expect(keys.length).toBeLessThanOrEqual(6);
      }),
    );
  });
});
