import { setImmediate as turn } from 'node:timers/promises';
import fc from 'fast-check';
import { ClientMemory } from '#core/memory/client-memory.js';
import { LongMessage } from '#runtime/rpc/transport/encoded-message.js';
import { OpenCall } from './open-call.js';
import { UnreadResponses } from './unread-responses.js';
import { upTo } from '#testing/jest/size.js';

const PART = new Uint8Array(2 ** 20);
const POOL_PARTS = 64;
/** The largest response that the pool ever grants. */
const RESPONSE_PARTS_MAX = new ClientMemory(POOL_PARTS).grantBytesMax;
/** The pool holds one such response, but not two. */
const LARGE_PARTS = 44;
const CLIENT = { address: 'a', connection: 'a1' };
const SAME_ADDRESS = { address: 'a', connection: 'a2' };
const OTHER_ADDRESS = { address: 'b', connection: 'b1' };

function createReader() {
  const unread = new UnreadResponses(new ClientMemory(POOL_PARTS * PART.length));
  const parts = { held: 0, peak: 0 };
  /** Starts a read whose response arrives part by part. The client has read it when the call ends. */
  const read = (caller: typeof CLIENT, partCount: number) => {
    const call = new OpenCall(caller, /* deadline */ Infinity, /* requestIds */ []);
    let held = 0;
    const setHeld = (count: number): void => {
      parts.held += count - held;
      parts.peak = Math.max(parts.peak, parts.held);
      held = count;
    };
    call.addEventListener('abort', () => setHeld(0));
    const response = unread.read(call, async (reserve) => {
      for (let count = 1; count <= partCount; count++) {
        await Promise.resolve();
        // If `reserve` throws, the attempt ends and drops its parts.
        setHeld(0);
        reserve(count * PART.length, /* isComplete */ false);
        setHeld(count);
      }
      return new LongMessage(Array.from({ length: partCount }, () => PART));
    });
    return { call, answered: response.then((message) => unread.hold(message, call)) };
  };
  return { unread, parts, read };
}

test('concurrent reads all finish, and together never hold more than the pool', async () => {
  const anyCaller = fc.constantFrom(CLIENT, SAME_ADDRESS, OTHER_ADDRESS);
  const anyRead = fc.tuple(anyCaller, fc.integer({ min: 1, max: RESPONSE_PARTS_MAX }));
  await fc.assert(
    fc.asyncProperty(fc.array(anyRead), async (reads) => {
      const { unread, parts, read } = createReader();
      const started = reads.map((each) => read(...each));
      await Promise.all(
        started.map(({ call, answered }) => answered.then(() => turn()).then(() => call.end())),
      );
      return parts.peak <= POOL_PARTS && unread.pool.bytes === 0;
    }),
    { numRuns: upTo(30) },
  );
});

test('a read that needs the memory of watches is refused, because that may never be free', async () => {
  const { unread, read } = createReader();
  unread.pool.open(OTHER_ADDRESS, 'watches').resize((POOL_PARTS / 2) * PART.length);
  await expect(read(CLIENT, LARGE_PARTS).answered).rejects.toMatchObject({
    code: 'response-too-large',
  });
});

describe('while a large response is unread, and a second one waits', () => {
  async function fillPool() {
    const { unread, read } = createReader();
    const first = read(CLIENT, LARGE_PARTS);
    await first.answered;
    const second = read(SAME_ADDRESS, LARGE_PARTS);
    await turn();
    return { unread, read, first, second };
  }

  test('a small read of another address does not wait', async () => {
    const { unread, read } = await fillPool();
    await read(OTHER_ADDRESS, 1).answered;
    expect(unread.pool.bytes).toBe((LARGE_PARTS + 1) * PART.length);
  });

  test('the end of the second call cancels its wait', async () => {
    const { unread, first, second } = await fillPool();
    second.call.end();
    await expect(second.answered).rejects.toMatchObject({ code: 'cancelled' });
    first.call.end();
    expect(unread.pool.bytes).toBe(0);
  });
});

test('an address that never reads leaves room for another one', async () => {
  const { parts, read } = createReader();
  for (let count = 0; count < 100; count++) read(CLIENT, 1);
  await read(OTHER_ADDRESS, 1).answered;
  expect(parts.peak).toBeLessThanOrEqual(POOL_PARTS / 2 + 1);
});

test('a response that can never fit is refused', async () => {
  await expect(createReader().read(CLIENT, POOL_PARTS).answered).rejects.toThrow('MAX_MEMORY');
});
