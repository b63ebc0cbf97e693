import fc from 'fast-check';
import { contentsOf } from '../../bbolt/testing/files.js';
import { startOf } from '../data/history-position.js';
import type { Store } from '../store.js';
import { Choices, someCommand } from '../testing/commands.js';
import { Driver, EVERYTHING, put, range } from '../testing/driver.js';
import type { DatabaseCursor } from './export.js';
import { exported, movedStore } from './testing/databases.js';
import { upTo } from '#testing/jest/size.js';

const MIB = 1024 * 1024;

function applySome(node: Driver, numbers: readonly number[]): void {
  const { revision, compactedRevision: compacted, appliedIndex } = node.store;
  const around = { revision, compacted, appliedIndex, leases: node.store.leases() };
  node.apply(someCommand(new Choices(numbers), { ...around, sessions: [], sequence: 1 }));
  while (node.store.freeCompacted(100));
}

/** All that a client can read. */
function visibleIn(store: Store): object {
  const { revision, compactedRevision: compacted } = store;
  const history = store.history.changesFrom(startOf(compacted), Infinity);
  if ('kind' in history) throw new Error(history.message);
  return {
    states: Array.from({ length: revision + 1 }, (_, at) =>
      store.read(range(EVERYTHING.key, EVERYTHING.end, { revision: at })),
    ),
    history: history.changes.map(({ pair, previous }) => [pair, previous]),
    leases: new Map(store.leases().map(({ lease, ttl }) => [lease, ttl])),
  };
}

function cursorOf(store: Store): DatabaseCursor {
  const cursor = store.beginDatabase();
  if ('kind' in cursor) throw new Error(cursor.message);
  return cursor;
}

function filled(keys: number): Driver {
  const node = new Driver();
  for (let n = 0; n < keys; n++) node.do(put(`key ${(n * 7_919) % keys}`, 'v'));
  return node;
}

test('the file has the state at its beginning, whatever is written and compacted meanwhile', () => {
  const numbers = fc.array(fc.nat(1_000), { minLength: 40, maxLength: 40 });
  const commands = fc.array(numbers, { maxLength: 50, size: 'max' });
  fc.assert(
    fc.property(commands, commands, (before, during) => {
      const node = new Driver();
      for (const each of before) applySome(node, each);
      const expected = visibleIn(node.store);
      const left = [...during];
      const database = exported(node.store, 1, () => {
        for (const each of left.splice(0, 5)) applySome(node, each);
      });
      expect(visibleIn(movedStore(database, 4))).toEqual(expected);
    }),
    { numRuns: upTo(30) },
  );
});

test('keys and leases of several runs are merged, with little work in each slice', () => {
  const node = filled(2_500);
  node.compact(2_400);
  for (let n = 1; n <= 1_100; n++) {
    const operation = { kind: 'grant', lease: n % 2 === 0 ? n : -n, ttl: 9 } as const;
    node.apply({ kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation });
  }
  let [workDone, unitsMax] = [node.store.workDone, 0];
  const database = exported(node.store, 500, () => {
    unitsMax = Math.max(unitsMax, node.store.workDone - workDone);
    workDone = node.store.workDone;
  });
  // The reader refuses entries that are out of order.
  const { key, lease } = contentsOf(database);
  expect([key?.length, lease?.length]).toEqual([2_500, 1_100]);
  expect(unitsMax).toBeLessThan(2_600);
});

test('a large value is sent in parts, each of which says how much remains', () => {
  const node = new Driver();
  node.do(put('large', 'x'.repeat(MIB)));
  const cursor = cursorOf(node.store);
  const sizes: number[] = [];
  const remaining: number[] = [];
  while (cursor.isOpen) {
    const part = cursor.next();
    if (part.kind === 'refused') throw new Error(part.message);
    sizes.push(part.bytes.length);
    if (part.bytes.length > 0) remaining.push(part.remaining + sizes.reduce((a, b) => a + b));
  }
  expect(Math.max(...sizes)).toBeLessThan(MIB / 2);
  expect(new Set(remaining)).toEqual(new Set([exported(node.store).length]));
});

test('the indexes of all open snapshots have a bound', () => {
  const { store } = filled(2_000);
  const cursors = Array.from({ length: 2_000 }, () => cursorOf(store));
  expect(store.beginDatabase()).toMatchObject({ code: 'snapshot-memory' });
  cursors[0]?.close();
  expect(cursorOf(store).isOpen).toBe(true);
});
