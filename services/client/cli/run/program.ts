/** One start of a supervised program, with all processes that it starts. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import { exitCodeForSignal } from '#runtime/lifecycle/signals.js';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { ProcessRow } from '../lock/process-table.js';
import {
  endTreeOnWindows,
  ProcessTree,
  sendSignal,
  withoutChildren,
} from '../lock/process-tree.js';
import { HAS_TERMINAL, TERMINAL_SIGNALS } from './signals.js';
import { Witness } from './witness.js';

const POLL_MS = 500;
const ENDING_POLL_MS = 100;
/** The statuses of a shell. */
const [NOT_EXECUTABLE, NOT_FOUND] = [126, 127];
const IS_WINDOWS = process.platform === 'win32';
/** Windows starts such a file only through its shell, which would read the arguments by its own rules. */
const WINDOWS_ADVICE = '. Put cmd /c before a .cmd or .bat file, such as npm: -- cmd /c npm test';

export interface Exit {
  readonly status: number;
  readonly signal?: NodeJS.Signals | null;
  /** Why the program did not start. */
  readonly error?: Error;
}

export const describeFailedStart = (program: string | undefined, { message }: Error): string =>
  `${program} did not start: ${message}${IS_WINDOWS ? WINDOWS_ADVICE : ''}`;

export class Program {
  /** It never rejects. */
  readonly exited: Promise<Exit>;
  readonly hasOwnSession: boolean;
  readonly #tree = new ProcessTree();
  /** The program's pid while it runs. */
  #pid: number | undefined;
  #witness: Witness | undefined;
  /** What `untilGone` does to the processes that it finds. */
  #treatment: 'none' | 'resume' | 'terminate' | 'kill' = 'none';
  #pause = new AbortController();

  /** In a session of its own, the program gets no signal from the terminal, and cannot open /dev/tty. */
  constructor(words: readonly string[], variables: NodeJS.ProcessEnv, wantsOwnSession: boolean) {
    this.hasOwnSession = wantsOwnSession && !IS_WINDOWS;
    this.exited = this.#run(words, variables).catch((error: unknown) => ({
      status: errorCode(error) === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE,
      error: error as Error,
    }));
  }

  get isRunning(): boolean {
    return this.#pid !== undefined;
  }

  async #run([file = '', ...args]: readonly string[], variables: NodeJS.ProcessEnv): Promise<Exit> {
    const env = { ...variables, [this.#tree.markerVariable]: '1' };
    const child = spawn(file, args, { stdio: 'inherit', env, detached: this.hasOwnSession });
    this.#pid = child.pid;
    this.#tree.onStarted(child.pid);
    if (child.pid !== undefined) this.#witness = new Witness(child.pid, this.hasOwnSession);

    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    this.#pid = undefined;
    this.#tree.onExited();
    // After Ctrl+C, our own signal must be handled first. Otherwise the exit would look like a failure.
    await this.#witness?.sync();
    this.#pause.abort();
    return { status: code ?? exitCodeForSignal(signal), signal };
  }

  /** Passes on a signal that this process has got just now, after `ready`, unless the program has got it too. */
  async pass(signal: NodeJS.Signals, ready?: Promise<void>): Promise<void> {
    const mayBeFromTerminal = HAS_TERMINAL && TERMINAL_SIGNALS.includes(signal);
    const [hasSeen] = await Promise.all([this.#witness?.hasSeen(signal), ready]);
    if (this.#pid === undefined || (hasSeen ?? (mayBeFromTerminal && !this.hasOwnSession))) return;
    if (IS_WINDOWS) endTreeOnWindows(this.#pid);
    else sendSignal([mayBeFromTerminal && this.hasOwnSession ? -this.#pid : this.#pid], signal);
  }

  /** Only the program gets the signal, because it knows how to stop its children. */
  terminate(): void {
    // This scan finds the children by their parent, while it still runs.
    this.#scan();
    if (this.#pid === undefined) return;
    if (IS_WINDOWS) endTreeOnWindows(this.#pid);
    else sendSignal([this.#pid], 'SIGTERM');
  }

  /** Sends SIGTERM to each process at once. */
  terminateAll(): void {
    if (!IS_WINDOWS) this.#tree.sendSigtermOnce(this.#scan());
    this.terminateRest();
  }

  /** From now on, `untilGone` sends SIGTERM to each process whose parent has ended, or is this process. */
  terminateRest(): void {
    if (IS_WINDOWS) this.terminate();
    if (this.#treatment !== 'kill') this.#treatment = 'terminate';
    this.#pause.abort();
  }

  /** From now on, `untilGone` continues each stopped process. */
  keepRunning(): void {
    if (this.#treatment === 'none') this.#treatment = 'resume';
  }

  kill(): void {
    this.#treatment = 'kill';
    this.signalAll('SIGKILL');
  }

  signalAll(signal: NodeJS.Signals): void {
    const pids = this.#scan().map(({ pid }) => pid);
    sendSignal(this.#pid === undefined ? pids : [this.#pid, ...pids], signal);
  }

  /** Follows the processes until none is left. `onRest` gets those that go on untouched after the program's end. */
  async untilGone(onRest?: (pids: readonly number[]) => void): Promise<void> {
    for (let rows = this.#scan(); this.isRunning || rows.length > 0; rows = this.#scan()) {
      const pids = rows.map(({ pid }) => pid);
      const isEnding = this.#treatment === 'terminate' || this.#treatment === 'kill';
      // Ctrl+Z may have stopped them, and a stopped process cannot handle SIGTERM.
      if (this.#treatment !== 'none')
        sendSignal(pids, this.#treatment === 'kill' ? 'SIGKILL' : 'SIGCONT');
      if (isEnding) this.#tree.sendSigtermOnce(withoutChildren(rows));
      else if (!this.isRunning) onRest?.(pids);
      this.#pause = new AbortController();
      await sleepUnlessAborted(isEnding ? ENDING_POLL_MS : POLL_MS, this.#pause.signal);
    }
    await this.exited;
    await this.#witness?.dismiss();
  }

  /** Also tells the witness which processes to kill if this process dies. */
  #scan(): readonly ProcessRow[] {
    const rows = this.#tree.scan();
    const { programPid } = this.#tree;
    const group = this.hasOwnSession && programPid !== undefined ? [-programPid] : [];
    if (rows.length > 0) void this.#witness?.sync([...group, ...rows.map(({ pid }) => pid)]);
    return rows;
  }
}
