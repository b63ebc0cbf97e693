/**
 * Decides when the command of `export --watch` runs, and when it is ended. A reload is owed from a change of the file
 * until a run that began after that change has succeeded. The command never runs twice at a time.
 *
 *   idle ─► waiting ─► running ─► idle, or waiting after a failure or a further change
 *                         └─► ending (after its timeout) ─► waiting
 *
 * Times are in ms, on a monotonic clock.
 */

const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 300_000;
/** The time from SIGTERM to SIGKILL. */
const GRACE_MS = 5_000;

export type Action =
  | { readonly type: 'start' }
  /** The run has reached its timeout, and gets SIGTERM. */
  | { readonly type: 'terminate' }
  /** The run gets SIGKILL, and is over: a process that cannot be killed must not stop all later reloads. */
  | { readonly type: 'kill' }
  | { readonly type: 'failed'; readonly retryMs: number }
  /** Nothing is owed any more. */
  | { readonly type: 'done' };

export class ReloadSchedule {
  readonly #timeoutMs: number;
  #phase: 'idle' | 'waiting' | 'running' | 'ending' = 'idle';
  #deadline = Infinity;
  /** Whether the file has changed since the last run began. */
  #hasChanged = false;
  #retryMs = RETRY_MS_MIN;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get isOwed(): boolean {
    return this.#phase !== 'idle';
  }

  /** The time of the next `tick`. */
  get deadline(): number {
    return this.#deadline;
  }

  /** New content may be the repair, so it does not wait for the pause after a failure. */
  onChange(now: number): Action[] {
    this.#hasChanged = true;
    this.#retryMs = RETRY_MS_MIN;
    return this.#phase === 'idle' || this.#phase === 'waiting' ? this.#start(now) : [];
  }

  /** A command that exits with 0 after SIGTERM has not finished its work, so that is a failure too. */
  onEnded(hasSucceeded: boolean, now: number): Action[] {
    if (!hasSucceeded || this.#phase === 'ending') return this.#fail(now);
    if (this.#hasChanged) return this.#start(now);
    [this.#phase, this.#deadline] = ['idle', Infinity];
    return [{ type: 'done' }];
  }

  tick(now: number): Action[] {
    if (now < this.#deadline) return [];
    if (this.#phase === 'waiting') return this.#start(now);
    if (this.#phase === 'ending') return [{ type: 'kill' }, ...this.#fail(now)];
    [this.#phase, this.#deadline] = ['ending', now + GRACE_MS];
    return [{ type: 'terminate' }];
  }

  #start(now: number): Action[] {
    [this.#phase, this.#deadline] = ['running', now + this.#timeoutMs];
    this.#hasChanged = false;
    return [{ type: 'start' }];
  }

  #fail(now: number): Action[] {
    if (this.#hasChanged) return [{ type: 'failed', retryMs: 0 }, ...this.#start(now)];
    const retryMs = this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS_MAX, 2 * retryMs);
    [this.#phase, this.#deadline] = ['waiting', now + retryMs];
    return [{ type: 'failed', retryMs }];
  }
}
