/**
 * Reads and writes lock.json, which says which process holds a data directory, or held it last. The file is one line of
 * a fixed length, so that the holder can overwrite it in place. Other processes only replace the whole file.
 */
import { readFileSync } from 'node:fs';
import { readFile, type FileHandle } from 'node:fs/promises';
import path from 'node:path';

export const LOCK_FILE = 'lock.json';
/**
 * Matches all files of the lock: lock.json, the holder's socket (.sock), and a new record before its rename (.next).
 */
export const LOCK_FILES = /^lock(\.json|-.*\.(sock|next))$/;

/** Whether this entry of the directory belongs to its lock. Other programs also have files named lock.json. */
export function isLockFile(directory: string, name: string): boolean {
  if (name !== LOCK_FILE) return LOCK_FILES.test(name);
  try {
    // A record is synced before it gets this name, so an empty file is not ours.
    return readFileSync(path.join(directory, name), 'utf8').startsWith('{"lock":{"token":');
  } catch {
    // The attempt to take the lock reports a file that cannot be read.
    return true;
  }
}

export interface LockRecord {
  /** A random id of this lock. A process gets a new token each time it takes a directory. */
  readonly token: string;
  /** `taking` means that this process may not write data yet, because the previous holder may still be writing. */
  readonly state: 'taking' | 'held' | 'released';
  readonly host: string;
  readonly processId: number;
  /**
   * Identifies the holder's running kernel (the boot id on Linux), or is null if unknown.
   * `socket` works only in that kernel.
   */
  readonly kernel: string | null;
  /** The device number of the directory's file system in that kernel. */
  readonly device: number;
  /** True if the holder has the directory on a local disk, and not on a network file system. */
  readonly isLocal: boolean;
  /**
   * The file name of a Unix socket that accepts connections while the holder lives, or null if it could not be created.
   */
  readonly socket: string | null;
  /**
   * The heartbeat counter. The holder increments it periodically, so that other hosts can see that the holder is alive.
   */
  readonly renewals: number;
}

export const describeHolder = (record: LockRecord | null): string =>
  record === null ? 'another process' : `process ${record.processId} on ${record.host}`;

export interface LockFile {
  /** The content of the file, or null if it does not exist. */
  readonly text: string | null;
  /** The parsed content, or null if the file does not exist or is damaged. */
  readonly record: LockRecord | null;
}

/**
 * The fixed length of the file. The JSON is padded with spaces. The JSON always fits, because the holder truncates its
 * host name.
 */
const RECORD_BYTES = 320;

/** Overwrites the record with a single write. Rejects with the error of the file system. */
export async function writeRecord(file: FileHandle, record: LockRecord): Promise<void> {
  const line = Buffer.alloc(RECORD_BYTES, ' ');
  line.write(JSON.stringify({ lock: record }));
  line.write('\n', RECORD_BYTES - 1);
  await file.write(line, 0, RECORD_BYTES, 0);
}

/**
 * Reads lock.json. It opens the file each time, because only then does a network file system show the
 * changes of other hosts.
 */
export async function readLock(directory: string): Promise<LockFile> {
  try {
    const text = await readFile(path.join(directory, LOCK_FILE), 'utf8');
    return { text, record: parseRecord(text) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { text: null, record: null };
    throw error;
  }
}

/**
 * Parses the first line. Returns null unless it is JSON with a token and a state. The other fields are not validated.
 */
export function parseRecord(text: string): LockRecord | null {
  try {
    const { lock } = JSON.parse(text.split('\n', 1).join()) as { readonly lock?: LockRecord };
    return typeof lock?.token === 'string' && typeof lock.state === 'string' ? lock : null;
  } catch {
    return null;
  }
}
