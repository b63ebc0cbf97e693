import { ShardedMap, shardOf } from './sharded-map.js';

test('it finds what was set, until that is deleted', () => {
  const map = new ShardedMap<number>();
  const keys = ['', ...Array.from({ length: 2_000 }, (_, n) => `k${n}`)];
  map.delete('unknown');
  keys.forEach((key, n) => map.set(key, n));
  for (const key of keys.filter((_, n) => n % 3 === 1)) map.delete(key);
  expect(keys.map((key) => map.get(key))).toEqual(
    keys.map((_, n) => (n % 3 === 1 ? undefined : n)),
  );
});

test.each([
  ['at the end', (n: number) => `k${String(n).padStart(7, '0')}`],
  ['in the middle', (n: number) => `/registry/pods/${n}/the-same-long-ending-for-all-of-the-keys`],
  ['in binary digits', (n: number) => String.fromCharCode(n >> 8, n & 255, 0, 0)],
])('keys that differ %s are spread evenly', (_, keyOf) => {
  const sizes = new Map<number, number>();
  for (let n = 0; n < 51_200; n++) {
    const shard = shardOf(keyOf(n));
    sizes.set(shard, (sizes.get(shard) ?? 0) + 1);
  }
  expect(sizes.size).toBe(256);
  expect(Math.max(...sizes.values())).toBeLessThan(300);
});
