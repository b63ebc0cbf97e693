import fc from 'fast-check';
import { KeyListing, type DatabaseCursor, type SnapshotCursor } from '#core/kv/index.js';
import { Driver, put, remove } from '#core/kv/testing/driver.js';
import { StateMemory } from './state-memory.js';
import { upTo } from '#testing/jest/size.js';

const QUOTA = 1024 * 1024;

/** A node that compacts after each write. */
function newNode(capacity = QUOTA) {
  const driver = new Driver();
  const { store } = driver;
  driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'ada', address: '', capacity });
  const parts = { runtime: 0, clients: 0, log: 0, data: QUOTA, snapshots: 0.62 * QUOTA };
  const memory = new StateMemory({ capacity, memory: parts });
  const free = (): void => {
    while (memory.free(store, 3));
  };
  const compact = (): void => {
    driver.compact(store.revision);
    free();
  };
  const write = (from: number, to: number): void => {
    for (let n = from; n < to; n++) {
      driver.do(put(`key-${n}`, 'x'.repeat(10_000)));
      compact();
    }
  };
  return { driver, store, memory, free, compact, write };
}

function linesOf(cursor: SnapshotCursor): string[] {
  const lines: string[] = [];
  for (let some = cursor.next(99); some !== null; some = cursor.next(99)) lines.push(...some);
  return lines;
}

test('one key that is overwritten again and again neither slows writes nor ends a download', () => {
  const { store, memory, write } = newNode();
  write(0, 90);
  const expected = [...store.lines()];
  const [snapshot, download] = [store.beginSnapshot(), store.beginDatabase() as DatabaseCursor];
  for (let time = 0; time < 500; time++) write(0, 1);
  expect([memory.writeRate(store), download.isOpen]).toEqual([Infinity, true]);
  expect(linesOf(snapshot)).toEqual(expected);
});

test('readers of a nearly full state survive many writes, never slow them, and end before the memory does', () => {
  const { store, memory, write } = newNode();
  write(0, 97);
  const download = store.beginDatabase() as DatabaseCursor;
  const listing = KeyListing.at(store, store.revision);
  write(0, 55);
  expect([memory.writeRate(store), download.isOpen]).toEqual([Infinity, true]);
  const later = store.beginDatabase() as DatabaseCursor;
  write(55, 75);
  expect(download.next(1)).toMatchObject({ code: 'snapshot-memory' });
  expect(() => listing?.next()).toThrow('leave no memory');
  expect([later.isOpen, memory.blocksApplying(store)]).toEqual([true, false]);
});

test("the node's own snapshot first slows writes, and then stops the applying until it is written", () => {
  const { store, memory, write, free } = newNode();
  write(0, 97);
  const snapshot = store.beginSnapshot();
  write(0, 50);
  expect(memory.writeRate(store)).toBeLessThan(QUOTA);
  expect(memory.blocksApplying(store)).toBe(false);
  write(50, 75);
  expect(memory.blocksApplying(store)).toBe(true);
  snapshot.close();
  free();
  expect([memory.writeRate(store), memory.blocksApplying(store)]).toEqual([Infinity, false]);
});

test('trimming changes nothing that a cursor or a watch reads', () => {
  const kinds = fc.constantFrom('put', 'put', 'put', 'remove', 'compact', 'open', 'read');
  const steps = fc.array(fc.tuple(kinds, fc.constantFrom('a', 'b', 'c')), { minLength: 150 });
  fc.assert(
    fc.property(steps, (all) => {
      const { driver, store, compact } = newNode(12_000);
      const checks: (() => void)[] = [];
      for (const [at, [kind, key]] of all.entries()) {
        if (kind === 'put') driver.do(put(key, String(at).padEnd(2_000)));
        if (kind === 'remove') driver.do(remove(key));
        if (kind === 'compact') compact();
        if (kind === 'read') checks.pop()?.();
        if (kind !== 'open') continue;
        const [lines, snapshot] = [[...store.lines()], store.beginSnapshot()];
        checks.push(() => expect(linesOf(snapshot)).toEqual(lines));
      }
      const position = { revision: store.history.oldestHeldChange, sub: 0, key: '' };
      const read = store.history.heldChangesFrom(position, Infinity);
      if (!('changes' in read)) throw new Error(read.message);
      expect(read.changes.filter(({ previous }) => previous?.value === '')).toEqual([]);
      for (const check of checks) check();
    }),
    { numRuns: upTo(30) },
  );
});
