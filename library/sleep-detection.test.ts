import { hasSlept } from './sleep-detection.js';

const HOUR_MS = 3_600_000;

test('a wall clock that went on while the monotonic clock stood still shows a sleep', () => {
  expect(hasSlept(999_900, 999_900 + HOUR_MS)).toBe(true);
});

test('elapsed time, a small correction, and a clock that is set back do not count as a sleep', () => {
  for (const later of [0, 10, 2_000, -HOUR_MS]) expect(hasSlept(0, later)).toBe(false);
});
