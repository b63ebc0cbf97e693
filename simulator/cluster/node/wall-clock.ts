/**
 * The wall clock of a host. Each host has its own error, which steps forward and back while the faults last. Unlike the
 * monotonic clock of a process, it continues over a restart.
 */
import { ownRandom, type Plan } from '../plan.js';
import type { Random } from '../random.js';

/** When each world begins, in ms since 1970. */
const START_MS = 1.8e12;
const STEP_EVERY_MS_MEAN = 1_500;

export class WallClock {
  readonly #random: Random;
  #errorMs = 0;
  #nextStepAt = 0;

  constructor(
    private readonly world: { readonly now: number; readonly plan: Plan },
    host: string,
  ) {
    this.#random = ownRandom(world.plan.seed, `wall clock of ${host}`);
  }

  /** How far the clock is ahead now. */
  get errorMs(): number {
    const { wallClockErrorMsMax: errorMsMax = 0, faultsMs } = this.world.plan;
    while (errorMsMax > 0 && this.#nextStepAt <= Math.min(this.world.now, faultsMs)) {
      this.#errorMs = this.#random.between(-errorMsMax, errorMsMax);
      this.#nextStepAt += this.#random.exponential(STEP_EVERY_MS_MEAN);
    }
    return this.#errorMs;
  }

  /** In whole ms since 1970. */
  get ms(): number {
    return START_MS + Math.floor(this.world.now + this.errorMs);
  }
}
