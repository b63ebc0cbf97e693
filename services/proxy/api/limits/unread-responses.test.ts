import { setImmediate as turn } from 'node:timers/promises';
import fc from 'fast-check';
import { ClientMemory } from '../../../../core/memory/client-memory.js';
import { LongMessage } from '../../../../runtime/rpc/transport/encoded-message.js';
import { OpenCall } from '../open-call.js';
import { UnreadResponses } from './unread-responses.js';

const PART = new Uint8Array(2 ** 20);
const POOL_PARTS = 64;

function createProxy() {
  const unread = new UnreadResponses(new ClientMemory(POOL_PARTS * PART.length));
  const parts = { held: 0, peak: 0 };
  /** Starts a read whose response arrives part by part. The client has read it when the call ends. */
  const read = (connection: string, partCount: number) => {
    const call = new OpenCall({ address: connection.slice(0, 1), connection }, Infinity, []);
    let held = 0;
    const setHeld = (count: number): void => {
      parts.peak = Math.max(parts.peak, (parts.held += count - held));
      held = count;
    };
    call.addEventListener('abort', () => setHeld(0));
    const response = unread.read(call, async (reserve) => {
      for (let count = 1; count <= partCount; count++) {
        await Promise.resolve();
        setHeld(0);
        reserve(count * PART.length, false);
        setHeld(count);
      }
      return new LongMessage(Array.from({ length: partCount }, () => PART));
    });
    return { call, answered: response.then((message) => unread.hold(message, call)) };
  };
  return { unread, parts, read };
}

test('any reads all end, and together never hold more than the pool', async () => {
  const anyRead = fc.tuple(fc.constantFrom('a1', 'a2', 'b1'), fc.integer({ min: 1, max: 56 }));
  await fc.assert(
    fc.asyncProperty(fc.array(anyRead), async (reads) => {
      const { unread, parts, read } = createProxy();
      const started = reads.map((each) => read(...each));
      await Promise.all(
        started.map(({ call, answered }) => answered.then(() => turn()).then(() => call.end())),
      );
      return parts.peak <= POOL_PARTS && unread.pool.bytes === 0;
    }),
    { numRuns: 30 },
  );
});

test('a list does not wait for the memory of watches, which may never be free', async () => {
  const { unread, read } = createProxy();
  unread.pool.open({ address: 'b' }, 'watches').resize(20 * PART.length);
  await expect(read('a1', 50).answered).rejects.toMatchObject({ code: 'response-too-large' });
});

test('an unread list makes other lists wait, but not a large value, and a call that ends stops waiting', async () => {
  const { unread, read } = createProxy();
  const first = read('a1', 44);
  await first.answered;
  const second = read('a2', 44);
  await read('a2', 1).answered;
  await turn();
  second.call.end();
  await expect(second.answered).rejects.toMatchObject({ code: 'cancelled' });
  first.call.end();
  expect(unread.pool.bytes).toBe(PART.length);
});

test('a connection that never reads leaves room for another one of its address', async () => {
  const { parts, read } = createProxy();
  for (let count = 0; count < 100; count++) read('a1', 1);
  await read('a2', 1).answered;
  expect(parts.peak).toBeLessThan(POOL_PARTS / 2);
});

test('a response that can never fit is refused', async () => {
  await expect(createProxy().read('a1', POOL_PARTS).answered).rejects.toThrow('MAX_MEMORY');
});
