import { setImmediate as nextTurn } from 'node:timers/promises';
import { METHODS } from '#core/api/methods.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { NO_BYTES, Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { reply } from '../../testing/bench.js';
import { UnreadResponses } from './unread-responses.js';
import { OpenCall } from './open-call.js';
import { createEnvelope, Upstream } from './upstream.js';

const PUT = createEnvelope(METHODS.Put, 'write', NO_BYTES);
const RANGE = createEnvelope(METHODS.Range, 'read', NO_BYTES);

let sent: Request[];
let upstream: Upstream;
beforeEach(() => {
  sent = [];
  const unread = new UnreadResponses(new ClientMemory(Infinity));
  upstream = new Upstream((requests) => sent.push(...requests), unread);
});

const newCall = (...requestIds: string[]) => new OpenCall({ address: 'a' }, Infinity, requestIds);
const part = (number: number) => reply(1, { more: true, number, payload: Uint8Array.of(number) });

test('"not done" is unknown for a write with a request id, because an earlier call may have been applied', async () => {
  const writes = [upstream.send(PUT, newCall()), upstream.send(PUT, newCall('42:7'))];
  await nextTurn();
  expect(sent).toMatchObject([
    { inProxySession: true, session: 0 },
    { inProxySession: undefined, session: 42, sequence: 7 },
  ]);
  upstream.receive(
    sent.map(({ id }) =>
      reply(id, { outcome: Outcome.notDone, code: 'no-leader', message: 'why; try again' }),
    ),
  );
  expect(await Promise.allSettled(writes)).toMatchObject([
    { reason: { outcome: 'not-done', advice: 'try again' } },
    {
      reason: {
        outcome: 'unknown',
        advice: 'an earlier attempt may have happened: repeat it only under its request id',
      },
    },
  ]);
});

test('a slow reader gets the parts one at a time, and only then the result', async () => {
  const seen: unknown[] = [];
  const read = upstream.readInParts(RANGE, newCall(), async ([byte], isFirst) => {
    await nextTurn();
    seen.push([byte, isFirst, sent.length]);
  });
  await nextTurn();
  upstream.receive([...[0, 1, 2, 3].map(part), reply(1, { number: 4 })]);
  await read;
  expect(seen).toEqual([0, 1, 2, 3].map((number) => [number, number === 0, 1]));
});

test('an error of the reader cancels the read, and no further part is read', async () => {
  let partCount = 0;
  const read = upstream.readInParts(RANGE, newCall(), () => {
    partCount += 1;
    throw new Error('no room');
  });
  upstream.receive([0, 1].map(part));
  await expect(read).rejects.toThrow('no room');
  await nextTurn();
  expect([partCount, sent.at(-1)?.kind]).toEqual([1, RequestKind.cancel]);
});

test('when the router has stopped, an open write is unknown, and a read is not done', async () => {
  const calls = [PUT, RANGE].map((request) => upstream.send(request, newCall()));
  upstream.close();
  expect(await Promise.allSettled(calls)).toMatchObject([
    { reason: { code: 'stopping', outcome: 'unknown' } },
    { reason: { code: 'stopping', outcome: 'not-done' } },
  ]);
});
