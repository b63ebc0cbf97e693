/**
 * Measures the free space on the disk of a data directory. A node whose disk was full restarts only when there is
 * room again, and `KeysFile` leaves that room to the log.
 */
import { statfsSync, type StatsFs } from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { SNAPSHOTS, PARTIAL, UNFINISHED } from '#core/storage/index.js';
import { diskSpace } from '#runtime/lifecycle/file-system.js';

const GIB = 1024 ** 3;
/** A disk has room if this fraction of it is free, or one GiB, whichever is less. */
const FREE_FRACTION_MIN = 0.05;

/** Whether the disk will have room after a restart. */
export async function hasRoom(dataDirectory: string): Promise<boolean> {
  return (await spareBytes(dataDirectory)) + (await unfinishedBytes(dataDirectory)) >= 0;
}

/** Returns the free bytes beyond the room that a node needs. The result is negative if the disk has less. */
export async function spareBytes(dataDirectory: string): Promise<number> {
  return spareBytesOf(await statfs(dataDirectory));
}

/** The synchronous form of `spareBytes`. Returns 0 if the disk cannot be measured. */
export function spareBytesNow(dataDirectory: string): number {
  try {
    return spareBytesOf(statfsSync(dataDirectory));
  } catch {
    return 0;
  }
}

function spareBytesOf(stats: StatsFs): number {
  const { freeBytes, totalBytes } = diskSpace(stats);
  return freeBytes - Math.min(GIB, totalBytes * FREE_FRACTION_MIN);
}

/** The size of interrupted snapshots. The next start removes these files, which are often the cause of a full disk. */
export async function unfinishedBytes(dataDirectory: string): Promise<number> {
  const directory = join(dataDirectory, SNAPSHOTS);
  const names = await readdir(directory).catch((): string[] => []);
  const unfinished = names.filter((name) => name.endsWith(UNFINISHED) || name.endsWith(PARTIAL));
  const files = await Promise.all(unfinished.map((name) => stat(join(directory, name))));
  return files.reduce((sum, { size }) => sum + size, 0);
}
