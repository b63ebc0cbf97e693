/** A clock for tests of timeouts with a `MemoryNode`. */
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';

/**
 * Runs `work` with a clock that advances 1 ms in each turn of the event loop. So the same steps happen before a
 * timeout, however slow the host is.
 */
export async function withSteppedClock<Result>(work: () => Promise<Result>): Promise<Result> {
  let nowMs = performance.now();
  jest.useFakeTimers({
    doNotFake: ['nextTick', 'setImmediate', 'clearImmediate', 'queueMicrotask', 'performance'],
  });
  // Jest would replace only the global `performance`, but the library imports it.
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const ended = new AbortController();
  const step = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      nowMs += 1;
      jest.advanceTimersByTime(1);
      await nextTurn();
    }
  };
  try {
    void step();
    return await work();
  } finally {
    ended.abort();
    clock.mockRestore();
    jest.useRealTimers();
  }
}
