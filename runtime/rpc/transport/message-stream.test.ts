import { jest } from '@jest/globals';
import { ConnectTimeout } from '../../../core/failure-detector/connect-timeout.js';
import { MessageStream } from './message-stream.js';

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
