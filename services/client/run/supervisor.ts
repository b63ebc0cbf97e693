/**
 * Decides when `relevo run` starts and stops its program, and with which settings. All replicas of a service get a
 * change at the same moment. So each waits for a random time, and returns to earlier settings if the new ones fail.
 * Times are ms of a monotonic clock.
 */

/** A burst of changes has ended after this time without a change. */
export const QUIET_MS = 1_000;
/** Changes that never pause must not delay a restart for ever. */
export const BURST_MS_MAX = 10_000;
export const SPREAD_MS_MAX = 2_000;
/** Settings are good if the program survives this time, or ends with 0. */
export const TRIAL_MS = 10_000;

export type SupervisorEvent<Settings> =
  | { readonly type: 'tick' }
  /** The newest valid settings of the store. */
  | { readonly type: 'settings'; readonly settings: Settings }
  /** The program is asked to stop, so it is not started again. If that is urgent, it is killed after its grace. */
  | { readonly type: 'stop'; readonly isUrgent?: boolean }
  /** The program has ended, or did not start. Processes that it has started may still run. */
  | { readonly type: 'exited'; readonly status: number }
  /** No process of the program is left. */
  | { readonly type: 'gone' };

export type SupervisorAction<Settings> =
  | { readonly type: 'start'; readonly settings: Settings }
  /** Like `start`, after the program has failed with `status`. */
  | { readonly type: 'fall-back'; readonly settings: Settings; readonly status: number }
  /** Sends SIGTERM to the program, to restart it. */
  | { readonly type: 'terminate'; readonly from: Settings; readonly to: Settings }
  /** Sends SIGKILL to all its processes. */
  | { readonly type: 'kill' }
  | { readonly type: 'save'; readonly settings: Settings }
  | { readonly type: 'finish'; readonly status: number };

export interface SupervisorOptions<Settings> {
  /** The time from SIGTERM to SIGKILL. */
  readonly graceMs: number;
  /** The processes that a job leaves behind are not killed. */
  readonly isJob?: boolean;
  readonly areEqual: (a: Settings, b: Settings) => boolean;
  /** Returns a number from 0 to 1. */
  readonly random: () => number;
}

export class Supervisor<Settings> {
  readonly #options: SupervisorOptions<Settings>;
  /** `restarting` and `exited` both last until `gone`. In `exited`, the program has ended without our SIGTERM. */
  #phase: 'running' | 'restarting' | 'exited' | 'finished' = 'running';
  #current: Settings;
  /** If they differ from `#current` and no restart is planned, they have failed. */
  #newest: Settings;
  /**
   * What to try if `#current` fails, from last to first: the previous settings, and the last good or else the first
   * ones. The previous ones alone are not enough, because they may have been replaced before they could fail.
   */
  #fallbacks: Settings[] = [];
  #status = 0;
  #isStopping = false;
  #burstBeganAt = Infinity;
  #restartAt = Infinity;
  #trialEndsAt: number;
  #killAt = Infinity;

  /** The caller starts the program with `first` now. */
  constructor(first: Settings, options: SupervisorOptions<Settings>, now: number) {
    this.#options = options;
    this.#current = first;
    this.#newest = first;
    this.#trialEndsAt = now + TRIAL_MS;
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    if (this.#phase !== 'running') return this.#killAt;
    return Math.min(this.#trialEndsAt, this.#restartAt, this.#killAt);
  }

  /** Whether the program has got our SIGTERM. A second one could interrupt its cleanup. */
  get isRestarting(): boolean {
    return this.#phase === 'restarting';
  }

  handle(event: SupervisorEvent<Settings>, now: number): SupervisorAction<Settings>[] {
    if (this.#phase === 'finished') return [];
    switch (event.type) {
      case 'tick':
        return this.#tick(now);
      case 'settings':
        this.#onSettings(event.settings, now);
        return [];
      case 'stop':
        this.#isStopping = true;
        if (event.isUrgent === true) this.#killAt = now + this.#options.graceMs;
        this.#cancelRestart();
        return [];
      case 'exited':
        return this.#onExited(event.status, now);
      case 'gone':
        return [this.#onGone(now)];
    }
  }

  #onSettings(settings: Settings, now: number): void {
    const { areEqual, random } = this.#options;
    if (this.#isStopping || areEqual(settings, this.#newest)) return;
    this.#newest = settings;
    this.#burstBeganAt = Math.min(this.#burstBeganAt, now);
    // The spread counts from the burst's limit too, so a restart that is due can't be put off again.
    const burstEndsAt = this.#burstBeganAt + BURST_MS_MAX;
    if (now < burstEndsAt)
      this.#restartAt = Math.min(now + QUIET_MS, burstEndsAt) + random() * SPREAD_MS_MAX;
  }

  #tick(now: number): SupervisorAction<Settings>[] {
    if (now < this.deadline) return [];
    if (now >= this.#killAt) {
      this.#killAt = Infinity;
      return [{ type: 'kill' }];
    }
    if (now >= this.#trialEndsAt) return [this.#approve()];

    this.#cancelRestart();
    if (this.#options.areEqual(this.#newest, this.#current)) return [];
    this.#phase = 'restarting';
    this.#killAt = now + this.#options.graceMs;
    return [{ type: 'terminate', from: this.#current, to: this.#newest }];
  }

  #approve(): SupervisorAction<Settings> {
    this.#trialEndsAt = Infinity;
    this.#fallbacks = [];
    return { type: 'save', settings: this.#current };
  }

  #onExited(status: number, now: number): SupervisorAction<Settings>[] {
    this.#status = status;
    if (this.#phase === 'restarting') return [];
    this.#phase = 'exited';
    if (this.#options.isJob !== true) this.#killAt = now + this.#options.graceMs;
    const isGood = this.#trialEndsAt < Infinity && (status === 0 || now >= this.#trialEndsAt);
    return isGood ? [this.#approve()] : [];
  }

  #onGone(now: number): SupervisorAction<Settings> {
    this.#killAt = Infinity;
    if (this.#phase === 'restarting' && !this.#isStopping) {
      this.#fallbacks = [...this.#fallbacks.slice(0, 1), this.#current];
      this.#cancelRestart();
      return { type: 'start', settings: this.#begin(this.#newest, now) };
    }
    const failed = this.#current;
    this.#fallbacks = this.#fallbacks.filter((each) => !this.#options.areEqual(each, failed));
    const fallback = this.#isStopping ? undefined : this.#fallbacks.pop();
    if (fallback !== undefined)
      return { type: 'fall-back', settings: this.#begin(fallback, now), status: this.#status };
    this.#phase = 'finished';
    return { type: 'finish', status: this.#status };
  }

  #begin(settings: Settings, now: number): Settings {
    this.#phase = 'running';
    this.#trialEndsAt = now + TRIAL_MS;
    return (this.#current = settings);
  }

  #cancelRestart(): void {
    this.#burstBeganAt = Infinity;
    this.#restartAt = Infinity;
  }
}
