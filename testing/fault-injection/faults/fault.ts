/** What a fault is, and how it chooses its victim. */
import type { Random } from '#simulator/cluster/random.js';
import { poll } from '#tools/cluster/index.js';
import type { Case } from '../case.js';
import type { Need } from '../hosts/needs.js';
import type { Load } from '../load/load.js';
import { READY_MS_MAX, type System } from '../systems/system.js';
import type { Machine } from '../hosts/machine.js';
import type { Shape } from '../hosts/partitions.js';
import type { FaultBudget } from './fault-budget.js';
import type { Deck } from './deck.js';

export interface Run {
  readonly row: Case;
  readonly system: System;
  readonly load: Load;
  /** A fault adds what it finds wrong, and the case then fails. */
  readonly problems: string[];
}

export interface World extends Run {
  readonly random: Random;
  readonly budget: FaultBudget;
  /** The shapes of partitions. All lanes share them, so that each shape occurs. */
  readonly shapes: Deck<Shape>;
}

/** A fault that is active. */
export interface ActiveFault {
  /** For people: the victim, and details. */
  readonly text: string;
  /** Ends the fault, and starts the processes that it ended. */
  heal(): Promise<void>;
}

export interface Fault {
  readonly needs?: readonly Need[];
  /** Runs once, before the load starts. */
  prepare?(system: System, row: Case): Promise<void>;
  /** How long it lasts, in milliseconds. */
  readonly holdsMs: readonly [min: number, max: number];
  /** Null: no machine may get this fault now. */
  strike(world: World): Promise<ActiveFault | null>;
}

/** A fault that is a series of steps, and leaves nothing to heal. `steps` returns a text for the report. */
export function procedure(steps: (world: World) => Promise<string>): Fault {
  return {
    holdsMs: [0, 0],
    strike: async (world) => ({ text: await steps(world), heal: () => Promise.resolve() }),
  };
}

export type Role = 'leader' | 'follower';

/** Waits for a leader. Rejects if there is none in time. */
export async function nodeThatIs(role: Role, system: System): Promise<Machine> {
  const leader = await poll(READY_MS_MAX, () => system.leader());
  const node = system.nodes.find((each) => (each === leader) === (role === 'leader'));
  if (leader === null || node === undefined) throw new Error(`there is no ${role}`);
  return node;
}

/** Returns a function that chooses the next victim. Proxies take turns; undefined: there is none. */
export function victims(role: Role | 'proxy'): (system: System) => Promise<Machine | undefined> {
  let turn = 0;
  return async (system) =>
    role === 'proxy' ? system.proxies[turn++ % system.proxies.length] : nodeThatIs(role, system);
}

/** Prefers the leader every second time. Null: too many nodes have a fault already. */
export async function takeNode({ system, random, budget }: World): Promise<Machine | null> {
  const leader = random.chance(0.5) ? await system.leader() : null;
  const order = random.shuffle([...system.nodes]);
  if (leader !== null) order.unshift(leader);
  return order.find((node) => budget.take(node)) ?? null;
}

function takeProxy({ system, random, budget }: World): Machine | null {
  return random.shuffle([...system.proxies]).find((proxy) => budget.take(proxy)) ?? null;
}

/** A node three times of four, else a proxy. */
export async function takeMachine(world: World): Promise<Machine | null> {
  if (world.random.chance(0.25)) return takeProxy(world);
  return takeNode(world);
}
