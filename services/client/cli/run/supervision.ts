/** Carries out what `run/supervisor.ts` decides, with real processes, timers and signals. */
import process from 'node:process';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { Supervisor, type SupervisorAction, type SupervisorEvent } from '../../run/supervisor.js';
import { UsageError, type ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { exitCodeForSignal } from '../lock/process-tree.js';
import { becomeInitIfFirst } from './init.js';
import { Program } from './program.js';
import { HAS_TERMINAL, hasHungUp, STOP_SIGNALS, takeSignals } from './signals.js';

/** What a command adds to the supervision of its program. */
export interface Service<Settings> {
  readonly words: readonly string[];
  readonly graceMs: number;
  readonly first: Settings;
  environmentOf(settings: Settings): NodeJS.ProcessEnv;
  areEqual(a: Settings, b: Settings): boolean;
  onAction?(action: SupervisorAction<Settings>): void;
  /** Returns more to say about a failed start. */
  explain?(error: Error, settings: Settings): string;
  onStarted?(): void;
  /** It is called when the program has ended, and before the program gets a signal to stop. */
  beforeStop?(): Promise<void>;
}

export class Supervision<Settings> {
  readonly #invocation: Invocation;
  #running: {
    readonly service: Service<Settings>;
    readonly supervisor: Supervisor<Settings>;
  } | null = null;
  #program: Program | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The signals that the current program has got from outside. */
  readonly #received = new Set<NodeJS.Signals>();
  /** As in the kernel, a signal that is still on its way is not sent twice. */
  readonly #pending = new Set<NodeJS.Signals>();
  #finish: (status: number) => void = () => undefined;

  /** Gives `work` all signals of this process, also while it prepares the start. */
  static async around<Settings>(
    invocation: Invocation,
    work: (supervision: Supervision<Settings>) => Promise<ExitCode>,
  ): Promise<ExitCode> {
    if (invocation.cli.onLogin !== undefined)
      throw new UsageError(
        'this command starts a program, so run it in a shell, not at the prompt',
      );
    becomeInitIfFirst();
    const supervision = new Supervision<Settings>(invocation);
    const restoreSignals = takeSignals((signal) => supervision.#onSignal(signal));
    try {
      return await work(supervision);
    } finally {
      restoreSignals();
    }
  }

  private constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  /** Resolves with the program's last status, when none of its processes is left. */
  run(service: Service<Settings>): Promise<ExitCode> {
    const { first, graceMs } = service;
    const areEqual = service.areEqual.bind(service);
    const options = { graceMs, areEqual, random: Math.random };
    this.#running = { service, supervisor: new Supervisor(first, options, performance.now()) };
    void this.#start(service, first);
    this.#handle({ type: 'tick' });
    return new Promise((resolve) => (this.#finish = (status) => resolve(status as ExitCode)));
  }

  offer(settings: Settings): void {
    this.#handle({ type: 'settings', settings });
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
      else if (action.type === 'finish') this.#finish(action.status);
    }
    clearTimeout(this.#timer);
    const waitMs = Math.ceil(supervisor.deadline - performance.now());
    if (waitMs === Infinity) return;
    const delayMs = Math.min(Math.max(0, waitMs), TIMER_MS_MAX);
    this.#timer = setTimeout(() => this.#handle({ type: 'tick' }), delayMs);
  }

  async #start(service: Service<Settings>, settings: Settings): Promise<void> {
    // With `beforeStop`, even Ctrl+C must go through this process.
    const wantsOwnSession = !HAS_TERMINAL || service.beforeStop !== undefined;
    const program = new Program(service.words, service.environmentOf(settings), wantsOwnSession);
    this.#program = program;
    this.#received.clear();
    if (program.isRunning) service.onStarted?.();

    const { status, signal, error } = await program.exited;
    if (error !== undefined) {
      const reason = error.message + (service.explain?.(error, settings) ?? '');
      this.#invocation.print.note(`relevo: ${service.words[0]} did not start: ${reason}`);
    }
    // The settings are not to blame if the program dies of a signal that somebody has sent us.
    if (signal && this.#received.has(signal)) this.#handle({ type: 'stop' });
    this.#handle({ type: 'exited', status });
    await service.beforeStop?.();
    await program.endRest();
    this.#handle({ type: 'gone' });
  }

  #kill({ words, graceMs }: Service<Settings>): void {
    const text = `processes of ${words[0]} still run ${graceMs / 1_000} s after SIGTERM, so they are killed`;
    this.#invocation.print.note(`relevo: ${text}`);
    this.#program?.kill();
  }

  #onSignal(signal: NodeJS.Signals): void {
    const isHangup = signal === 'SIGHUP' && hasHungUp();
    // This is `nohup`. Node forgets that it should ignore the signal.
    if (isHangup && !HAS_TERMINAL) return;
    const isStop = isHangup || STOP_SIGNALS.includes(signal);
    if (this.#running === null) {
      if (isStop) process.exit(exitCodeForSignal(signal));
      return;
    }

    const { service, supervisor } = this.#running;
    const isDuplicate =
      this.#pending.has(signal) || (signal === 'SIGTERM' && supervisor.isRestarting);
    this.#received.add(signal);
    if (isStop) this.#handle({ type: 'stop' });
    if (isDuplicate) return;
    this.#pending.add(signal);
    void this.#program
      ?.pass(signal, isStop ? service.beforeStop?.() : undefined)
      .then(() => this.#pending.delete(signal));
  }
}
