/** Pauses cause few elections, and do not make the next failover slow. */
import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { DetectionWorld } from './detection.js';
import { complaintOfPauses, PAUSE_TRIALS } from './pauses.js';

test.each(PAUSE_TRIALS)('%s', (name) => {
  for (const seed of seeds(sized(1)))
    expect([seed, complaintOfPauses(name, seed)]).toEqual([seed, null]);
});

// After a lost packet, TCP delivers nothing for 200 ms and a round trip. docs/limits.md names this limit.
test.each([
  [150, 0],
  [260, 2],
])(
  'at 60 ms with jitter, the first stall of %i ms costs at most %i terms, and later ones none',
  (stallMs, termsMax) => {
    const conditions = {
      delayMin: 20,
      delayMean: 10,
      spikeChance: 0,
      spikeMs: 0,
      keepAliveMs: 15_000,
    };
    const cluster = new DetectionWorld(1, { adaptive: true, conditions });
    const { world } = cluster;
    const [first, ...later] = Array.from({ length: 4 }, () => {
      const { leader } = cluster;
      for (const { number } of world.nodes) world.network.cut(leader.number, number);
      cluster.run(stallMs);
      for (const { number } of world.nodes) world.network.heal(leader.number, number, world.now);
      cluster.run(4_000);
      return cluster.takeElections();
    });
    expect(first).toBeLessThanOrEqual(termsMax);
    expect(later).toEqual([0, 0, 0]);
  },
);
