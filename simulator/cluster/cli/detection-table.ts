/**
 * Prints what a lost leader costs on networks from one machine to two continents, and how often a leader
 * is replaced needlessly.
 */
import { DetectionWorld } from '../experiments/detection.js';
import type { NetworkConditions } from '../network.js';

const ROUND_TRIPS_MS = [0.2, 2, 20, 80, 200];
const NETWORKS = ['jitter', 'loss', 'changes'] as const;
const FAILOVERS = 15;
/** Between two failovers. The detector has then seen the network, and the old leader has caught up. */
const REST_MS = 10_000;
const CHANGE_EVERY_MS = 20_000;
const MINUTE_MS = 60_000;
/** Linux waits at least this long before it sends a lost packet again. */
const RETRANSMISSION_MS = 200;

type NetworkKind = (typeof NETWORKS)[number];

/** Returns the exit status. `minutes`: of simulated time without a fault, for each cell. */
export function runDetectionTable(minutes: number): number {
  console.log(
    '| round trip, ms | network | wait, median and worst ms: auto | 1000-2000ms | needless elections per hour: auto | 1000-2000ms |',
  );
  console.log('| --: | --- | --: | --: | --: | --: |');
  for (const roundTripMs of ROUND_TRIPS_MS) {
    for (const kind of NETWORKS) {
      const both = [true, false].map((adaptive) => measure(roundTripMs, kind, adaptive, minutes));
      const cells = [...both.map(({ waits }) => waits), ...both.map(({ perHour }) => perHour)];
      console.log(`| ${[roundTripMs, kind, ...cells].join(' | ')} |`);
    }
  }
  return 0;
}

function measure(roundTripMs: number, kind: NetworkKind, adaptive: boolean, minutes: number) {
  const conditions = conditionsOf(roundTripMs, kind);
  const cluster = new DetectionWorld(1, { adaptive, conditions, thinkMs: 20 + roundTripMs });
  const { world } = cluster;
  const setNetwork = (ms: number): unknown =>
    Object.assign(world.plan.conditions, conditionsOf(ms, kind));
  const run = (ms: number): void => {
    for (let left = ms; left > 0; left -= CHANGE_EVERY_MS) {
      if (kind === 'changes') setNetwork(world.random.pick(ROUND_TRIPS_MS));
      cluster.run(Math.min(left, CHANGE_EVERY_MS) / 2);
      setNetwork(roundTripMs);
      cluster.run(Math.min(left, CHANGE_EVERY_MS) / 2);
    }
  };
  run(minutes * MINUTE_MS);
  const perHour = Math.round((cluster.takeElections() * 60) / minutes);
  const waits = Array.from({ length: FAILOVERS }, () => {
    run(REST_MS + world.random.between(0, 100));
    return cluster.loseLeader();
  }).sort((a, b) => a - b);
  return { perHour, waits: `${String(waits[FAILOVERS >> 1])}, ${String(waits.at(-1))}` };
}

/**
 * `jitter`: a fifth of the delay varies. `loss`: also, one message in a hundred is sent again, and the stream waits for
 * it, as with TCP. `changes`: like `loss`, and for 10 of every 20 s the round trip is another one of the table.
 */
function conditionsOf(roundTripMs: number, kind: NetworkKind): NetworkConditions {
  return {
    delayMin: 0.4 * roundTripMs,
    delayMean: 0.1 * roundTripMs,
    spikeChance: kind === 'jitter' ? 0 : 0.01,
    spikeMs: RETRANSMISSION_MS + roundTripMs,
    keepAliveMs: 15_000,
  };
}
