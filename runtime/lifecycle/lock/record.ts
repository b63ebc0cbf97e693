/**
 * Reads and writes lock.json, which says which process holds a data directory, or held it last. The file is one line of a fixed
 * length, so that its owner can overwrite it in place. Other processes only replace the whole file.
 */
import { readFile, type FileHandle } from 'node:fs/promises';
import path from 'node:path';

export const LOCK_FILE = 'lock.json';
/** The files that a directory may contain and still count as empty. */
export const LOCK_FILES = /^lock(\.json|-.*\.(sock|next))$/;

export interface LockRecord {
  /** A random id of this lock. A process gets a new one each time it takes a directory. */
  readonly token: string;
  /** In the state `taking`, the previous holder may not have noticed yet that it lost the directory. */
  readonly state: 'taking' | 'held' | 'released';
  readonly host: string;
  readonly processId: number;
  /** The id of the holder's kernel, or null if it is unknown. */
  readonly kernel: string | null;
  /** The device number of the directory's file system in that kernel. */
  readonly device: number;
  /** The process used the directory on a local file system, and not through a network. */
  readonly isLocal: boolean;
  /** The name of the holder's socket in the directory (liveness.ts), or null if it could not be created. */
  readonly socket: string | null;
  /** A counter that each renewal increases. Other hosts take its change as a sign of life. */
  readonly sign: number;
}

/** Names the holder for a message, such as `process 4121 on ada`. */
export const describeHolder = (record: LockRecord | null): string =>
  record === null ? 'another process' : `process ${record.processId} on ${record.host}`;

export interface LockFile {
  /** The content of the file, or null if it does not exist. */
  readonly text: string | null;
  /** The parsed content, or null if the file does not exist or is damaged. */
  readonly record: LockRecord | null;
}

const RECORD_BYTES = 320;

/** Overwrites the record with a single write. Rejects with the error of the file system. */
export async function writeRecord(file: FileHandle, record: LockRecord): Promise<void> {
  const line = Buffer.alloc(RECORD_BYTES, ' ');
  line.write(JSON.stringify({ lock: record }));
  line.write('\n', RECORD_BYTES - 1);
  await file.write(line, 0, RECORD_BYTES, 0);
}

/** Reads lock.json. It opens the file each time, because only then does a network file system show the changes of other hosts. */
export async function readLock(directory: string): Promise<LockFile> {
  try {
    const text = await readFile(path.join(directory, LOCK_FILE), 'utf8');
    return { text, record: parseRecord(text) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { text: null, record: null };
    throw error;
  }
}

/** Returns null if the record is invalid: a power failure may have damaged it, or a person may have edited it. */
export function parseRecord(text: string): LockRecord | null {
  try {
    const { lock } = JSON.parse(text.split('\n', 1).join()) as { readonly lock?: LockRecord };
    return typeof lock?.token === 'string' && typeof lock.state === 'string' ? lock : null;
  } catch {
    return null;
  }
}
