/** The simulator's cluster, with an event loop for programs that use promises. */
import { setImmediate } from 'node:timers';
import {
  drawPlan,
  World,
  type FaultKind,
  type Plan,
  type Trace,
} from '#simulator/cluster/index.js';
import { PropertyBroken } from '#simulator/cluster/invariants/index.js';
import { ownRandom } from '#simulator/cluster/plan.js';
import type { Process } from '#simulator/cluster/process.js';
import type { LibraryEvent } from './events.js';
import { replaceGlobals, type Platform } from './globals.js';

const CLUSTER_FAULTS: readonly FaultKind[] = [
  'crash-leader',
  'freeze-leader',
  'isolate-leader',
  'transfer',
  'crash-all',
  'crash-proxy',
  'freeze-proxy',
  'stop-proxy',
  'break-streams',
  'hold-streams',
];

/** The address of a load balancer in front of all proxies. */
export const BALANCER = 'balancer';

/** chrony changes the speed of a clock by up to this share. */
export const SLEW = 1 / 12;

/** One callback of a program, with the ticks and promises that follow from it. */
interface Turn {
  readonly platform: Platform;
  readonly run: () => void;
  readonly ended: () => void;
}

export class LibraryWorld extends World {
  /** Some worlds have a faultless cluster and network. Then nothing excuses a delay. */
  readonly isFaultless = this.plan.strikes.length === 0;
  /** The processes to which `BALANCER` leads new connections. It does not check their health by itself. */
  behindBalancer: readonly Process[] = this.proxies;
  readonly #turns: Turn[] = [];
  #failure: Error | null = null;

  constructor(seed: number, trace: Trace) {
    super(planOf(seed), trace, null, { examineEveryMs: 10_000 });
  }

  /** In some worlds, all clocks of the cluster are slewed forward. */
  get isFast(): boolean {
    return this.plan.clockSkewMax > 0;
  }

  protected override rate(): number {
    return 1 + this.plan.clockSkewMax;
  }

  add(process: Process): void {
    this.put(process);
    process.start();
  }

  note(event: LibraryEvent): void {
    this.count(event);
  }

  /** Ends the run after this turn. An exception would not do, because the library may catch it. */
  readonly fail = (error: unknown): void => {
    this.#failure ??= error as Error;
  };

  check(property: string, holds: boolean, detail: string): void {
    if (!holds) this.fail(new PropertyBroken(property, detail));
  }

  throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  enqueue(turn: Turn): void {
    this.#turns.push(turn);
  }

  /** Runs the cluster and the programs for this time, or until `isDone`. Rejects with the first violation. */
  async advance(ms: number, isDone = (): boolean => false): Promise<void> {
    const until = this.now + ms;
    while (this.now < until && !isDone()) {
      this.run(until, () => this.#turns.length > 0);
      for (const turn of this.#turns.splice(0)) await this.#take(turn);
      this.throwIfFailed();
    }
  }

  /** Node drains all ticks and promises between two immediates. So only this program sees the replaced globals. */
  #take({ platform, run, ended }: Turn): Promise<void> {
    return new Promise((resolve) => {
      let restore: () => void;
      setImmediate(() => {
        restore = replaceGlobals(platform);
        try {
          run();
        } catch (error) {
          this.fail(error);
        }
      });
      setImmediate(() => {
        restore();
        ended();
        resolve();
      });
    });
  }
}

/** A small cluster without the simulator's own load. */
function planOf(seed: number): Plan {
  const random = ownRandom(seed, 'library');
  return drawPlan(seed, {
    nodes: 3,
    kinds: random.shuffle([...CLUSTER_FAULTS]).slice(0, random.below(4)),
    strikeEveryMs: 8_000,
    fixed: {
      faultsMs: 10_000,
      hasUsers: random.chance(0.5),
      hasEpochs: true,
      followsMembers: true,
      spares: 0,
      clients: 0,
      readersPerNode: 0,
      leaseHolders: 0,
      watchers: 0,
      capacity: 0,
      clockSkewMax: ownRandom(seed, 'slew').chance(0.3) ? SLEW : 0,
      electionTimeoutMsMin: 600,
      heartbeatMs: 150,
      conditions: { delayMin: 1, delayMean: 2, spikeChance: 0, spikeMs: 0, keepAliveMs: 3_000 },
      lossChance: 0,
      duplicateChance: 0,
      strayChance: 0,
      diskMsMean: 1,
      sliceUnits: 1_000,
      snapshotEntries: 1_000,
      snapshotQuietMs: 60_000,
      callTimeoutMs: 30_000,
      queueTimeoutMs: random.pick([500, 500, 15_000]),
      sessionTimeoutMs: random.pick([3_000, 60_000]),
    },
  });
}
