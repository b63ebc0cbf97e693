import fc from 'fast-check';
import { sized } from '#testing/jest/size.js';
import { ClientMemory, type MemoryUse, type Reservation } from './client-memory.js';

/** The first letter of an owner is its address. */
function pool(bytesMax: number) {
  const memory = new ClientMemory(bytesMax);
  const evicted: string[] = [];
  const open = (owner: string, use: MemoryUse = 'waiting', name = owner): Reservation =>
    memory.open({ address: owner.charAt(0) }, use, () => evicted.push(name));
  const takeShare = (owner: string, use?: MemoryUse): number => {
    let bytes = 0;
    while (open(owner, use).tryGrow(10)) bytes += 10;
    return bytes;
  };
  return { memory, evicted, open, takeShare };
}

test('a greedy address gets half of the pool, and leaves memory to others and to its other uses', () => {
  const { takeShare } = pool(1_000);
  expect(['a', 'a', 'b'].map((owner) => takeShare(owner, 'watches'))).toEqual([500, 0, 170]);
  expect([takeShare('a'), takeShare('a', 'responses')]).toEqual([60, 140]);
  expect(takeShare('c')).toBeGreaterThan(0);
});

test('the requests of any number of addresses leave memory for responses', () => {
  const { open, takeShare } = pool(1_000);
  for (const owner of 'abcdefghijklmnop') takeShare(owner, 'requests');
  expect(open('a', 'responses').tryGrow(240)).toBe(true);
});

test('waiting addresses take turns, and a caller that has left gets nothing', () => {
  const { memory, open } = pool(100);
  const first = open('a:0');
  first.tryGrow(80);
  const order: string[] = [];
  const waiters = ['a:1', 'a:2', 'b:1', 'c:1'].map((owner) => {
    const reservation = open(owner);
    reservation.wait(80, () => {
      order.push(owner);
      reservation.release();
    });
    return reservation;
  });
  waiters[3]?.release();
  for (let count = 0; count < 3; count += 1) memory.tick();
  expect([memory.isShortOf('waiting'), memory.isShortOf('responses')]).toEqual([true, false]);
  first.release();
  expect(order).toEqual(['a:1', 'b:1', 'a:2']);
  memory.tick();
  memory.tick();
  expect(memory.isShortOf('waiting')).toBe(false);
});

test('the address that holds the most loses its calls, however small each is', () => {
  const { memory, evicted, open } = pool(100);
  open('y:1').resize(20);
  for (const name of 'abcdefgh') open('x:1', 'waiting', name).resize(10);
  expect(evicted).toEqual([]);
  open('z:1').resize(15);
  expect([evicted, memory.bytes]).toEqual([['a', 'b'], 95]);
});

test('a waiting call is evicted first, and then the largest', () => {
  const { evicted, open } = pool(100);
  const calls = ['running', 'arriving', 'waiting'].map((name) => open('x:1', 'requests', name));
  calls.forEach((call, at) => call.resize(at === 0 ? 90 : 5));
  calls[2]?.wait(50, () => undefined);
  open('x:2').resize(20);
  expect(evicted).toEqual(['waiting', 'running']);
});

test('a burst of requests loses some that wait, and not the connection with all its calls', () => {
  const { evicted, open } = pool(100);
  open('x:1', 'calls', 'connection').resize(70);
  for (const name of 'abcd') {
    const request = open('x:1', 'requests', name);
    request.resize(10);
    request.wait(50, () => undefined);
  }
  expect(evicted).toEqual(['a']);
});

test('a caller that fills the pool without asking loses it to one that waits', () => {
  const { memory, evicted, open } = pool(100);
  open('a:1', 'calls').resize(99);
  const polite = open('a:2');
  polite.wait(10, () => undefined);
  memory.tick();
  expect([evicted, polite.bytes]).toEqual([['a:1'], 10]);
});

test('nobody is evicted for a caller that waits behind one large response', () => {
  const { memory, evicted, open } = pool(100);
  open('a:1', 'responses').tryGrow(85);
  open('b:1', 'connections').resize(10);
  open('c:1', 'responses').wait(10, () => undefined);
  memory.tick();
  expect([evicted, memory.bytes]).toEqual([[], 95]);
});

test('the total is exact and within the limit, and every waiter is served when the holders end', () => {
  const step = fc.tuple(
    fc.constantFrom('tryGrow', 'wait', 'resize', 'release'),
    fc.nat(11),
    fc.integer({ min: 1, max: 87 }),
  );
  fc.assert(
    fc.property(fc.array(step, { size: 'large' }), (steps) => {
      const { memory, open } = pool(100);
      const create = (at: number) => open(`${at % 2}:${at % 3}`, at < 8 ? 'waiting' : 'responses');
      const all = Array.from({ length: 12 }, (_, at) => create(at));
      let waitingCount = 0;
      for (const [action, at, bytes] of steps) {
        if (action === 'wait') {
          const waiter = create(at);
          waitingCount += 1;
          waiter.wait(bytes, () => {
            waitingCount -= 1;
            waiter.release();
          });
        } else all[at]?.[action](bytes);
        expect(memory.bytes).toBe(all.reduce((sum, each) => sum + each.bytes, 0));
        expect(memory.bytes).toBeLessThanOrEqual(100);
        memory.checkInvariants();
      }
      for (const each of all) each.release();
      expect([memory.bytes, waitingCount]).toEqual([0, 0]);
    }),
    { numRuns: sized(100) },
  );
});
