/** A node at rest has no snapshot file that it has forgotten. Each such file may be as large as all data. */
import { checkEqual } from '#core/invariants/checks.js';
import { SNAPSHOTS, type Storage } from '#core/storage/index.js';
import type { SimulatedDisk } from '../disk/disk.js';

/** The storage must be at rest. Throws `RuleBroken`. */
export function checkSnapshotFiles(storage: Storage, disk: SimulatedDisk): void {
  // A replaced snapshot stays for a while after a follower has read it.
  if (storage.deadline() < Infinity) return;

  const files = disk.files().filter(([path]) => path.startsWith(`${SNAPSHOTS}/`));
  const expected = storage.snapshotHash === null ? 0 : 1;
  checkEqual('only the newest snapshot has a file', files.length, expected);
}
