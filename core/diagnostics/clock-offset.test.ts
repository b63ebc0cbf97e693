import { ClockOffset, offsetOfAnswer } from './clock-offset.js';

test('a slow answer shows only the offset that its delay cannot explain', () => {
  const offsets = [7_000, 10_001, 18_999, 22_000].map((clockMs) =>
    offsetOfAnswer(clockMs, 10_000, 19_000),
  );
  expect(offsets).toEqual([-3_000, 0, 0, 3_000]);
});

test('reports that have waited during a stall do not make a clock look slow', () => {
  const offset = new ClockOffset();
  expect(offset.aheadMs).toBeUndefined();
  offset.add(-1, 0);
  for (let sentAt = 100; sentAt < 60_000; sentAt += 100) {
    offset.add(sentAt - 60_000, 60_000);
    expect(offset.aheadMs).toBe(-1);
  }
});

test.each([3_000, -3_000])('a step of %i ms shows within ten seconds', (stepMs) => {
  const offset = new ClockOffset();
  offset.add(0, 0);
  for (let now = 100; now <= 10_000; now += 100) offset.add(stepMs, now);
  expect(offset.aheadMs).toBe(stepMs);
});
