/**
 * Judges one process of `relevo run` by the rules for good settings. It sees what the program has really done, and has
 * its own numbers, so that a wrong constant of the product shows too.
 */
import type { MemberAction } from '#services/client/run/member.js';
import type { Host, Program } from './host.js';
import type { Settings } from './store.js';
import { Violation, type World } from './world.js';

export class Life {
  verdict: 'open' | 'good' | 'failed' = 'open';
  isStopping = false;
  /** When the settings that it has read have changed last, and first in this burst. */
  changedAt = -Infinity;
  burstBeganAt = -Infinity;
  readonly #world: World;
  readonly #host: Host;
  /** The fingerprints that have passed a whole trial on any host. */
  readonly #proved: Set<string>;
  #newest: Settings;
  /** Whether it may run `#newest` without a further turn. */
  #mayRunNewest = true;
  /** The fingerprints of which it must return to one. */
  #good: readonly string[];
  /** The fingerprints with which the program has crashed since the last change. */
  readonly #crashed = new Set<string>();
  #starts = 0;
  /** Whether the last program has crashed when it was about to be restarted. */
  #wasDraining = false;
  /** Whether its key has gone although it served, as before a restart. */
  #hasLeftHealthy = false;
  #firstPassAt = Infinity;
  #failedChecks = 0;
  /** For how long the host was paused during this trial, and how much of that certainly proves nothing. */
  #pausedMs = 0;
  #unseenMs = 0;
  #pausedSince = Infinity;
  /** It is Infinity while the key is announced. */
  #withdrawnAt = -Infinity;
  /** The trials that have failed since the last change, and when the last one did. */
  #failures = 0;
  #failedAt = 0;

  constructor(
    world: World,
    host: Host,
    proved: Set<string>,
    newest: Settings,
    good: readonly Settings[],
  ) {
    this.#world = world;
    this.#host = host;
    this.#proved = proved;
    this.#newest = newest;
    this.#good = good.map(({ fingerprint }) => fingerprint);
  }

  /** Whether its checks say that the program serves. */
  get isServing(): boolean {
    return !this.#world.plan.hasCheck || (this.#firstPassAt < Infinity && this.#failedChecks < 3);
  }

  require(holds: boolean, what: string): void {
    if (!holds) throw new Violation(`${this.#host.name} ${what}`);
  }

  onRead(settings: Settings): void {
    const { now } = this.#world;
    if (settings.fingerprint !== this.#newest.fingerprint) {
      if (now - this.changedAt > 3_100) this.burstBeganAt = now;
      [this.changedAt, this.#mayRunNewest] = [now, false];
    }
    this.#newest = settings;
  }

  onChecked(hasPassed: boolean): void {
    this.#failedChecks = hasPassed ? 0 : this.#failedChecks + 1;
    if (hasPassed) this.#firstPassAt = Math.min(this.#firstPassAt, this.#world.now);
  }

  onExit({ settings, isEnding }: Program): void {
    this.#wasDraining = this.#hasLeftHealthy && this.#withdrawnAt < Infinity && !isEnding;
    if (!isEnding) this.#crashed.add(settings.fingerprint);
  }

  onAction(action: MemberAction<Settings>): void {
    if (action.type === 'start') this.#onStart(action.version);
    else if (action.type === 'terminate') this.#onTerminate(action);
    else if (action.type === 'good' && action.isVerdict) this.#onGood(action.version);
    else if (action.type === 'failed') this.#onFailed(action.isRunning);
    else if (action.type === 'finish') this.#onFinish();
    else if (action.type === 'withdraw') this.#onWithdraw();
    else if (action.type === 'announce') {
      this.require(this.isServing, 'is announced, although its check fails');
      this.#withdrawnAt = Infinity;
    }
  }

  /** Checks that nothing waits for too long. */
  onSecond({ settings: { fingerprint }, startedAt, isEnding }: Program): void {
    const { now, plan } = this.#world;
    this.#pausedSince = now < this.#host.pausedUntil ? Math.min(this.#pausedSince, now) : Infinity;
    if (now >= this.#pausedSince) this.#pausedMs += 1_000;
    if (now >= this.#pausedSince + 6_000 && this.isServing) this.#unseenMs += 1_000;
    if (isEnding || this.isStopping || this.isServing || now < this.#host.pausedUntil + 15_000)
      return;
    this.require(this.#withdrawnAt < Infinity, 'keeps its key after three failed checks');
    if (this.verdict === 'good' || this.#failedChecks < 6) return;
    this.require(
      this.verdict === 'failed' || now < startedAt + plan.trialMs + this.#pausedMs + 5_000,
      'never ends its trial',
    );
    const isOverdue = now > this.#failedAt + 10_000 * 2 ** this.#failures;
    if (this.verdict === 'open' || !isOverdue || plan.mode === 'once' || this.#good.length === 0)
      return;
    this.require(this.#good.includes(fingerprint), 'does not get its good settings back');
    const hasNewest = this.#mayRunNewest && this.#newest.problem === null;
    this.require(
      !hasNewest || this.#newest.fingerprint === fingerprint,
      'does not get the newest settings again',
    );
  }

  #onStart({ fingerprint, problem }: Settings): void {
    this.require(problem === null, 'starts with invalid settings');
    this.require(
      ++this.#starts === 1 || this.#world.plan.mode !== 'once',
      'runs a program twice without --restart',
    );
    if (this.#wasDraining) this.#onChange();
    this.#hasLeftHealthy = false;
    this.require(this.verdict !== 'good', 'starts again after a crash after the trial');
    this.#crashed.delete(fingerprint);
    this.#mayRunNewest ||= fingerprint === this.#newest.fingerprint;
    [this.verdict, this.#firstPassAt, this.#failedChecks] = ['open', Infinity, 0];
    [this.#pausedMs, this.#unseenMs] = [0, 0];
  }

  #onWithdraw(): void {
    const { program } = this.#host.run ?? {};
    const hasCause = !this.isServing || !program || this.isStopping || this.changedAt > -Infinity;
    const isBehind = program?.settings.fingerprint !== this.#newest.fingerprint;
    this.require(hasCause || isBehind, 'loses its key before three checks have failed');
    this.#withdrawnAt = this.#world.now;
    this.#hasLeftHealthy = this.isServing && Boolean(program);
  }

  #onGood({ fingerprint }: Settings): void {
    const { plan } = this.#world;
    const now = this.#world.now - this.#unseenMs;
    const { startedAt = -Infinity } = this.#host.run?.program ?? {};
    const proofMs = this.#proved.has(fingerprint) ? 3_000 : 30_000;
    const hasPassed = plan.hasCheck
      ? now - this.#firstPassAt >= proofMs
      : now - startedAt >= plan.trialMs;
    this.require(hasPassed && !this.isStopping, 'calls settings good too early');
    this.#proved.add(fingerprint);
    [this.verdict, this.#failures, this.#good] = ['good', 0, [fingerprint]];
    this.#crashed.clear();
  }

  #onFailed(isRunning: boolean): void {
    const { now, plan } = this.#world;
    const { startedAt = 0 } = this.#host.run?.program ?? {};
    const isLate = now - startedAt >= plan.trialMs && !this.isServing;
    this.require(!isRunning || isLate, 'fails its trial too early');
    [this.verdict, this.#failedAt] = ['failed', now];
    this.#failures++;
  }

  #onTerminate({ from, to, isChange }: MemberAction<Settings> & { type: 'terminate' }): void {
    const { now } = this.#world;
    this.require(
      !this.isServing || now - this.#withdrawnAt >= 2_000,
      'gets SIGTERM before its key has been gone for 2 s',
    );
    this.require(from.fingerprint !== to.fingerprint, 'restarts, although its variables are equal');
    if (isChange) {
      this.#onChange();
      return;
    }
    this.require(
      this.#good.length > 0,
      'stops a program on trial without good settings to return to',
    );
    const isNewest = this.#mayRunNewest && to.fingerprint === this.#newest.fingerprint;
    this.require(
      isNewest || this.#good.includes(to.fingerprint),
      'falls back to settings that it may not run',
    );
    const pauseMs = this.#failures < 2 ? 0 : 10_000 * 2 ** Math.min(5, this.#failures - 2);
    this.require(now - this.#failedAt >= pauseMs, 'alternates without growing pauses');
  }

  #onChange(): void {
    [this.verdict, this.#failures] = ['open', 0];
    this.#crashed.clear();
  }

  #onFinish(): void {
    if (this.isStopping || this.verdict === 'good' || this.#world.plan.mode === 'once') return;
    const hasTried = this.#good.length === 0 || this.#good.some((each) => this.#crashed.has(each));
    this.require(hasTried, 'ends without trying its good settings');
  }
}
