/** Lists the files of a data directory with their checksums, for `relevo files` and the smoke test. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

export interface DataFile {
  /** The path relative to the data directory, with forward slashes. */
  readonly path: string;
  readonly size: number;
  /** The checksum of the content, in hexadecimal. */
  readonly sha256: string;
  /** The first line, cut at 200 bytes. Bytes that are not UTF-8 appear as U+FFFD. */
  readonly firstLine: string;
}

const FIRST_LINE_BYTES = 200;

/** Lists all regular files below `directory` by path, except those that a running node deletes meanwhile. */
export async function listDataFiles(directory: string): Promise<readonly DataFile[]> {
  const names = await readdir(directory, { recursive: true });
  const files: DataFile[] = [];
  for (const name of names.sort()) {
    const file = await describeFile(directory, name);
    if (file !== null) files.push(file);
  }
  return files;
}

/** Returns the newest snapshot (`snapshots/<index>.jsonl`), or null if there is none yet. */
export async function newestSnapshot(directory: string): Promise<DataFile | null> {
  const names = await readdir(join(directory, 'snapshots')).catch((): string[] => []);
  // The indexes are padded with zeros, so the alphabetical order is the numerical order.
  const newest = names
    .filter((name) => /^\d+\.jsonl$/.test(name))
    .sort()
    .at(-1);
  return newest === undefined ? null : describeFile(directory, join('snapshots', newest));
}

/** Returns null if `name` is not a regular file, or no longer exists. */
async function describeFile(directory: string, name: string): Promise<DataFile | null> {
  const file = join(directory, name);
  try {
    const stats = await stat(file);
    if (!stats.isFile()) return null;
    return { path: name.replaceAll('\\', '/'), size: stats.size, ...(await hashFile(file)) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

async function hashFile(file: string): Promise<{ sha256: string; firstLine: string }> {
  const hash = createHash('sha256');
  let head = Buffer.alloc(0);
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    if (head.length < FIRST_LINE_BYTES)
      head = Buffer.concat([head, chunk]).subarray(0, FIRST_LINE_BYTES);
  }
  const lineFeed = head.indexOf('\n');
  const firstLine = head.subarray(0, lineFeed === -1 ? head.length : lineFeed).toString('utf8');
  return { sha256: hash.digest('hex'), firstLine };
}
