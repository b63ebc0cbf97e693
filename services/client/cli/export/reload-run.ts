/**
 * One run of the command of `export --watch`. No shell reads its words, and it gets no value.
 *
 * A run that hangs is ended together with its descendants, but not with a daemon that it has started. A daemon is a
 * process that has left its parent or its session, or that `nohup` has started.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { poll } from '#runtime/timers/poll.js';
import { endTreeOnWindows, ProcessTree, sendSignal } from '../lock/process-tree.js';

const POLL_MS = 100;

export class ReloadRun {
  /** Resolves with the failure, such as "has ended with 1", or with null. After `end`, it waits for the descendants. */
  readonly ended: Promise<string | null>;
  readonly #tree = new ProcessTree();
  #child: ChildProcess | undefined;
  /** The command's session. It is known from the first `end` on. */
  #session: number | undefined;
  #lastSignal: NodeJS.Signals | null = null;

  /** `signal` sends SIGTERM to the command alone. */
  constructor([program = '', ...args]: readonly string[], signal: AbortSignal) {
    this.ended = this.#run(program, args, signal).catch(
      (error: unknown) => `did not start: ${(error as Error).message}`,
    );
  }

  end(signal: 'SIGTERM' | 'SIGKILL'): void {
    const child = this.#child;
    if (child?.pid === undefined) return;
    this.#lastSignal = signal;
    if (process.platform === 'win32') {
      endTreeOnWindows(child.pid);
      return;
    }
    const descendants = this.#findProcesses().filter((pid) => pid !== child.pid);
    child.kill(signal);
    sendSignal(descendants, signal);
  }

  async #run(
    program: string,
    args: readonly string[],
    signal: AbortSignal,
  ): Promise<string | null> {
    const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'], signal });
    this.#child = child;
    this.#tree.onStarted(child.pid);
    const failure = await new Promise<string | null>((resolve, reject) => {
      // A signal that cannot be sent is an error too, but the command then still runs.
      child.on('error', (error) => child.pid === undefined && reject(error));
      child.on('exit', (code, cause) =>
        resolve(code === 0 ? null : `has ended with ${code ?? cause}`),
      );
    });
    this.#tree.onExited();
    const isOver = (): boolean =>
      this.#lastSignal !== 'SIGTERM' || signal.aborted || this.#findProcesses().length === 0;
    await poll(Infinity, () => isOver() || null, POLL_MS);
    return failure;
  }

  /** The tree does not find a process that has left its parent, because the command gets no marker. */
  #findProcesses(): number[] {
    const rows = this.#tree.scan();
    const command = rows.find(({ pid }) => pid === this.#child?.pid);
    this.#session ??= command?.group;
    const daemons = new Set(
      rows.filter(
        (row) => row !== command && (row.group !== this.#session || ignoresHangup(row.pid)),
      ),
    );
    // This loop also visits the processes that it adds.
    for (const { pid } of daemons) {
      for (const row of rows) if (row.parent === pid) daemons.add(row);
    }
    return rows.filter((row) => !daemons.has(row)).map(({ pid }) => pid);
  }
}

/** SIGHUP is the lowest bit of `SigIgn`. It is always false outside Linux. Source: proc_pid_status(5). */
function ignoresHangup(pid: number): boolean {
  try {
    return /^SigIgn:\s*\w*[13579bdf]$/m.test(readFileSync(`/proc/${pid}/status`, 'latin1'));
  } catch {
    return false;
  }
}
