/**
 * Writes files atomically, for commands that save backups or certificates. A file gets its final name only when it is
 * complete and synced, so a crash or a full disk never leaves half a file under that name.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  linkSync,
  lstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
  type Stats,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { FILE_MODE } from '../config/host/file-modes.js';
import { isAlive } from '../config/host/machine.js';
import { errorCode } from './file-calls.js';
import { refuseMountedFile } from './mount-point.js';

export class WriteFailed extends Error {
  override readonly name = 'WriteFailed';

  constructor(target: string, cause: unknown) {
    super(`cannot write ${target}: ${(cause as Error).message}`, { cause });
  }
}

export interface AtomicFileOptions {
  /** The permissions of the file. By default only the owner has access. */
  readonly mode?: number;
  /** The old file, whose mode, owner and ACL replace `mode`. It is an error if the process may not set the owner. */
  readonly like?: Pick<Stats, 'mode' | 'uid' | 'gid'>;
  /** True (the default) if `commit` may replace an existing file. If false, `commit` fails if the file exists. */
  readonly replaces?: boolean;
}

/**
 * A temporary name has the final name, the process id, and a random part, because process ids repeat across containers.
 */
const TEMPORARY_NAME = /^(.*)\.(\d+)-[0-9a-f]{8}\.tmp$/s;

/**
 * Writes to a unique temporary file beside `path`, so that two writers never mix their bytes.
 * On an error, the constructor and the methods remove the temporary file and throw `WriteFailed`.
 */
export class AtomicFile {
  readonly #path: string;
  readonly #temporaryPath: string;
  readonly #replaces: boolean;
  /** The descriptor of the temporary file, or null after the file was closed. */
  #descriptor: number | null = null;
  #size = 0;

  constructor(path: string, { mode = FILE_MODE, like, replaces = true }: AtomicFileOptions = {}) {
    this.#path = path;
    this.#temporaryPath = `${path}.${process.pid}-${randomBytes(4).toString('hex')}.tmp`;
    this.#replaces = replaces;
    try {
      // The rename would replace a device, a pipe or a symbolic link with a regular file, instead of writing to it.
      if (lstatSync(path, { throwIfNoEntry: false })?.isFile() === false)
        throw new Error('it is not a regular file');
      refuseMountedFile(path);
      removeStaleTemporaries(path);
      this.#descriptor = openSync(this.#temporaryPath, 'wx', mode);
    } catch (error) {
      throw new WriteFailed(path, error);
    }
    if (like !== undefined) this.#runOrAbandon((descriptor) => copyAccess(path, descriptor, like));
  }

  write(chunk: Uint8Array): void {
    this.#runOrAbandon((descriptor) => {
      for (let offset = 0; offset < chunk.length;) {
        offset += writeSync(descriptor, chunk, offset, chunk.length - offset, this.#size + offset);
      }
    });
    this.#size += chunk.length;
  }

  /** Discards everything that was written. */
  restart(): void {
    this.#runOrAbandon((descriptor) => ftruncateSync(descriptor, 0));
    this.#size = 0;
  }

  /** Syncs the file, and gives it its final name. */
  commit(): void {
    this.#runOrAbandon((descriptor) => {
      fsyncSync(descriptor);
      this.#close();
      if (this.#replaces) renameSync(this.#temporaryPath, this.#path);
      else renameWithoutOverwrite(this.#temporaryPath, this.#path);
      syncDirectory(dirname(this.#path));
    });
  }

  /** Removes the temporary file. Does nothing after `commit`. */
  abandon(): void {
    try {
      this.#close();
    } finally {
      rmSync(this.#temporaryPath, { force: true });
    }
  }

  #close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = null;
    if (descriptor !== null) closeSync(descriptor);
  }

  #runOrAbandon(step: (descriptor: number) => void): void {
    try {
      if (this.#descriptor === null) throw new Error('it is closed');
      step(this.#descriptor);
    } catch (error) {
      this.abandon();
      throw new WriteFailed(this.#path, error);
    }
  }
}

export interface TextFile extends Pick<AtomicFileOptions, 'mode'> {
  readonly path: string;
  readonly text: string;
}

/** Renames the files only after all are written, so a full disk leaves all old files in place. Throws `WriteFailed`. */
export function writeAtomically(...files: readonly TextFile[]): void {
  const pending: AtomicFile[] = [];
  try {
    for (const file of files) {
      const atomicFile = new AtomicFile(file.path, file);
      pending.push(atomicFile);
      atomicFile.write(new TextEncoder().encode(file.text));
    }
    for (const atomicFile of pending) atomicFile.commit();
  } finally {
    for (const atomicFile of pending) atomicFile.abandon();
  }
}

/**
 * Makes the names in a directory durable. Returns false if its file system has no such sync: a command then goes on,
 * because it can do no better. Windows needs none.
 */
export function syncDirectory(path: string): boolean {
  if (process.platform === 'win32') return true;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
    return true;
  } catch (error) {
    if (['EINVAL', 'ENOTSUP'].includes(errorCode(error))) return false;
    throw error;
  } finally {
    closeSync(directory);
  }
}

function copyAccess(
  oldPath: string,
  descriptor: number,
  { mode, uid, gid }: Pick<Stats, 'mode' | 'uid' | 'gid'>,
): void {
  const own = fstatSync(descriptor);
  try {
    if (own.uid !== uid || own.gid !== gid) fchownSync(descriptor, uid, gid);
  } catch (cause) {
    throw new Error(`this user may not keep its owner ${uid} and its group ${gid}`, { cause });
  }
  // With an ACL, the group's bits are its mask. Without the ACL, they would give the group what only one user had.
  // Node has no call for ACLs, but the `cp` of GNU has.
  if (process.platform === 'linux' && (mode & 0o070) !== 0) {
    const words = ['--attributes-only', '--preserve=mode', '--', oldPath, '/proc/self/fd/3'];
    spawnSync('cp', words, { stdio: ['ignore', 'ignore', 'ignore', descriptor] });
  }
  // A change of the owner clears some bits of the mode, so this comes second.
  if (own.mode !== mode) fchmodSync(descriptor, mode & 0o7777);
}

/** Uses a hard link, which fails if `to` exists. `rename` would overwrite `to`. */
function renameWithoutOverwrite(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch (cause) {
    if (existsSync(to)) throw new Error('another program has created it meanwhile', { cause });
    // Some file systems have no links, such as FAT.
    renameSync(from, to);
  }
  rmSync(from, { force: true });
}

/** Cleans up after killed writers. A live writer on another host also loses its file, and its `commit` fails safely. */
function removeStaleTemporaries(path: string): void {
  for (const name of readdirSync(dirname(path))) {
    const [, target, processId] = TEMPORARY_NAME.exec(name) ?? [];
    if (target !== basename(path) || isAlive(Number(processId))) continue;
    try {
      rmSync(join(dirname(path), name));
    } catch {
      // The file may belong to another user. It does no harm if it stays.
    }
  }
}
