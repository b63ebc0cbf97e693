import { startOf } from './data/history-position.js';
import type { ChangesRead } from './index.js';
import type { RangeCursor } from './ranges/range-cursor.js';
import { Driver, put, range, txn } from './testing/driver.js';
import type { TxnCursor } from './txn-cursor.js';

const QUOTA = 200_000;
const valueAt = (revision: number): string => String(revision).padEnd(10_000);

/** A store with one key. `overwrite` changes the key, compacts each old version, and frees what it can. */
function createStore() {
  const driver = new Driver();
  const { store } = driver;
  driver.apply({ kind: 'member', node: 1, storeId: 's', name: 'n', address: '', capacity: QUOTA });
  const free = (): void => {
    for (let slice = 0; slice < 100 && store.history.hasWork; slice++) store.freeCompacted(3);
    expect(store.history.hasWork).toBe(false);
  };
  const overwrite = (times: number): void => {
    for (let count = 0; count < times; count++) {
      driver.do(put('a', valueAt(store.revision + 1)));
      driver.compact(store.revision);
      free();
    }
  };
  const beginRange = () => store.beginRange(range('a', 'b')) as RangeCursor;
  overwrite(1);
  return { store, history: store.history, overwrite, free, beginRange };
}

test('slow ranges keep only their own versions, and a slow watch the newest changes that fit', () => {
  const { store, history, overwrite, beginRange } = createStore();
  history.holdChanges(2);
  const readers = [1, 2, 3].map(() => {
    const reader = { cursor: beginRange(), value: valueAt(store.revision) };
    overwrite(60);
    return reader;
  });
  expect(history.overheadBytes).toBeLessThan(2 * QUOTA);
  const oldest = history.oldestHeldChange;
  const { changes } = history.heldChangesFrom(startOf(oldest), Infinity) as ChangesRead;
  expect(changes.length).toBeGreaterThan(10);
  expect(changes.map(({ previous }) => Number(previous?.value))).toEqual(
    changes.map((_, at) => oldest + at - 1),
  );
  for (const { cursor, value } of readers)
    expect(cursor.next(10)).toMatchObject({ pairs: [{ value }] });
});

test.each(['range', 'txn', 'snapshot', 'download'] as const)(
  'a %s keeps compacted versions until it is closed',
  (kind) => {
    const { store, history, overwrite, free, beginRange } = createStore();
    const cursor = {
      range: beginRange,
      txn: () => store.beginTxn(txn([], [range('a')])),
      snapshot: () => store.beginSnapshot(),
      download: () => store.beginDatabase(),
    }[kind]() as Pick<TxnCursor, 'close'>;
    overwrite(5);
    expect(history.oldestHeldChange).toBeLessThanOrEqual(3);
    cursor.close();
    free();
    expect(history.oldestHeldChange).toBe(store.revision);
  },
);

test('a lack of memory ends the oldest reader first, and none that keeps nothing', () => {
  const { history, overwrite, beginRange } = createStore();
  const cursors = [1, 2, 3].map(() => {
    overwrite(2);
    return beginRange();
  });
  for (const closed of [1, 2, 2]) {
    history.closeOldestReaders();
    expect(cursors.findIndex(({ isOpen }) => isOpen)).toBe(closed);
  }
});
