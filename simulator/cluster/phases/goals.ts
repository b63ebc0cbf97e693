/** Runs a cluster until rules hold that may take some time. */
import { RuleBroken } from '#core/invariants/checks.js';
import { PropertyBroken } from '../invariants/index.js';
import type { Replica } from '../state-machines.js';
import type { World } from '../world.js';

export interface Goal {
  /** The process, or the group of processes, that must reach the goal. */
  readonly name: string;
  /** Throws `RuleBroken` until the goal is reached. */
  readonly check: () => void;
}

/** A prime, so that the checks do not keep step with heartbeats. */
const CHECK_EVERY_MS = 23;

/** The pace of a snapshot: one slice in this time (services/node/apply/snapshots.ts). */
const SLICE_EVERY_MS = 4;
/** A line of a snapshot stands for at least this much of a state's memory. */
const MEMORY_OF_LINE = 100;

/**
 * Runs until each goal was reached once. They need not hold at the same moment, because pings and keep-alives go on.
 * Throws `PropertyBroken` with the rule of a goal that is still missed after `withinMs`.
 */
export function mustReach(
  world: World,
  property: string,
  withinMs: number,
  goals: readonly Goal[],
): void {
  const deadline = world.now + withinMs;
  for (const goal of goals) {
    for (let rule = findBrokenRule(goal); rule !== null; rule = findBrokenRule(goal)) {
      if (world.now >= deadline)
        throw new PropertyBroken(
          property,
          `after ${withinMs} ms, ${goal.name} still breaks this rule: ${rule}`,
        );
      world.run(world.now + CHECK_EVERY_MS);
    }
  }
}

/**
 * The time in ms that a node may need for the snapshot that it is writing, and for one that waits behind it. A world
 * with a long history and slices of ten lines needs more time for this than for all its other duties.
 */
export function timeForSnapshots({ plan, soundMembers }: World): number {
  const memory = Math.max(0, ...soundMembers.map(({ replica }) => replica?.store.memory ?? 0));
  const slices = Math.ceil(memory / MEMORY_OF_LINE / plan.sliceUnits);
  return 2 * slices * SLICE_EVERY_MS;
}

/** The same goal for each member that has lost nothing. */
export function forEachMember(world: World, check: (replica: Replica) => void): Goal[] {
  return world.soundMembers.map((node) => ({
    name: node.name,
    check() {
      if (node.replica === null) throw new RuleBroken('a member runs');
      check(node.replica);
    },
  }));
}

function findBrokenRule(goal: Goal): string | null {
  try {
    goal.check();
    return null;
  } catch (error) {
    if (error instanceof RuleBroken) return error.message;
    throw error;
  }
}
