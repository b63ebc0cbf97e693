/**
 * The wall clock of a host. Each host has its own error, which steps forward and back while the faults last. Unlike the
 * monotonic clock of a process, it continues over a restart.
 */
import { ownRandom, type Plan } from '../plan.js';
import type { Random } from '../random.js';
import { namedNode } from './config.js';

/** When each world begins, in ms since 1970. */
export const START_MS = 1.8e12;
const STEP_EVERY_MS_MEAN = 1_500;
const HOUR_MS = 3_600_000;
/** The errors of `Plan.farClocks`. */
const FAR_ERRORS_MS = [0, 0, 5 * HOUR_MS, 30 * HOUR_MS, -5 * HOUR_MS, -30 * HOUR_MS];

/** Whether the leader may find the clock of this node wrong. Clocks that are a second wrong still agree. */
export function mayBeOutvoted(plan: Plan, node: number): boolean {
  if (plan.farClocks === undefined) return (plan.wallClockErrorMsMax ?? 0) > 1_000;
  // The first node often leads first.
  const at = ownRandom(plan.seed, 'wrong clock').pick([0, 0, 0, 1, plan.nodes - 1]);
  return plan.farClocks === 'one' && node === namedNode(at).id;
}

export class WallClock {
  readonly #random: Random;
  /** Null if the clock is always right. */
  readonly #drawErrorMs: (() => number) | null = null;
  #errorMs = 0;
  #nextStepAt = 0;

  constructor(
    private readonly world: { readonly now: number; readonly plan: Plan },
    host: string,
    node: number,
  ) {
    const { seed, farClocks, wallClockErrorMsMax: errorMsMax = 0 } = world.plan;
    const random = ownRandom(seed, `wall clock of ${farClocks === 'all' ? 'all' : host}`);
    this.#random = random;
    if (farClocks === undefined && errorMsMax > 0)
      this.#drawErrorMs = () => random.between(-errorMsMax, errorMsMax);
    else if (farClocks === 'all' || mayBeOutvoted(world.plan, node))
      this.#drawErrorMs = () => random.pick(FAR_ERRORS_MS);
  }

  /** How far the clock is ahead now. */
  get errorMs(): number {
    const { now, plan } = this.world;
    while (this.#drawErrorMs !== null && this.#nextStepAt <= Math.min(now, plan.faultsMs)) {
      this.#errorMs = this.#drawErrorMs();
      this.#nextStepAt += this.#random.exponential(STEP_EVERY_MS_MEAN);
    }
    return this.#errorMs;
  }

  /** In whole ms since 1970. */
  get ms(): number {
    return START_MS + Math.floor(this.world.now + this.errorMs);
  }
}
