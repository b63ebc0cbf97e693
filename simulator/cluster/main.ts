/** `npm run simulate`: runs seeds, and prints the failures with the commands that repeat them. */
import { runWorkerPool } from './cli/worker-pool.js';
import { runDetectionTable } from './cli/detection-table.js';
import { runLife } from './cli/life.js';
import { readOptions, USAGE, type Options } from './cli/options.js';
import { runOverEtcdSeeds } from './cli/over-etcd.js';
import { Progress } from './cli/progress.js';
import { runSingle, tell } from './cli/single.js';
import type { Task } from './cli/worker.js';
import { SEEDS_THAT_SHOW_ALL } from './sometimes.js';
import { Tally } from './tally.js';
import type { RunResult } from './run.js';

const WORKER = new URL('./cli/worker.js', import.meta.url);
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
/** One of this many seeds runs twice, to check determinism. */
const TWICE_EVERY = 50;
const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;

function* tasks({ start, seeds, hours, nodes }: Options): Generator<Task, undefined> {
  for (let seed = start; hours !== null || seed < start + seeds; seed += 1) {
    yield { seed, nodes, twice: seed % TWICE_EVERY === 0 };
  }
  return undefined;
}

/** Returns why no further seed may start; null: continue. After the first signal, the active runs still finish. */
function ending({ minutes }: Options): () => string | null {
  const began = performance.now();
  let reason: string | null = null;
  for (const signal of SIGNALS) process.once(signal, () => (reason = `${signal} came`));
  return () => {
    const late = minutes !== null && performance.now() - began >= minutes * MINUTE_MS;
    return reason ?? (late ? `the ${String(minutes)} minutes ended` : null);
  };
}

async function runMany(options: Options): Promise<number> {
  const tally = new Tally();
  const began = performance.now();
  const failed: number[] = [];
  const workers = Math.min(options.workers, options.seeds);
  const endingNow = ending(options);
  const progress = new Progress();
  const left = tasks(options);
  const next = (): Task | null => left.next().value ?? null;
  await runWorkerPool(WORKER, workers, next, (result: RunResult) => {
    tally.add(result);
    if (result.failure !== null) {
      failed.push(result.seed);
      tell(result);
    }
    progress.say(
      `${String(tally.seeds)} seeds, ${String(tally.events)} events, ` +
        `${String(tally.checked)} operations checked, ${String(failed.length)} failed`,
    );
    const enough = options.hours !== null && tally.simulatedMs >= options.hours * HOUR_MS;
    if (endingNow() !== null || enough || (failed.length > 0 && !options.keepGoing))
      left.return(undefined);
  });
  progress.end();
  const never = tally.seeds >= SEEDS_THAT_SHOW_ALL ? tally.never() : [];
  if (failed.length > 0) console.log(`failed seeds: ${failed.join(' ')}`);
  if (options.hours === null && failed.length === 0 && tally.seeds < options.seeds) {
    const { start, seeds } = options;
    // All seeds before this one have run.
    const first = start + tally.seeds;
    console.log(
      `NOTE: ${endingNow() ?? 'it ended'} before all of ${String(seeds)} seeds; ` +
        `go on with --start ${String(first)} --seeds ${String(start + seeds - first)}`,
    );
  }
  if (never.length > 0) {
    console.log(
      `the run proves too little, because these events never happened: ${never.join('; ')}`,
    );
  }
  console.log(tally.line(performance.now() - began));
  return failed.length > 0 || never.length > 0 ? 1 : 0;
}

async function main(): Promise<number> {
  if (process.argv.includes('--help') || process.argv.includes('-h')) {
    console.log(USAGE);
    return 0;
  }
  let options: Options;
  try {
    options = readOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`);
    return 2;
  }
  if (options.overEtcd) return runOverEtcdSeeds(options);
  if (options.detection !== null) return runDetectionTable(options.detection);
  if (options.life !== null) return runLife(options.life);
  return options.seed !== null || options.plan !== null ? runSingle(options) : runMany(options);
}

process.exitCode = await main();
