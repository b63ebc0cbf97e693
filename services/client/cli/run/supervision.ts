/**
 * The supervisor of `relevo run`, `register` and `lock`. It carries out what `run/supervisor.ts` decides, with real
 * processes, timers and signals.
 */
import process from 'node:process';
import { isatty } from 'node:tty';
import { dieOfSignalAtExit, exitCodeForSignal, exitProcess } from '#runtime/lifecycle/signals.js';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { Supervisor, type SupervisorAction, type SupervisorEvent } from '../../run/supervisor.js';
import { UsageError, type ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { becomeInitIfFirst } from './init.js';
import { describeFailedStart, Program, type Exit } from './program.js';
import { HAS_TERMINAL, hasHungUp, STOP_SIGNALS, takeSignals } from './signals.js';

type Signal = NodeJS.Signals;

/** What a command adds to the supervision of its program. */
export interface Service<Settings> {
  readonly words: readonly string[];
  readonly graceMs: number;
  readonly first: Settings;
  /** A job is the program with all its processes, so those that it leaves behind may finish their work. */
  readonly isJob?: true;
  environmentOf(settings: Settings): NodeJS.ProcessEnv;
  areEqual(a: Settings, b: Settings): boolean;
  onAction?(action: SupervisorAction<Settings>): void;
  /** Gets the processes that a job has left behind. */
  onRest?(pids: readonly number[]): void;
  onFailedStart?(text: string, error: Error, settings: Settings): void;
  /** The key that announces the program. */
  readonly key?: { announce(): void; withdraw(): Promise<void> };
}

export class Supervision<Settings> {
  readonly #invocation: Invocation;
  #running: {
    readonly service: Service<Settings>;
    readonly supervisor: Supervisor<Settings>;
  } | null = null;
  #program: Program | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The signals that the current program has got because of us, each with the one that we have got. */
  readonly #causes = new Map<Signal, Signal>();
  /** As in the kernel, a signal that is still on its way is not sent twice. */
  readonly #pending = new Set<Signal>();
  #lastExit: Exit = { status: 0 };
  #finish: () => void = () => undefined;

  /** Passes all our signals on to the program. While `work` prepares the start, a stop ends this process. */
  static async passingSignals<Settings>(
    invocation: Invocation,
    work: (supervision: Supervision<Settings>) => Promise<ExitCode>,
  ): Promise<ExitCode> {
    if (invocation.cli.onLogin !== undefined)
      throw new UsageError(
        'this command starts a program, so run it in a shell, not at the prompt',
      );
    becomeInitIfFirst();
    const supervision = new Supervision<Settings>(invocation);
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
  async run(service: Service<Settings>): Promise<ExitCode> {
    const { first, graceMs, isJob = false } = service;
    const areEqual = service.areEqual.bind(service);
    const options = { graceMs, isJob, areEqual, random: Math.random };
    this.#running = { service, supervisor: new Supervisor(first, options, performance.now()) };
    const finished = new Promise<void>((resolve) => (this.#finish = resolve));
    // A program in its own session does not get Ctrl+Z.
    const suspend = (): void => void this.#suspend(service);
    if (HAS_TERMINAL && service.key !== undefined) process.on('SIGTSTP', suspend);
    void this.#start(service, first);
    this.#handle({ type: 'tick' });
    await finished;
    process.off('SIGTSTP', suspend);

    const { status, signal } = this.#lastExit;
    const cause = signal ? this.#causes.get(signal) : undefined;
    if (cause !== 'SIGINT' && cause !== 'SIGTERM') return status as ExitCode;
    dieOfSignalAtExit(cause);
    return exitCodeForSignal(cause) as ExitCode;
  }

  offer(settings: Settings): void {
    this.#handle({ type: 'settings', settings });
  }

  /** Sends SIGTERM to all processes of a job. Without a `cause` from outside, SIGKILL follows after the grace. */
  terminateJob(cause: Signal | null): void {
    this.#handle({ type: 'stop', isUrgent: cause === null });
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

  #handle(event: SupervisorEvent<Settings>): void {
    if (this.#running === null) return;
    const { service, supervisor } = this.#running;
    for (const action of supervisor.handle(event, performance.now())) {
      service.onAction?.(action);
      if (action.type === 'start' || action.type === 'fall-back')
        void this.#start(service, action.settings);
      else if (action.type === 'terminate') this.#program?.terminate();
      else if (action.type === 'kill') this.#kill(service);
      else if (action.type === 'finish') this.#finish();
    }
    clearTimeout(this.#timer);
    const waitMs = Math.ceil(supervisor.deadline - performance.now());
    if (waitMs === Infinity) return;
    const delayMs = Math.min(Math.max(0, waitMs), TIMER_MS_MAX);
    this.#timer = setTimeout(() => this.#handle({ type: 'tick' }), delayMs);
  }

  async #start(service: Service<Settings>, settings: Settings): Promise<void> {
    const { words, isJob, key } = service;
    // A session identifies the processes of a job. With a key, even Ctrl+C must go through this process.
    const wantsOwnSession = isJob ? !isatty(0) : !HAS_TERMINAL || key !== undefined;
    const program = new Program(words, service.environmentOf(settings), wantsOwnSession);
    this.#program = program;
    this.#causes.clear();
    if (program.isRunning) key?.announce();
    let rest: readonly number[] = [];
    const onRest = (pids: readonly number[]): void => {
      if (rest.length === 0) service.onRest?.(pids);
      rest = pids;
    };
    // Only a job pays for following its processes all the time.
    const jobGone = isJob && program.untilGone(onRest);

    const { status, signal, error } = (this.#lastExit = await program.exited);
    if (error !== undefined)
      service.onFailedStart?.(describeFailedStart(words[0], error), error, settings);
    // The settings are not to blame if the program dies of a signal that somebody has sent us.
    if (signal && this.#causes.has(signal)) this.#handle({ type: 'stop' });
    this.#handle({ type: 'exited', status });
    await key?.withdraw();
    if (!isJob) program.terminateRest();
    await (jobGone ?? program.untilGone());
    // The program has succeeded, but the processes that it left behind did not finish their work.
    if (status === 0 && rest.length > 0 && this.#causes.size > 0)
      this.#lastExit = { status: exitCodeForSignal('SIGTERM'), signal: 'SIGTERM' };
    this.#handle({ type: 'gone' });
  }

  #kill({ words, graceMs }: Service<Settings>): void {
    const text = `processes of ${words[0]} still run ${graceMs / 1_000} s after SIGTERM, so they are killed`;
    this.#invocation.print.note(`relevo: ${text}`);
    this.#program?.kill();
  }

  /** Nobody renews the key of a suspended process. So the key goes, and the program waits for `fg` too. */
  async #suspend({ key }: Service<Settings>): Promise<void> {
    await key?.withdraw();
    this.#program?.signalAll('SIGSTOP');
    process.kill(process.pid, 'SIGSTOP');
    this.#program?.signalAll('SIGCONT');
    if (this.#program?.isRunning === true && !STOP_SIGNALS.some((each) => this.#causes.has(each)))
      key?.announce();
  }

  #pass(signal: Signal): void {
    const isHangup = signal === 'SIGHUP' && hasHungUp();
    // This is `nohup`. Node forgets that it should ignore the signal.
    if (isHangup && !HAS_TERMINAL) return;
    const isStop = isHangup || STOP_SIGNALS.includes(signal);
    if (this.#running === null) {
      if (signal === 'SIGINT' || signal === 'SIGTERM') dieOfSignalAtExit(signal);
      if (isStop) exitProcess(exitCodeForSignal(signal));
      return;
    }

    const { service, supervisor } = this.#running;
    const isDuplicate =
      this.#pending.has(signal) || (signal === 'SIGTERM' && supervisor.isRestarting);
    this.#causes.set(signal, signal);
    if (isStop) this.#handle({ type: 'stop' });
    if (isDuplicate) return;
    this.#pending.add(signal);
    void this.#program
      ?.pass(signal, isStop ? service.key?.withdraw() : undefined)
      .then(() => this.#pending.delete(signal));
  }
}
