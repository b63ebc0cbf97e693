/** One start of the program of `relevo run` or `relevo register`, with all processes that it starts. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import {
  endTreeOnWindows,
  exitCodeForSignal,
  ProcessTree,
  sendSignal,
  withoutChildren,
} from '../lock/process-tree.js';
import { HAS_TERMINAL, PASSED_SIGNALS, TERMINAL_SIGNALS } from './signals.js';
import { Witness } from './witness.js';

const POLL_MS = 100;
/** The statuses of a shell. */
const [NOT_EXECUTABLE, NOT_FOUND] = [126, 127];
const IS_WINDOWS = process.platform === 'win32';

export interface Exit {
  readonly status: number;
  readonly signal?: NodeJS.Signals | null;
  /** Why the program did not start. */
  readonly error?: Error;
}

export class Program {
  /** It never rejects. */
  readonly exited: Promise<Exit>;
  readonly #tree = new ProcessTree();
  readonly #hasOwnSession: boolean;
  /** The program's pid while it runs. */
  #pid: number | undefined;
  #witness: Witness | undefined;
  #isKilled = false;

  /** In a session of its own, the program gets no signal from the terminal, and cannot open /dev/tty. */
  constructor(words: readonly string[], variables: NodeJS.ProcessEnv, wantsOwnSession: boolean) {
    this.#hasOwnSession = wantsOwnSession && !IS_WINDOWS;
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
    const child = spawn(file, args, { stdio: 'inherit', env, detached: this.#hasOwnSession });
    this.#pid = child.pid;
    this.#tree.onStarted(child.pid);
    if (child.pid !== undefined)
      this.#witness = new Witness(child.pid, this.#hasOwnSession, PASSED_SIGNALS);

    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    this.#pid = undefined;
    this.#tree.onExited();
    // After Ctrl+C, our own signal must be handled first. Otherwise the exit would look like a failure.
    await this.#witness?.sync();
    return { status: code ?? exitCodeForSignal(signal), signal };
  }

  /** Passes on a signal that this process has got just now, after `ready`, unless the program has got it too. */
  async pass(signal: NodeJS.Signals, ready?: Promise<void>): Promise<void> {
    const mayBeFromTerminal = HAS_TERMINAL && TERMINAL_SIGNALS.includes(signal);
    const [hasSeen] = await Promise.all([this.#witness?.hasSeen(signal), ready]);
    if (this.#pid === undefined || (hasSeen ?? (mayBeFromTerminal && !this.#hasOwnSession))) return;
    if (IS_WINDOWS) endTreeOnWindows(this.#pid);
    else sendSignal([mayBeFromTerminal && this.#hasOwnSession ? -this.#pid : this.#pid], signal);
  }

  /** Only the program gets the signal, because it knows how to stop its children. */
  terminate(): void {
    // This scan finds the children by their parent, while it still runs.
    this.#tree.scan();
    if (this.#pid === undefined) return;
    if (IS_WINDOWS) endTreeOnWindows(this.#pid);
    else sendSignal([this.#pid], 'SIGTERM');
  }

  kill(): void {
    this.#isKilled = true;
    const pids = this.#tree.scan().map(({ pid }) => pid);
    sendSignal(this.#pid === undefined ? pids : [this.#pid, ...pids], 'SIGKILL');
  }

  /** After `exited`: sends SIGTERM to the processes that are left, and resolves when all have ended. */
  async endRest(): Promise<void> {
    for (let rows = this.#tree.scan(); rows.length > 0; rows = this.#tree.scan()) {
      if (this.#isKilled) this.kill();
      else this.#tree.sendSigtermOnce(withoutChildren(rows));
      await sleep(POLL_MS);
    }
    await this.#witness?.dismiss();
  }
}
