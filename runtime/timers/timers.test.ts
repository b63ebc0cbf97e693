import { jest } from '@jest/globals';
import { sleepUnlessAborted, TIMER_MS_MAX } from './timers.js';

const TEN_YEARS_MS = 3_653 * 86_400_000;

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test.each([10, TIMER_MS_MAX, TIMER_MS_MAX + 1, TEN_YEARS_MS])(
  'a sleep of %i ms ends on time',
  async (ms) => {
    const startedAt = Date.now();
    const endedAt = sleepUnlessAborted(ms).then(() => Date.now());
    await jest.runAllTimersAsync();
    expect((await endedAt) - startedAt).toBe(ms);
  },
);

test('any of the signals ends a sleep in a later step, and leaves no timer', async () => {
  const stop = new AbortController();
  const sleep = sleepUnlessAborted(TEN_YEARS_MS, new AbortController().signal, stop.signal);
  jest.advanceTimersByTime(3 * TIMER_MS_MAX);
  stop.abort();
  await sleep;
  await sleepUnlessAborted(TEN_YEARS_MS, stop.signal);
  expect(jest.getTimerCount()).toBe(0);
});
