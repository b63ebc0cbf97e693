import fc from 'fast-check';
import { EventLimiter, formatCounts, REQUEST_LIMITS, type Summary } from './limiter.js';
import { upTo } from '#testing/jest/size.js';

const HOUR_MS = 3_600_000;

class Traffic {
  readonly summaries: Summary<string>[] = [];
  readonly limiter = new EventLimiter(REQUEST_LIMITS, (summary) => this.summaries.push(summary));
  now = 0;

  /** Returns how many of the events were admitted. */
  send(count: number, everyMs: number, topic = 'write'): number {
    let admitted = 0;
    for (let at = 0; at < count; at++) {
      this.now += everyMs;
      if (this.limiter.admit(topic, this.now, 1 + (at % 2))) admitted += 1;
    }
    return admitted;
  }
}

test('a person who pastes 50 commands, and then types one every 2 s for an hour, sees each', () => {
  const traffic = new Traffic();
  expect([traffic.send(50, 1), traffic.send(1_800, 2_000)]).toEqual([50, 1_800]);
});

test('one event a second is summarised after three minutes, and then once a minute', () => {
  const traffic = new Traffic();
  traffic.send(180, 1_000);
  expect(traffic.send(86_400, 1_000)).toBe(0);
  expect(traffic.summaries.length).toBeLessThan(1_450);
  expect(traffic.summaries.slice(-1).map(formatCounts)).toEqual(['#1 30, #2 30']);
});

test.each([1_900, 2_500, 10_000])('one event in %i ms makes fewer than 5,000 lines a day', (ms) => {
  const traffic = new Traffic();
  const admitted = traffic.send((24 * HOUR_MS) / ms, ms);
  expect(admitted + traffic.summaries.length).toBeLessThan(5_000);
});

test('after a flood, its summary comes without a further event, and a person sees each event again', () => {
  const traffic = new Traffic();
  expect(traffic.send(1_000, 0)).toBe(50);
  traffic.limiter.tick(traffic.limiter.deadline);
  expect(traffic.summaries).toMatchObject([{ count: 950, seconds: 2 }]);
  expect(traffic.limiter.deadline).toBe(Infinity);
  expect(traffic.send(20, 2_000)).toBe(20);
});

test('a flood of one topic hides no other', () => {
  const traffic = new Traffic();
  traffic.send(1_000, 0);
  expect(traffic.send(1, 0, 'read')).toBe(1);
});

test('each event is either admitted or in one summary, also if topics are forgotten', () => {
  const burst = fc.tuple(fc.nat(80), fc.constantFrom(0, 1, 900, 3_000), fc.nat(1_000).map(String));
  fc.assert(
    fc.property(fc.array(burst, { minLength: 400 }), (bursts) => {
      const traffic = new Traffic();
      const omitted = bursts.reduce((sum, each) => sum + each[0] - traffic.send(...each), 0);
      traffic.limiter.flush(traffic.now);
      expect(traffic.summaries.reduce((sum, { count }) => sum + count, 0)).toBe(omitted);
    }),
    { numRuns: upTo(10) },
  );
});
