import type { Case } from '../case.js';
import type { Hardware } from '../hosts/hardware.js';
import { EtcdSystem } from './etcd.js';
import { RelevoSystem } from './relevo.js';
import type { System } from './system.js';

/** Resolves when the system is ready. */
export async function startSystem(row: Case, hardware: Hardware): Promise<System> {
  const kind = row.system === 'relevo' ? RelevoSystem : EtcdSystem;
  const system = await kind.start(row, hardware);
  await system.recover();
  return system;
}
