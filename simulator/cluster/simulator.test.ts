import { drawPlan, run } from './index.js';
import { productionWire } from './wire.js';

const wire = productionWire;

describe('determinism', () => {
  test.each([3, 17])('seed %i passes, and twice gives the same trace', (seed) => {
    const [first, second] = [run(seed, { wire }), run(seed, { wire })];
    expect(first.failure).toBeNull();
    expect(second.hash).toBe(first.hash);
    expect(second.counters).toEqual(first.counters);
    expect(run(seed + 1, { wire }).hash).not.toBe(first.hash);
  });

  test('plans differ from seed to seed, and some use the production codecs', () => {
    const plans = Array.from({ length: 200 }, (_, seed) => drawPlan(seed));
    expect(new Set(plans.map(({ nodes }) => nodes))).toEqual(new Set([1, 3, 5, 7]));
    expect(plans.filter(({ transcode }) => transcode).length).toBeGreaterThan(20);
  });
});
