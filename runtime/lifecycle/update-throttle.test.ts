import { UpdateThrottle } from './update-throttle.js';

/** Which of ten looks are made, while the log grows by so many entries from one to the next. */
function made(entries: number, throttle = new UpdateThrottle()): number[] {
  return Array.from({ length: 10 }, (_, look) => look).filter(
    (look) => !throttle.shouldSkip((look + 1) * entries),
  );
}

test('every look is made while there is little to do', () => {
  expect(made(0)).toHaveLength(10);
  expect(made(100)).toHaveLength(10);
});

test('one of three is made under load', () => {
  expect(made(101)).toEqual([2, 5, 8]);
});

test('all are made again when the load ends', () => {
  const throttle = new UpdateThrottle();
  made(1_000, throttle);

  expect([10_000, 10_000, 10_000].map((index) => throttle.shouldSkip(index)).at(-1)).toBe(false);
  expect(throttle.shouldSkip(10_050)).toBe(false);
});
