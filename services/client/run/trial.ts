/**
 * The one rule by which settings are good. It serves the fallback, the cache and the rollout. Times are in ms.
 *
 * With a check, they are good when the program has been healthy for `PROOF_MS`. They fail if it ends before, or is not
 * healthy after the time of the trial. Without a check, they are good when it has survived that time, or ended with 0.
 *
 * A program whose host is paused proves nothing. So a trial counts only the time that it has seen pass.
 */
import { Health } from '#library/session/health.js';

/** Many programs pass their check before their first connection to a database times out. */
const PROOF_MS = 30_000;
/** For settings that have been good before, here or at another member. */
const SHORT_PROOF_MS = 3_000;
/** A trial looks at the time this often, and a longer gap counts as this much. A slow check takes as long. */
const STEP_MS = 4_000;

export class Trial {
  /** It is null without a check. */
  readonly health: Health | null;
  readonly #lengthMs: number;
  #verdict: 'open' | 'good' | 'failed' = 'open';
  #seenAt: number;
  #ageMs = 0;
  /** The age at which the program has become healthy, or Infinity. */
  #healthyFromMs = Infinity;

  constructor(hasCheck: boolean, lengthMs: number, now: number) {
    this.health = hasCheck ? new Health() : null;
    this.#lengthMs = lengthMs;
    this.#seenAt = now;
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
    if (!this.#canRunOut) return Infinity;
    return this.#seenAt + Math.min(STEP_MS, Math.ceil(this.#lengthMs - this.#ageMs));
  }

  tick(now: number): void {
    this.#see(now);
    if (this.#canRunOut && this.#ageMs >= this.#lengthMs)
      this.#verdict = this.health === null ? 'good' : 'failed';
  }

  onChecked(hasPassed: boolean, isProved: boolean, now: number): void {
    this.#see(now);
    this.health?.onChecked(hasPassed, now);
    this.#healthyFromMs = this.isHealthy ? Math.min(this.#healthyFromMs, this.#ageMs) : Infinity;
    const healthyMs = this.#ageMs - this.#healthyFromMs;
    if (hasPassed && healthyMs >= (isProved ? SHORT_PROOF_MS : PROOF_MS)) this.#verdict = 'good';
  }

  onExited(status: number, now: number): void {
    this.#see(now);
    if (this.#verdict !== 'open') return;
    const hasSurvived = status === 0 || this.#ageMs >= this.#lengthMs;
    this.#verdict = hasSurvived && this.health === null ? 'good' : 'failed';
  }

  get #canRunOut(): boolean {
    return this.#verdict === 'open' && this.health?.isHealthy !== true;
  }

  #see(now: number): void {
    this.#ageMs += Math.min(now - this.#seenAt, STEP_MS);
    this.#seenAt = now;
  }
}
