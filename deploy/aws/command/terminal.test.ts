import { jest } from '@jest/globals';
import { waitFor } from './terminal.js';

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

test.each([
  [1_000, []],
  [40_000, ['Waiting for ssh (5 s) ...', 'Waiting for ssh (35 s) ...']],
])('a wait of %d ms prints %j, and nothing after its end', async (ms, lines) => {
  jest.useFakeTimers();
  const print = jest.spyOn(console, 'error').mockReturnValue();
  const result = waitFor('ssh', new Promise((resolve) => setTimeout(resolve, ms, 'done')));
  await jest.advanceTimersByTimeAsync(120_000);
  expect(await result).toBe('done');
  expect(print.mock.calls.flat()).toEqual(lines);
});
