/**
 * Decides when a command starts, checks, announces and stops its program, and with which settings. Each start is a
 * `Trial`. If it fails, the program gets other settings, without a question to the cluster. Times are ms of a monotonic
 * clock.
 *
 * Outside a rollout, all replicas get a change at the same moment, and only a random wait separates their restarts. In
 * a rollout, `member.ts` says when to restart.
 */
import { Trial } from './trial.js';
import { haveSameTags, haveSameVariables, type Version } from './version.js';

/** A burst of changes has ended after this time without a change. */
export const QUIET_MS = 1_000;
/** Changes that never pause must not delay a restart for ever. */
export const BURST_MS_MAX = 10_000;
export const SPREAD_MS_MAX = 2_000;
/** The time from the removal of the key to a restart, in which its readers stop sending requests. */
const DRAIN_MS = 2_000;
/** The first pause between two settings that both fail their check. It doubles each time. */
const PAUSE_MS = 10_000;
const PAUSE_MS_MAX = 3_600_000;

export type SupervisorEvent<V> =
  | { readonly type: 'tick' }
  /** The newest settings of the store. */
  | { readonly type: 'settings'; readonly version: V }
  /** `problem` is null if the check has passed. */
  | { readonly type: 'checked'; readonly problem: string | null }
  /** The key is gone, or will expire. */
  | { readonly type: 'withdrawn' }
  /** The program is asked to stop, so it is not started again. If that is urgent, it is killed after its grace. */
  | { readonly type: 'stop'; readonly isUrgent?: boolean }
  /** The program has ended, or did not start. Processes that it has started may still run. */
  | { readonly type: 'exited'; readonly status: number }
  /** No process of the program is left. */
  | { readonly type: 'gone' };

export type SupervisorAction<V> =
  /** `cause` is `newest` or `earlier` if other settings have just failed. */
  | { readonly type: 'start'; readonly version: V; readonly cause: 'plan' | 'newest' | 'earlier' }
  | { readonly type: 'check' | 'announce' | 'withdraw' }
  /** Sends SIGTERM to the program, to restart it: for a change, or else after a failed trial. */
  | { readonly type: 'terminate'; readonly from: V; readonly to: V; readonly isChange: boolean }
  /** Sends SIGKILL to all its processes. */
  | { readonly type: 'kill' }
  /** It is the verdict of a trial, or says that good settings have got new tags. */
  | { readonly type: 'good'; readonly version: V; readonly isVerdict: boolean }
  /** `reason` says what the program has done, such as `has failed with status 1`. */
  | {
      readonly type: 'failed';
      readonly version: V;
      readonly reason: string;
      readonly isRunning: boolean;
    }
  | { readonly type: 'finish' };

export interface SupervisorOptions {
  /** The time from SIGTERM to SIGKILL. */
  readonly graceMs: number;
  readonly trialMs: number;
  readonly hasCheck: boolean;
  readonly hasKey: boolean;
  /**
   * `once` never starts twice, because the program may be a migration. A `job` is like that, but the processes that it
   * leaves behind may finish their work. In a `rollout`, only `restartWith` applies a change.
   */
  readonly mode: 'job' | 'once' | 'restart' | 'rollout';
  /** Returns a number from 0 to 1. */
  readonly random: () => number;
}

export interface Start<V> {
  readonly first: V;
  readonly newest: V;
  /** Settings that have been good before this start. */
  readonly good: V | null;
}

/** `starting` is a trial that is still open or goes well. Only `healthy` has good settings and a check that passes. */
export type ProgramState = 'starting' | 'healthy' | 'unhealthy' | 'stopping';

export class Supervisor<V extends Version> {
  readonly #options: SupervisorOptions;
  readonly #isProved: (version: V) => boolean;
  /**
   * In `draining`, the key goes before a restart. `restarting` and `exited` both last until `gone`. In `exited`, the
   * program has ended without our SIGTERM.
   */
  #phase: 'new' | 'running' | 'draining' | 'restarting' | 'exited' | 'finished' = 'new';
  #actions: SupervisorAction<V>[] = [];
  #trial = new Trial(false, Infinity, 0);
  #current: V;
  #newest: V;
  #good: V | null;
  /** The settings of the restart that is under way. */
  #next: V;
  /** Whether a failure may lead to `#newest`. A change must first wait for the end of its burst, or for its turn. */
  #mayTryNewest = true;
  /** The first and the previous settings, if they were replaced during their trial. They are the last resort. */
  #untried: V[] = [];
  /** The settings with which the last start has ended by itself. */
  #crashed: V[] = [];
  /** The failed trials since the last change or good settings. */
  #failures = 0;
  #lastProblem = 'it has not answered';
  #isAnnounced = false;
  #isStopping = false;
  #burstBeganAt = Infinity;
  #burstEndsAt = Infinity;
  /** When a program whose check fails gets its other settings. */
  #switchAt = Infinity;
  #drainEndsAt = Infinity;
  #killAt = Infinity;

  /** The first event starts the program. */
  constructor(
    { first, newest, good }: Start<V>,
    options: SupervisorOptions,
    isProved: (version: V) => boolean = () => false,
  ) {
    this.#options = options;
    this.#isProved = isProved;
    [this.#current, this.#next, this.#newest, this.#good] = [first, first, newest, good];
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    if (this.#isStopping) return this.#killAt;
    const checkAt = this.#trial.health?.deadline ?? Infinity;
    if (this.#phase === 'draining') return Math.min(checkAt, this.#drainEndsAt);
    if (this.#phase !== 'running') return this.#killAt;
    const switchAt = this.#trial.isHealthy ? Infinity : this.#switchAt;
    return Math.min(checkAt, this.#trial.deadline, this.#burstEndsAt, switchAt);
  }

  get state(): ProgramState {
    const { verdict, isHealthy } = this.#trial;
    if (this.#isStopping || this.#phase === 'finished') return 'stopping';
    if (this.#phase !== 'running') return this.#phase === 'exited' ? 'unhealthy' : 'starting';
    if (isHealthy) return verdict === 'good' ? 'healthy' : 'starting';
    // After two failures, a change may be the repair, and must not wait for a further trial.
    return verdict === 'open' && this.#failures < 2 ? 'starting' : 'unhealthy';
  }

  get current(): V {
    return this.#current;
  }

  get newest(): V {
    return this.#newest;
  }

  get good(): V | null {
    return this.#good;
  }

  /** Whether the program runs, and `current` has passed its trial. */
  get isGood(): boolean {
    return this.#phase === 'running' && this.#trial.verdict === 'good';
  }

  /** Whether the program runs with other variables than the newest, and their burst has ended. */
  get isChangeDue(): boolean {
    const isIdle = this.#phase === 'running' && !this.#isStopping && this.#burstEndsAt === Infinity;
    return isIdle && !haveSameVariables(this.#newest, this.#current);
  }

  get isDraining(): boolean {
    return this.#phase === 'draining';
  }

  /** Whether the program has got our SIGTERM. A second one could interrupt its cleanup. */
  get isRestarting(): boolean {
    return this.#phase === 'restarting';
  }

  handle(event: SupervisorEvent<V>, now: number): SupervisorAction<V>[] {
    if (this.#phase === 'new') this.#begin(this.#current, 'plan', now);
    if (this.#phase === 'finished') return [];
    if (event.type === 'settings') this.#onSettings(event.version, now);
    else if (event.type === 'checked') this.#onChecked(event.problem, now);
    else if (event.type === 'withdrawn') this.#drainEndsAt = now + DRAIN_MS;
    else if (event.type === 'stop') this.#onStop(event.isUrgent === true, now);
    else if (event.type === 'exited') this.#onExited(event.status, now);
    else if (event.type === 'gone') this.#onGone(now);
    else this.#tick(now);
    return this.#flush();
  }

  /** Applies a change that is due. */
  restartWith(version: V, now: number): SupervisorAction<V>[] {
    this.#change(version, now);
    return this.#flush();
  }

  /** Takes `restartWith` back while the program has not got its SIGTERM. */
  cancelDrain(): void {
    if (this.#phase === 'draining') this.#phase = 'running';
  }

  /** Keeps the key exactly while the program is healthy and may get requests. */
  #flush(): SupervisorAction<V>[] {
    const isServing = this.#phase === 'running' && !this.#isStopping && this.#trial.isHealthy;
    if (this.#options.hasKey && isServing !== this.#isAnnounced) {
      this.#isAnnounced = isServing;
      this.#actions.push({ type: isServing ? 'announce' : 'withdraw' });
    }
    return this.#actions.splice(0);
  }

  #onSettings(version: V, now: number): void {
    const isChange = !haveSameVariables(version, this.#newest);
    this.#newest = version;
    this.#adoptTags();
    if (!isChange) return;
    this.#mayTryNewest = false;
    this.#burstBeganAt = Math.min(this.#burstBeganAt, now);
    // The spread counts from the burst's limit too, so a restart that is due can't be put off again.
    const limit = this.#burstBeganAt + BURST_MS_MAX;
    if (now < limit)
      this.#burstEndsAt = Math.min(now + QUIET_MS, limit) + this.#options.random() * SPREAD_MS_MAX;
  }

  /** Settings with equal variables need no restart and no new trial. */
  #adoptTags(): void {
    const newest = this.#newest;
    if (haveSameVariables(newest, this.#current)) this.#current = newest;
    if (!haveSameVariables(newest, this.#good) || haveSameTags(newest.tags, this.#good?.tags))
      return;
    this.#good = newest;
    this.#actions.push({ type: 'good', version: newest, isVerdict: false });
  }

  #onChecked(problem: string | null, now: number): void {
    this.#lastProblem = problem ?? this.#lastProblem;
    const isProved = haveSameVariables(this.#current, this.#good) || this.#isProved(this.#current);
    this.#judge((trial) => trial.onChecked(problem === null, isProved, now), now);
  }

  #onStop(isUrgent: boolean, now: number): void {
    this.#isStopping = true;
    this.cancelDrain();
    if (isUrgent) this.#killAt = now + this.#options.graceMs;
  }

  #tick(now: number): void {
    if (now >= this.#killAt) {
      this.#killAt = Infinity;
      this.#actions.push({ type: 'kill' });
    }
    if (this.#isStopping) return;
    if (this.#phase === 'draining' && now >= this.#drainEndsAt) this.#terminate(now);
    if (this.#phase === 'running') this.#tickRunning(now);
    const isUp = this.#phase === 'running' || this.#phase === 'draining';
    if (isUp && this.#trial.health?.beginCheck(now)) this.#actions.push({ type: 'check' });
  }

  #tickRunning(now: number): void {
    this.#judge((trial) => trial.tick(now), now);
    if (now >= this.#burstEndsAt) {
      this.#endBurst();
      if (this.#options.mode === 'restart' && this.isChangeDue && this.#newest.problem === null) {
        this.#change(this.#newest, now);
        return;
      }
    }
    if (now < this.#switchAt || this.#trial.isHealthy) return;
    this.#switchAt = Infinity;
    // Only good settings justify a stop. Otherwise a slow start, or a database's outage, would be a loop of kills.
    const other = this.#alternatives().find((each) => !haveSameVariables(each, this.#current));
    if (other === undefined || this.#good === null) return;
    this.#next = other;
    this.#terminate(now, /* isChange */ false);
  }

  /** Lets the trial see an event, and acts on a new verdict. A program that was asked to stop proves nothing. */
  #judge(show: (trial: Trial) => void, now: number, status?: number): void {
    if (this.#isStopping || (this.#phase !== 'running' && this.#phase !== 'draining')) return;
    const before = this.#trial.verdict;
    show(this.#trial);
    const [{ verdict }, version] = [this.#trial, this.#current];
    if (verdict === before) return;
    if (verdict === 'good') {
      [this.#good, this.#untried, this.#crashed] = [version, [], []];
      [this.#failures, this.#switchAt] = [0, Infinity];
      this.#actions.push({ type: 'good', version, isVerdict: true });
      return;
    }
    // If the old settings fail too, their password may have been revoked. So both get further trials.
    const pauseMs = this.#failures === 0 ? 0 : PAUSE_MS * 2 ** (this.#failures - 1);
    this.#switchAt = now + Math.min(pauseMs, PAUSE_MS_MAX);
    this.#failures++;
    const seconds = this.#options.trialMs / 1_000;
    const isRunning = status === undefined;
    const reason = isRunning
      ? `fails its check after ${seconds} s (${this.#lastProblem})`
      : `has failed with status ${status}`;
    this.#actions.push({ type: 'failed', version, reason, isRunning });
  }

  #change(version: V, now: number): void {
    if (this.#trial.verdict === 'open' && !haveSameVariables(this.#current, this.#good))
      this.#untried = [...this.#untried.slice(0, 1), this.#current];
    [this.#next, this.#crashed, this.#failures] = [version, [], 0];
    [this.#phase, this.#drainEndsAt] = ['draining', Infinity];
    if (!this.#isAnnounced) this.#terminate(now);
  }

  #terminate(now: number, isChange = true): void {
    this.#phase = 'restarting';
    this.#killAt = now + this.#options.graceMs;
    this.#actions.push({ type: 'terminate', from: this.#current, to: this.#next, isChange });
  }

  #onExited(status: number, now: number): void {
    if (this.#phase === 'restarting') return;
    if (this.#phase === 'running') this.#judge((trial) => trial.onExited(status, now), now, status);
    this.#phase = this.#phase === 'draining' ? 'restarting' : 'exited';
    if (this.#options.mode !== 'job') this.#killAt = now + this.#options.graceMs;
  }

  #onGone(now: number): void {
    this.#killAt = Infinity;
    const next = this.#phase === 'restarting' ? this.#takeNext() : this.#replaceCrashed();
    if (next === undefined || this.#isStopping) {
      this.#phase = 'finished';
      this.#actions.push({ type: 'finish' });
    } else if (this.#failures === 0) this.#begin(next, 'plan', now);
    else this.#begin(next, haveSameVariables(next, this.#newest) ? 'newest' : 'earlier', now);
  }

  /** Outside a rollout, a change during the stop needs no second restart. */
  #takeNext(): V {
    const isFree = this.#options.mode === 'restart' && this.#newest.problem === null;
    if (!isFree || this.#failures > 0) return this.#next;
    this.#endBurst();
    return this.#newest;
  }

  /** A crash after the trial is not the fault of the settings. */
  #replaceCrashed(): V | undefined {
    if (this.#trial.verdict === 'good') return undefined;
    this.#crashed.push(this.#current);
    return [...this.#alternatives(), ...this.#untried.toReversed()].find(
      (each) => !this.#crashed.some((crashed) => haveSameVariables(each, crashed)),
    );
  }

  #alternatives(): V[] {
    const { mode } = this.#options;
    if (mode === 'job' || mode === 'once') return [];
    const newest = this.#mayTryNewest && this.#newest.problem === null ? this.#newest : null;
    return [newest, this.#good].filter((each) => each !== null);
  }

  #begin(version: V, cause: 'plan' | 'newest' | 'earlier', now: number): void {
    const { hasCheck, trialMs } = this.#options;
    if (haveSameVariables(version, this.#newest)) this.#mayTryNewest = true;
    [this.#phase, this.#current, this.#switchAt] = ['running', version, Infinity];
    this.#crashed = this.#crashed.filter((each) => !haveSameVariables(each, version));
    this.#trial = new Trial(hasCheck, trialMs, now);
    this.#adoptTags();
    this.#actions.push({ type: 'start', version: this.#current, cause });
  }

  #endBurst(): void {
    this.#burstBeganAt = Infinity;
    this.#burstEndsAt = Infinity;
  }
}
