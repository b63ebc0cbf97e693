/** A host with `relevo run` and its program. Like `Supervision`, it carries out what the real machines decide. */
import {
  Member,
  type MemberAction,
  type MemberEvent,
  type Write,
} from '#services/client/run/member.js';
import type { Records } from '#services/client/run/records.js';
import { chooseStart } from '#services/client/run/start.js';
import { Supervisor, type SupervisorEvent } from '#services/client/run/supervisor.js';
import { haveSameTags } from '#services/client/run/version.js';
import type { Settings } from './store.js';
import type { World } from './world.js';

const GRACE_MS = 10_000;
const CALL_TIMEOUT_MS = 3_000;
const SLOW_CRASH_MS = 15_000;

export interface Program {
  readonly settings: Settings;
  readonly startedAt: number;
  readonly bootMs: number;
  isEnding: boolean;
}

/** One process of `relevo run`. */
interface Run {
  readonly id: string;
  readonly machine: Member<Settings> | Supervisor<Settings>;
  program: Program | null;
  tickAt: number;
  isReading: boolean;
}

/** It sees each event before the state machine does. */
export interface Observer {
  onProcessStart(
    host: Host,
    first: Settings | null,
    newest: Settings,
    proved: Settings | null,
  ): void;
  onRead(host: Host, settings: Settings, records: Records): void;
  onChecked(host: Host, hasPassed: boolean): void;
  onStop(host: Host): void;
  onExit(host: Host, program: Program): void;
  onAction(host: Host, action: MemberAction<Settings>): void;
  onEnd(host: Host): void;
}

export class Host {
  readonly name: string;
  readonly prefixes: readonly string[];
  run: Run | null = null;
  cache: Settings | null = null;
  pausedUntil = 0;
  /** The host is paused for this time just before its next restart in a turn. */
  pauseAfterClaimMs = 0;
  cutOffUntil = 0;
  /** Its check fails for a reason of its own. */
  brokenUntil = 0;
  readonly #world: World;
  readonly #observer: Observer;
  readonly #hasCache: boolean;
  #starts = 0;

  constructor(world: World, observer: Observer, name: string, prefixes: readonly string[]) {
    this.#world = world;
    this.#observer = observer;
    this.name = name;
    this.prefixes = prefixes;
    this.#hasCache = world.random.chance(0.6);
  }

  get group(): string {
    return this.prefixes.join();
  }

  get isConnected(): boolean {
    return this.#world.store.state !== 'down' && this.#world.now >= this.cutOffUntil;
  }

  /** Whether the program would pass a check now. */
  get isServing(): boolean {
    const { now, databaseDownUntil, revokedBelow } = this.#world;
    const program = this.run?.program;
    if (!program || program.isEnding || now < program.startedAt + program.bootMs) return false;
    const { kind, id } = program.settings.value;
    const isUp = now >= Math.max(databaseDownUntil, this.brokenUntil, this.pausedUntil);
    return isUp && id >= revokedBelow && (kind === 'good' || kind === 'slow-crash');
  }

  start(): void {
    const { store, plan, random } = this.#world;
    const records = this.isConnected && plan.mode === 'rollout' ? store.records : null;
    const newest = this.isConnected ? store.read(this.prefixes) : this.cache;
    const label = records?.proofs.get(this.group)?.value;
    const known = [newest, this.cache].find((each) => each && haveSameTags(each.tags, label?.tags));
    const isReadable = label && label.revision >= store.compactedAt;
    const proved = known ?? (isReadable ? store.read(this.prefixes, label.revision) : null);
    const start = newest && chooseStart({ newest, cached: this.cache, proved }, records);
    if (newest) this.#observer.onProcessStart(this, start?.first ?? null, newest, proved);
    if (!start) {
      this.end();
      return;
    }

    const id = `${this.name}.${++this.#starts}`;
    const { trialMs, hasCheck, mode } = plan;
    const options = { graceMs: GRACE_MS, trialMs, hasKey: true, random: () => random.next() };
    const machine =
      mode === 'rollout'
        ? new Member(start, { ...options, id, name: this.name, group: this.group })
        : new Supervisor(start, { ...options, hasCheck, mode });
    this.run = { id, machine, program: null, tickAt: Infinity, isReading: false };
    this.#handle(this.run, { type: 'tick' });
    this.readSoon();
  }

  /** The process is gone. Its supervisor starts a new one, with a new name. */
  end(downMs = this.#world.random.between(1_000, 30_000)): void {
    this.#observer.onEnd(this);
    this.run = null;
    this.#world.after(downMs, () => this.start());
  }

  /** A pause goes on, because the events that wait for its end are in the queue. */
  heal(): void {
    [this.cutOffUntil, this.brokenUntil, this.pauseAfterClaimMs] = [0, 0, 0];
  }

  /** Somebody sends SIGTERM. */
  stop(): void {
    const { run } = this;
    if (run === null) return;
    this.#after(run, 0, () => {
      this.#observer.onStop(this);
      this.#handle(run, { type: 'stop' });
      this.#endProgram(run, this.#world.random.between(1, 3_000), 0);
    });
  }

  /** Reads the settings and the records, as `followSettings` does after a change. The answer is slow too. */
  readSoon(): void {
    const { run } = this;
    const { store, plan } = this.#world;
    if (run === null || run.isReading || plan.mode === 'once') return;
    run.isReading = true;
    this.#after(run, this.#world.latency() + (this.isConnected ? 0 : 500), () => {
      if (!this.isConnected) {
        run.isReading = false;
        this.readSoon();
        return;
      }
      const [records, version] = [store.records, store.read(this.prefixes)];
      this.#after(run, this.#world.latency(), () => {
        run.isReading = false;
        if (store.revision > records.revision) this.readSoon();
        this.#observer.onRead(this, version, records);
        this.#handle(run, {
          type: plan.mode === 'rollout' ? 'records' : 'settings',
          records,
          version,
        });
      });
    });
  }

  /** Runs `work` later, unless the process has ended. A pause of the host delays it. */
  #after(run: Run, ms: number, work: () => void): void {
    this.#world.after(ms, () => {
      if (this.run !== run) return;
      if (this.#world.now < this.pausedUntil)
        this.#after(run, this.pausedUntil - this.#world.now + 1, work);
      else work();
    });
  }

  #handle(run: Run, event: MemberEvent<Settings>): void {
    const { now } = this.#world;
    for (const action of run.machine.handle(event as SupervisorEvent<Settings>, now)) {
      this.#observer.onAction(this, action);
      this.#carryOut(run, action);
    }
    const { deadline } = run.machine;
    if (deadline >= run.tickAt) return;
    run.tickAt = deadline;
    this.#after(run, Math.max(0, deadline - now) + 1, () => {
      if (run.tickAt !== deadline) return;
      run.tickAt = Infinity;
      this.#handle(run, { type: 'tick' });
    });
  }

  #carryOut(run: Run, action: MemberAction<Settings>): void {
    const { random, store } = this.#world;
    if (action.type === 'start') this.#startProgram(run, action.version);
    else if (action.type === 'check') this.#check(run);
    else if (action.type === 'write') this.#write(run, action.write);
    else if (action.type === 'terminate')
      this.#endProgram(run, random.pick([50, 2_000, 2 * GRACE_MS]), 0);
    else if (action.type === 'kill') this.#endProgram(run, 1, 137);
    else if (action.type === 'good' && this.#hasCache) this.cache = action.version;
    else if (action.type === 'withdraw') {
      const ms = this.isConnected ? this.#world.latency() : CALL_TIMEOUT_MS;
      this.#after(run, ms, () => {
        this.#handle(run, { type: 'withdrawn' });
        if (store.turn.value?.member === run.id && this.pauseAfterClaimMs > 0)
          [this.pausedUntil, this.pauseAfterClaimMs] = [
            this.#world.now + this.pauseAfterClaimMs,
            0,
          ];
      });
    } else if (action.type === 'finish') {
      if (this.isConnected) store.revoke(run.id);
      this.end();
    }
  }

  #startProgram(run: Run, settings: Settings): void {
    const { random, now } = this.#world;
    const bootMs = random.between(100, 6_000);
    const program = (run.program = { settings, startedAt: now, bootMs, isEnding: false });
    const { kind } = settings.value;
    if (kind === 'crash') this.crashProgram(random.between(1, 500));
    else if (kind === 'slow-crash') this.crashProgram(bootMs + SLOW_CRASH_MS);
    else if (kind === 'kills-host')
      this.#after(run, bootMs, () => {
        if (run.program === program) this.end(random.between(20_000, 90_000));
      });
  }

  crashProgram(afterMs: number): void {
    if (this.run !== null) this.#exitAfter(this.run, afterMs, 1);
  }

  #endProgram(run: Run, afterMs: number, status: number): void {
    if (run.program !== null) run.program.isEnding = true;
    this.#exitAfter(run, afterMs, status);
  }

  #exitAfter(run: Run, ms: number, status: number): void {
    const { program } = run;
    this.#after(run, ms, () => {
      if (program === null || run.program !== program) return;
      this.#observer.onExit(this, program);
      run.program = null;
      this.#handle(run, { type: 'exited', status });
      this.#after(run, 5, () => this.#handle(run, { type: 'gone' }));
    });
  }

  #check(run: Run): void {
    const { program } = run;
    const hasPassed = this.isServing && !this.#world.hasGlitch();
    this.#after(run, program?.settings.value.kind === 'hang' ? CALL_TIMEOUT_MS : 5, () => {
      if (run.program !== program) return;
      this.#observer.onChecked(this, hasPassed);
      this.#handle(run, { type: 'checked', problem: hasPassed ? null : 'its status is 500' });
    });
  }

  /** A write may fail before the cluster has it, or lose its answer. It may also arrive after its sender's end. */
  #write(run: Run, write: Write): void {
    const world = this.#world;
    world.after(world.latency(), () => {
      const result = this.isConnected
        ? world.store.write(run.id, this.group, write, world.now)
        : null;
      const answer = world.hasGlitch() ? null : result;
      const ms = answer === null ? CALL_TIMEOUT_MS : world.latency();
      this.#after(run, ms, () => this.#handle(run, { type: 'written', result: answer }));
    });
  }
}
