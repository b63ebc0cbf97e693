// Keeps a copy of all keys below config/, and prints it after each change. It outlives failovers, outages and restores.
import { setTimeout as sleep } from 'node:timers/promises';
import { Relevo } from 'relevo';

const relevo = new Relevo(process.env.RELEVO_ENDPOINTS ?? '127.0.0.1:2379', { timeoutMs: 5_000 });

// The first read needs the cluster, which may start later than this program.
let config = null;
while (config === null) {
  try {
    config = await relevo.mirror('config/');
  } catch (error) {
    if (error.outcome !== 'not-done') throw error;
    console.error(`waiting for the cluster: ${error.message}`);
    await sleep(500);
  }
}

console.log(config);
config.on('change', () => console.log(config));
config.on('stale', () => console.error('the copy may be out of date'));
config.on('fresh', () => console.error('the copy is up to date again'));
