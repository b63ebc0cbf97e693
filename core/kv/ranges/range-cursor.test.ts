import fc from 'fast-check';
import { encodeCommand } from '../commands/command-text.js';
import { LONG_RANGE_KEYS } from './range-cursor.js';
import { Store } from '../store.js';
import { Choices, someCommand } from '../testing/commands.js';
import { Driver, put, range, remove, txn } from '../testing/driver.js';
import type { Pair, Range, RangeResult } from '../types.js';
import { sized } from '#testing/jest/size.js';

const scripts = fc.array(fc.array(fc.nat(1 << 20), { minLength: 3, maxLength: 30 }), {
  minLength: 4,
  maxLength: 60,
  size: 'max',
});
const asked = fc.record({
  key: fc.constantFrom('\0', 'a', 'b'),
  end: fc.constantFrom('\0', 'c', 'b\xff'),
  limit: fc.constantFrom(0, 1, 3),
  age: fc.nat(3),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
});

/** Applies a made-up command and lets compaction work. */
function change(store: Store, numbers: readonly number[]): void {
  const choices = new Choices(numbers);
  const { revision, compactedRevision: compacted, appliedIndex } = store;
  const sessions = store.sessions().map(({ session }) => session);
  const others = { sessions, leases: store.leases(), sequence: appliedIndex + 1 };
  const around = { revision, compacted, appliedIndex, ...others };
  store.apply(appliedIndex + 1, encodeCommand(someCommand(choices, around)));
  store.freeCompacted(choices.below(4));
}

/** The parts as one answer: all pairs, and what the last part says. */
function inSlices(store: Store, query: Range, meanwhile: (slice: number) => void): RangeResult {
  const cursor = store.beginRange(query);
  if ('kind' in cursor) throw new Error(cursor.message);
  const pairs: Pair[] = [];
  for (let slice = 0; ; slice++) {
    const part = cursor.next(1 + (slice % 3));
    pairs.push(...part.pairs);
    if (!cursor.isOpen) return { ...part, pairs };
    expect(part.more).toBe(false);
    meanwhile(slice);
  }
}

function filled(keys: number): Driver {
  const driver = new Driver();
  for (let at = 0; at < keys; at++) driver.do(put(`k${String(at).padStart(6, '0')}`, 'v'));
  return driver;
}

describe('RangeCursor', () => {
  test('in slices, while writes and compaction go on, as it would have been at once', () => {
    fc.assert(
      fc.property(scripts, asked, fc.nat(50), (script, { age, ...keys }, marker) => {
        const store = new Store();
        for (const numbers of script.slice(0, marker)) change(store, numbers);
        const past = Math.max(store.compactedRevision, store.revision - age);
        const query: Range = { kind: 'range', ...keys, revision: age === 0 ? 0 : past };
        const expected = store.read(query);
        const later = script.slice(marker);
        const found = inSlices(store, query, (slice) => {
          const numbers = later[slice];
          if (numbers !== undefined) change(store, numbers);
        });
        expect(found).toEqual(expected);
      }),
      { numRuns: sized(500) },
    );
  });

  test('another store continues after any part; if it has compacted the revision, it starts again', () => {
    fc.assert(
      fc.property(scripts, asked, fc.nat(50), (script, { age, ...keys }, marker) => {
        const stores = [new Store(), new Store()] as const;
        const apply = (numbers: readonly number[] | undefined): void => {
          if (numbers !== undefined) for (const store of stores) change(store, numbers);
        };
        script.slice(0, marker).forEach(apply);
        const [{ compactedRevision, revision }] = stores;
        const past = Math.max(compactedRevision, revision - age);
        const query: Range = { kind: 'range', ...keys, revision: age === 0 ? 0 : past };
        let expected = stores[0].read(query);
        let position = query;
        let pairs: Pair[] = [];
        for (let messages = 0; ; messages++) {
          const store = stores[messages % 2 === 0 ? 0 : 1];
          const cursor = store.beginRange(position);
          if ('kind' in cursor) {
            // Only a range of a given revision may end like this.
            expect([cursor.code, query.revision > 0]).toEqual(['revision-compacted', true]);
            return;
          }
          if (messages > 0 && cursor.parts === 0) {
            expect(store.compactedRevision).toBeGreaterThan(0);
            expected = store.read(query);
            pairs = [];
          }
          const part = cursor.next(1 + (messages % 3));
          pairs.push(...part.pairs);
          if (!cursor.isOpen) {
            expect({ ...part, pairs }).toEqual(expected);
            return;
          }
          position = { ...query, progress: cursor.progress };
          cursor.close();
          apply(script[marker + messages]);
        }
      }),
      { numRuns: sized(500) },
    );
  });

  test('what it shows is kept while it is open, and let go when it is closed', () => {
    const driver = filled(3);
    const cursor = driver.store.beginRange(range('\0', '\0'));
    if ('kind' in cursor) throw new Error(cursor.message);
    driver.do(remove('k000001'));
    driver.do(put('k000002', 'new'));
    driver.compact(driver.store.revision);
    expect(driver.store.freeCompacted(1000)).toBe(false);
    expect(cursor.next().pairs.map(({ key, value }) => key + value)).toEqual([
      'k000000v',
      'k000001v',
      'k000002v',
    ]);
    expect(cursor.isOpen).toBe(false);
    expect(driver.store.freeCompacted(1)).toBe(true);
  });

  test('long is what walks over many keys, and nothing that the tree can count', () => {
    const { store } = filled(LONG_RANGE_KEYS + 1);
    const all = range('\0', '\0');
    expect(store.isLong(all)).toBe(true);
    expect(store.isLong({ ...all, limit: LONG_RANGE_KEYS + 1 })).toBe(true);
    expect(store.isLong({ ...all, limit: 10, revision: 2 })).toBe(true);
    expect(store.isLong({ ...all, countOnly: true, revision: 2 })).toBe(true);
    expect(store.isLong({ ...all, limit: 10 })).toBe(false);
    expect(store.isLong({ ...all, countOnly: true })).toBe(false);
    expect(store.isLong(range('k000001', '\0'))).toBe(false);
    expect(store.isLong(range('k000001'))).toBe(false);
    expect(store.isLong(txn([], [all]))).toBe(false);
  });

  test('a revision that can not be read is refused', () => {
    const driver = filled(3);
    driver.compact(3);
    expect(driver.store.beginRange(range('\0', '\0', { revision: 2 }))).toMatchObject({
      code: 'revision-compacted',
    });
    expect(driver.store.beginRange(range('\0', '\0', { revision: 9 }))).toMatchObject({
      code: 'revision-in-future',
    });
  });
});

test('a page of an earlier revision has the right count, and does not visit the keys after it', () => {
  const driver = new Driver();
  for (let n = 0; n < 20_000; n++) driver.do(put(`k${n}`, 'v'));
  const { store } = driver;
  const { revision } = store;
  for (const change of [
    put('k-new', 'v'),
    put('k5', 'w'),
    remove('k6'),
    put('k6', 'w'),
    remove('k7', 'k8'),
    put('other', 'v'),
  ])
    driver.do(change);
  const before = store.workDone;
  const page = inSlices(store, range('k', 'l', { revision, limit: 5 }), () => undefined);
  expect(page).toMatchObject({ count: 20_000, more: true });
  expect(store.workDone - before).toBeLessThan(100);
});

test('the start of a read in the past takes little work, however much has changed since', () => {
  const { store } = filled(10_000);
  const query = range('k', 'l', { revision: 4, limit: 1 });
  const before = store.workDone;
  expect(store.beginRange(query)).toMatchObject({ isOpen: true });
  expect(store.workDone - before).toBeLessThanOrEqual(1_000);
  expect(inSlices(store, query, () => undefined)).toMatchObject({ count: 3, more: true });
});
