/**
 * Puts without end against a small heap: they are refused at the quota, no process ends, every node restarts,
 * and deletes make room.
 */
import { RelevoError, type Relevo } from '#library/index.js';
import { until } from '#tools/cluster/index.js';
import { procedure } from '../faults/fault.js';

const CALLERS = 100;
/** How long clients go on after the first refusal. */
const BEYOND_MS = 5_000;
const ROOM_MS_MAX = 30_000;
/** Each node reads gigabytes, all at the same time on one machine. */
const RESTART_MS_MAX = 300_000;

export const fillQuota = procedure(async ({ system, row, problems }) => {
  const value = 'v'.repeat(row.value);
  const client = await system.cluster.connect();
  const { written, refused } = await fill(client, value, problems);
  await Promise.all(system.nodes.map((node) => node.kill()));
  const began = performance.now();
  await Promise.all(system.nodes.map((node) => node.start()));
  await system.cluster.waitUntilReady(RESTART_MS_MAX);
  const restartMs = Math.round(performance.now() - began);
  const { count } = await client.range({ prefix: 'fill/' }, { countOnly: true });
  if (count !== written) problems.push(`${count} of ${written} keys exist after the restart`);
  await client.delete({ prefix: 'fill/0' });
  const hasRoom = (): Promise<boolean> =>
    client.put('room', value).then(
      () => true,
      () => false,
    );
  await until('there is room after half of the keys were deleted', hasRoom, ROOM_MS_MAX);
  await client.close();
  return `${written} writes of ${row.value} bytes, then ${refused} refused; all nodes restarted in ${restartMs} ms`;
});

/** Ends only after a refusal. Adds other errors to `failures`. */
async function fill(client: Relevo, value: string, failures: string[]) {
  let [written, refused, next, end] = [0, 0, 0, Infinity];
  const call = async (): Promise<void> => {
    while (performance.now() < end && failures.length === 0) {
      next += 1;
      try {
        // Half of the keys begin with 0, and half with 1.
        await client.put(`fill/${next % 2}/${next}`, value);
        written += 1;
      } catch (error) {
        if (!(error instanceof RelevoError)) throw error;
        if (error.code !== 'no-space') failures.push(error.message);
        refused += 1;
        if (end === Infinity) end = performance.now() + BEYOND_MS;
      }
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  return { written, refused };
}
