import { Freshness } from './freshness.js';

/** Simulates a minute with one outage, in which probes hang or fail. Returns the times of the event `stale`. */
function simulate(from: number, until: number, probes: 'hang' | 'fail'): number[] {
  const freshness = new Freshness(0);
  freshness.onRead(0);
  const staleAt: number[] = [];
  let isProbing = false;
  for (let now = 0; now < 60_000; now += 100) {
    const due = now >= freshness.deadline ? freshness.tick(now) : null;
    if (due === 'stale') staleAt.push(now);
    if (due !== null) isProbing = due === 'probe';
    const isDown = now >= from && now < until;
    if (!isProbing || (isDown && probes === 'hang')) continue;
    isProbing = false;
    if (isDown) freshness.onProbeFailed(now);
    else freshness.onRead(now);
  }
  return staleAt;
}

describe.each(['hang', 'fail'] as const)('if probes %s', (probes) => {
  test('a failover of 6 s causes no event, whenever it begins', () => {
    for (let from = 0; from < 6_000; from += 100)
      expect(simulate(from, from + 6_000, probes)).toEqual([]);
  });

  test('an outage causes one event, 10 s after the last read', () => {
    expect(simulate(7_000, Infinity, probes)).toEqual([16_000]);
  });
});

test('without a watch there is no probe, and the mirror is stale until its next read', () => {
  const freshness = new Freshness(0);
  freshness.onRead(0);
  freshness.onWatchEnded();
  expect([freshness.tick(9_999), freshness.tick(10_000), freshness.isStale]).toEqual([
    null,
    'stale',
    true,
  ]);
  freshness.onRead(20_000);
  expect([freshness.isStale, freshness.deadline]).toEqual([false, 23_000]);
});
