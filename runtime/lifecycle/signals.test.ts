import process from 'node:process';
import { jest } from '@jest/globals';
import { onSignals } from './signals.js';

afterEach(() => process.removeAllListeners('SIGWINCH'));

test('a signal that npm repeats counts once, and a later one counts again', () => {
  jest.useFakeTimers();
  const seen: number[] = [];
  onSignals(['SIGWINCH'], () => seen.push(performance.now()));
  for (const ms of [0, 5, 995]) {
    jest.advanceTimersByTime(ms);
    process.emit('SIGWINCH');
  }
  expect(seen).toEqual([0, 1_000]);
});
