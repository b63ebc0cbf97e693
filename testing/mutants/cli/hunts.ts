/**
 * Runs hunts on all cores. The kept counter-examples come first. Then each worker makes the next attempt of the first
 * hunt that has one left.
 */
import { runWorkerPool } from '../../../simulator/cluster/cli/worker-pool.js';
import type { HuntRun } from './hunt-run.js';
import type { Outcome, Task } from './worker.js';

/** `limitMs`: no fresh attempt begins later. */
export async function runHunts(
  workers: number,
  hunts: readonly HuntRun[],
  limitMs: number,
  found: (hunt: HuntRun) => void,
): Promise<void> {
  const end = performance.now() + limitMs;
  const next = (): Task | null => {
    const now = performance.now();
    const ways = [(hunt: HuntRun) => hunt.nextKept(), (hunt: HuntRun) => hunt.next(now)];
    for (const way of now < end ? ways : ways.slice(0, 1)) {
      for (const hunt of hunts) {
        const task = way(hunt);
        if (task !== null) return task;
      }
    }
    return null;
  };
  const program = new URL('./worker.js', import.meta.url);
  await runWorkerPool(program, workers, next, (outcome: Outcome) => {
    const hunt = hunts[outcome.task.hunt];
    if (hunt?.take(outcome, performance.now()) === true) found(hunt);
  });
}
