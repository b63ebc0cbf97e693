/** All faults of a single node, disk or link in an otherwise healthy world, and what callers may notice of each. */
import { measureFaultImpact, quietPlan, type FaultImpact } from './availability.js';
import type { SimulatedNode } from '../node/node.js';
import { complaintOfPauses, PAUSE_TRIALS } from './pauses.js';
import type { Process } from '../process.js';
import type { SimulationOptions } from '../simulation.js';
import type { World } from '../world.js';

type Strike = (world: World, leader: SimulatedNode, follower: SimulatedNode) => void;

/** 1.5 times the largest election timeout. */
export const GAP_MS_MAX = 3_000;
/** If a node does not answer, another one must answer within this time. */
const READ_MS_MAX = 300;
const CALLS_MIN = 100;

export const oneWay = ({ network }: World, from: Process, to: Process): void => {
  network.cut(from.number, to.number);
};
const both = (world: World, one: Process, other: Process): void => {
  oneWay(world, one, other);
  oneWay(world, other, one);
};
const proxy = ({ proxies: [first] }: World): Process => {
  if (first === undefined) throw new Error('there is no proxy');
  return first;
};
export const without = ({ nodes }: World, one: SimulatedNode): SimulatedNode[] =>
  nodes.filter((node) => node !== one);

/** The leader stays the same. */
const LEADER_STAYS: Readonly<Record<string, Strike>> = {
  'a follower’s disk hangs': (_, __, follower) => follower.disk.hang(),
  'a follower is frozen': (_, __, follower) => follower.freeze(),
  'a follower and the proxy are cut off': (w, _, follower) => both(w, follower, proxy(w)),
  'a follower does not hear the proxy': (w, _, follower) => oneWay(w, proxy(w), follower),
  'the proxy does not hear a follower': (w, _, follower) => oneWay(w, follower, proxy(w)),
  'a follower and the leader are cut off': (w, leader, follower) => both(w, follower, leader),
  'a follower does not hear the leader': (w, leader, follower) => oneWay(w, leader, follower),
  'the leader does not hear a follower': (w, leader, follower) => oneWay(w, follower, leader),
  'a follower reaches the proxy alone': (w, _, follower) =>
    without(w, follower).forEach((node) => both(w, follower, node)),
  'the leader and the proxy are cut off': (w, leader) => both(w, leader, proxy(w)),
  'the leader does not hear the proxy': (w, leader) => oneWay(w, proxy(w), leader),
  'the proxy does not hear the leader': (w, leader) => oneWay(w, leader, proxy(w)),
  'the leader’s disk hangs': (_, leader) => leader.disk.hang(),
};

/** A new leader must be elected first. */
const LEADER_GOES: Readonly<Record<string, Strike>> = {
  'the leader is frozen': (_, leader) => leader.freeze(),
  'the leader is killed': (_, leader) => leader.crash('killed'),
  'the leader reaches the proxy alone': (w, leader) =>
    without(w, leader).forEach((node) => both(w, leader, node)),
  'no node hears the leader': (w, leader) =>
    without(w, leader).forEach((node) => oneWay(w, leader, node)),
  'the leader hears no node': (w, leader) =>
    without(w, leader).forEach((node) => oneWay(w, node, leader)),
};

export const ONE_FAULTS: readonly string[] = [LEADER_STAYS, LEADER_GOES].flatMap(Object.keys);

/** Describes what callers noticed beyond the limits; null: nothing. `sink` gets each line of the trace. */
export function complaintOf(
  fault: string,
  seed: number,
  options: SimulationOptions = {},
  sink: ((line: string) => void) | null = null,
): string | null {
  if (PAUSE_TRIALS.includes(fault)) return complaintOfPauses(fault, seed, options, sink);
  const strike = LEADER_STAYS[fault] ?? LEADER_GOES[fault];
  if (strike === undefined) throw new RangeError(`"${fault}" is none of ${ONE_FAULTS.join(', ')}`);
  const struck = (world: World, leader: SimulatedNode): void => {
    const [follower] = without(world, leader);
    if (follower !== undefined) strike(world, leader, follower);
  };
  const noticed = measureFaultImpact(quietPlan(seed), struck, options, sink);
  return complaint(noticed, fault in LEADER_STAYS);
}

function complaint(noticed: FaultImpact, leaderStays: boolean): string | null {
  const { calls, failed, objection, gapMs, slowestReadMs } = noticed;
  if (objection !== null) return objection;
  if (failed.length > 0)
    return `${String(failed.length)} calls failed, the first: ${failed[0] ?? ''}`;
  if (gapMs > GAP_MS_MAX) return `no write was answered for ${String(gapMs)} ms`;
  if (leaderStays && slowestReadMs > READ_MS_MAX) {
    return `a read took ${String(slowestReadMs)} ms, though the leader stayed one`;
  }
  return calls < CALLS_MIN ? `only ${String(calls)} calls were made` : null;
}
