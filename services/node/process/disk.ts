/**
 * The real disk of a node. The pure storage (`core/storage/`) decides what to write, and this class performs each
 * operation in the data directory. A log line reaches the disk in `#append`.
 *
 * Each request names a lane: a queue whose operations run in order. Lanes run in parallel, so a snapshot does not
 * delay the log. Completions are delivered in batches. Written files stay open, and are repaired if another
 * program changes them (`guarded-file.ts`, `directory-repairs.ts`).
 *
 * The claim is this process's time-limited lock of the directory. One check before each operation is not enough:
 * 1. The claim is valid, and an operation waits for a file to open or to close.
 * 2. This process is paused. Its claim expires, and another process takes the directory.
 * 3. This process continues, and would write, rename or remove a file of the new owner.
 * So the operation checks the claim again after that wait.
 */
import { mkdir, open, rm } from 'node:fs/promises';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { DIRECTORY_MODE } from '#runtime/config/index.js';
import { addDuration, newDurations } from '#core/diagnostics/durations.js';
import {
  isOutOfDescriptors,
  NO_DESCRIPTOR_PAUSE_MS,
  PERMANENT_CLAIM,
  type DirectoryClaim,
} from '#runtime/lifecycle/index.js';
import {
  LOG,
  numberInName,
  QUARANTINE,
  README,
  type Disk,
  type DiskCompletion,
  type DiskErrorCode,
  type DiskLane,
  type DiskOperation,
  type DiskRequest,
  type DiskResult,
  type Steps,
} from '#core/storage/index.js';
import { isFileBusy, replaceFile } from '#runtime/lifecycle/replace-file.js';
import { DirectoryRepairs, SUBDIRECTORIES } from './files/directory-repairs.js';
import {
  errorCode,
  ignoreMissing,
  listDirectory,
  syncDirectory,
} from '#runtime/lifecycle/file-calls.js';
import { GuardedFile } from './files/guarded-file.js';

type Failure = DiskResult & { readonly ok: false };

/** Receives warnings for the log of the process. `next` says what happens now, or what to do. */
export type DiskWarning = (event: string, data: { message: string; next: string }) => void;

class Lane {
  readonly queue: DiskRequest[] = [];
  drained = Promise.resolve();
  isDraining = false;
  /**
   * The first failure. All later operations of the lane fail with this failure: after a failed fsync the state of the
   * file is unknown, so neither the fsync nor a write may be tried again.
   */
  failure: Failure | null = null;
}

/** Histogram buckets from 0.125 ms to 8 s: etcd's buckets, and three smaller ones for flash disks. */
const SYNC_BOUNDS_MS = Array.from({ length: 17 }, (_, at) => 2 ** (at - 3));

export class FileDisk implements Disk {
  readonly syncs = newDurations(SYNC_BOUNDS_MS);
  readonly #root: string;
  readonly #deliver: (completions: DiskCompletion[]) => void;
  readonly #claim: DirectoryClaim;
  readonly #lanes = new Map<DiskLane, Lane>();
  readonly #openFiles = new Map<string, GuardedFile>();
  readonly #undelivered: DiskCompletion[] = [];
  readonly #warn: DiskWarning;
  readonly #repairs: DirectoryRepairs;
  /** The failure of a repair, or null. All later operations fail with this failure. */
  #repairFailure: Failure | null = null;

  /**
   * `deliver` receives the completed operations. `warn` is called for each repair, and once for each operation that has
   * to wait.
   */
  constructor(
    root: string,
    deliver: (completions: DiskCompletion[]) => void,
    claim: DirectoryClaim = PERMANENT_CLAIM,
    warn: DiskWarning = () => undefined,
  ) {
    this.#root = root;
    this.#deliver = deliver;
    this.#claim = claim;
    this.#warn = warn;
    this.#repairs = new DirectoryRepairs(root, claim, {
      perform: (operation) => this.#performOrThrow(operation),
      retry: (attempt) => this.#retry(() => 'repair', attempt),
      warn,
    });
  }

  /** Queues the operation in its lane. The operation's result arrives through `deliver`. */
  submit(request: DiskRequest): void {
    let lane = this.#lanes.get(request.lane);
    if (lane === undefined) {
      lane = new Lane();
      this.#lanes.set(request.lane, lane);
    }

    lane.queue.push(request);
    if (!lane.isDraining) lane.drained = this.#drain(lane);
  }

  /** Reads from a log segment synchronously. All segments stay open, so this needs no further file descriptor. */
  readNow(name: string, offset: number, length: number): Uint8Array {
    const file = this.#openFiles.get(name);
    if (file === undefined) throw new Error(`${name} cannot be read: it is not open`);
    return file.readNow(offset, length);
  }

  /** Runs a procedure of the storage, such as the recovery, one operation after the other. */
  async runStart<Result>(steps: Steps<Result>): Promise<Result> {
    let step = steps.next();
    while (step.done !== true) step = steps.next(await this.#performWithRetry(step.value));
    return step.value;
  }

  /** Repairs the files that another program has changed (`NodeDisk.check`). */
  async check(isLast: boolean): Promise<void> {
    // One damaged file must not prevent the repair of the other files, whose good copies are lost when this process
    // exits.
    const onError = (error: unknown): void => this.#onRepairFailed(error, isLast);
    const checkFile = (file: GuardedFile): Promise<void> => file.check(isLast).catch(onError);
    const files = [...this.#openFiles.values()];

    for (const directory of SUBDIRECTORIES)
      await this.#repairs.restoreDirectory(directory).catch(onError);
    // On Windows, one repair may wait long for a busy file. Elsewhere, repairs take turns to save file descriptors.
    if (process.platform === 'win32') await Promise.all(files.map(checkFile));
    else for (const file of files) await checkFile(file);

    if (this.#repairFailure !== null) throw new Error(this.#repairFailure.message);
  }

  /** On a full disk, a later check can try again. Any other failure of a repair is final. */
  #onRepairFailed(error: unknown, isLastCheck: boolean): void {
    const failure = toFailure('repair', error);
    if (isLastCheck || failure.code !== 'full') {
      this.#repairFailure ??= failure;
      return;
    }

    const next = 'make room on this disk, and do not stop the node before it has repaired the file';
    this.#warn('file-not-repaired', { message: failure.message, next });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#lanes.values()].map(({ drained }) => drained));
    const files = [...this.#openFiles.values()];
    this.#openFiles.clear();
    await Promise.all(files.map((file) => file.close()));
  }

  async #drain(lane: Lane): Promise<void> {
    lane.isDraining = true;
    for (let next = lane.queue.shift(); next !== undefined; next = lane.queue.shift()) {
      const result = lane.failure ?? this.#repairFailure ?? (await this.#performWithRetry(next));
      if (!result.ok) lane.failure = result;
      this.#queueCompletion({ id: next.id, result });
    }
    lane.isDraining = false;
  }

  #queueCompletion(completion: DiskCompletion): void {
    this.#undelivered.push(completion);
    // The batch is delivered in a microtask instead of the next turn of the event loop, because commits wait for the
    // batch.
    if (this.#undelivered.length === 1)
      queueMicrotask(() => this.#deliver(this.#undelivered.splice(0)));
  }

  #performWithRetry(operation: DiskOperation): Promise<DiskResult> {
    const describe = (): string =>
      `${operation.op} of ${'path' in operation ? operation.path : operation.from}`;
    return this.#retry(describe, () => this.#perform(operation)).catch((error: unknown) =>
      toFailure(describe(), error),
    );
  }

  /** Performs a step of a repair. Its error ends the repair, and reaches the operation or the check that began it. */
  async #performOrThrow(operation: DiskOperation): Promise<DiskResult> {
    const result = await this.#performWithRetry(operation);
    if (result.ok) return result;

    const error: NodeJS.ErrnoException = new Error(result.message);
    // With ENOSPC, `toFailure` recognises the full disk again.
    if (result.code === 'full') error.code = 'ENOSPC';
    throw error;
  }

  /**
   * Waits while there is no file descriptor, or the file is busy. Both errors come before any
   * change, so a retry is safe.
   */
  async #retry<Result>(describe: () => string, perform: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        if (!this.#claim.isValid()) await this.#claim.waitUntilValid();
        return await perform();
      } catch (error) {
        if (!isOutOfDescriptors(error) && !isFileBusy(error)) throw error;
        if (attempt === 1) this.#warnOfWait(describe(), error);
        await pause(NO_DESCRIPTOR_PAUSE_MS);
      }
    }
  }

  #warnOfWait(what: string, error: unknown): void {
    const { message } = toFailure(what, error);
    if (isFileBusy(error)) {
      const next = 'close the program that uses this file, or make it writable; the node waits';
      this.#warn('file-busy', { message, next });
    } else {
      const next = 'the node tries again until a file descriptor is free';
      this.#warn('no-file-descriptor', { message, next });
    }
  }

  #perform(operation: DiskOperation): Promise<DiskResult> {
    switch (operation.op) {
      case 'append-sync':
      case 'append':
        return this.#append(operation);
      case 'sync':
        return this.#sync(operation.path);
      case 'write-file':
        return this.#writeFile(operation.path, operation.data);
      case 'sync-directory':
        return this.#syncDirectory(operation.path);
      case 'rename':
        return this.#rename(operation.from, operation.to);
      case 'remove':
        return this.#remove(operation.path);
      case 'truncate':
        return this.#truncate(operation.path, operation.size);
      case 'make-directory':
        return mkdir(this.#resolve(operation.path), { recursive: true, mode: DIRECTORY_MODE }).then(
          () => DONE,
        );
      case 'list':
        return listDirectory(this.#resolve(operation.path)).then((names) => ({ ok: true, names }));
      case 'read':
        return this.#read(operation).then((data) => ({ ok: true, data }));
    }
  }

  async #append(operation: DiskOperation & { op: 'append' | 'append-sync' }): Promise<DiskResult> {
    const { path: name, size, data } = operation;
    const file = this.#openFiles.get(name) ?? (await this.#openFile(name));
    if (file.size !== size) {
      const message = `${name} has ${file.size} bytes, and ${size} were expected: another process writes to this directory`;
      return { ok: false, code: 'failed', message };
    }

    const startedAt = performance.now();
    const isDurable = operation.op === 'append-sync';
    await file.append(data, isDurable);
    if (isDurable) addDuration(this.syncs, performance.now() - startedAt);
    return DONE;
  }

  async #sync(name: string): Promise<DiskResult> {
    const file = await this.#openFile(name);
    await file.sync();
    if (isUnguarded(name)) await this.#closeFile(name);
    return DONE;
  }

  async #syncDirectory(name: string): Promise<DiskResult> {
    await this.#repairs.restoreDirectory(name);
    await syncDirectory(this.#resolve(name));
    return DONE;
  }

  async #remove(name: string): Promise<DiskResult> {
    await this.#closeFile(name);
    // The claim may have expired while the file was closing.
    if (!this.#claim.isValid()) await this.#claim.waitUntilValid();
    await rm(this.#resolve(name), { force: true });
    return DONE;
  }

  async #truncate(name: string, size: number): Promise<DiskResult> {
    const file = await this.#openFile(name);
    await file.truncate(size);
    return DONE;
  }

  async #writeFile(name: string, data: Uint8Array): Promise<DiskResult> {
    const file = await this.#openFile(name);
    if (file.size > 0) await file.truncate(0);
    await file.append(data, false);
    return DONE;
  }

  async #rename(from: string, to: string): Promise<DiskResult> {
    await this.#closeFile(to);
    // The claim may have expired while the file was closing.
    if (!this.#claim.isValid()) await this.#claim.waitUntilValid();

    const file = this.#openFiles.get(from);
    if (file === undefined) await replaceFile(this.#resolve(from), this.#resolve(to));
    else {
      await file.rename(to);
      this.#openFiles.delete(from);
      this.#openFiles.set(to, file);
      this.#cacheNewestSegment();
    }
    return DONE;
  }

  async #read(operation: DiskOperation & { op: 'read' }): Promise<Uint8Array | null> {
    const file = this.#openFiles.get(operation.path);
    await file?.check();
    // Each system call waits for a turn of the event loop, which is long on a busy node. Reading an open file needs
    // only one call.
    if (file !== undefined) return file.read(operation.offset, operation.length);

    const handle = await open(this.#resolve(operation.path), 'r').catch(ignoreMissing);
    if (handle === null) return null;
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
  async #openFile(name: string): Promise<GuardedFile> {
    const known = this.#openFiles.get(name);
    if (known !== undefined) return known;

    await this.#repairs.restoreDirectory(path.dirname(name));
    const file = await GuardedFile.open(name, this.#repairs);
    this.#openFiles.set(name, file);
    this.#cacheNewestSegment();

    // Checked again: another process may have taken over the directory before the file was opened.
    if (!this.#claim.isValid()) await this.#claim.waitUntilValid();
    return file;
  }

  async #closeFile(name: string): Promise<void> {
    const file = this.#openFiles.get(name);
    if (file === undefined) return;
    this.#openFiles.delete(name);
    this.#cacheNewestSegment();
    await file.close();
  }

  /**
   * Keeps a copy of the newest log file in memory, because an editor would overwrite that file with an older version.
   */
  #cacheNewestSegment(): void {
    const newest = [...this.#openFiles.keys()].filter(isSegment).sort().at(-1);
    for (const [name, file] of this.#openFiles) file.keepInMemory(name === newest);
  }

  #resolve(name: string): string {
    return path.join(this.#root, name);
  }
}

const DONE: DiskResult = Object.freeze({ ok: true });

const isSegment = (name: string): boolean =>
  path.dirname(name) === LOG && numberInName(path.basename(name)) !== null;

/** No node reads these files, so people may change or remove them. */
const isUnguarded = (name: string): boolean => name === README || path.dirname(name) === QUARANTINE;

function toFailure(what: string, error: unknown): Failure {
  const message = error instanceof Error ? error.message : String(error);
  const isFull = ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(errorCode(error));
  const code: DiskErrorCode = isFull ? 'full' : 'failed';
  return { ok: false, code, message: `${what}: ${message}` };
}
