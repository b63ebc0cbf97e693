/**
 * A file that `FileDisk` keeps open, and protects against other programs. People open the text files of a node in
 * editors, and one careless save could destroy acknowledged entries.
 *
 * The class notices when the file is replaced, changed or removed. The class then writes the file again, from memory or
 * from its old descriptor, if that copy has the right checksum. Otherwise the class throws, and the node stops.
 */
import {
  constants,
  fdatasync,
  readSync,
  statSync,
  write,
  type Stats,
  type StatsBase,
} from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { UNFINISHED } from '#core/storage/index.js';
import { FILE_MODE } from '#runtime/config/index.js';
import { isOutOfDescriptors, NO_DESCRIPTOR_PAUSE_MS } from '#runtime/lifecycle/index.js';
import { isFileBusy, replaceFile } from '#runtime/lifecycle/replace-file.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { FileContent } from './file-content.js';

/** Each file up to this size has a copy in memory. */
export const SMALL_FILE_BYTES = 1024 * 1024;
/** With this limit, `FileContent` computes only the size and the checksum. */
const NO_COPY = 0;
const READ_CHUNK_BYTES = 1024 * 1024;
/** `check` reads a written file back to verify it. This limits the average rate of those reads. */
const REREAD_BYTES_PER_MS = 1024;
/** An editor saves in several steps, and `rm -r` removes one file after the other. A repair waits this long first. */
const SETTLE_MS = 50;
/** A file without a copy counts as damaged when it has stayed wrong and unchanged for this time. */
const GIVE_UP_AFTER_MS = 1_000;

export type Change = 'removed' | 'replaced' | 'shortened' | 'extended' | 'overwritten';

/** The result of reading a written file back. It is `suspect` if the bytes are wrong, or cannot be read. */
type ReadBack = 'skipped' | 'intact' | 'suspect';

/** What a repair needs from the data directory. Names are relative to `root`. */
export interface RepairPorts {
  readonly root: string;
  /** Makes sure that the directory exists. Rejects if this process no longer owns the data directory. */
  prepare(directory: string): Promise<void>;
  /**
   * Saves the other program's file in quarantine/. Returns the name of the saved file, or null if there is no such
   * file.
   */
  quarantine(name: string, change: Change): Promise<string | null>;
  /** Renames a file, and waits while another program prevents that. Both paths include `root`. */
  replace(from: string, to: string): Promise<void>;
  /** Makes the new name durable, and reports the repair. */
  finish(name: string, change: Change, quarantinedName: string | null): Promise<void>;
}

/** The methods run one at a time. The methods that write reject if the file was changed and cannot be repaired. */
export class GuardedFile {
  readonly #ports: RepairPorts;
  #name: string;
  #path: string;
  #handle: FileHandle;
  /** A second descriptor with O_DSYNC: its writes return when they are durable. Opened when first needed. */
  #dsyncHandle: FileHandle | null = null;
  /** Whether some bytes may not be durable yet. That includes the bytes that the file had when it was opened. */
  #isUnsynced = true;
  /**
   * True during a write, and on purpose also after a failed write:
   * 1. The disk becomes full in the middle of an append. The file is now longer than `#content`.
   * 2. The next `check` finds the extra bytes. They are the node's own, so they need no repair.
   * 3. That check must not sync either: after a failed write or fsync, the state of the file is unknown.
   */
  #hasIncompleteWrite = false;
  /** The error of a failed sync, which every later sync repeats. See `#sync`. */
  #syncError: Error | null = null;
  #isClosed = false;
  #copyBytesMax = SMALL_FILE_BYTES;
  #content = new FileContent(SMALL_FILE_BYTES);
  /** The result of `stat` when the file was last known to be intact. */
  #lastGoodStats: Stats | undefined;
  /** When the first write happened that was not read back yet, or null. */
  #unverifiedSince: number | null = null;
  #queue: Promise<unknown> = Promise.resolve();

  /** Creates the file if it does not exist. Its current bytes become the expected content. */
  static async open(name: string, ports: RepairPorts): Promise<GuardedFile> {
    const flags = constants.O_RDWR | constants.O_CREAT;
    const handle = await open(join(ports.root, name), flags, FILE_MODE);
    const file = new GuardedFile(name, handle, ports);
    file.#lastGoodStats = await handle.stat();
    file.#content = await readContent(
      readChunks(handle, file.#lastGoodStats.size),
      SMALL_FILE_BYTES,
    );
    return file;
  }

  private constructor(name: string, handle: FileHandle, ports: RepairPorts) {
    this.#name = name;
    this.#path = join(ports.root, name);
    this.#handle = handle;
    this.#ports = ports;
  }

  /** The size that the file must have, in bytes. */
  get size(): number {
    return this.#content.size;
  }

  /** Sets whether to keep a copy in memory even of a large file. The next `check` reads a missing copy. */
  keepInMemory(isKept: boolean): void {
    // The change waits in the queue, because a repair may be reading the copy.
    this.#queue = this.#queue.then(() => {
      this.#copyBytesMax = isKept ? Infinity : SMALL_FILE_BYTES;
      this.#content.limitCopy(this.#copyBytesMax);
    });
  }

  readNow(offset: number, length: number): Uint8Array {
    const data = new Uint8Array(length);
    return data.subarray(0, readSync(this.#handle.fd, data, 0, length, offset));
  }

  /** Reads up to `length` bytes, or fewer at the end of the file. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const data = new Uint8Array(Math.max(0, Math.min(length, this.size - offset)));
    let bytesRead = 0;
    await this.#enqueue(async () => {
      ({ bytesRead } = await this.#handle.read(data, 0, data.length, offset));
    });
    return data.subarray(0, bytesRead);
  }

  /** Appends the bytes. With `isDurable`, the promise resolves only when the whole file is on the disk. */
  append(data: Uint8Array, isDurable: boolean): Promise<void> {
    return this.#guardedWrite(async () => {
      // A write with O_DSYNC makes only its own bytes durable, not earlier ones.
      const canUseDsync = isDurable && !this.#isUnsynced;
      if (canUseDsync) this.#dsyncHandle ??= await openWithDsync(this.#path);
      const dsyncHandle = canUseDsync ? this.#dsyncHandle : null;

      await writeAll((dsyncHandle ?? this.#handle).fd, data, this.size);
      if (isDurable && dsyncHandle === null) await this.#sync(() => syncData(this.#handle.fd));

      this.#isUnsynced = !isDurable;
      this.#content.add(data);
    });
  }

  truncate(size: number): Promise<void> {
    return this.#guardedWrite(async () => {
      this.#content = await readContent(this.#bestCopy(size), this.#copyBytesMax);
      this.#isUnsynced = true;
      await this.#handle.truncate(size);
    });
  }

  sync(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#sync();
      this.#isUnsynced = false;
      if (this.#haveStatsChanged()) await this.#verifyOrRepair();
    });
  }

  /**
   * Linux reports lost bytes only once, and the storage may not be the first to ask:
   * 1. Another program touches a snapshot that is being written. `check` syncs it, and finds the disk full.
   * 2. Later, the storage syncs the snapshot. That would succeed, although the disk lacks a part.
   */
  async #sync(perform = (): Promise<void> => this.#handle.sync()): Promise<void> {
    if (this.#syncError !== null) throw this.#syncError;
    try {
      await perform();
    } catch (error) {
      this.#syncError = error as Error;
      this.#isUnsynced = true;
      throw error;
    }
  }

  rename(name: string): Promise<void> {
    return this.#guardedWrite(async () => {
      const path = join(this.#ports.root, name);
      await replaceFile(this.#path, path);
      this.#name = name;
      this.#path = path;
      // Windows stores a change of metadata when the file is flushed (Microsoft, "File Caching").
      if (process.platform === 'win32') await this.#sync();
    });
  }

  /** Repairs the file if necessary, and rejects if that is not possible. `isLast` says that no later check follows. */
  async check(isLast = false): Promise<void> {
    const readBack = await this.#readBackIfDue(isLast);
    await this.#enqueue(async () => {
      if (this.#isClosed) return;
      if (readBack === 'suspect' || this.#haveStatsChanged()) await this.#verifyOrRepair();

      const needsCopy = !this.#content.hasCopy && this.size <= this.#copyBytesMax;
      if (needsCopy) await this.#loadCopy();
    });
  }

  /** Loads the copy that `keepInMemory` has asked for. Bytes with a wrong checksum are not kept. */
  async #loadCopy(): Promise<void> {
    const content = await readContent(this.#bestCopy(this.size), this.#copyBytesMax);
    if (isEqual(content, this.#content)) this.#content = content;
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      this.#isClosed = true;
      await this.#handle.close();
      await this.#dsyncHandle?.close();
    });
  }

  #enqueue(operation: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(operation);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  /**
   * Checks the file before the write, because the write hides an earlier change of size and time. Checks again after
   * the write, because the node may acknowledge only what a restart would find under this name.
   */
  #guardedWrite(operation: () => Promise<void>): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#haveStatsChanged()) await this.#verifyOrRepair();

      this.#hasIncompleteWrite = true;
      await operation();
      this.#hasIncompleteWrite = false;
      this.#unverifiedSince ??= performance.now();

      const actual = statOrUndefined(this.#path);
      if (isSameFile(actual, this.#lastGoodStats) && actual?.size === this.size)
        this.#lastGoodStats = actual;
      else await this.#verifyOrRepair();
    });
  }

  #haveStatsChanged(): boolean {
    return !isUnchanged(statOrUndefined(this.#path), this.#lastGoodStats);
  }

  /**
   * Reads a written file back if that is due. Size and time cannot reveal every change:
   * 1. During an append of the node, another program overwrites some earlier bytes.
   * 2. The file has the expected size, and the append explains its new time. So `#guardedWrite` accepts it.
   */
  async #readBackIfDue(isLast: boolean): Promise<ReadBack> {
    const { size, crc, hasCopy } = this.#content;
    if (this.#unverifiedSince === null || !hasCopy) return 'skipped';
    const dueAt = this.#unverifiedSince + size / REREAD_BYTES_PER_MS;
    if (!isLast && performance.now() < dueAt) return 'skipped';

    this.#unverifiedSince = null;
    const actual = await readContent(readChunks(this.#handle, size), NO_COPY).catch(() => null);
    return actual !== null && isEqual(actual, { size, crc }) ? 'intact' : 'suspect';
  }

  /**
   * Repairs the file until the path leads to this descriptor, with the right and durable content. Throws if the repair
   * is impossible.
   */
  async #verifyOrRepair(): Promise<void> {
    for (;;) {
      const actual = statOrUndefined(this.#path);
      const change = await this.#detectChange();
      if (change === null) {
        // Another program may have written the same bytes without a sync. But no sync may follow a failed write.
        if (!this.#hasIncompleteWrite && this.#syncError === null) await this.#sync();
        this.#lastGoodStats = actual;
        return;
      }

      await pause(SETTLE_MS);
      try {
        const outcome = await this.#repair(change);
        if (outcome === 'repaired') continue;
      } catch (error) {
        // The caller must not see these errors: the caller would repeat a write that is already done.
        if (!isOutOfDescriptors(error) && !isFileBusy(error)) throw error;
        await pause(NO_DESCRIPTOR_PAUSE_MS);
        continue;
      }

      // There is no complete copy. But an editor may still be saving the right bytes, so wait before giving up.
      await pause(GIVE_UP_AFTER_MS);
      if (!isUnchanged(statOrUndefined(this.#path), actual)) continue;
      throw new Error(
        `${this.#path} was ${change} by another program, and the node has no complete copy of it. It stops, so that it ` +
          `neither votes nor acknowledges. Run: relevo inspect ${shellQuote(this.#ports.root)}`,
      );
    }
  }

  async #detectChange(): Promise<Change | null> {
    // Inode numbers may need all 64 bits. The quick checks use rounded numbers, which cost less.
    const actual = statSync(this.#path, { bigint: true, throwIfNoEntry: false });
    if (actual === undefined) return 'removed';
    if (!isSameFile(actual, await this.#handle.stat({ bigint: true }))) return 'replaced';
    if (actual.size < this.size) return 'shortened';

    const content = await readContent(readChunks(this.#handle, this.size), NO_COPY);
    if (!isEqual(content, this.#content)) return 'overwritten';
    return actual.size > this.size && !this.#hasIncompleteWrite ? 'extended' : null;
  }

  /**
   * Makes a new file, because an editor may still write to the old file. What an error leaves depends on the step:
   * - Before `#adopt`, the new file is dropped, and this object keeps its old descriptor.
   * - From `#adopt` until `replace` succeeds, the new file loses its name, but stays open. The next repair can read it.
   * - In `finish`, the file is right, but its name may not be durable.
   */
  async #repair(change: Change): Promise<'repaired' | 'no-complete-copy'> {
    await this.#ports.prepare(dirname(this.#name));

    const temporaryPath = `${this.#path}.repair${UNFINISHED}`;
    const newFile = await open(temporaryPath, 'w+', FILE_MODE);
    try {
      const written = await writeContent(newFile, this.#bestCopy(this.size));
      if (!isEqual(written, this.#content)) return 'no-complete-copy';
      await newFile.sync();

      const quarantinedName = await this.#ports.quarantine(this.#name, change);
      // This closes the old file first, because Windows cannot replace an open file.
      await this.#adopt(newFile);
      await this.#ports.replace(temporaryPath, this.#path);
      await this.#ports.finish(this.#name, change, quarantinedName);
      return 'repaired';
    } finally {
      const isAdopted = this.#handle === newFile;
      if (!isAdopted) await newFile.close();
      await rm(temporaryPath, { force: true });
    }
  }

  /** Switches to the new file, and closes both descriptors of the old file. */
  async #adopt(newFile: FileHandle): Promise<void> {
    const oldFile = this.#handle;
    this.#handle = newFile;

    await oldFile.close();
    await this.#dsyncHandle?.close();
    this.#dsyncHandle = null;
  }

  /** The first `size` bytes from memory, or else from the descriptor, which outlives a removal or a replacement. */
  #bestCopy(size: number): ByteSource {
    return this.#content.copy(size) ?? readChunks(this.#handle, size);
  }
}

/** Returns undefined for a missing file. It is synchronous, because that is faster than the thread pool. */
export const statOrUndefined = (path: string): Stats | undefined =>
  statSync(path, { throwIfNoEntry: false });

/**
 * On Windows, some releases of Node report different devices for a path and its descriptor (libuv, pull request 4698).
 */
const isSameFile = (a?: StatsBase<unknown>, b?: StatsBase<unknown>): boolean =>
  a?.ino === b?.ino && (a?.dev === b?.dev || process.platform === 'win32');

/** Compares ctime instead of mtime, which `cp -p` and `touch` can set. */
export const isUnchanged = (a?: Stats, b?: Stats): boolean =>
  isSameFile(a, b) && a?.size === b?.size && a?.ctimeMs === b?.ctimeMs;

type ByteSource = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
type Summary = Pick<FileContent, 'size' | 'crc'>;

const isEqual = (a: Summary, b: Summary): boolean => a.size === b.size && a.crc === b.crc;

/** At most the first `size` bytes. Each part is valid until the next part is read. */
async function* readChunks(handle: FileHandle, size: number): AsyncIterable<Uint8Array> {
  const buffer = new Uint8Array(Math.min(size, READ_CHUNK_BYTES));
  for (let at = 0; at < size;) {
    const { bytesRead } = await handle.read(buffer, 0, Math.min(buffer.length, size - at), at);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
    at += bytesRead;
  }
}

async function readContent(parts: ByteSource, copyBytesMax: number): Promise<FileContent> {
  const content = new FileContent(copyBytesMax);
  for await (const part of parts) content.add(part);
  return content;
}

/** Writes the parts to an empty file. Returns their size and checksum. */
async function writeContent(file: FileHandle, parts: ByteSource): Promise<Summary> {
  const written = new FileContent(NO_COPY);
  for await (const part of parts) {
    await writeAll(file.fd, part, written.size);
    written.add(part);
  }
  return written;
}

/**
 * A descriptor whose writes return when the data is durable. Such a write needs one trip through the thread pool, where
 * a write and a sync need two trips. Used only on Linux, where a write with O_DSYNC equals a write and an fdatasync
 * (open(2)); on macOS, O_DSYNC does not flush the drive's cache. Returns null elsewhere or on an error; the caller then
 * syncs.
 */
async function openWithDsync(path: string): Promise<FileHandle | null> {
  if (process.platform !== 'linux') return null;
  return open(path, constants.O_RDWR | constants.O_DSYNC).catch(() => null);
}

// The write path uses file descriptors, because the methods of a FileHandle cost several times as much.

function writeAll(file: number, data: Uint8Array, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    write(file, data, 0, data.length, position, (error, written) => {
      if (error !== null) reject(error);
      else if (written === data.length) resolve();
      else resolve(writeAll(file, data.subarray(written), position + written));
    });
  });
}

const syncData = promisify(fdatasync);
