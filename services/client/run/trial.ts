/**
 * The one rule by which settings are good. It serves the fallback, the cache and the rollout. Times are in ms.
 *
 * With a check, they are good when the program has been healthy for `PROOF_MS`. They fail if it ends before, or is not
 * healthy after the time of the trial. Without a check, they are good when it has survived that time, or ended with 0.
 */
import { Health } from '#library/session/health.js';

/** Many programs pass their check before their first connection to a database times out. */
const PROOF_MS = 30_000;
/** For settings that have been good before, here or at another member. */
const SHORT_PROOF_MS = 3_000;

export class Trial {
  /** It is null without a check. */
  readonly health: Health | null;
  readonly #endsAt: number;
  #verdict: 'open' | 'good' | 'failed' = 'open';

  constructor(hasCheck: boolean, endsAt: number) {
    this.health = hasCheck ? new Health() : null;
    this.#endsAt = endsAt;
  }

  /** `good` is final. After `failed`, a program that keeps running can still prove its settings. */
  get verdict(): 'open' | 'good' | 'failed' {
    return this.#verdict;
  }

  get isHealthy(): boolean {
    return this.health?.isHealthy ?? true;
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    return this.#verdict === 'open' && this.health?.isHealthy !== true ? this.#endsAt : Infinity;
  }

  tick(now: number): void {
    if (now >= this.deadline) this.#verdict = this.health === null ? 'good' : 'failed';
  }

  onChecked(hasPassed: boolean, isProved: boolean, now: number): void {
    this.health?.onChecked(hasPassed, now);
    const healthyMs = now - (this.health?.healthySince ?? Infinity);
    if (hasPassed && healthyMs >= (isProved ? SHORT_PROOF_MS : PROOF_MS)) this.#verdict = 'good';
  }

  onExited(status: number, now: number): void {
    if (this.#verdict !== 'open') return;
    const hasSurvived = status === 0 || now >= this.#endsAt;
    this.#verdict = hasSurvived && this.health === null ? 'good' : 'failed';
  }
}
