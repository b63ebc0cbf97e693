/**
 * Tells whether a signal has reached the program by itself. Ctrl+C, `kill %1` and systemd signal all our processes, but
 * `kill PID` and Docker signal only this one, and Node does not say who has sent a signal. So a small shell stands
 * beside the program, and reports the signals that it gets. If this process dies, that shell also kills the program.
 *
 * The cost is that a signal which must be passed on arrives 50 ms later.
 */
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { constants } from 'node:os';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { CAUGHT_SIGNALS } from './signals.js';

/** Its arguments are the pid to kill, and the signals. A line replaces the pids. `read` also fails at a signal. */
const SCRIPT = `pids=$1; shift
for signal; do trap "echo $signal; interrupted=1" $signal; done
while interrupted=; do
  if read -r line; then pids=\${line:-$pids}; echo synced; elif [ -z "$interrupted" ]; then break; fi
done
kill -s KILL -- $pids`;
/** A sender may signal the processes one after the other. */
const SETTLE_MS = 50;
/** The shell may have been stopped. */
const ANSWER_TIMEOUT_MS = 1_000;

export class Witness {
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #ended = new AbortController();
  /** When each signal was last reported, by its number. */
  readonly #reportedAt = new Map<number, number>();
  readonly #waitingForSync: AbortController[] = [];

  /** The shell shares our process group exactly if the program does. */
  constructor(programPid: number, hasOwnSession: boolean) {
    // For `kill`, a negative pid means the whole process group.
    const target = hasOwnSession ? -programPid : programPid;
    const numbers = CAUGHT_SIGNALS.map((name) => constants.signals[name]);
    this.#shell = spawn('/bin/sh', ['-c', SCRIPT, 'sh', ...[target, ...numbers].map(String)], {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: hasOwnSession,
      env: {},
    });
    // A host without a shell has no witness.
    for (const event of ['error', 'exit']) this.#shell.on(event, () => this.#ended.abort());
    this.#shell.stdin.on('error', () => undefined);
    createInterface({ input: this.#shell.stdout }).on('line', (line) => {
      if (line === 'synced') this.#waitingForSync.shift()?.abort();
      else this.#reportedAt.set(Number(line), performance.now());
    });
  }

  /** Whether the shell has also got the signal that we have got just now. Null if there is no shell. */
  async hasSeen(signal: NodeJS.Signals): Promise<boolean | null> {
    const since = performance.now() - SETTLE_MS;
    await sleepUnlessAborted(SETTLE_MS, this.#ended.signal);
    await this.sync();
    if (this.#ended.signal.aborted) return null;
    return (this.#reportedAt.get(constants.signals[signal]) ?? -Infinity) >= since;
  }

  /**
   * Resolves when the shell has reported all signals so far. This process has then handled its own too. `targets`
   * replace the processes that it kills.
   */
  sync(targets: readonly number[] = []): Promise<void> {
    const synced = new AbortController();
    this.#waitingForSync.push(synced);
    this.#shell.stdin.write(`${targets.join(' ')}\n`);
    return sleepUnlessAborted(ANSWER_TIMEOUT_MS, synced.signal, this.#ended.signal);
  }

  /** Ends the shell, which then kills nothing. */
  async dismiss(): Promise<void> {
    if (this.#shell.pid !== undefined) this.#shell.kill('SIGKILL');
    await sleepUnlessAborted(ANSWER_TIMEOUT_MS, this.#ended.signal);
  }
}
