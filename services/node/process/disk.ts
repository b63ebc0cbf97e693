/**
 * Performs the disk operations of a node in its data directory. Each lane is a separate queue, processed in order.
 * Files stay open after they were written to. Completions are delivered in batches.
 */
import { constants, fdatasync, readSync, write } from 'node:fs';
import { mkdir, open, readdir, rm, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import zlib from 'node:zlib';
import { DIRECTORY_MODE, FILE_MODE } from '../../../runtime/config/index.js';
import { addDuration, noDurations } from '../../../core/call/durations.js';
import {
  isOutOfDescriptors,
  NO_DESCRIPTOR_PAUSE_MS,
  UNDISPUTED,
  type DirectoryLease,
} from '../../../runtime/lifecycle/index.js';
import {
  useNativeCrc32,
  type Disk,
  type DiskCompletion,
  type DiskErrorCode,
  type DiskLane,
  type DiskOperation,
  type DiskRequest,
  type DiskResult,
  type Steps,
} from '../../../core/storage/index.js';
import { replaceFile } from '../../../runtime/lifecycle/replace-file.js';

useNativeCrc32(zlib.crc32);

type Failure = DiskResult & { readonly ok: false };

interface OpenFile {
  readonly handle: FileHandle;
  /**
   * A second descriptor with O_DSYNC: its writes return when they are durable. Opened when first needed; null: not
   * supported.
   */
  syncing: FileHandle | null | undefined;
  /** The file has changes that no sync has covered yet. */
  unsynced: boolean;
  /** The expected size in bytes. */
  size: number;
}

class Lane {
  readonly queue: DiskRequest[] = [];
  /** Resolves when the queue is empty. */
  working = Promise.resolve();
  isWorking = false;
  /**
   * The first failure. All later operations of the lane fail with it: after a failed fsync the state of the file is
   * unknown, so neither the fsync nor a write may be tried again.
   */
  failure: Failure | null = null;
}

/** An fsync takes less than 1 ms on flash, and about 10 ms on a spinning disk. From 1 ms to 8 s these are etcd's buckets. */
const SYNC_BOUNDS_MS = Array.from({ length: 17 }, (_, at) => 2 ** (at - 3));

export class FileDisk implements Disk {
  readonly syncs = noDurations(SYNC_BOUNDS_MS);
  readonly #root: string;
  readonly #deliver: (completions: DiskCompletion[]) => void;
  readonly #lease: DirectoryLease;
  readonly #lanes = new Map<DiskLane, Lane>();
  readonly #open = new Map<string, OpenFile>();
  #done: DiskCompletion[] = [];
  #isScheduled = false;
  readonly #delayed: (why: string) => void;

  /**
   * `lease`: checked before each operation, because the process may have been paused, and another one may have taken
   * over the directory. Default: no other process uses it. `delayed`: called once for each operation that waits for a
   * file descriptor.
   */
  constructor(
    root: string,
    deliver: (completions: DiskCompletion[]) => void,
    lease: DirectoryLease = UNDISPUTED,
    delayed: (why: string) => void = () => undefined,
  ) {
    this.#root = root;
    this.#deliver = deliver;
    this.#lease = lease;
    this.#delayed = delayed;
  }

  submit(request: DiskRequest): void {
    const lane = this.#lanes.get(request.lane) ?? new Lane();
    this.#lanes.set(request.lane, lane);
    lane.queue.push(request);
    if (!lane.isWorking) lane.working = this.#work(lane);
  }

  /** Each segment is open since it was written, or synced at the start. So this needs no further file descriptor. */
  readNow(name: string, offset: number, length: number): Uint8Array {
    const file = this.#open.get(name);
    if (file === undefined) throw new Error(`${name} cannot be read: it is not open`);
    const data = new Uint8Array(length);
    return data.subarray(0, readSync(file.handle.fd, data, 0, length, offset));
  }

  async runStart<Result>(steps: Steps<Result>): Promise<Result> {
    let step = steps.next();
    while (step.done !== true) step = steps.next(await this.#attempt(step.value));
    return step.value;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#lanes.values()].map(({ working }) => working));
    const files = [...this.#open.values()];
    this.#open.clear();
    await Promise.all(files.map(closeFile));
  }

  async #work(lane: Lane): Promise<void> {
    lane.isWorking = true;
    for (let next = lane.queue.shift(); next !== undefined; next = lane.queue.shift()) {
      const result = lane.failure ?? (await this.#attempt(next));
      if (!result.ok) lane.failure = result;
      this.#finish({ id: next.id, result });
    }
    lane.isWorking = false;
  }

  #finish(completion: DiskCompletion): void {
    this.#done.push(completion);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // In a microtask instead of the next turn of the event loop, because commits wait for these completions.
    queueMicrotask(() => {
      const done = this.#done;
      this.#done = [];
      this.#isScheduled = false;
      this.#deliver(done);
    });
  }

  async #attempt(operation: DiskOperation): Promise<DiskResult> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        if (!this.#lease.isSure()) await this.#lease.sure();
        return await this.#perform(operation);
      } catch (error) {
        const failure = failureOf(operation, error);
        // Every operation opens its file first, so nothing was changed yet, and it can be tried again.
        if (!isOutOfDescriptors(error)) return failure;
        if (attempt === 1) this.#delayed(failure.message);
        await pause(NO_DESCRIPTOR_PAUSE_MS);
      }
    }
  }

  async #perform(operation: DiskOperation): Promise<DiskResult> {
    switch (operation.op) {
      case 'append-sync':
      case 'append':
        return this.#append(operation);
      case 'sync':
        return this.#sync(operation.path);
      case 'write-file':
        return this.#writeFile(operation.path, operation.data);
      case 'sync-directory':
        await syncDirectory(this.#at(operation.path));
        return DONE;
      case 'rename':
        await this.#forget(operation.from);
        await this.#forget(operation.to);
        if (!this.#lease.isSure()) await this.#lease.sure();
        await replaceFile(this.#at(operation.from), this.#at(operation.to));
        return DONE;
      case 'remove':
        await this.#forget(operation.path);
        if (!this.#lease.isSure()) await this.#lease.sure();
        await rm(this.#at(operation.path), { force: true });
        return DONE;
      case 'truncate':
        return this.#truncate(operation.path, operation.size);
      case 'make-directory':
        await mkdir(this.#at(operation.path), { recursive: true, mode: DIRECTORY_MODE });
        return DONE;
      case 'list':
        return { ok: true, names: await list(this.#at(operation.path)) };
      case 'read':
        return { ok: true, data: await this.#read(operation) };
    }
  }

  async #append(operation: DiskOperation & { op: 'append' | 'append-sync' }): Promise<DiskResult> {
    const { path: name, size, data } = operation;
    const file = this.#open.get(name) ?? (await this.#file(name));
    if (file.size !== size) {
      const message = `${name} has ${file.size} bytes, and ${size} were expected: another process writes to this directory`;
      return { ok: false, code: 'failed', message };
    }
    file.size = size + data.length;
    if (operation.op === 'append') {
      file.unsynced = true;
      await writeAll(file.handle.fd, data, size);
      return DONE;
    }
    const started = performance.now();
    // A write with O_DSYNC makes only its own bytes durable, not earlier ones.
    const syncing = file.unsynced ? null : (file.syncing ?? (await this.#syncing(name, file)));
    await writeAll((syncing ?? file.handle).fd, data, size);
    if (syncing === null) await syncData(file.handle.fd);
    file.unsynced = false;
    addDuration(this.syncs, performance.now() - started);
    return DONE;
  }

  /**
   * A descriptor whose writes return when the data is durable. It needs one trip through the thread pool, where a write
   * and a sync need two. Only on Linux, where a write with O_DSYNC equals a write and an fdatasync (open(2)); on macOS
   * it does not flush the drive's cache.
   */
  async #syncing(name: string, file: OpenFile): Promise<FileHandle | null> {
    if (file.syncing === undefined) {
      const flags = constants.O_RDWR | constants.O_DSYNC;
      if (process.platform !== 'linux') return (file.syncing = null);
      try {
        file.syncing = await open(this.#at(name), flags);
      } catch (error) {
        // A write and a sync have the same effect. The next write tries again to open it.
        if (isOutOfDescriptors(error)) return null;
        throw error;
      }
    }
    return file.syncing;
  }

  async #sync(name: string): Promise<DiskResult> {
    const file = await this.#file(name);
    await file.handle.sync();
    file.unsynced = false;
    return DONE;
  }

  async #writeFile(name: string, data: Uint8Array): Promise<DiskResult> {
    const file = await this.#file(name);
    file.unsynced = true;
    await file.handle.truncate(0);
    await writeAll(file.handle.fd, data, 0);
    file.size = data.length;
    return DONE;
  }

  async #truncate(name: string, size: number): Promise<DiskResult> {
    const file = await this.#file(name);
    file.unsynced = true;
    await file.handle.truncate(size);
    file.size = size;
    return DONE;
  }

  async #read(operation: DiskOperation & { op: 'read' }): Promise<Uint8Array | null> {
    let handle: FileHandle;
    try {
      handle = await open(this.#at(operation.path), 'r');
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return null;
      throw error;
    }
    try {
      const { size } = await handle.stat();
      const wanted = Math.max(0, Math.min(operation.length, size - operation.offset));
      const data = new Uint8Array(wanted);
      let filled = 0;
      while (filled < wanted) {
        const at = operation.offset + filled;
        const { bytesRead } = await handle.read(data, filled, wanted - filled, at);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return data.subarray(0, filled);
    } finally {
      await handle.close();
    }
  }

  /** Opens the file for reading and writing, and creates it if it does not exist. */
  async #file(name: string): Promise<OpenFile> {
    const known = this.#open.get(name);
    if (known !== undefined) return known;
    const handle = await open(this.#at(name), constants.O_RDWR | constants.O_CREAT, FILE_MODE);
    const { size } = await handle.stat();
    const file: OpenFile = { handle, syncing: undefined, unsynced: true, size };
    this.#open.set(name, file);
    // Checked again: another process may have taken over the directory before the file was opened.
    if (!this.#lease.isSure()) await this.#lease.sure();
    return file;
  }

  async #forget(name: string): Promise<void> {
    const file = this.#open.get(name);
    if (file === undefined) return;
    this.#open.delete(name);
    await closeFile(file);
  }

  #at(name: string): string {
    return path.join(this.#root, name);
  }
}

const DONE: DiskResult = Object.freeze({ ok: true });

async function closeFile({ handle, syncing }: OpenFile): Promise<void> {
  await handle.close();
  await syncing?.close();
}

// The write path uses file descriptors and callbacks, because the promises of a FileHandle cost several times as much.

async function writeAll(file: number, data: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < data.length;) {
    done += await writeSome(file, data, done, position + done);
  }
}

function writeSome(file: number, data: Uint8Array, from: number, at: number): Promise<number> {
  return new Promise((resolve, reject) =>
    write(file, data, from, data.length - from, at, (error, written) => {
      if (error === null) resolve(written);
      else reject(error);
    }),
  );
}

const syncData = promisify(fdatasync);

/** Syncs a directory, so that new names in it are durable. Windows can't do this; its file system journals them. */
export async function syncDirectory(name: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(name, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function list(name: string): Promise<string[]> {
  try {
    return (await readdir(name)).sort();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  }
}

const codeOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';

function failureOf(operation: DiskOperation, error: unknown): Failure {
  const what = 'path' in operation ? operation.path : operation.from;
  const message = error instanceof Error ? error.message : String(error);
  const isFull = ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(codeOf(error));
  const code: DiskErrorCode = isFull ? 'full' : 'failed';
  return { ok: false, code, message: `${operation.op} of ${what}: ${message}` };
}
