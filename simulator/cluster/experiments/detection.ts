/**
 * A quiet cluster in which processes pause, the network changes, and leaders vanish.
 * It measures what the failure detector makes of that.
 */
import { quietPlan } from './availability.js';
import type { SimulatedNode } from '../node/node.js';
import type { Parameters } from '../plan.js';
import type { Process } from '../process.js';
import type { SimulationOptions } from '../simulation.js';
import { Trace } from '../trace.js';
import { World } from '../world.js';

/** Long enough for the first election on any network. */
const START_MS_MAX = 30_000;
/** The expensive invariants are checked seldom, because these runs are long. */
const EXAMINE_EVERY_MS = 60_000;
const LIGHT_LOAD: Partial<Parameters> = {
  clients: 1,
  callersPerClient: 2,
  thinkMs: 100,
  historyRevisions: 20,
};
const WARM_UP_MS = 5_000;
/** For how long the host of a leader stays away. */
const OUTAGE_MS = 6_000;

export class DetectionWorld {
  readonly world: World;
  /** The term of the last leader that was counted. */
  #term: number;

  /** Runs until the cluster has settled. `sink` gets each line of the trace. */
  constructor(
    seed: number,
    fixed: Partial<Parameters>,
    options: SimulationOptions = {},
    sink: ((line: string) => void) | null = null,
  ) {
    const plan = quietPlan(seed, { ...LIGHT_LOAD, ...fixed });
    // The copy can be changed while the world runs.
    const conditions = { ...plan.conditions };
    this.world = new World({ ...plan, conditions }, new Trace(sink), null, {
      ...options,
      examineEveryMs: EXAMINE_EVERY_MS,
    });
    this.world.begin();
    this.#awaitLeader();
    this.run(WARM_UP_MS);
    this.#term = this.leader.replica?.raft.term ?? 0;
  }

  /** Of the newest term. If there is none, the world runs until there is one. */
  get leader(): SimulatedNode {
    const leader = this.#awaitLeader();
    if (leader === undefined) throw new Error(`nobody leads after ${String(START_MS_MAX)} ms`);
    return leader;
  }

  run(ms: number): void {
    this.world.run(this.world.now + ms);
  }

  pause(process: Process, ms: number): void {
    process.freeze();
    this.run(ms);
    process.resume();
  }

  /** How many elections have increased the term since the last call. */
  takeElections(): number {
    const before = this.#term;
    this.#term = this.leader.replica?.raft.term ?? before;
    return this.#term - before;
  }

  /**
   * The leader falls silent for a while, or until `comesBack`. Returns the longest time for which a
   * call has waited, ms.
   */
  loseLeader(comesBack: () => boolean = () => false): number {
    const { world, leader } = this;
    const { history, now: lostAt } = world;
    const end = lostAt + OUTAGE_MS;
    leader.freeze();
    world.run(end, comesBack);
    leader.resume();
    world.run(end);
    const waits = history.calls
      .filter(({ returnedAt }) => returnedAt > lostAt)
      .map(({ invokedAt, returnedAt }) => Math.min(end, returnedAt) - Math.max(lostAt, invokedAt));
    return Math.round(Math.max(...waits));
  }

  #awaitLeader(): SimulatedNode | undefined {
    const { world } = this;
    const termOf = ({ replica }: SimulatedNode): number => replica?.raft.term ?? 0;
    const find = (): SimulatedNode | undefined =>
      world.nodes.find(
        (node) =>
          node.replica?.raft.role === 'leader' &&
          world.nodes.every((other) => termOf(other) <= termOf(node)),
      );
    if (find() === undefined) world.run(world.now + START_MS_MAX, () => find() !== undefined);
    return find();
  }
}
