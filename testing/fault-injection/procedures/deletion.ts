/** One call deletes very many keys. */
import { setTimeout as pause } from 'node:timers/promises';
import { procedure, type Fault } from '../faults/fault.js';
import { fill } from './filling.js';

/** In this time, the nodes remove the deleted keys from memory, and write a snapshot. */
const AFTER_MS = 10_000;

export const deleteMany: Fault = {
  ...procedure(async ({ system, row, problems }) => {
    const client = await system.cluster.connect();
    const began = performance.now();
    const { deleted } = await client.delete({ prefix: 'many/' });
    const tookMs = performance.now() - began;
    await client.close();
    if (deleted !== row.keys) problems.push(`${deleted} of ${row.keys} keys were deleted`);
    await pause(AFTER_MS);
    return `${deleted} keys in ${Math.round(tookMs)} ms`;
  }),

  prepare: (system, { keys }) => fill(system, 'many/', keys),
};
