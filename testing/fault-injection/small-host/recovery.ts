/** After the overloads, all addresses must get prompt answers again. */
import { HonestClient } from '../../attacker/checks/honest-client.js';
import { awaitRecovery } from '../../attacker/checks/recovery.js';
import { violationOf } from '../../attacker/checks/violation.js';
import { isNoSpace } from '../clients/etcd-store.js';
import { BALLAST } from '../systems/system.js';
import { POLITE_ADDRESS } from '../systems/users.js';
import type { Activity } from './activity.js';
import { ATTACKER_ADDRESS, BULK_ADDRESS, SLOW_ADDRESS, STEP_MS_MAX, type Scene } from './scene.js';

const ADDRESSES = [POLITE_ADDRESS, BULK_ADDRESS, SLOW_ADDRESS, ATTACKER_ADDRESS];
const KEY = Buffer.from(`${BALLAST}recovery`);

/** Returns a text for the report. */
export async function checkRecovery({ scene, world }: Activity): Promise<string> {
  const began = performance.now();
  const use = (address: string) => writeAndRead(scene, address);
  const violation = await violationOf(awaitRecovery(ADDRESSES, use));
  if (violation !== null) world.problems.push(`${violation.check}: ${violation.message}`);
  return `after ${Math.round(performance.now() - began)} ms`;
}

async function writeAndRead(scene: Scene, address: string): Promise<void> {
  const origin = scene.originOf('bulk', address);
  const client = new HonestClient(scene.schema, scene.proxyPort, origin, STEP_MS_MAX);
  try {
    // The history may still fill the quota. Then a refusal is the right answer.
    await client.call('KV/Put', { key: KEY }).catch((error: unknown) => {
      if (!isNoSpace(error)) throw error;
    });
    await client.call('KV/Range', { key: KEY });
  } finally {
    client.close();
  }
}
