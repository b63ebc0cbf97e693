/**
 * Decides when a registration checks its service, announces it, and withdraws it. The key should exist exactly while
 * the service is healthy and nobody has asked to stop. Times are ms of a monotonic clock.
 *
 * A withdrawal cancels an announcement in flight, but a new announcement waits for the end of a withdrawal. Otherwise a
 * late withdrawal could remove the new key.
 */
import { Health } from './health.js';

export const RETRY_MS = 1_000;
/** Each attempt after a refusal adds a line to the audit log, and may be a failed login. */
const REFUSED_RETRY_MS = 5_000;

export type PresenceEvent =
  | { readonly type: 'tick' }
  | { readonly type: 'checked'; readonly isHealthy: boolean }
  /** The announcement has failed, or its key or lease is gone. */
  | { readonly type: 'lost'; readonly isRefused: boolean }
  /** The withdrawal has ended. If it has failed, the lease expires by itself. */
  | { readonly type: 'withdrawn' }
  | { readonly type: 'stop' };

/** `announce` writes the key and keeps it, until `lost` or `withdraw`. `finish` is the last action. */
export type PresenceAction = 'check' | 'announce' | 'withdraw' | 'finish';

export class Presence {
  /** In `lost`, the key may still exist, so it needs a withdrawal like `announced`. */
  #phase: 'absent' | 'announced' | 'lost' | 'withdrawing' | 'finished' = 'absent';
  /** It is null without a check. */
  readonly #health: Health | null;
  #isStopping = false;
  /** It counts only in the phase `lost`. */
  #retryAt = 0;

  constructor(hasCheck: boolean) {
    this.#health = hasCheck ? new Health() : null;
  }

  get isHealthy(): boolean {
    return this.#health?.isHealthy ?? true;
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    if (this.#isStopping) return Infinity;
    return Math.min(
      this.#health?.deadline ?? Infinity,
      this.#phase === 'lost' ? this.#retryAt : Infinity,
    );
  }

  handle(event: PresenceEvent, now: number): PresenceAction[] {
    if (event.type === 'stop') this.#isStopping = true;
    else if (event.type === 'withdrawn') this.#phase = 'absent';
    else if (event.type === 'checked') this.#health?.onChecked(event.isHealthy, now);
    else if (event.type === 'lost' && this.#phase === 'announced') {
      this.#phase = 'lost';
      this.#retryAt = now + (event.isRefused ? REFUSED_RETRY_MS : RETRY_MS);
    }

    const actions = this.#advance(now);
    return !this.#isStopping && this.#health?.beginCheck(now) ? [...actions, 'check'] : actions;
  }

  #advance(now: number): PresenceAction[] {
    const phase = this.#phase;
    if (this.isHealthy && !this.#isStopping) {
      if (phase !== 'absent' && (phase !== 'lost' || now < this.#retryAt)) return [];
      this.#phase = 'announced';
      return ['announce'];
    }
    if (phase === 'announced' || phase === 'lost') {
      this.#phase = 'withdrawing';
      return ['withdraw'];
    }
    if (phase !== 'absent' || !this.#isStopping) return [];
    this.#phase = 'finished';
    return ['finish'];
  }
}
