import { jest } from '@jest/globals';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { MessageStream, type StreamOwner } from './message-stream.js';

const ignore = (): void => undefined;
afterEach(() => void jest.useRealTimers());

function dial(timeout: ConnectTimeout): MessageStream<never> {
  const call = { write: ignore, pause: ignore, resume: ignore };
  const owner = { encode: ignore, received: ignore, ended: ignore };
  return new MessageStream(call, 'ada:1', timeout, owner, {
    role: 'client',
    defersWrites: false,
    disconnect: ignore,
  });
}

test('a slow server gets more time with each attempt, and a vanished host does not', () => {
  jest.useFakeTimers();
  const timeout = new ConnectTimeout(2_000);
  const durations = [false, false, true, true, true, false].map((isPortOpen) => {
    const [startedAt, stream] = [Date.now(), dial(timeout)];
    if (isPortOpen) stream.advanceHandshake();
    jest.runAllTimers();
    return Date.now() - startedAt;
  });
  expect(durations).toEqual([2_000, 2_000, 2_000, 4_000, 8_000, 2_000]);
});

test('a pause of this process does not end the handshake', async () => {
  const stream = dial(new ConnectTimeout(50));
  const laterTimer = new Promise((resolve) => setTimeout(resolve, 60));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  await laterTimer;
  expect(stream.isOver).toBe(false);
  stream.close();
});

test('messages do not queue up in a transport that needs three turns for each', async () => {
  const queue: (() => void)[] = [];
  const sent: number[] = [];
  const call = {
    write: (_: unknown, done: () => void) => queue.push(done),
    pause: ignore,
    resume: ignore,
  };
  const owner: StreamOwner<number> = {
    encode: (items, push) => push(Buffer.alloc(sent.push(...items))),
    received: ignore,
    ended: ignore,
  };
  const side = { role: 'server', defersWrites: true, sendStatus: ignore } as const;
  const stream = new MessageStream(call, 'ada:1', new ConnectTimeout(60_000), owner, side);
  const turns = Array.from({ length: 90 }, (_, at) => at);
  for (const turn of turns) {
    stream.sendOne(turn);
    await new Promise(setImmediate);
    if (turn % 3 === 2) queue.shift()?.();
  }
  stream.end();
  expect(queue.length).toBeLessThanOrEqual(2);
  expect(sent).toEqual(turns);
});
