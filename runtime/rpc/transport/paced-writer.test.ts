import { jest } from '@jest/globals';
import { PacedWriter } from './paced-writer.js';

const MEGABIT_BYTES_PER_MS = 125;
const VALUE = Buffer.from(Array.from({ length: 1_400_000 }, (_, at) => at % 251));

beforeEach(() => {
  jest.useFakeTimers({ now: 0 });
});
afterEach(() => {
  jest.useRealTimers();
});

/** A line whose buffer takes any amount at once, as a tunnel does. `turnMs` makes the process busy all the time. */
function lineOf({ bytesPerMs = 1e6, roundTripMs = 1, turnMs = 0 }) {
  const pieces: Buffer[] = [];
  const signsAt: number[] = [];
  const counts = { pings: 0, unanswered: 0, unansweredMax: 0 };
  let freeAt = 0;
  const writer = new PacedWriter({
    write: (bytes, done) => {
      pieces.push(bytes);
      freeAt = Math.max(freeAt, Date.now()) + bytes.length / bytesPerMs;
      setTimeout(done, turnMs);
    },
    ping: (done) => {
      counts.pings += 1;
      counts.unanswered += 1;
      counts.unansweredMax = Math.max(counts.unansweredMax, counts.unanswered);
      const answer = (): void => {
        counts.unanswered -= 1;
        done(true);
      };
      setTimeout(answer, Math.max(0, freeAt - Date.now()) + roundTripMs);
    },
    advanced: () => signsAt.push(Date.now()),
    now: () => Date.now(),
    lineMs: () => (turnMs > 0 ? 0 : Date.now()),
  });
  /** Resolves when all has arrived, with the number of pieces and the longest time without a sign of progress. */
  const send = async (...messages: Buffer[]) => {
    const [startedAt, piecesBefore, signsBefore] = [Date.now(), pieces.length, signsAt.length];
    const next = (): void => {
      const message = messages.shift();
      if (message !== undefined) writer.write(message, next);
    };
    next();
    await jest.runAllTimersAsync();
    const times = [startedAt, ...signsAt.slice(signsBefore), Date.now()];
    const silenceMs = Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? 0)));
    return { pieceCount: pieces.length - piecesBefore, silenceMs };
  };
  return { send, pieces, signsAt, counts };
}

test('a slow line shows progress from the first byte to the last, and is never idle', async () => {
  const { send, pieces, counts } = lineOf({ bytesPerMs: MEGABIT_BYTES_PER_MS });
  for (let round = 1; round <= 3; round += 1) {
    expect((await send(VALUE)).silenceMs).toBeLessThan(1_000);
    expect(Date.now()).toBeLessThan((round * 1.02 * VALUE.length) / MEGABIT_BYTES_PER_MS);
  }
  expect(Buffer.concat(pieces).equals(Buffer.concat([VALUE, VALUE, VALUE]))).toBe(true);
  expect(counts.unansweredMax).toBeLessThan(10);
});

test('many short messages on a slow line show progress too', async () => {
  const { send } = lineOf({ bytesPerMs: MEGABIT_BYTES_PER_MS });
  const messages = Array.from({ length: 1_000 }, () => VALUE.subarray(0, 2_000));
  expect((await send(...messages)).silenceMs).toBeLessThan(300);
});

test.each([
  ['a fast line', {}],
  ['a long fast line', { roundTripMs: 300 }],
  ['a busy process', { roundTripMs: 600, turnMs: 300 }],
])('with %s, messages soon stay whole', async (_, line) => {
  const { send } = lineOf(line);
  for (let round = 0; round < 8; round += 1) await send(VALUE);
  expect((await send(VALUE)).pieceCount).toBe(1);
});

test('a fast line reports no progress, and gets no flood of PINGs', async () => {
  const { send, signsAt, counts } = lineOf({});
  await send(VALUE);
  expect(signsAt).toEqual([]);
  await send(...Array.from({ length: 2_000 }, () => VALUE.subarray(0, 16_384)));
  expect(counts.pings).toBeLessThan(200);
});

test('a failed piece ends its message', () => {
  const failure = new Error('the stream is closed');
  const write = jest.fn((_bytes: Buffer, done: (error: Error) => void) => done(failure));
  const [ignore, done] = [jest.fn(), jest.fn()];
  const ports = { write, ping: ignore, advanced: ignore, now: () => 0, lineMs: () => 0 };
  new PacedWriter(ports).write(VALUE, done);
  jest.runAllTicks();
  expect([write.mock.calls.length, done.mock.calls]).toEqual([1, [[failure]]]);
});
