import { ROUTER_RULES } from '#services/proxy/router.js';
import { etcdWire } from './wire.js';
import { EVENTS, runOverEtcd, type WorldEvent } from './world.js';
import { seeds } from '#testing/jest/seed.js';
import { sized, upTo } from '#testing/jest/size.js';

/** `npm run simulate -- --over-etcd --seeds N` runs more. */
const SEEDS = sized(150, upTo(100));

test('in front of etcd, no write and no event is repeated, lost or wrong', () => {
  const seen = new Set<WorldEvent>();
  for (const seed of seeds(SEEDS)) {
    const violation = runOverEtcd(seed, { wire: etcdWire, note: (event) => void seen.add(event) });
    expect(violation).toBeNull();
  }
  expect(EVENTS.filter((event) => !seen.has(event))).toEqual([]);
});

test('mutant: a serializable read that goes back in time is found', () => {
  const rules = { ...ROUTER_RULES, isTooOld: () => false };
  const violations = [1, 2, 3, 4, 5].map((seed) =>
    runOverEtcd(seed, { wire: etcdWire, note: () => undefined, rules }),
  );
  expect(violations.join()).toContain('went back in time');
});

test('the same seed gives the same run', () => {
  const [first, second] = [1, 2].map(() => {
    const lines: string[] = [];
    runOverEtcd(7, { wire: etcdWire, note: (event, detail) => lines.push(event + detail()) });
    return lines;
  });
  expect(first?.length).toBeGreaterThan(100);
  expect(second).toEqual(first);
});
