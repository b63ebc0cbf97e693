/** Finds out whether the disk of a data directory has room. */
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { DATA, PARTIAL, UNFINISHED } from '../../../../core/storage/index.js';

const GIB = 1024 ** 3;
/** A disk has room if this share of it is free, or a GiB if that is less. */
const ROOM_SHARE = 0.05;

export async function hasRoom(dataDirectory: string): Promise<boolean> {
  return (await spareBytes(dataDirectory)) + (await unfinishedBytes(dataDirectory)) >= 0;
}

/** The free bytes beyond the room that a node needs; negative if it has less. */
export async function spareBytes(dataDirectory: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(dataDirectory);
  return bavail * bsize - Math.min(GIB, blocks * bsize * ROOM_SHARE);
}

/** The size of interrupted snapshots. The next start removes them, and often they have filled the disk. */
export async function unfinishedBytes(dataDirectory: string): Promise<number> {
  const directory = join(dataDirectory, DATA);
  const names = await readdir(directory).catch((): string[] => []);
  const unfinished = names.filter((name) => name.endsWith(UNFINISHED) || name.endsWith(PARTIAL));
  const files = await Promise.all(unfinished.map((name) => stat(join(directory, name))));
  return files.reduce((sum, { size }) => sum + size, 0);
}
