/**
 * Carries out what `ReloadSchedule` decides. While a reload is owed, an empty file `.NAME.reload` stands beside the
 * target. It is on disk before the target changes, so the next watcher finds it, however this one has ended.
 */
import { existsSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { ReloadSchedule, type Action } from '../../reload/schedule.js';
import { followLinks } from '../symbolic-links.js';
import { ReloadRun } from './reload-run.js';

export interface ReloadOptions {
  /** The target. */
  readonly path: string;
  readonly command: readonly string[];
  readonly reloadTimeoutMs: number;
  /** Sends SIGTERM to a running command. The reload stays owed. */
  readonly signal: AbortSignal;
  note(text: string): void;
  /** Nothing is owed any more. */
  onDone(): void;
}

export class ReloadCommand {
  readonly #options: ReloadOptions;
  readonly #schedule: ReloadSchedule;
  /** Whether the marker stands for a change that the schedule does not know yet. */
  #isMarked: boolean;
  #run: ReloadRun | null = null;
  #failure = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(options: ReloadOptions) {
    this.#options = options;
    this.#schedule = new ReloadSchedule(options.reloadTimeoutMs);
    this.#isMarked = existsSync(this.#marker);
    options.signal.addEventListener('abort', () => clearTimeout(this.#timer));
  }

  get isOwed(): boolean {
    return this.#isMarked || this.#schedule.isOwed;
  }

  /** Call it before the target changes. Throws `WriteFailed`. */
  markAsOwed(): void {
    if (!existsSync(this.#marker)) writeAtomically({ path: this.#marker, text: '' });
    this.#isMarked = true;
  }

  /** Call it when the target has its content. */
  runIfMarked(): void {
    if (!this.#isMarked) return;
    const { path, command } = this.#options;
    this.#isMarked = false;
    this.#options.note(`${path} has changed, and waits for ${command[0]}.`);
    this.#carryOut(this.#schedule.onChange(performance.now()));
  }

  /** The dot hides it from a pattern such as `conf.d/*`. */
  get #marker(): string {
    const target = followLinks(this.#options.path);
    return join(dirname(target), `.${basename(target)}.reload`);
  }

  #carryOut(actions: readonly Action[]): void {
    clearTimeout(this.#timer);
    if (this.#options.signal.aborted) return;
    for (const action of actions) this.#take(action);
    const waitMs = Math.ceil(this.#schedule.deadline - performance.now());
    if (waitMs === Infinity) return;
    const tick = (): void => this.#carryOut(this.#schedule.tick(performance.now()));
    this.#timer = setTimeout(tick, Math.min(TIMER_MS_MAX, Math.max(0, waitMs)));
  }

  #take(action: Action): void {
    const { command, reloadTimeoutMs } = this.#options;
    switch (action.type) {
      case 'start':
        this.#start();
        break;
      case 'terminate':
        this.#options.note(
          `${command[0]} still runs after ${reloadTimeoutMs / 1_000} s, and gets SIGTERM. If it needs longer, raise --reload-timeout.`,
        );
        this.#failure = 'did not finish in time';
        this.#run?.end('SIGTERM');
        break;
      case 'kill':
        this.#run?.end('SIGKILL');
        this.#run = null;
        break;
      case 'failed': {
        const when = action.retryMs === 0 ? 'now' : `in ${action.retryMs / 1_000} s`;
        this.#options.note(`${command[0]} ${this.#failure}. It runs again ${when}.`);
        break;
      }
      case 'done':
        this.#finish();
    }
  }

  #start(): void {
    const run = new ReloadRun(this.#options.command, this.#options.signal);
    [this.#run, this.#failure] = [run, ''];
    void run.ended.then((failure) => {
      if (this.#run !== run) return;
      this.#failure ||= failure ?? '';
      this.#carryOut(this.#schedule.onEnded(failure === null, performance.now()));
    });
  }

  #finish(): void {
    if (this.#isMarked) return;
    try {
      rmSync(this.#marker, { force: true });
    } catch (error) {
      this.#options.note(`The next start will run the command again: ${(error as Error).message}`);
    }
    this.#options.onDone();
  }
}
