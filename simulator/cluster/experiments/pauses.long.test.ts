/** Pauses cause few elections, and do not make the next failover slow. */
import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { DetectionWorld } from './detection.js';
import { complaintOfPauses, PAUSE_TRIALS } from './pauses.js';

test.each(PAUSE_TRIALS)('%s', (name) => {
  for (const seed of seeds(sized(1)))
    expect([seed, complaintOfPauses(name, seed)]).toEqual([seed, null]);
});

/** Returns the number of terms that each of four stalls of the leader's connections has cost. */
function termsOfStalls(seed: number, stallMs: number): number[] {
  const conditions = {
    delayMin: 20,
    delayMean: 10,
    spikeChance: 0,
    spikeMs: 0,
    keepAliveMs: 15_000,
  };
  const cluster = new DetectionWorld(seed, { adaptive: true, conditions });
  const { world } = cluster;
  return Array.from({ length: 4 }, () => {
    const { leader } = cluster;
    for (const { number } of world.nodes) world.network.cut(leader.number, number);
    cluster.run(stallMs);
    for (const { number } of world.nodes) world.network.heal(leader.number, number, world.now);
    cluster.run(4_000);
    return cluster.takeElections();
  });
}

// After a lost packet, TCP delivers nothing for 200 ms and a round trip. docs/performance.md names this limit.
// This is a measured rate: with the longer stall, about one run in five needs more terms.
test.each([
  [150, 0],
  [260, 2],
])(
  'at 60 ms with jitter, the first stall of %i ms usually costs at most %i terms, and later ones none',
  (stallMs, termsMax) => {
    const runs = Array.from({ length: 9 }, (_, at) => termsOfStalls(at + 1, stallMs));
    const usual = runs.filter(
      ([first = 0, ...later]) => first <= termsMax && later.every((terms) => terms === 0),
    );
    expect(usual.length).toBeGreaterThan(runs.length / 2);
  },
);
