/** The quota protects a leader only if it counts no less than leases and deadlines really take of the heap. */
import { Store, type WriteOperation } from '#core/kv/index.js';
import { MEMORY_OF_ATTACHMENT, MEMORY_OF_LEASE } from '#core/kv/lease-table.js';
import { put } from '#core/kv/testing/driver.js';
import { liveHeapBytes } from '#testing/jest/heap.js';
import { Expiry, leaseExpiry } from './expiry.js';

/** A Map has just doubled at this size, so it wastes the most. */
const COUNT = 2 ** 15 + 1;

function measureBytesPerKey(writesOf: (key: string, number: number) => WriteOperation[]): number {
  const before = liveHeapBytes();
  const store = new Store();
  const timers = new Expiry(leaseExpiry);
  for (let number = 0; number < COUNT; number++) {
    for (const operation of writesOf(`session/${(number * 7_919) % COUNT}`, number))
      store.apply(store.appliedIndex + 1, '', {
        kind: 'write',
        session: 0,
        sequence: 0,
        lowestAwaited: 0,
        operation,
      });
    timers.poll(store, 0.5);
  }
  const bytes = liveHeapBytes() - before;
  expect([store.keyCount, timers.size]).toEqual([COUNT, store.leaseCount]);
  return bytes / COUNT;
}

test('a key with a time to live', () => {
  const bytes = measureBytesPerKey((key, number) => [
    { kind: 'modify', key, value: '', ttlMs: 1 + (number % 999), lease: 0, compares: [] },
  ]);
  expect(bytes).toBeLessThan(MEMORY_OF_ATTACHMENT);
});

test('a lease with one key', () => {
  const bytes = measureBytesPerKey((key, number) => {
    const lease = 2n ** 62n + BigInt(number);
    return [{ kind: 'grant', lease, ttl: 60 }, put(key, '', { lease })];
  });
  expect(bytes).toBeLessThan(MEMORY_OF_LEASE);
});

test('a lease that has ended leaves nothing', () => {
  const bytes = measureBytesPerKey((key, number) => [
    { kind: 'grant', lease: number + 1, ttl: 60 },
    put(key, '', { lease: number + 1 }),
    put(key, ''),
    { kind: 'revoke', lease: number + 1 },
  ]);
  // The key itself takes about 20 bytes of the heap, and the record of a lease more than 50.
  expect(bytes).toBeLessThan(50);
});
