import fc from 'fast-check';
import { Driver, put, range, remove, txn } from './testing/driver.js';
import type { TxnCursor } from './txn-cursor.js';
import type { TxnResult } from './types.js';

const keys = fc.nat(99).map((number) => `k${number}`);
const writes = fc.oneof(
  keys.map((key) => put(`${key}x`, 'new')),
  keys.map((key) => put(key, 'new')),
  keys.map((key) => remove(key, `${key}5`)),
);

test('a transaction in parts chooses the same branch as one without a pause, whatever is written meanwhile', () => {
  fc.assert(
    fc.property(keys, keys, fc.infiniteStream(writes), (first, changed, laterWrites) => {
      const driver = new Driver();
      const { store } = driver;
      for (let number = 0; number < 100; number++) driver.do(put(`k${number}`, 'old'));
      driver.do(put(changed, 'new'));
      const isOld = {
        key: first,
        end: 'l',
        target: 'value',
        result: 'equal',
        value: 'old',
      } as const;
      const operation = txn([isOld, isOld], [range(first)], [range(changed)]);
      const { succeeded, revision } = store.read(operation) as TxnResult;
      const cursor = store.beginTxn(operation) as TxnCursor;
      let part = cursor.next(1);
      for (const write of laterWrites) {
        if (!cursor.isOpen) break;
        driver.do(write);
        driver.compact(store.revision);
        while (store.freeCompacted(1_000));
        part = cursor.next(1);
      }
      expect(part).toMatchObject({ result: { succeeded, revision, pairsOmitted: true } });
    }),
  );
});

test('a transaction that writes gets no cursor', () => {
  expect(new Driver().store.beginTxn(txn([], [put('k', 'v')]))).toMatchObject({ kind: 'refused' });
});
