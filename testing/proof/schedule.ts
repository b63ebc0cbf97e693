/** Decides which stages run at the same time. */
import type { Lane, Stage } from './stage.js';

/** Calls `run` once for each stage. Within a lane, the stages start in the given order. */
export async function schedule(
  stages: readonly Stage[],
  run: (stage: Stage) => Promise<void>,
): Promise<void> {
  const runLane = async (lane: Lane, atOnce: number): Promise<void> => {
    const waiting = stages.filter((stage) => stage.lane === lane);
    const work = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) await run(next);
    };
    await Promise.all(Array.from({ length: atOnce }, work));
  };
  await runLane('first', 1);
  await Promise.all([runLane('idle', 2), runLane('alone', 1).then(() => runLane('paired', 2))]);
}
