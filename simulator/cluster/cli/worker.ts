/** A worker thread that runs seeds and returns the results. */
import { parentPort } from 'node:worker_threads';
import type { PlanOverrides } from '../plan.js';
import { replayCommand, run } from '../run.js';
import type { RunResult } from '../run.js';
import { productionWire } from '../wire.js';

export interface Task {
  readonly seed: number;
  readonly overrides: PlanOverrides;
  /** Run the seed twice. Both runs must have the same trace. */
  readonly twice: boolean;
}

function perform({ seed, overrides, twice }: Task): RunResult {
  const options = { wire: productionWire, ...overrides };
  const result = run(seed, options);
  if (!twice || result.failure !== null) return result;
  const { hash } = run(seed, options);
  if (hash === result.hash) return result;
  return {
    ...result,
    failure: {
      property: 'determinism',
      reason: `the same seed gave two traces, ${result.hash} and ${hash}`,
      replay: replayCommand(seed, overrides),
      lines: [],
      at: 0,
      calls: [],
    },
  };
}

parentPort?.on('message', (task: Task) => {
  parentPort?.postMessage(perform(task));
});
