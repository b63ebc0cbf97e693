import fc from 'fast-check';
import { Column } from './column.js';
import { Slabs, type Handle } from './slabs.js';
import { Driver, put, remove } from '../testing/driver.js';
import { Keyspace } from './keyspace.js';
import { finish } from '../work.js';

const viewOf = (slabs: Slabs, handle: Handle): Uint8Array =>
  slabs
    .slabOf(handle)
    .bytes.subarray(slabs.startOf(handle), slabs.startOf(handle) + slabs.lengthOf(handle));

test('blocks keep their bytes while others are freed, swapped and moved; so do views of freed blocks', () => {
  const step = fc.tuple(
    fc.constantFrom('add', 'add', 'free', 'swap', 'work'),
    fc.nat(),
    fc.oneof(fc.nat(60), fc.nat(3_000)),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 400, size: 'max' }), (steps) => {
      const slabs = new Slabs();
      const expected = new Map<Handle, Buffer>();
      const views: [Uint8Array, Buffer][] = [];
      const freed = new Set<Handle>();
      for (const [at, [action, pick, size]] of steps.entries()) {
        const handles = [...expected.keys()];
        const [one, other] = [handles[pick % handles.length], handles[size % handles.length]];
        if (action === 'add') {
          const handle = slabs.allocate(size);
          expect(expected.has(handle) || viewOf(slabs, handle).some(Boolean)).toBe(false);
          // Handles are reused. Otherwise their table would grow with each write.
          expect(freed.size === 0 || freed.delete(handle)).toBe(true);
          expected.set(handle, Buffer.alloc(size, 1 + at));
          views.push([viewOf(slabs, handle).fill(1 + at), Buffer.alloc(size, 1 + at)]);
        } else if (action === 'work') slabs.defragment(size);
        else if (one === undefined || other === undefined) continue;
        else if (action === 'free') {
          slabs.free(one);
          freed.add(one);
          expected.delete(one);
        } else {
          const [first, second] = [expected.get(one), expected.get(other)] as [Buffer, Buffer];
          slabs.swap(one, other);
          expected.set(one, second).set(other, first);
        }
      }
      slabs.checkInvariants(expected.keys());
      expect(
        [...expected].filter(([handle, bytes]) => !bytes.equals(viewOf(slabs, handle))),
      ).toEqual([]);
      expect(views.filter(([view, bytes]) => !bytes.equals(view))).toEqual([]);
    }),
  );
});

test('after overwrites and deletes of mixed sizes, the slabs are at most a quarter larger than their blocks', () => {
  const keyspace = new Keyspace();
  const { slabs } = keyspace.allItems;
  for (let n = 1; n <= 60_000; n++) {
    const [key, revision] = [`k${(n * n) % 9_973}`, keyspace.revision + 1];
    if (n % 5 === 0) finish(keyspace.remove({ key, end: null }, revision));
    else keyspace.put(key, 'v'.repeat(2 ** (n % 13)), 0, revision);
    keyspace.completeRevision(revision);
    if (n % 1_000 > 0) continue;
    keyspace.compact(revision);
    for (let hasMore = true; hasMore;) {
      const before = keyspace.counter.total;
      hasMore = keyspace.freeCompacted(100, Infinity);
      // The last block may exceed the limit.
      expect(keyspace.counter.total - before).toBeLessThan(100 + 20);
    }
    // The newest slab may be empty.
    expect(slabs.bytes).toBeLessThan(1.25 * slabs.usedBytes + 2 ** 20);
    expect(slabs.usedBytes).toBeLessThan(keyspace.memory + 10_000);
  }
  keyspace.checkInvariants(false);
  finish(keyspace.remove({ key: '\0', end: '\0' }, keyspace.revision + 1));
  keyspace.skipTo(keyspace.revision + 2);
  while (keyspace.freeCompacted(1_000, Infinity));
  expect(slabs.usedBytes).toBe(0);
});

test('a pair that was read stays the same when its key is removed and its space is given up', () => {
  const driver = new Driver();
  driver.do(put('a', 'first'));
  const result = driver.do(remove('a', null, true));
  for (let n = 0; n < 500; n++) driver.do(put('b', String(n)));
  driver.compact(driver.store.revision);
  while (driver.store.freeCompacted(1_000));
  for (let n = 0; n < 500; n++) driver.do(put(`c${n}`, 'other'));
  expect(result).toMatchObject({ previous: [{ key: 'a', value: 'first' }] });
});

test('a column keeps its positions while it grows and drops its start', () => {
  const column = new Column();
  for (let at = 0; at < 50_000; at++) {
    column.push(2 ** 40 + at);
    const first = at < 30_000 ? at >>> 1 : at;
    if (column.get(first) !== 2 ** 40 + first) throw new Error(`position ${first} is wrong`);
    column.dropBefore(at < 30_000 ? first : at + 1);
  }
  expect(column.length).toBe(50_000);
});
