/**
 * The supervisor of `relevo run`, `register` and `lock`. It carries out what `run/supervisor.ts` decides, with real
 * processes, timers and signals.
 */
import process from 'node:process';
import { isatty } from 'node:tty';
import { runCheck } from '#library/health-check.js';
import { dieOfSignalAtExit, exitCodeForSignal, exitProcess } from '#runtime/lifecycle/signals.js';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import type { MemberAction, MemberEvent } from '../../run/member.js';
import { Supervisor, type SupervisorOptions } from '../../run/supervisor.js';
import type { Version } from '../../run/version.js';
import { UsageError, type ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import type { Announcement } from './announcement.js';
import { requireHealthy } from './http-check.js';
import { becomeInitIfFirst } from './init.js';
import { describeFailedStart, Program, type Exit } from './program.js';
import { HAS_TERMINAL, hasHungUp, STOP_SIGNALS, takeSignals } from './signals.js';

type Signal = NodeJS.Signals;

/** A `Supervisor`, or the `Member` of a rollout, which alone gets the events about records. */
export interface Machine<V> {
  readonly deadline: number;
  readonly isRestarting: boolean;
  handle(event: MemberEvent<V>, now: number): MemberAction<V>[];
}

/** What a command adds to the supervision of its program. */
export interface Service<V> {
  readonly words: readonly string[];
  readonly machine: Machine<V>;
  readonly graceMs: number;
  readonly check?: URL | undefined;
  readonly key?: Announcement;
  /** A job is the program with all its processes. This gets those that it has left behind, which may go on. */
  readonly onRestOfJob?: (pids: readonly number[]) => void;
  environmentOf(version: V): NodeJS.ProcessEnv;
  onAction?(action: MemberAction<V>): void;
  onFailedStart(text: string, error: Error, version: V): void;
}

/** The machine for a command that gives its program no settings. */
export function withoutSettings(
  options: Omit<SupervisorOptions, 'trialMs' | 'random'>,
): Machine<Version> {
  const none = { tags: {}, revision: 0, writtenAt: 0, fingerprint: '', problem: null };
  const start = { first: none, newest: none, good: null };
  return new Supervisor(start, { ...options, trialMs: Infinity, random: Math.random });
}

export class Supervision<V> {
  readonly #invocation: Invocation;
  #service: Service<V> | null = null;
  #program: Program | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The signals that the current program has got because of us, each with the one that we have got. */
  readonly #causes = new Map<Signal, Signal>();
  /** As in the kernel, a signal that is still on its way is not sent twice. */
  readonly #pending = new Set<Signal>();
  /** It is aborted when the current program has ended, so that its last check does not count for the next one. */
  #exited = new AbortController();
  #withdrawal: Promise<void> | undefined;
  #lastExit: Exit = { status: 0 };
  #finish: () => void = () => undefined;

  /** Passes all our signals on to the program. While `work` prepares the start, a stop ends this process. */
  static async passingSignals<V = Version>(
    invocation: Invocation,
    work: (supervision: Supervision<V>) => Promise<ExitCode>,
  ): Promise<ExitCode> {
    if (invocation.cli.onLogin !== undefined)
      throw new UsageError(
        'this command starts a program, so run it in a shell, not at the prompt',
      );
    becomeInitIfFirst();
    const supervision = new Supervision<V>(invocation);
    const restoreSignals = takeSignals((signal) => supervision.#pass(signal));
    try {
      return await work(supervision);
    } finally {
      restoreSignals();
    }
  }

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  /** Resolves with the program's last status, when none of its processes is left. */
  async run(service: Service<V>): Promise<ExitCode> {
    this.#service = service;
    const finished = new Promise<void>((resolve) => (this.#finish = resolve));
    // A program in its own session does not get Ctrl+Z.
    const suspend = (): void => void this.#suspend(service);
    if (HAS_TERMINAL && service.key !== undefined) process.on('SIGTSTP', suspend);
    this.handle({ type: 'tick' });
    await finished;
    this.#service = null;
    clearTimeout(this.#timer);
    process.off('SIGTSTP', suspend);

    const { status, signal } = this.#lastExit;
    const cause = signal ? this.#causes.get(signal) : undefined;
    if (cause !== 'SIGINT' && cause !== 'SIGTERM') return status as ExitCode;
    dieOfSignalAtExit(cause);
    return exitCodeForSignal(cause) as ExitCode;
  }

  /** Sends SIGTERM to all processes of a job. Without a `cause` from outside, SIGKILL follows after the grace. */
  terminateJob(cause: Signal | null): void {
    this.handle({ type: 'stop', isUrgent: cause === null });
    if (this.#causes.has('SIGTERM')) return;
    this.#causes.set('SIGTERM', cause ?? 'SIGKILL');
    // Ctrl+C has reached each process of a job that shares our terminal.
    if (cause === 'SIGINT' && this.#program?.hasOwnSession === false) {
      this.#causes.set(cause, cause);
      this.#program.terminateRest();
    } else this.#program?.terminateAll();
  }

  /** Undoes each suspension of the job's processes. */
  keepRunning(): void {
    this.#program?.keepRunning();
  }

  handle(event: MemberEvent<V>): void {
    const service = this.#service;
    if (service === null) return;
    for (const action of service.machine.handle(event, performance.now())) {
      service.onAction?.(action);
      if (action.type === 'start') void this.#start(service, action.version);
      else if (action.type === 'check') void this.#check(service);
      else if (action.type === 'announce') service.key?.announce();
      else if (action.type === 'withdraw') this.#withdrawal = this.#withdraw(service);
      else if (action.type === 'terminate') this.#program?.terminate();
      else if (action.type === 'kill') this.#kill(service);
      else if (action.type === 'finish') this.#finish();
    }
    clearTimeout(this.#timer);
    const waitMs = Math.ceil(service.machine.deadline - performance.now());
    if (waitMs === Infinity) return;
    const delayMs = Math.min(Math.max(0, waitMs), TIMER_MS_MAX);
    this.#timer = setTimeout(() => this.handle({ type: 'tick' }), delayMs);
  }

  async #start(service: Service<V>, version: V): Promise<void> {
    const { words, key, onRestOfJob } = service;
    const isJob = onRestOfJob !== undefined;
    // A session identifies the processes of a job. With a key, even Ctrl+C must go through this process.
    const wantsOwnSession = isJob ? !isatty(0) : !HAS_TERMINAL || key !== undefined;
    const program = new Program(words, service.environmentOf(version), wantsOwnSession);
    this.#program = program;
    this.#causes.clear();
    this.#exited = new AbortController();
    let rest: readonly number[] = [];
    const onRest = (pids: readonly number[]): void => {
      if (rest.length === 0) onRestOfJob?.(pids);
      rest = pids;
    };
    // Only a job pays for following its processes all the time.
    const jobGone = isJob ? program.untilGone(onRest) : null;

    const { status, signal, error } = (this.#lastExit = await program.exited);
    this.#exited.abort();
    if (error !== undefined)
      service.onFailedStart(describeFailedStart(words[0], error), error, version);
    // The settings are not to blame if the program dies of a signal that somebody has sent us.
    if (signal && this.#causes.has(signal)) this.handle({ type: 'stop' });
    this.handle({ type: 'exited', status });
    await this.#withdrawal;
    if (!isJob) program.terminateRest();
    await (jobGone ?? program.untilGone());
    // The program has succeeded, but the processes that it left behind did not finish their work.
    if (status === 0 && rest.length > 0 && this.#causes.size > 0)
      this.#lastExit = { status: exitCodeForSignal('SIGTERM'), signal: 'SIGTERM' };
    this.handle({ type: 'gone' });
  }

  async #check({ check: url, key }: Service<V>): Promise<void> {
    const exited = this.#exited.signal;
    const problem = await runCheck((signal) => requireHealthy(url as URL, signal), exited);
    if (exited.aborted) return;
    this.handle({ type: 'checked', problem });
    if (problem !== null && key?.isWanted === false && !this.#isEnding)
      key.report(`not announced: the check fails: ${problem}`);
  }

  async #withdraw({ key }: Service<V>): Promise<void> {
    await Promise.all([this.#withdrawal, key?.withdraw()]);
    this.handle({ type: 'withdrawn' });
  }

  /** Whether the current program has been asked to end. */
  get #isEnding(): boolean {
    const isStopping = STOP_SIGNALS.some((signal) => this.#causes.has(signal));
    return isStopping || this.#service?.machine.isRestarting === true;
  }

  #kill({ words, graceMs }: Service<V>): void {
    const text = `processes of ${words[0]} still run ${graceMs / 1_000} s after SIGTERM, so they are killed`;
    this.#invocation.print.note(`relevo: ${text}`);
    this.#program?.kill();
  }

  /** Nobody renews the key of a suspended process. So the key goes, and the program waits for `fg` too. */
  async #suspend({ key }: Service<V>): Promise<void> {
    const wasWanted = key?.isWanted === true;
    this.#causes.delete('SIGCONT');
    await key?.withdraw();
    // Below another program, the shell is back at once, and `fg` may have come already.
    if (!this.#causes.has('SIGCONT')) {
      this.#program?.signalAll('SIGSTOP');
      process.kill(process.pid, 'SIGSTOP');
      this.#program?.signalAll('SIGCONT');
    }
    if (wasWanted && !this.#exited.signal.aborted && !this.#isEnding) key.announce();
  }

  #pass(signal: Signal): void {
    const isHangup = signal === 'SIGHUP' && hasHungUp();
    // This is `nohup`. Node forgets that it should ignore the signal.
    if (isHangup && !HAS_TERMINAL) return;
    const isStop = isHangup || STOP_SIGNALS.includes(signal);
    if (this.#service === null) {
      if (this.#program !== undefined) return;
      if (signal === 'SIGINT' || signal === 'SIGTERM') dieOfSignalAtExit(signal);
      if (isStop) exitProcess(exitCodeForSignal(signal));
      return;
    }

    const isDuplicate =
      this.#pending.has(signal) || (signal === 'SIGTERM' && this.#service.machine.isRestarting);
    this.#causes.set(signal, signal);
    if (isStop) this.handle({ type: 'stop' });
    if (isDuplicate) return;
    this.#pending.add(signal);
    void this.#program
      ?.pass(signal, isStop ? this.#withdrawal : undefined)
      .then(() => this.#pending.delete(signal));
  }
}
