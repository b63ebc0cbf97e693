/** `npm run simulate`: runs seeds, and prints the failures with the commands that repeat them. */
import { runDetectionTable } from './cli/detection-table.js';
import { runLife } from './cli/life.js';
import { runMany } from './cli/many.js';
import { readOptions, USAGE, type Options } from './cli/options.js';
import { runArchiveSeeds, runOverEtcdSeeds, runRolloutSeeds } from './cli/small-worlds.js';
import { runSingle } from './cli/single.js';

const WORKER = new URL('./cli/worker.js', import.meta.url);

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
  if (options.archive) return runArchiveSeeds(options);
  if (options.rollout) return runRolloutSeeds(options);
  if (options.detection !== null) return runDetectionTable(options.detection);
  if (options.life !== null) return runLife(options.life);
  return options.seed !== null || options.plan !== null
    ? runSingle(options)
    : runMany(options, WORKER);
}

process.exitCode = await main();
