import { SEED } from '#testing/jest/seed.js';
import { EventQueue } from './event-queue.js';
import { Random } from './random.js';

test('returns events by time, and events with the same time in the order of scheduling', () => {
  const random = new Random(SEED);
  const eventQueue = new EventQueue<number>();
  const expected: { time: number; event: number }[] = [];
  for (let event = 0; event < 2_000; event += 1) {
    const time = random.below(100);
    eventQueue.add(time, event);
    expected.push({ time, event });
  }
  expected.sort((a, b) => a.time - b.time || a.event - b.event);
  expect(eventQueue.nextTime).toBe(expected[0]?.time);
  for (const { time, event } of expected) expect(eventQueue.take()).toMatchObject({ time, event });
  expect(eventQueue.take()).toBeUndefined();
  expect(eventQueue.nextTime).toBe(Infinity);
});
