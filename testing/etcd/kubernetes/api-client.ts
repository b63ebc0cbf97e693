/** The client of the API servers, which is a program in Go. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

/** What the program prints several times a second, and at its end. */
export interface Report {
  readonly writes: number;
  readonly lists: number;
  readonly events: number;
  readonly kept: number;
  readonly longestMs: number;
  readonly errors: readonly string[];
}

const PROGRESS_MS_MAX = 60_000;
/** For the last requests and events. */
const END_MS_MAX = 60_000;
const POLL_MS = 20;

export class ApiClient {
  #last: Report | null = null;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(program: string, words: readonly string[]) {
    const child = spawn(program, words, {
      stdio: ['pipe', 'pipe', 'inherit'],
      // So that Ctrl+C reaches only this process. The program ends when its standard input is closed.
      detached: true,
    });
    this.#child = child;
    this.#closed = once(child, 'close');
    createInterface(child.stdout).on('line', (line) => (this.#last = JSON.parse(line) as Report));
  }

  /** Resolves after the next acknowledged write. */
  async progress(): Promise<void> {
    const end = performance.now() + PROGRESS_MS_MAX;
    const before = this.#last?.writes ?? 0;
    while ((this.#last?.writes ?? 0) <= before) {
      if (this.#child.exitCode !== null) throw new Error('the client has ended too early');
      if (performance.now() > end) {
        throw new Error(`no write was acknowledged within ${PROGRESS_MS_MAX / 1_000} s`);
      }
      await pause(POLL_MS);
    }
  }

  /** Ends the work, waits for the last comparison, and returns the report. */
  async end(): Promise<Report> {
    const timer = setTimeout(() => this.kill(), END_MS_MAX);
    this.#child.stdin?.end();
    await this.#closed;
    clearTimeout(timer);
    if (this.#child.exitCode === 0 && this.#last !== null) return this.#last;
    throw new Error(
      `the client gave no report: ${this.#child.signalCode ?? `status ${String(this.#child.exitCode)}`}`,
    );
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}
