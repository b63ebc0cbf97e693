/** Series of pauses that must cause few elections, and after which a lost leader must still be replaced quickly. */
import { DetectionWorld } from './detection.js';
import type { SimulationOptions } from '../simulation.js';

/** Returns what went wrong; null: nothing. */
type Trial = (cluster: DetectionWorld) => string | null;

const WAIT_MS_MAX = 350;

const TRIALS: Readonly<Record<string, Trial>> = {
  'all hosts pause together': (cluster) => {
    const { nodes, proxies } = cluster.world;
    for (const ms of [150, 400, 900, 3_000]) {
      for (const process of [...nodes, ...proxies]) process.freeze();
      cluster.run(ms);
      for (const process of cluster.world.random.shuffle([...nodes, ...proxies])) {
        process.resume();
        cluster.run(5);
      }
      cluster.run(2_000);
    }
    return electionsBeyond(0, cluster);
  },
  'the leader pauses every 8 s': (cluster) => {
    for (let time = 0; time < 8; time += 1) {
      cluster.run(300);
      pauseLeader(cluster, { times: 1, ms: 400, everyMs: 300 });
      rest(cluster, 7_400);
    }
    return electionsBeyond(1, cluster);
  },
  'the leader pauses every minute': (cluster) => {
    setCalling(cluster, false);
    pauseLeader(cluster, { times: 5, ms: 400, everyMs: 60_000 });
    return electionsBeyond(2, cluster);
  },
  'the host of the leader is overloaded': (cluster) => {
    pauseLeader(cluster, { times: 100, ms: 70, everyMs: 3 });
    cluster.pause(cluster.leader, 300);
    cluster.run(1_000);
    return electionsBeyond(0, cluster);
  },
  'a leader is lost after an outage': (cluster) => {
    pauseLeader(cluster, { times: 1, ms: 3_000, everyMs: 2_000 });
    return slowFailover(cluster);
  },
  'a leader is lost long after a pause': (cluster) => {
    pauseLeader(cluster, { times: 1, ms: 700, everyMs: 2_000 });
    rest(cluster, 88_000);
    return slowFailover(cluster);
  },
  'a leader is lost after a minute without requests': (cluster) => {
    rest(cluster, 60_000);
    return slowFailover(cluster);
  },
  'the leader comes back during the election': (cluster) => {
    const { nodes } = cluster.world;
    const campaigns = (): boolean =>
      nodes.some(({ replica }) => replica?.raft.role === 'candidate');
    return slowFailover(cluster, campaigns);
  },
  'all disks are slow': (cluster) => {
    for (const { disk } of cluster.world.nodes) disk.slow(2_000);
    cluster.run(120_000);
    for (const { disk } of cluster.world.nodes) disk.heal();
    // The first slow write may cause a handover. Its election needs several terms, until the timeouts are long enough.
    return electionsBeyond(5, cluster);
  },
  'all disks hang again and again': (cluster) => {
    for (let round = 0; round < 4; round += 1) {
      for (const { disk } of cluster.world.nodes) disk.hang();
      cluster.run(4_000);
      for (const { disk } of cluster.world.nodes) disk.heal();
      cluster.run(500);
    }
    return electionsBeyond(0, cluster);
  },
};

export const PAUSE_TRIALS: readonly string[] = Object.keys(TRIALS);

/** Describes what went wrong; null: nothing. `sink` gets each line of the trace. */
export function complaintOfPauses(
  name: string,
  seed: number,
  options: SimulationOptions = {},
  sink: ((line: string) => void) | null = null,
): string | null {
  const trial = TRIALS[name];
  if (trial === undefined) throw new RangeError(`"${name}" is none of ${PAUSE_TRIALS.join(', ')}`);
  return trial(new DetectionWorld(seed, {}, options, sink));
}

function setCalling({ world }: DetectionWorld, isCalling: boolean): void {
  for (const client of world.clients) client.calling = isCalling;
}

function rest(cluster: DetectionWorld, ms: number): void {
  setCalling(cluster, false);
  cluster.run(ms);
  setCalling(cluster, true);
}

function pauseLeader(
  cluster: DetectionWorld,
  { times, ms, everyMs }: { times: number; ms: number; everyMs: number },
): void {
  for (let time = 0; time < times; time += 1) {
    cluster.pause(cluster.leader, ms);
    cluster.run(everyMs);
  }
}

function electionsBeyond(most: number, cluster: DetectionWorld): string | null {
  const elections = cluster.takeElections();
  return elections > most ? `${String(elections)} elections, not at most ${String(most)}` : null;
}

function slowFailover(cluster: DetectionWorld, comesBack?: () => boolean): string | null {
  const ms = cluster.loseLeader(comesBack);
  return ms > WAIT_MS_MAX ? `a call waited ${String(ms)} ms for a new leader` : null;
}
