/** Several nodes on one machine, started by hand and without settings that name them. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeConfig } from '../../../../runtime/config/index.js';
import { LOCK_FILE, readLock } from '../../../../runtime/lifecycle/lock/record.js';

/** A running node writes its lock file each second. */
const SILENT_MS = 5_000;

/** Followers leave the first node to the leader, so that each command gets the same node again after a stop. */
export function inOrderOfChoice(
  nodes: readonly NodeConfig[],
  asksToLead: boolean,
): readonly NodeConfig[] {
  return asksToLead ? nodes : [...nodes.slice(1), ...nodes.slice(0, 1)];
}

/**
 * Whether the whole cluster is on this machine, and starts again: no node has kept running since `own` stopped. A leader then asks
 * for its role as on its first start. Call it before `own` takes its lock. A wrong answer only changes who leads.
 */
export async function isClusterRestart(
  own: NodeConfig,
  local: readonly NodeConfig[],
): Promise<boolean> {
  if (local.length === 1 || local.length < own.nodes.length) return false;
  const lockOf = (directory: string) => stat(join(directory, LOCK_FILE)).catch(() => null);
  const stoppedAt = (await lockOf(own.dataDirectory))?.mtimeMs ?? 0;
  for (const { dataDirectory } of local.filter((node) => node !== own)) {
    const file = await lockOf(dataDirectory);
    if (file === null || file.birthtimeMs > stoppedAt || Date.now() - file.mtimeMs > SILENT_MS)
      continue;
    if ((await readLock(dataDirectory)).record?.state === 'held') return false;
  }
  return true;
}
