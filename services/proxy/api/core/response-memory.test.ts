import fc from 'fast-check';
import { Claim, ResponseMemory, SMALL_BYTES_MAX } from './response-memory.js';

const MIB = 1024 * 1024;

const claimOf = (address: string, port = 0) =>
  new Claim({ address, connection: `${address}:${port}` });

test('a connection that never reads leaves room for another one of its address', () => {
  const memory = new ResponseMemory();
  const granted = Array.from({ length: 100 }, () => memory.grow(claimOf('a', 1), 4 * MIB));
  // Twelve in the pool, and one with the overflow slot.
  expect(granted.filter(Boolean)).toHaveLength(13);
  expect(memory.grow(claimOf('a', 2), 80 * MIB)).toBe(true);
  expect(memory.grow(claimOf('a', 3), MIB)).toBe(false);
  expect(memory.grow(claimOf('a', 1), SMALL_BYTES_MAX)).toBe(true);
  expect(memory.grow(claimOf('b'), 64 * MIB)).toBe(true);
});

test('the overflow slot goes to another address first, and never to a call that has ended', () => {
  const memory = new ResponseMemory();
  const claims = [claimOf('a'), claimOf('a', 1), claimOf('a', 2), claimOf('b')] as const;
  const started: number[] = [];
  for (const [at, claim] of claims.entries()) memory.wait(claim, 500 * MIB, () => started.push(at));
  expect(memory.isScarce).toBe(true);
  for (const at of [1, 0, 3] as const) memory.release(claims[at]);
  expect([started, memory.isScarce]).toEqual([[0, 3, 2], false]);
});

test('any reads all end, and hold at most the pool and one more response', () => {
  const limits = { poolBytes: 12 * MIB, addressBytes: 8 * MIB, connectionBytes: 3 * MIB };
  const read = fc.record({
    address: fc.constantFrom('a', 'b'),
    port: fc.nat(2),
    mib: fc.integer({ min: 1, max: 20 }),
  });
  fc.assert(
    fc.property(fc.array(read, { minLength: 1 }), fc.infiniteStream(fc.nat()), (reads, order) => {
      const memory = new ResponseMemory(limits);
      const all = reads.map(({ address, port, mib }) => ({
        claim: claimOf(address, port),
        mib,
        has: 0,
      }));
      const running = [...all];
      let ended = 0;
      while (running.length > 0) {
        const [next] = running.splice((order.next().value as number) % running.length, 1);
        if (next === undefined) break;
        if (next.has === next.mib) {
          next.has = 0;
          ended += 1;
          memory.release(next.claim);
        } else if (memory.grow(next.claim, ++next.has * MIB)) running.push(next);
        else {
          const wanted = 2 * next.has * MIB;
          next.has = 0;
          memory.wait(next.claim, wanted, () => running.push(next));
        }
        const sizes = all.map(({ has }) => has);
        if (sizes.reduce((sum, has) => sum + has) - Math.max(...sizes) > 12) return false;
      }
      return ended === all.length && memory.bytes === 0;
    }),
  );
});

test('a read that ends does not look at each of a crowd that waits', () => {
  const memory = new ResponseMemory();
  let looks = 0;
  const reader = {
    get address(): string {
      looks += 1;
      return 'a';
    },
  };
  const claims = Array.from({ length: 1_000 }, () => new Claim(reader));
  for (const claim of claims) memory.wait(claim, 8 * MIB, () => undefined);
  looks = 0;
  memory.release(claims[1] as Claim);
  expect(looks).toBeLessThan(200);
  // A read that fits does not wait behind them.
  memory.wait(claimOf('b'), 8 * MIB, () => undefined);
  expect(memory.bytes).toBe(136 * MIB);
});
