/**
 * The workers and their watchdog. A worker that does not begin its next input in time hangs. A worker that runs out of
 * heap got too costly an input. Both count as failures of that input, and the worker is replaced.
 */
import { Worker } from 'node:worker_threads';
import { WorkerHeartbeat } from './worker-heartbeat.js';
import type { Done, Failure, Task } from './worker.js';

export interface WorkerPoolOptions {
  readonly workers: number;
  /** The longest that one input may take. */
  readonly hangMs: number;
  readonly tasks: Iterator<Task, undefined>;
  readonly done: (done: Done) => void;
  readonly failed: (failure: Failure) => void;
}

/** The limit of a worker's heap, in MiB. */
const HEAP_MIB_MAX = 400;
const LOOK_EVERY_MS = 250;

export class WorkerPool {
  readonly #options: WorkerPoolOptions;
  #peakBytes = 0;

  constructor(options: WorkerPoolOptions) {
    this.#options = options;
  }

  /** The peak memory of one worker: heap and buffers, in bytes. */
  get peakBytes(): number {
    return this.#peakBytes;
  }

  /** Runs until no tasks are left. */
  async run(): Promise<void> {
    const { workers } = this.#options;
    await Promise.all(Array.from({ length: workers }, () => this.#keepOneAtWork()));
  }

  async #keepOneAtWork(): Promise<void> {
    while ((await this.#life()) === 'ended early');
  }

  /** Runs one worker until no tasks are left, or until it dies. */
  #life(): Promise<'no tasks' | 'ended early'> {
    const { tasks, done, failed, hangMs } = this.#options;
    const heartbeat = new WorkerHeartbeat();
    const worker = new Worker(new URL('./worker.js', import.meta.url), {
      workerData: heartbeat.memory,
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX },
    });
    return new Promise((resolve) => {
      const watchdog = new Watchdog(heartbeat, hangMs, () => {
        end('ended early', `it did not end within ${hangMs} ms`);
      });
      const end = (how: 'no tasks' | 'ended early', reason: string | null): void => {
        watchdog.stop();
        worker.removeAllListeners();
        worker.on('error', () => undefined);
        if (reason !== null) failed({ target: heartbeat.target, seed: heartbeat.seed, reason });
        this.#peakBytes = Math.max(this.#peakBytes, heartbeat.peakBytes);
        void worker.terminate().then(() => {
          resolve(how);
        });
      };
      const next = (): void => {
        const { value } = tasks.next();
        if (value === undefined) end('no tasks', null);
        else worker.postMessage(value);
      };
      worker.on('message', (result: Done) => {
        done(result);
        next();
      });
      worker.on('error', (error: unknown) => {
        end(
          'ended early',
          `the worker died: ${error instanceof Error ? error.message : String(error)}`,
        );
      });
      next();
    });
  }
}

/** Calls `hangs` once if the heartbeat stops for too long. Pauses of the whole machine do not count. */
class Watchdog {
  readonly #timer: NodeJS.Timeout;

  constructor(heartbeat: WorkerHeartbeat, hangMs: number, hangs: () => void) {
    let [beats, stillMs, looked] = [-1, 0, performance.now()];
    this.#timer = setInterval(() => {
      const now = performance.now();
      const passed = Math.min(now - looked, 2 * LOOK_EVERY_MS);
      looked = now;
      stillMs = heartbeat.beats === beats && beats > 0 ? stillMs + passed : 0;
      beats = heartbeat.beats;
      if (stillMs < hangMs) return;
      this.stop();
      hangs();
    }, LOOK_EVERY_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
