/**
 * Measures the free space on the disk of a data directory. A node whose disk was full restarts only when there is
 * room again, and `KeysFile` leaves that room to the log.
 */
import { statfsSync, type StatsFs } from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { KEYS, LOG, numberInName, SNAPSHOTS, PARTIAL, UNFINISHED } from '#core/storage/index.js';
import { diskSpace } from '#runtime/lifecycle/file-system.js';

const GIB = 1024 ** 3;
/** A disk has room if this fraction of it is free, or one GiB, whichever is less. */
const FREE_FRACTION_MIN = 0.05;
/** Room for the small files of a start, such as the lock, and for the rounding to whole blocks. */
const SMALL_FILES_BYTES = 64 * 1024;

/** How many bytes must be freed before the node restarts, or 0 if the disk has room. */
export async function missingBytes(dataDirectory: string): Promise<number> {
  return missingBytesOn(diskSpace(await statfs(dataDirectory)), dataDirectory);
}

/** A start copies the last log file, and then frees the old one. So the copy and the reserve share their room. */
export async function missingBytesOn(
  { freeBytes, totalBytes }: ReturnType<typeof diskSpace>,
  dataDirectory: string,
): Promise<number> {
  const log = await listFiles(join(dataDirectory, LOG));
  const snapshots = await listFiles(join(dataDirectory, SNAPSHOTS));
  const copyBytes = log.findLast(({ name }) => numberInName(name) !== null)?.size ?? 0;
  const keysBytes = await sizeOf(join(dataDirectory, KEYS));
  // A start removes unfinished files. An interrupted snapshot is often the cause of a full disk.
  const unfinishedBytes = [...log, ...snapshots]
    .filter(({ name }) => name.endsWith(UNFINISHED) || name.endsWith(PARTIAL))
    .reduce((sum, { size }) => sum + size, 0);
  // It removes keys.txt only if the copy does not fit otherwise.
  const neededBytes = Math.max(reserveOf(totalBytes), copyBytes + SMALL_FILES_BYTES - keysBytes);
  return Math.max(0, neededBytes - freeBytes - unfinishedBytes);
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
  return freeBytes - reserveOf(totalBytes);
}

const reserveOf = (totalBytes: number): number => Math.min(GIB, totalBytes * FREE_FRACTION_MIN);

/** Sorted by name. */
async function listFiles(directory: string): Promise<{ name: string; size: number }[]> {
  const names = (await readdir(directory).catch((): string[] => [])).sort();
  return Promise.all(
    names.map(async (name) => ({ name, size: await sizeOf(join(directory, name)) })),
  );
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(() => null))?.size ?? 0;
}
