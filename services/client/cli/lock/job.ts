/**
 * Runs the job of `relevo lock`: a program, and all processes that it starts. No process of the job may outlive the
 * lock. So this class tracks the job's processes in the process table, waits until all have ended, and terminates them
 * if the lock is lost.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { isatty } from 'node:tty';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { UsageError } from '../exit-code.js';
import {
  endTreeOnWindows,
  exitCodeForSignal,
  ProcessTree,
  sendSignal,
  withoutChildren,
} from './process-tree.js';

/**
 * The fatal signals that Node can catch safely. SIGINT arrives through `JobOptions.interrupted`,
 * and SIGHUP through `handleHangup`.
 */
const FATAL_SIGNALS = 'QUIT TERM USR1 USR2 ALRM VTALRM PROF XCPU IO PWR STKFLT SYS TRAP ABRT';
/** These signals are caught: a suspended process would lose the lock, and its job would later run without the lock. */
const SUSPENDING_SIGNALS = 'TSTP TTIN TTOU';
/** A shell script that reads lists of pids from this process. If this process dies, the script kills the last list. */
const WATCHDOG = 'while read -r line; do last=$line; done; kill -s KILL -- $last';
/** Windows starts such a file only through its shell, which would read the arguments by its own rules. */
const WINDOWS_ADVICE =
  '. Put cmd /c before a .cmd or .bat file, such as npm: relevo lock NAME -- cmd /c npm test';

const POLL_MS = 500;
/** How long a job may clean up after its lock is lost. The job of the next holder may already be running. */
const LOST_GRACE_MS = 1_000;

export interface JobOptions {
  /** These variables are added to the environment of the program. */
  readonly variables: Readonly<Record<string, string>>;
  /** This signal is aborted at Ctrl+C. The job then gets SIGTERM, and as much time as it needs. */
  readonly interrupted: AbortSignal;
  /** This signal is aborted when the lock is lost. The job then gets SIGTERM, and SIGKILL after `LOST_GRACE_MS`. */
  readonly lost: AbortSignal;
  /** Prints a message for the user. */
  readonly note: (text: string) => void;
}

export class Job {
  readonly #options: JobOptions;
  /**
   * True if the job runs in a separate POSIX session, which identifies its processes. A job on a terminal gets no such
   * session, because the job would lose that terminal.
   */
  readonly #hasOwnSession = !isatty(0) && process.platform !== 'win32';
  readonly #tree = new ProcessTree();
  /** The exit code of the program, or null while it runs. */
  #exitCode: number | null = null;
  #isTerminating = false;
  #wasSuspended = false;
  /** The time at which the job gets SIGKILL, or Infinity while the lock is held. */
  #killAt = Infinity;
  #sleepAbort = new AbortController();

  constructor(options: JobOptions) {
    this.#options = options;
  }

  /** Resolves with the program's exit code when the whole job has ended. A failed start rejects with a UsageError. */
  async run(program: string, args: readonly string[]): Promise<number> {
    const stopListening = this.#addSignalListeners();
    const watchdog = spawn('/bin/sh', ['-c', WATCHDOG], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    // A host without a shell has no watchdog.
    watchdog.on('error', () => undefined).stdin.on('error', () => undefined);
    try {
      const pid = await this.#start(program, args);
      const updateWatchdog = (pids: readonly number[]): void => {
        // For `kill`, a negative pid means the whole process group.
        const group = this.#tree.programPid === undefined ? [] : [-pid];
        watchdog.stdin.write(`${[...group, ...pids].join(' ')}\n`);
      };
      updateWatchdog([pid]);
      const exitCode = await this.#waitForExit(updateWatchdog);
      watchdog.kill('SIGKILL');
      return exitCode;
    } finally {
      watchdog.stdin.end();
      stopListening();
    }
  }

  async #start(program: string, args: readonly string[]): Promise<number> {
    const env = { ...process.env, ...this.#options.variables, [this.#tree.markerVariable]: '1' };
    try {
      const child = spawn(program, args, { stdio: 'inherit', env, detached: this.#hasOwnSession });
      this.#tree.onStarted(child.pid);
      child.once('exit', (code, signal: NodeJS.Signals) => {
        this.#exitCode = code ?? exitCodeForSignal(signal);
        this.#tree.onExited();
        this.#sleepAbort.abort();
      });
      await once(child, 'spawn');
      return child.pid as number;
    } catch (error) {
      const advice = process.platform === 'win32' ? WINDOWS_ADVICE : '';
      throw new UsageError(`${program} did not start: ${(error as Error).message}${advice}`);
    }
  }

  /** Listens for all signals. Returns a function that removes the listeners. */
  #addSignalListeners(): () => void {
    const { interrupted, lost, note } = this.#options;
    const onTerminate = (): void => this.#beginTermination(/* isFromTerminal */ false);
    const onInterrupt = (): void => this.#beginTermination(!this.#hasOwnSession);
    const onLockLost = (): void => {
      this.#killAt = performance.now() + LOST_GRACE_MS;
      onTerminate();
    };
    const onSuspend = (signal: string): void => {
      if (signal === 'SIGTSTP')
        note('relevo: a job that holds a lock is not suspended; Ctrl+C ends it');
      this.#wasSuspended = true;
    };
    const listeners = [
      ...FATAL_SIGNALS.split(' ').map((name) => [`SIG${name}`, onTerminate] as const),
      ...SUSPENDING_SIGNALS.split(' ').map((name) => [`SIG${name}`, onSuspend] as const),
    ];
    for (const [name, listener] of listeners) process.on(name, listener);
    interrupted.addEventListener('abort', onInterrupt);
    lost.addEventListener('abort', onLockLost);
    return () => {
      for (const [name, listener] of listeners) process.off(name, listener);
      interrupted.removeEventListener('abort', onInterrupt);
      lost.removeEventListener('abort', onLockLost);
    };
  }

  /** Sends SIGTERM to the job, except after Ctrl+C on a terminal, which has already signalled the whole job. */
  #beginTermination(isFromTerminal: boolean): void {
    if (this.#isTerminating) return;
    this.#isTerminating = true;
    // The program has succeeded, but the processes that it left behind will not finish their work.
    if (this.#exitCode === 0) this.#exitCode = exitCodeForSignal('SIGTERM');
    if (process.platform === 'win32' && this.#tree.programPid !== undefined)
      endTreeOnWindows(this.#tree.programPid);
    else if (!isFromTerminal) this.#tree.sendSigtermOnce(this.#tree.scan());
    this.#sleepAbort.abort();
  }

  async #waitForExit(updateWatchdog: (pids: readonly number[]) => void): Promise<number> {
    let hasPrintedNote = false;
    for (;;) {
      const rows = this.#tree.scan();
      const pids = rows.map(({ pid }) => pid);
      if (this.#exitCode !== null && pids.length === 0) return this.#exitCode;
      updateWatchdog(pids);
      if (performance.now() >= this.#killAt) sendSignal(pids, 'SIGKILL');
      // Ctrl+Z may have stopped the job's processes, and a stopped process cannot handle SIGTERM.
      if (this.#wasSuspended || this.#isTerminating) sendSignal(pids, 'SIGCONT');
      if (this.#isTerminating) {
        this.#tree.sendSigtermOnce(withoutChildren(rows));
      } else if (this.#exitCode !== null && !hasPrintedNote) {
        hasPrintedNote = true;
        this.#options.note(
          `relevo: the lock is held until these processes of the job end: ${pids.join(', ')}`,
        );
      }
      this.#sleepAbort = new AbortController();
      await sleepUnlessAborted(POLL_MS, this.#sleepAbort.signal);
    }
  }
}
