import { encodeCommand, Store, type WriteOperation } from '#core/kv/index.js';
import { KeyExpiry } from './key-expiry.js';

function storeWith(ttlsMs: readonly number[]): Store {
  const store = new Store();
  for (const [at, ttlMs] of ttlsMs.entries()) {
    const operation = {
      kind: 'modify',
      key: `k/${at}`,
      value: '',
      ttlMs,
      lease: 0,
      compares: [],
    } as const;
    const write = {
      kind: 'write',
      session: 0,
      sequence: 0,
      lowestAwaited: 0,
      operation,
      timeMs: 0,
    } as const;
    store.apply(at + 1, encodeCommand(write), write);
  }
  return store;
}

const DELETE_ALL: WriteOperation = { kind: 'delete', key: 'k/', end: 'k0', prevKv: false };

test('a wanted key goes before a backlog, if it is due', () => {
  const store = storeWith([20, 99, ...Array.from({ length: 8_000 }, () => 10)]);
  const expiry = new KeyExpiry();
  expiry.want(['k/0', 'k/1', 'missing', 'k/0']);
  expect(expiry.isUrgent).toBe(true);

  const [first, ...others] = expiry.poll(store, store.appliedIndex, 20);
  expect(first).toEqual({ kind: 'expire-key', key: 'k/0', timeMs: 20 });
  expect(others.map(({ kind }) => kind)).toEqual(Array.from({ length: 8 }, () => 'expire-keys'));
  expect(expiry.isUrgent).toBe(false);
});

test('without a backlog, one batch deletes the wanted keys, and nothing follows until it is applied', () => {
  const store = storeWith([10, 10]);
  const expiry = new KeyExpiry();
  expiry.want(['k/1']);
  expect(expiry.poll(store, 2, 10)).toMatchObject([{ kind: 'expire-keys' }]);

  expiry.want(['k/1']);
  expect(expiry.poll(store, 3, 10)).toEqual([]);
  expect(expiry.isUrgent).toBe(false);
});

test('a write with a range waits only for the keys that were due when it arrived', () => {
  const store = storeWith([10]);
  const expiry = new KeyExpiry();
  const prepare = (arrivedMs: number, proposedDeadlineMs: number) =>
    expiry.prepareWrite(DELETE_ALL, store, { timeMs: 50, arrivedMs, proposedDeadlineMs });

  expect([prepare(9, 10), expiry.isUrgent]).toEqual([[], false]);
  expect([prepare(9, 9), expiry.isUrgent]).toEqual([null, false]);
  expect([prepare(10, Infinity), expiry.isUrgent]).toEqual([null, true]);
});
