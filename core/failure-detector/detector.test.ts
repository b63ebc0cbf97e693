import {
  clearSuspicion,
  check,
  DETECTOR_RULES,
  forget,
  recordMessage,
  newDetector,
  nextRoundTrip,
} from './index.js';

/** A detector with a clock, and a peer whose heartbeats are due every 100 ms. */
class Watch {
  readonly detector = newDetector(100);
  now = 0;

  constructor() {
    this.heartbeat();
  }

  heartbeat(): void {
    clearSuspicion(this.detector, this.now, DETECTOR_RULES);
    recordMessage(this.detector, 100, this.now, DETECTOR_RULES);
  }

  /** Makes every check in time. Returns after which time the peer was suspected; null: it was not. */
  silence(ms: number): number | null {
    const { detector, now: start } = this;
    let suspectedAfter: number | null = null;
    while (detector.checkAt !== null && detector.checkAt <= start + ms) {
      this.now = detector.checkAt;
      if (check(detector, this.now, DETECTOR_RULES)) suspectedAfter = this.now - start;
    }
    this.now = start + ms;
    return suspectedAfter;
  }

  /** Heartbeats for this time, each late by `lateMs`. Returns how many of them came after a suspicion. */
  heartbeats(ms: number, lateMs = 0.1): number {
    let suspicions = 0;
    const end = this.now + ms;
    while (this.now < end) {
      if (this.silence(100 + lateMs) !== null) suspicions += 1;
      this.heartbeat();
    }
    return suspicions;
  }

  /** One late heartbeat. Returns whether the peer was suspected. */
  delay(ms: number): boolean {
    return this.heartbeats(1, ms) > 0;
  }
}

test('a punctual peer that falls silent is suspected soon after its heartbeat was due', () => {
  const watch = new Watch();
  expect(watch.heartbeats(10_000)).toBe(0);
  const ms = watch.silence(5_000);
  expect(ms).toBeGreaterThan(150);
  expect(ms).toBeLessThan(200);
});

test('other messages count as signs of life while the heartbeat waits behind them', () => {
  const watch = new Watch();
  for (let message = 0; message < 100; message += 1) {
    expect(watch.silence(30)).toBeNull();
    recordMessage(watch.detector, null, watch.now, DETECTOR_RULES);
  }
  expect(watch.detector.peakMs).toBeLessThanOrEqual(30);
});

test('a pause of the observer is no reason for a suspicion, and is no delay of the peer', () => {
  const watch = new Watch();
  watch.now += 900;
  expect(check(watch.detector, watch.now, DETECTOR_RULES)).toBe(false);
  watch.heartbeat();
  expect(watch.detector.peakMs).toBeLessThan(30);
});

test('an observer whose checks are all late still suspects a silent peer in the end', () => {
  const { detector } = new Watch();
  const results = [1, 2, 3, 4].map((second) => check(detector, second * 1_000, DETECTOR_RULES));
  expect(results).toEqual([false, false, false, true]);
});

test('a delay that caused a wrong suspicion does not cause another one', () => {
  const watch = new Watch();
  expect(watch.delay(400)).toBe(true);
  watch.heartbeats(20_000);
  expect(watch.delay(400)).toBe(false);
  expect(watch.detector.wrongSuspicions).toBe(1);
});

test('rare delays are remembered for longer each time, and are forgotten when they stop', () => {
  const watch = new Watch();
  const suspicions = Array.from({ length: 6 }, () => {
    watch.heartbeats(200_000);
    return watch.delay(400);
  });
  expect(suspicions).toEqual([true, true, true, false, false, false]);
  watch.heartbeats(600_000);
  expect(watch.silence(5_000)).toBeLessThan(200);
});

test('an outage does not slow down the detection of the next one', () => {
  const watch = new Watch();
  for (let outage = 0; outage < 20; outage += 1) {
    expect(watch.silence(2_000)).toBeLessThan(200);
    watch.heartbeat();
    watch.heartbeats(1_000);
  }
  expect(watch.detector.wrongSuspicions).toBe(0);
});

test('a peer that restarts quickly was not suspected wrongly', () => {
  const watch = new Watch();
  watch.silence(500);
  forget(watch.detector);
  watch.heartbeat();
  expect(watch.detector).toMatchObject({ wrongSuspicions: 0, peakMs: 0 });
});

test('if all heartbeats are late, a far longer delay is tolerated, but the margin has a limit', () => {
  const watch = new Watch();
  watch.heartbeats(10_000, 50);
  expect(watch.delay(500)).toBe(false);
  watch.heartbeats(200_000, 900);
  watch.delay(4_500);
  expect(watch.detector.marginMs).toBe(5_000);
});

test('the round trip follows the network, and not single pauses', () => {
  expect([0.4, 300, 0.4].reduce(nextRoundTrip, 0)).toBe(0.4);
  expect(nextRoundTrip(0.4, 300)).toBeLessThan(2);
  expect(Array<number>(20).fill(200).reduce(nextRoundTrip, 0.4)).toBe(200);
});
