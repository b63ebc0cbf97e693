/** What the hosts of one service share: the time, the store, the network and the database. */
import { EventQueue } from '../cluster/event-queue.js';
import { Random } from '../cluster/random.js';
import { Store } from './store.js';

export interface Plan {
  readonly mode: 'rollout' | 'restart' | 'once';
  readonly hasCheck: boolean;
  readonly trialMs: number;
  readonly latencyMsMax: number;
  /** The mean time between two faults. */
  readonly faultMs: number;
}

export class Violation extends Error {}

/** Five hosts need a few thousand in their busiest minute. */
const EVENTS_PER_MINUTE_MAX = 20_000;

export class World {
  readonly random: Random;
  readonly plan: Plan;
  readonly store: Store;
  now = 0;
  hasFaults = true;
  databaseDownUntil = 0;
  /** The database refuses the passwords of the values with a lower id. */
  revokedBelow = 0;
  /** Until then, the records may be wrong through no fault of a member: after an outage, or a revoked lease. */
  misleadsUntil = 0;
  #events = 0;
  readonly #queue = new EventQueue<() => void>();

  constructor(seed: number, onChange: () => void, given: Partial<Plan>) {
    const random = (this.random = new Random(seed));
    const mode = random.chance(0.75)
      ? 'rollout'
      : random.pick(['restart', 'restart', 'once'] as const);
    const hasCheck = mode === 'rollout' || random.chance(0.5);
    this.plan = {
      mode,
      hasCheck,
      trialMs: random.pick([20_000, 60_000]),
      latencyMsMax: random.pick([5, 50, 400]),
      faultMs: random.pick([15_000, 60_000, 300_000]),
      ...given,
    };
    this.store = new Store(onChange);
  }

  latency(): number {
    return this.random.between(1, this.plan.latencyMsMax);
  }

  /** Whether a check fails, or an answer is lost, for no lasting reason. */
  hasGlitch(): boolean {
    return this.hasFaults && this.random.chance(0.02);
  }

  after(ms: number, work: () => void): void {
    this.#queue.add(this.now + ms, work);
  }

  runFor(ms: number): void {
    const endsAt = this.now + ms;
    while (this.#queue.nextTime <= endsAt) {
      const { time, event } = this.#queue.take() as { time: number; event: () => void };
      if (Math.floor(time / 60_000) > Math.floor(this.now / 60_000)) this.#events = 0;
      if (++this.#events > EVENTS_PER_MINUTE_MAX) throw new Violation('a member never rests');
      this.now = time;
      event();
    }
    this.now = endsAt;
  }
}
