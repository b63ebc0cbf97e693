import fc from 'fast-check';
import { encodeCommand } from './commands/command-text.js';
import { Store } from './store.js';
import { Choices, someCommand, someOperation, type CommandContext } from './testing/commands.js';
import { Driver, EVERYTHING, put, range, remove, txn } from './testing/driver.js';
import type { Applied, Command } from './commands/command.js';
import type { Operation } from './types.js';
import { isReadOnly } from './validation.js';
import { unitsOf } from './work.js';
import { upTo } from '#testing/jest/size.js';

const scripts = fc.array(fc.array(fc.nat(1 << 20), { minLength: 3, maxLength: 40 }), {
  minLength: 5,
  maxLength: 50,
  size: 'max',
});

function aroundOf(store: Store): CommandContext {
  const { revision, compactedRevision: compacted, appliedIndex } = store;
  const sessions = store.sessions().map(({ session }) => session);
  const leases = store.leases();
  return { revision, compacted, appliedIndex, sessions, leases, sequence: appliedIndex + 1 };
}

/** Keys `k000000` and so on, each put by itself. */
function filled(keys: number): Driver {
  const driver = new Driver();
  for (let n = 0; n < keys; n++) driver.do(put(`k${String(n).padStart(6, '0')}`, 'x'));
  return driver;
}

/** Applies the operation as a node does, and tells after each slice how much was done. */
function inSlices(store: Store, operation: Operation, units: number, between?: () => void) {
  const command: Command = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation };
  const slices: number[] = [];
  let before = store.workDone;
  const measured = (applied: Applied | null): Applied | null => {
    slices.push(store.workDone - before);
    if (applied === null) between?.();
    before = store.workDone;
    return applied;
  };
  let applied = measured(
    store.beginApply(store.appliedIndex + 1, encodeCommand(command), null, units),
  );
  while (applied === null) applied = measured(store.continueApply());
  return { applied, slices };
}

describe('an entry that takes several slices', () => {
  test('comes to the same, and shows nothing before it is done, whatever it is', () => {
    let paused = 0;
    fc.assert(
      fc.property(scripts, (script) => {
        const whole = new Store();
        const sliced = new Store();
        for (const numbers of script) {
          const choices = new Choices(numbers);
          const around = aroundOf(whole);
          const isFirst = around.appliedIndex === 0;
          const command = isFirst
            ? { kind: 'open-session' as const }
            : someCommand(choices, around);
          const query = someOperation(choices, around, 2);
          const before = isReadOnly(query) ? whole.read(query) : null;
          const oldest = { revision: whole.compactedRevision, sub: 0, key: '' };
          const [hash, history] = [whole.hash(), whole.history.changesFrom(oldest, 9)];
          const index = around.appliedIndex + 1;
          const text = encodeCommand(command);
          const expected = whole.apply(index, text);
          let applied = sliced.beginApply(index, text, null, 1);
          while (applied === null) {
            paused++;
            sliced.checkInvariants();
            expect(sliced.appliedIndex).toBe(index - 1);
            expect(sliced.hash()).toBe(hash);
            expect(sliced.history.changesFrom(oldest, 9)).toEqual(history);
            if (before !== null) expect(sliced.read(query)).toEqual(before);
            applied = sliced.continueApply();
          }
          expect(applied).toEqual(expected);
          if (choices.flag()) expect(sliced.freeCompacted(2)).toBe(whole.freeCompacted(2));
        }
        expect([...sliced.lines()]).toEqual([...whole.lines()]);
        expect(sliced.sizes.historyBytes).toEqual(whole.sizes.historyBytes);
      }),
      { numRuns: upTo(100) },
    );
    expect(paused).toBeGreaterThan(upTo(200));
  });

  test('a large deletion is one revision, and each slice does a bounded part of it', () => {
    const { store } = filled(5_000);
    const { revision } = store;
    const all = range(EVERYTHING.key, EVERYTHING.end, { countOnly: true });
    const seen = new Set<unknown>();
    const { applied, slices } = inSlices(store, remove('k', 'l'), 100, () => {
      const cursor = store.isLong(all) ? store.beginRange(all) : null;
      if (cursor === null || 'kind' in cursor) throw new Error('it is counted in slices');
      let part = cursor.next();
      while (cursor.isOpen) part = cursor.next();
      seen.add(part.count);
      expect(store.read(range('k004999'))).toMatchObject({ count: 1, revision });
      expect(store.keyCount).toBe(5_000);
    });
    expect(applied).toMatchObject({ kind: 'delete', deleted: 5_000, revision: revision + 1 });
    expect([...seen]).toEqual([5_000]);
    expect(slices.length).toBeGreaterThan(12);
    expect(Math.max(...slices)).toBeLessThanOrEqual(110);
    expect(store.read(all)).toMatchObject({ count: 0 });
  });

  test('so are the ranges, compares and deletions of a transaction', () => {
    const { store } = filled(3_000);
    const everyKey = { key: 'k', end: 'l', target: 'version', result: 'equal', number: 1 } as const;
    const large = txn(
      [everyKey],
      [range('k', 'l'), range('k', 'l', { revision: 2_000 }), remove('k', 'k002', true)],
    );
    const { applied, slices } = inSlices(store, large, 100);
    expect(applied).toMatchObject({
      succeeded: true,
      results: [{ count: 3_000 }, { count: 1_999 }, { deleted: 2_000 }],
    });
    expect(slices.length).toBeGreaterThan(100);
    expect(Math.max(...slices)).toBeLessThanOrEqual(110);
  });
});

describe('the work of a read of large values', () => {
  const KEYS = 20;
  const BYTES = 20_000;

  function withPairs(keyBytes: number, valueBytes: number): Store {
    const driver = new Driver();
    for (let n = 0; n < KEYS; n++)
      driver.do(put(`k${String(n)}`.padEnd(keyBytes, '-'), 'x'.repeat(valueBytes)));
    return driver.store;
  }

  function workOf(store: Store, read: Operation): number {
    const before = store.workDone;
    expect(store.read(read).kind).toBe(read.kind);
    return store.workDone - before;
  }

  test.each([
    ['in the order of the keys', range('k', 'l')],
    ['sorted', range('k', 'l', { sortOrder: 'descend' })],
    ['counted at a revision', range('k', 'l', { revision: KEYS, countOnly: true })],
    ['of one key at a revision', range('k0', null, { revision: KEYS })],
  ])('does not depend on their size for a range %s, which takes only views', (_, read) => {
    expect(workOf(withPairs(0, BYTES), read)).toBe(workOf(withPairs(0, 1), read));
  });

  test('includes the keys that a range without values copies', () => {
    const read = range('k', 'l', { keysOnly: true });
    expect(workOf(withPairs(1_000, 1), read)).toBeGreaterThan(unitsOf(KEYS * 1_000));
  });

  test('includes the bytes of a response that is encoded in one piece', () => {
    const store = withPairs(0, BYTES);
    const read = txn([], [range('k', 'l')]);
    expect(workOf(store, read)).toBeGreaterThan(unitsOf(KEYS * BYTES));

    for (const write of [txn([], [put('a', 'x'), range('k', 'l')]), remove('k', 'l', true)]) {
      const before = store.workDone;
      inSlices(store, write, 1_000);
      expect(store.workDone - before).toBeGreaterThan(unitsOf(KEYS * BYTES));
    }
  });
});

describe('what is read in a transaction', () => {
  test('is left out where it is more than an answer holds, and what was done is done', () => {
    const driver = new Driver();
    for (let n = 0; n < 10; n++) driver.do(put(`k${String(n)}`, 'x'.repeat(500_000)));
    expect(driver.do(remove('k', 'l', true))).toMatchObject({ deleted: 10, pairsOmitted: true });
    expect(driver.pairs()).toEqual([]);
  });

  test('is left out of a transaction that only reads: too many keys, too many bytes', () => {
    const { store } = filled(10_001);
    const omitted = { pairsOmitted: true, results: [{ pairs: [], more: true }] };
    const before = store.workDone;
    expect(store.read(txn([], [range('k', 'l')]))).toMatchObject(omitted);
    expect(store.workDone - before).toBeLessThan(10);
    const compare = {
      key: 'k',
      end: 'l',
      target: 'version',
      result: 'greater',
      number: 0,
    } as const;
    expect(store.isLong(txn([compare], []))).toBe(true);
    expect(store.read(txn([], [range('k', 'l', { limit: 5 })]))).toMatchObject({ kind: 'txn' });

    const driver = new Driver();
    for (let n = 0; n < 10; n++) driver.do(put(`k${String(n)}`, 'x'.repeat(500_000)));
    expect(driver.read(txn([], [range('k', 'l')]))).toMatchObject(omitted);
    const keysOnly = txn([], [range('k', 'l', { keysOnly: true })]);
    expect(driver.read(keysOnly)).toMatchObject({ results: [{ count: 10 }] });
  });
});
