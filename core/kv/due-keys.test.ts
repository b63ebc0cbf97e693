import fc from 'fast-check';
import { upTo } from '#testing/jest/size.js';
import { deadlineOf } from '../api/reserved.js';
import { encodeCommand } from './commands/command-text.js';
import type { Command } from './commands/command.js';
import type { WriteOperation } from './operations/index.js';
import { Store } from './store.js';
import { put, range, remove } from './testing/driver.js';
import type { KeyRange, RangeResult } from './types.js';

const write = (operation: WriteOperation): Command => ({
  kind: 'write',
  session: 0,
  sequence: 0,
  lowestAwaited: 0,
  operation,
  timeMs: 0,
});
const expiring = (key: string, ttlMs: number) =>
  write({ kind: 'modify', key, value: '', ttlMs, lease: 0, compares: [] });
const batch = (timeMs: number): Command => ({
  kind: 'expire-keys',
  timeMs,
  keysMax: 1_000,
  bytesMax: 1e6,
});

/** Begins to apply the command, and returns null unless that much work has finished it. */
const begin = (store: Store, command: Command, units = Infinity) =>
  store.beginApply(store.appliedIndex + 1, encodeCommand(command), command, units);

function fill(store: Store, prefix: string, count: number, ttlMs: number): void {
  for (let at = 0; at < count; at++) begin(store, expiring(`${prefix}/${at}`, ttlMs));
}
const prefix = (name: string): KeyRange => ({ key: `${name}/`, end: `${name}0` });

test('it finds exactly the due keys that a read sees, also while an entry is partly applied', () => {
  const keys = fc.constantFrom(...'abcdefgh'.split(''));
  const times = fc.integer({ min: 1, max: 9 });
  const ranges = fc.record({ key: keys, end: fc.oneof(keys, fc.constantFrom(null, '\0')) });
  const commands = fc.oneof(
    { weight: 6, arbitrary: fc.tuple(keys, times).map(([key, ttlMs]) => expiring(key, ttlMs)) },
    fc
      .uniqueArray(keys)
      .map((all) =>
        write({ kind: 'txn', compares: [], success: all.map((key) => put(key, '')), failure: [] }),
      ),
    ranges.map(({ key, end }) => write(remove(key, end))),
    times.map(batch),
  );

  const property = fc.property(
    fc.array(commands, { size: 'medium' }),
    ranges,
    times,
    (all, keyRange, timeMs) => {
      const store = new Store();
      const compare = () => {
        const { pairs } = store.read(range(keyRange.key, keyRange.end)) as RangeResult;
        const earliestMs = Math.min(...pairs.map(({ lease }) => deadlineOf(lease)));
        const due = pairs.filter(({ lease }) => deadlineOf(lease) <= timeMs).map(({ key }) => key);
        expect(store.findDueKeys([keyRange], timeMs)?.sort() ?? null).toEqual(
          due.length > 0 ? due : null,
        );
        expect(store.earliestDeadlineMs).toBeLessThanOrEqual(earliestMs);
        if (!store.isApplying) expect(store.earliestDeadlineIn(keyRange)).toBe(earliestMs);
      };
      for (const command of all) {
        for (let done = begin(store, command, 1); done === null; done = store.continueApply())
          compare();
        compare();
      }
    },
  );
  fc.assert(property, { numRuns: upTo(100) });
});

describe('beside a backlog', () => {
  const store = new Store();
  beforeAll(() => {
    fill(store, 'due', 12_000, 10);
    fill(store, 'later', 12_000, 20);
    fill(store, 'few', 3, 30);
  });

  function search(name: string, timeMs: number) {
    const before = store.workDone;
    return { keys: store.findDueKeys([prefix(name)], timeMs), work: store.workDone - before };
  }

  test('a search visits only the shorter list: the due keys, or the expiring keys of the range', () => {
    expect(search('few', 10)).toEqual({ keys: null, work: 3 });
    expect(search('few', 30)).toEqual({ keys: ['few/0', 'few/1', 'few/2'], work: 3 });
    expect(search('later', 9)).toEqual({ keys: null, work: 0 });
  });

  test('a search stops when it has found enough', () => {
    expect(search('due', 10)).toMatchObject({ keys: { length: 128 }, work: 128 });
  });

  test('a search that is too long does not claim that no key is due', () => {
    expect(search('later', 10)).toEqual({ keys: [], work: 10_001 });
  });

  test('a large range gets the earliest deadline of all keys', () => {
    expect([
      store.earliestDeadlineIn(prefix('later')),
      store.earliestDeadlineIn(prefix('few')),
    ]).toEqual([10, 30]);
  });
});

test('while a large deletion is applied, its keys that are not listed may be due', () => {
  const store = new Store();
  fill(store, 'a', 2_500, 10);
  fill(store, 'b', 1, 10);
  fill(store, 'c', 2_500, 10);

  let slices = 0;
  let done = begin(store, write(remove('a', 'z')), 100);
  for (; done === null; done = store.continueApply(), slices++)
    expect(store.findDueKeys([prefix('b')], 10)).not.toBeNull();
  expect(slices).toBeGreaterThan(40);
  expect(store.findDueKeys([prefix('b')], 10)).toBeNull();
});
