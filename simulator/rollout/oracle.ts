/** Judges the turns of a rollout by what the programs and the store have really done. `life.ts` judges each trial. */
import type { MemberAction, Write } from '#services/client/run/member.js';
import { judgeProgress } from '#services/client/run/progress.js';
import type { Records } from '#services/client/run/records.js';
import type { Host, Observer, Program } from './host.js';
import { Life } from './life.js';
import { SECRET, SHARED, type Settings } from './store.js';
import { Violation, type World } from './world.js';

/** The others learn this late that a member is down: three checks that time out, or its lease, and some calls. */
const NOTICED_AFTER_MS = 30_000;

export class Oracle implements Observer {
  readonly #world: World;
  readonly #note: (text: string) => void;
  readonly #lives = new Map<Host, Life>();
  readonly #proved = new Set<string>();
  readonly #servedAt = new Map<Host, number>();
  readonly #lastRead = new Map<Host, Records>();
  /** The members that were alone when they claimed their turn. */
  readonly #alone = new Set<Host>();
  /** The members that have restarted in their turn, with the settings that have no verdict yet. */
  readonly #turns = new Map<Host, Settings>();
  /** The settings of the last turn that has failed, until the next change or retry. */
  #stoppedBy: Settings | null = null;
  #changedAtRevision = 0;
  /** The last time at which no member had to report invalid settings. */
  #reportedAt = 0;

  constructor(world: World, note: (text: string) => void) {
    this.#world = world;
    this.#note = note;
  }

  /** Somebody has written a setting, or asked for a retry. */
  onChange(): void {
    this.#stoppedBy = null;
    this.#changedAtRevision = this.#world.store.revision;
  }

  onProcessStart(
    host: Host,
    first: Settings | null,
    newest: Settings,
    proved: Settings | null,
  ): void {
    const { store, plan } = this.#world;
    const good = [proved, host.cache].filter((each) => each !== null);
    const life = new Life(this.#world, host, this.#proved, newest, good);
    this.#lives.set(host, life);
    life.require(
      first !== null || good.length === 0,
      'does not start, although it has good settings',
    );
    const hasHealthy = [...store.members.values()].some(({ value }) => value.state === 'healthy');
    if (plan.mode === 'rollout' && hasHealthy && proved !== null)
      life.require(
        first?.fingerprint === proved.fingerprint,
        'starts beside a healthy member without the proved settings',
      );
    else if (newest.problem === null)
      life.require(
        first?.fingerprint === newest.fingerprint,
        'starts alone without the newest settings',
      );
  }

  onRead(host: Host, settings: Settings, records: Records): void {
    this.#lastRead.set(host, records);
    this.#lifeOf(host).onRead(settings);
  }

  onChecked(host: Host, hasPassed: boolean): void {
    this.#lifeOf(host).onChecked(hasPassed);
  }

  onStop(host: Host): void {
    this.#lifeOf(host).isStopping = true;
  }

  onExit(host: Host, program: Program): void {
    this.#lifeOf(host).onExit(program);
  }

  onEnd(host: Host): void {
    this.#endTurn(host, /* hasFailed */ true);
  }

  onAction(host: Host, action: MemberAction<Settings>): void {
    const life = this.#lifeOf(host);
    if (action.type !== 'check' && !(action.type === 'write' && action.write.isRenewal))
      this.#note(`${host.run?.id} ${JSON.stringify(action)}`);
    if (action.type === 'write') this.#onWrite(host, life, action.write);
    else if (action.type === 'failed') this.#endTurn(host, /* hasFailed */ true);
    else if (action.type === 'terminate' && action.isChange && this.#world.plan.mode === 'rollout')
      this.#onRestart(host, life, action.to);
    else if (action.type === 'good' && action.isVerdict) {
      this.#endTurn(host, /* hasFailed */ false);
      if (this.#stoppedBy?.fingerprint === action.version.fingerprint) this.#stoppedBy = null;
    }
    life.onAction(action);
  }

  onSecond(hosts: readonly Host[]): void {
    const { store, now } = this.#world;
    const lost = store.lostLeases.splice(0);
    for (const host of hosts) {
      // A member that wakes may publish its old health, before it learns that its program has died in the pause.
      const hasWoken = host.pausedUntil <= now && now - host.pausedUntil <= 1_000;
      if (host.isServing || hasWoken) this.#servedAt.set(host, now);
      if (host.run?.program) this.#lifeOf(host).onSecond(host.run.program);
      // The others count a turn without its member's lease as failed, and may go on after a change.
      if (lost.includes(host.run?.id ?? '') || !this.#isListed(host)) this.#turns.delete(host);
    }
    this.#checkInvalid(hosts);
    const prefixes = [...new Set(hosts.flatMap((host) => host.prefixes))];
    if (
      !judgeProgress(store.records, store.read(prefixes)).isDone ||
      now < this.#world.misleadsUntil
    )
      return;
    for (const host of hosts.filter((each) => this.#isListed(each) && each.run?.program)) {
      const isCurrent =
        host.run?.program?.settings.fingerprint === store.read(host.prefixes).fingerprint;
      this.#lifeOf(host).require(
        isCurrent,
        'runs old settings, although the rollout is reported as done',
      );
    }
  }

  #checkInvalid(hosts: readonly Host[]): void {
    const { store, now, plan } = this.#world;
    const isUnreported = store.read([SHARED]).problem !== null && store.turn.value === null;
    const canReport =
      plan.mode === 'rollout' &&
      store.state === 'up' &&
      hosts.some((host) => host.isServing && host.isConnected);
    if (!isUnreported || !canReport) this.#reportedAt = now;
    if (now > this.#reportedAt + 30_000)
      throw new Violation('invalid settings do not count as failed');
  }

  #onWrite(host: Host, life: Life, write: Write): void {
    if (JSON.stringify(write).includes(SECRET)) throw new Violation('a record has a value');
    const records = this.#lastRead.get(host);
    const { value: turn = null } = write.turn ?? {};
    if (turn?.failure !== null || records?.turn.value !== null || write.member.state !== 'healthy')
      return;

    const { now } = this.#world;
    if ([...records.members.keys()].every((id) => id === host.run?.id)) this.#alone.add(host);
    else this.#alone.delete(host);
    const healthy = [...records.members].filter(
      ([id, { value }]) => id !== host.run?.id && value.state === 'healthy',
    );
    life.require(
      this.#alone.has(host) || healthy.length > 0,
      'takes a turn as the last healthy member',
    );
    const isUnhealthyBehind = [...records.members.values()].some(
      ({ value }) => value.state === 'unhealthy' && value.running[SHARED] !== turn.tags[SHARED],
    );
    life.require(!isUnhealthyBehind, 'takes a turn before an unhealthy member');
    const hasWaited = now - life.changedAt >= 1_000 || now - life.burstBeganAt >= 10_000;
    life.require(hasWaited || now < host.pausedUntil + 15_000, 'takes a turn during a burst');
  }

  #onRestart(host: Host, life: Life, to: Settings): void {
    const { store, now, misleadsUntil } = this.#world;
    const id = host.run?.id;
    const isOurs = ({ turn }: Pick<Records, 'turn'>): boolean =>
      turn.value?.member === id && turn.value?.failure === null;
    life.require(life.verdict !== 'open' || !life.isServing, 'ends a trial for a new change');
    life.require(!this.#turns.has(host), 'ends its turn for a new change');
    if (!isOurs(this.#lastRead.get(host) ?? store)) {
      life.require(!life.isServing, 'restarts without a turn, although it is healthy');
      life.require(
        this.#proved.has(to.fingerprint),
        'skips the queue for settings that are not proved',
      );
      return;
    }
    // An unhealthy member may give its turn back, and then skip the queue.
    const hasTurn = isOurs(store) && this.#isListed(host);
    if (!hasTurn && !life.isServing && this.#proved.has(to.fingerprint)) return;
    if (now >= misleadsUntil) {
      life.require(hasTurn, 'restarts in a turn that has ended');
      life.require(this.#turns.size === 0, 'restarts during the turn of another member');
      life.require(this.#stoppedBy === null, 'takes a turn after a failure');
      life.require(
        !life.isServing || !this.#isLastHealthy(host),
        'restarts as the last healthy member',
      );
    }
    this.#turns.set(host, to);
  }

  #isLastHealthy(host: Host): boolean {
    const since = this.#world.now - NOTICED_AFTER_MS;
    const others = [...this.#lives.keys()].filter((each) => each !== host);
    const hasServed = (each: Host): boolean => (this.#servedAt.get(each) ?? -Infinity) > since;
    return (
      !this.#alone.has(host) &&
      others.some((each) => this.#isListed(each)) &&
      !others.some(hasServed)
    );
  }

  #endTurn(host: Host, hasFailed: boolean): void {
    const settings = this.#turns.get(host);
    this.#turns.delete(host);
    if (hasFailed && settings !== undefined && settings.revision >= this.#changedAtRevision)
      this.#stoppedBy = settings;
  }

  #isListed({ run }: Host): boolean {
    return this.#world.store.members.has(run?.id ?? '');
  }

  #lifeOf(host: Host): Life {
    return this.#lives.get(host) as Life;
  }
}
