// Start this several times. One worker runs the job, and the next one continues when that one stops.
import { setTimeout as sleep } from 'node:timers/promises';
import { Relevo, RelevoError } from 'relevo';

const relevo = new Relevo(process.env.RELEVO_ENDPOINTS ?? '127.0.0.1:2379', { timeoutMs: 5_000 });
// close() waits for the current step, and then frees the lock. After a crash, the next worker waits for the ttl.
let closing = null;
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => (closing = relevo.close()));

while (closing === null) {
  try {
    console.log('waiting');
    await relevo.lock('job-lock', work, { ttl: 5 });
  } catch (error) {
    if (error.code === 'closed') break;
    // If the lock is lost, or the cluster can't be reached, say why, and wait for the lock again.
    if (!(error instanceof RelevoError)) throw error;
    if (error.outcome === 'refused' && error.code !== 'not-owner') throw error;
    console.log(error.message);
    await sleep(500);
  }
}

async function work(lock) {
  while (!lock.signal.aborted) {
    // A paused worker may have lost the lock without knowing it. The option then prevents its write.
    console.log(`step ${await relevo.increment('job-step', 1, { lock })}`);
    await sleep(500);
  }
}
