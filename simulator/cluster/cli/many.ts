/** Runs many seeds on worker threads. The last line of the output names the seeds that failed. */
import { inspect } from 'node:util';
import type { RunResult } from '../run.js';
import { RARE, SEEDS_THAT_SHOW_ALL, SEEDS_THAT_SHOW_MOST } from '../sometimes.js';
import { Tally } from '../tally.js';
import type { Options } from './options.js';
import { Progress } from './progress.js';
import { RunningSeeds } from './running-seeds.js';
import { tell } from './single.js';
import { runWorkerPool } from './worker-pool.js';
import type { Task } from './worker.js';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** One of this many seeds runs twice, to check determinism. */
const TWICE_EVERY = 50;
const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;

/** Returns the exit status. After a signal, the running seeds still finish. A second signal ends the process. */
export async function runMany(options: Options, worker: URL): Promise<number> {
  const { minutes, workers } = options;
  const batch = new Batch(options);
  let wasSignalled = false;
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      if (wasSignalled) process.exit(batch.summarize());
      wasSignalled = true;
      batch.stop(`${signal} came`);
    });
  }
  if (minutes !== null)
    setTimeout(() => batch.stop(`the ${minutes} minutes ended`), minutes * MINUTE_MS).unref();
  await runWorkerPool(
    worker,
    workers,
    () => batch.next(),
    (result: RunResult) => batch.take(result),
    (task, error) => batch.lose(task, error),
  );
  return batch.summarize();
}

class Batch {
  readonly #began = performance.now();
  readonly #tally = new Tally();
  readonly #progress = new Progress();
  readonly #running = new RunningSeeds((line) => this.#print(line));
  readonly #failed: number[] = [];
  #startedCount = 0;
  #stopReason: string | null = null;

  constructor(private readonly options: Options) {}

  /** Returns null if no further seed may start. */
  next(): Task | null {
    const { start, seeds, hours, overrides, keepGoing } = this.options;
    const isEnough =
      hours === null ? this.#startedCount >= seeds : this.#tally.simulatedMs >= hours * HOUR_MS;
    if (isEnough || this.#stopReason !== null || (this.#failed.length > 0 && !keepGoing))
      return null;
    const seed = start + this.#startedCount++;
    this.#running.add(seed);
    return { seed, overrides, twice: seed % TWICE_EVERY === 0 };
  }

  take(result: RunResult): void {
    this.#running.delete(result.seed);
    this.#tally.add(result);
    if (result.failure !== null) this.#failed.push(result.seed);
    tell(result);
    const { seeds, events, checked } = this.#tally;
    this.#progress.say(
      this.#withFailures(`${seeds} seeds, ${events} events, ${checked} operations checked`),
    );
  }

  lose({ seed }: Task, error: unknown): void {
    this.#running.delete(seed);
    this.#failed.push(seed);
    this.#print(`seed ${seed} fails: its worker ended: ${inspect(error)}`);
  }

  stop(reason: string): void {
    this.#stopReason = reason;
    this.#print(`${reason}; waiting for seeds: ${this.#running.seeds.join(' ')}`);
  }

  /** Prints the result, and returns the exit status. */
  summarize(): number {
    const { seeds: unfinished, slow } = this.#running;
    const never = this.#missedEvents();
    this.#progress.end();
    this.#printRest();
    if (never.length > 0)
      console.log(
        `the run proves too little, because these events never happened: ${never.join('; ')}`,
      );
    console.log(this.#tally.line(performance.now() - this.#began));
    if (slow.size > 0) console.log(`slow seeds: ${[...slow].join(' ')}`);
    if (unfinished.length > 0) console.log(`unfinished seeds: ${unfinished.join(' ')}`);
    if (this.#failed.length > 0) console.log(`failed seeds: ${this.#failed.join(' ')}`);
    return this.#failed.length + unfinished.length + never.length > 0 ? 1 : 0;
  }

  /** The events that this many seeds should have had. */
  #missedEvents(): readonly string[] {
    const { heavy, nodes } = this.options.overrides;
    const { seeds } = this.#tally;
    // Some events need a certain number of nodes.
    if (nodes !== undefined) return [];
    if (seeds >= SEEDS_THAT_SHOW_ALL) return this.#tally.never();
    if (heavy === true || seeds < SEEDS_THAT_SHOW_MOST) return [];
    return this.#tally.never().filter((what) => !RARE.includes(what));
  }

  /** Prints the options for the seeds that a stop has left out. */
  #printRest(): void {
    const { start, seeds, hours } = this.options;
    const first = Math.min(start + this.#startedCount, ...this.#running.seeds);
    const left = start + seeds - first;
    if (hours !== null || this.#stopReason === null || left === 0) return;
    console.log(
      `NOTE: ${this.#stopReason} before all of ${seeds} seeds; go on with --start ${first} --seeds ${left}`,
    );
  }

  #print(line: string): void {
    this.#progress.end();
    console.log(this.#withFailures(line));
  }

  /** Any line may be the last one, because the process may be killed. */
  #withFailures(line: string): string {
    return this.#failed.length === 0 ? line : `${line}; failed seeds: ${this.#failed.join(' ')}`;
  }
}
