/**
 * Writes to the given address until it is ended, and prints each acknowledged key. It is a separate process, so that it
 * can be paused together with its node.
 */
import process from 'node:process';
import { Relevo } from '#library/index.js';

/** Several independent writers, so that some writes wait while others go to the disk. */
const CLIENTS = 8;
const CALLERS = 10;

async function write(client: Relevo, name: string): Promise<never> {
  for (let turn = 0; ; turn += 1) {
    const key = `written/${name}/${turn}`;
    await client.put(key, key);
    process.stdout.write(`${key}\n`);
  }
}

const callers = Array.from({ length: CLIENTS }, async (_, number) => {
  const client = await Relevo.connect(process.argv[2] ?? '');
  const names = Array.from({ length: CALLERS }, (_, caller) => `${number}/${caller}`);
  await Promise.all(names.map((name) => write(client, name)));
});
await Promise.all(callers);
