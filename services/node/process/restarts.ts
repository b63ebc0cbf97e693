/**
 * Restarts a node in its own process when that solves its problem: its full disk has room again, its disk failed
 * during the last start, or it is empty and has found its cluster. So a node needs no supervisor to come back.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { IDENTITY } from '#core/storage/index.js';
import type { NodeConfig } from '#runtime/config/index.js';
import type { RunningService, ServiceTools } from '#runtime/lifecycle/index.js';
import type { Environment } from './environment.js';
import { missingBytes } from './files/free-space.js';
import { DiskFailed } from './open-directory.js';

const RESTART_POLL_MS = 1_000;
/** Prevents a restart loop: a disk with a quota can refuse writes although it reports free space. */
const RESTART_INTERVAL_MS_MIN = 10_000;

export interface ServingNode extends Omit<RunningService, 'label'> {
  /** Whether the disk was full. The node then writes nothing until it restarts. */
  isDiskFull(): boolean;
  /** Whether the node has no data, and would enter another cluster at its next start. */
  hasFoundCluster(): boolean;
}

/** Runs the node. Rejects if its first start fails, unless the node has a directory and only its disk has failed. */
export async function serveWithRestarts(
  { dataDirectory, nodeId, name, port }: NodeConfig,
  { faultInjector }: Environment,
  { log, fatal }: ServiceTools,
  start: () => Promise<ServingNode>,
): Promise<RunningService> {
  let node: ServingNode | DiskFailed = await start().catch((error: unknown) => {
    if (!existsSync(join(dataDirectory, IDENTITY))) throw error;
    return waitForDisk(error);
  });
  let restarting: Promise<void> | null = null;
  let restartedAt = -Infinity;
  let hasAskedForRoom = false;

  function waitForDisk(error: unknown): DiskFailed {
    if (!(error instanceof DiskFailed)) throw error;
    log('warn', 'waits-for-its-disk', { message: `waits for its disk: ${error.message}` });
    return error;
  }

  /** Says once for each wait how much is missing. */
  async function hasRoom(): Promise<boolean> {
    const mebibytes = Math.ceil((await missingBytes(dataDirectory)) / 1024 ** 2);
    if (mebibytes > 0 && !hasAskedForRoom) {
      const message = `waits for room: free ${mebibytes} MiB on the disk of ${dataDirectory}`;
      log('warn', 'waits-for-room', { message });
    }
    hasAskedForRoom = mebibytes > 0;
    return mebibytes === 0;
  }

  const findReason = async (serving: ServingNode): Promise<string | null> => {
    if (serving.hasFoundCluster()) return 'it has no data, and has found its cluster';
    if (!serving.isDiskFull() || performance.now() - restartedAt < RESTART_INTERVAL_MS_MIN)
      return null;
    const hasInjectedDiskFault = (faultInjector?.diskFaults().length ?? 0) > 0;
    if (hasInjectedDiskFault || !(await hasRoom())) return null;
    return 'its disk was full, and has room again';
  };
  const restartIfPossible = async (): Promise<void> => {
    // The start is tried in any case, because it may need less, and a failing disk may not tell its free space.
    if (node instanceof DiskFailed) await hasRoom().catch(() => false);
    else {
      const reason = await findReason(node);
      if (reason === null) return;
      log('warn', 'starts-again', { message: `starts again: ${reason}` });
      await node.stop();
    }
    node = await start().catch(waitForDisk);
    restartedAt = performance.now();
  };
  const timer = setInterval(() => {
    restarting ??= restartIfPossible().then(() => void (restarting = null), fatal);
  }, RESTART_POLL_MS);

  return {
    label: `node ${nodeId} (${name}) on port ${port}`,
    notReady: () => (node instanceof DiskFailed ? node.message : node.notReady()),
    stop: async () => {
      clearInterval(timer);
      await restarting;
      if (!(node instanceof DiskFailed)) await node.stop();
    },
  };
}
