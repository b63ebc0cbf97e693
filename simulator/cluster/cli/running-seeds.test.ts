import { jest } from '@jest/globals';
import { RunningSeeds } from './running-seeds.js';

afterEach(() => {
  jest.useRealTimers();
});

test('a seed is named after each minute until it ends', () => {
  jest.useFakeTimers();
  const lines: string[] = [];
  const running = new RunningSeeds((line) => lines.push(line));
  running.add(7);
  running.add(8);
  jest.advanceTimersByTime(59_000);
  running.delete(7);
  jest.advanceTimersByTime(61_000);
  running.delete(8);
  jest.advanceTimersByTime(600_000);
  expect(lines).toEqual([
    'seed 8 has run for 60 s, and has not ended',
    'seed 8 has run for 120 s, and has not ended',
  ]);
  expect([...running.slow]).toEqual([8]);
});
