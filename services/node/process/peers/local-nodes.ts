/**
 * Supports a cluster that is started by hand on one machine, with `npm run leader` and `npm run follower` and no
 * further settings. Each command then takes the first node that is not running yet. `runNode` uses this file to
 * order those candidates.
 */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeConfig } from '#runtime/config/index.js';
import { LOCK_FILE, readLock } from '#runtime/lifecycle/lock/record.js';

/** A lock file that is older than this time has no owner, because a running node writes its lock file each second. */
const LOCK_STALE_MS = 5_000;

/** Followers try the first node last, so that `npm run leader` gets that same node after a restart. */
export function orderCandidates(
  nodes: readonly NodeConfig[],
  asksToLead: boolean,
): readonly NodeConfig[] {
  return asksToLead ? nodes : [...nodes.slice(1), ...nodes.slice(0, 1)];
}

/**
 * Whether the whole cluster is on this machine, and starts again: no node has kept running since `own` stopped.
 * A leader then asks for its role as on its first start. Call it before `own` takes its lock.
 * A wrong answer only changes who leads.
 */
export async function isClusterRestart(
  own: NodeConfig,
  local: readonly NodeConfig[],
): Promise<boolean> {
  if (local.length === 1 || local.length < own.nodes.length) return false;
  const statLock = (directory: string) => stat(join(directory, LOCK_FILE)).catch(() => null);
  const stoppedAt = (await statLock(own.dataDirectory))?.mtimeMs ?? 0;
  for (const { dataDirectory } of local.filter((node) => node !== own)) {
    const file = await statLock(dataDirectory);
    // This node is not running, or it started after `own` had stopped.
    if (file === null || file.birthtimeMs > stoppedAt || Date.now() - file.mtimeMs > LOCK_STALE_MS)
      continue;
    if ((await readLock(dataDirectory)).record?.state === 'held') return false;
  }
  return true;
}
