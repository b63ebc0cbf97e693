/** One call deletes very many keys. */
import { setTimeout as pause } from 'node:timers/promises';
import { procedure, type Fault } from '../faults/fault.js';

const VALUE = 'v'.repeat(100);
const PUTS_AT_ONCE = 100;
const FILLING_CALLERS = 32;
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

  async prepare({ cluster }, { keys }) {
    const client = await cluster.connect();
    let next = 0;
    const fill = async (): Promise<void> => {
      while (next < keys) {
        const success = Array.from({ length: Math.min(PUTS_AT_ONCE, keys - next) }, () => {
          return { kind: 'put', key: `many/${next++}`, value: VALUE } as const;
        });
        await client.txn({ success });
      }
    };
    await Promise.all(Array.from({ length: FILLING_CALLERS }, fill));
    await client.close();
  },
};
