/**
 * Holds the lock that gives one process exclusive use of a data directory. acquire.ts obtains the lock.
 *
 * The lock is a claim, because the directory may be on a network file system.
 * The holder renews its record in lock.json regularly, and may act only for a limited time after each renewal.
 * So a holder that was paused stops acting before another process takes over.
 */
import { constants } from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import type { Server } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { FILE_MODE } from '../../config/index.js';
import { isOutOfDescriptors, NO_DESCRIPTOR_PAUSE_MS } from '../open-files.js';
import { closeServer, listenAt, socketAddress } from './liveness.js';
import {
  describeHolder,
  LOCK_FILE,
  readLock,
  parseRecord,
  writeRecord,
  type LockFile,
  type LockRecord,
} from './record.js';

/** The times of the claim protocol, in milliseconds. */
export interface LockTimes {
  readonly renewEveryMs: number;
  /** How long the holder may act, counted from the start of a renewal. */
  readonly claimMs: number;
  /** If a record does not change for this time, and its holder cannot be probed, the holder counts as dead. */
  readonly staleAfterMs: number;
  /** How long the new holder waits after it replaces such a record. Must be longer than claimMs. */
  readonly takeoverWaitMs: number;
}

/** The directory to lock. `LockRecord` explains `kernel`, `device` and `isLocal`. */
export interface LockTarget {
  readonly directory: string;
  /** The open directory, which keeps the path of the socket short on Linux. It is null on other systems. */
  readonly handle: FileHandle | null;
  readonly kernel: string | null;
  readonly device: number;
  readonly isLocal: boolean;
  readonly times: LockTimes;
}

/** This process did not renew its lock in time, and another process took the directory. */
export class DirectoryLost extends Error {
  override readonly name = 'DirectoryLost';
}

/** The right to use a directory. Code must check the claim before writing to the directory. */
export interface DirectoryClaim {
  /** Returns true if no other process can have taken the directory yet. It only reads two clocks, so it is cheap. */
  isValid(): boolean;
  /** Resolves when `isValid()` is true again. Rejects with DirectoryLost. */
  waitUntilValid(): Promise<void>;
  /**
   * Extends the claim if the directory at this path still has the lock of this process, and otherwise rejects with
   * DirectoryLost. It joins a renewal that is already running. After a temporary error, it resolves without a result:
   * only `isValid` says whether this process may write.
   */
  renew(): Promise<void>;
}

/** The claim of a directory that no other process uses. */
export const PERMANENT_CLAIM: DirectoryClaim = {
  isValid: () => true,
  waitUntilValid: () => Promise.resolve(),
  renew: () => Promise.resolve(),
};

/** Each renewal is synced, so that other hosts see it on a network file system too. */
const SYNC_FLAGS = { linux: constants.O_DSYNC, win32: 0 } as Readonly<Record<string, number>>;
const OPEN_FLAGS = constants.O_RDWR | (SYNC_FLAGS[process.platform] ?? constants.O_SYNC);
/** If an operator saves lock.json in a text editor, the file is missing or empty for less than this time. */
const EDITOR_SAVE_MS = 50;

/** A longer host name is truncated, so that the record fits its fixed length. */
const HOST_LENGTH_MAX = 64;

/** The end of a claim that is not valid at any time. */
const NO_CLAIM = -Infinity;

type Ownership =
  /** `hold` has not succeeded yet. The previous holder may still act, and a competitor may still win. */
  | { readonly kind: 'taking' }
  /** This process may use the directory while its claim is valid. */
  | { readonly kind: 'held'; readonly onLost: (error: DirectoryLost) => void }
  /** This state is final. Each further renewal rejects with `error`. */
  | { readonly kind: 'lost'; readonly error: DirectoryLost };

export class DirectoryLock implements DirectoryClaim {
  readonly #target: LockTarget;
  #file: FileHandle;
  readonly #livenessServer: Server | null;
  #record: LockRecord;
  #ownership: Ownership = { kind: 'taking' };
  /** When the claim expires, on the monotonic clock and on the wall clock. */
  #validUntil = NO_CLAIM;
  #validUntilWallClock = NO_CLAIM;

  #pendingRenewal: Promise<void> | null = null;
  #timer: NodeJS.Timeout | null = null;
  /** Whether `release` or `abandon` has stopped the timer. A pending renewal may still find that the lock is lost. */
  #isStopped = false;

  private constructor(
    target: LockTarget,
    file: FileHandle,
    livenessServer: Server | null,
    record: LockRecord,
  ) {
    this.#target = target;
    this.#file = file;
    this.#livenessServer = livenessServer;
    this.#record = record;
  }

  /**
   * Creates a draft: a lock file under a temporary `draftPath`, to be renamed to lock.json.
   * Returns null if the file exists.
   */
  static async createDraft(
    target: LockTarget,
    draftPath: string,
    token: string,
  ): Promise<DirectoryLock | null> {
    let file: FileHandle;
    try {
      file = await open(draftPath, OPEN_FLAGS | constants.O_CREAT | constants.O_EXCL, FILE_MODE);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EEXIST') return null;
      throw error;
    }

    const socket = `lock-${token}.sock`;
    const address = socketAddress(target.directory, target.handle?.fd ?? null, socket);
    const livenessServer = address === null ? null : await listenAt(address);

    const record: LockRecord = {
      token,
      state: 'taking',
      host: hostname().slice(0, HOST_LENGTH_MAX),
      processId: process.pid,
      kernel: target.kernel,
      device: target.device,
      isLocal: target.isLocal,
      socket: livenessServer === null ? null : socket,
      renewals: 0,
    };
    const lock = new DirectoryLock(target, file, livenessServer, record);
    try {
      await writeRecord(file, record);
    } catch (error) {
      // The disk may be full. The next start would take a remaining draft for a competitor, and wait.
      await lock.abandon();
      await rm(draftPath, { force: true });
      throw error;
    }
    return lock;
  }

  isValid(): boolean {
    // Some monotonic clocks stop while a computer sleeps, so check the wall clock too. The wall clock can only end the
    // claim early.
    return performance.now() < this.#validUntil && Date.now() < this.#validUntilWallClock;
  }

  async waitUntilValid(): Promise<void> {
    while (!this.isValid()) await this.renew();
  }

  renew(): Promise<void> {
    if (this.#ownership.kind === 'lost') return Promise.reject(this.#ownership.error);

    this.#pendingRenewal ??= this.#extendClaim().finally(() => {
      this.#pendingRenewal = null;
    });
    return this.#pendingRenewal;
  }

  /**
   * Marks the directory as held, and renews the lock until its release. If `onLost` is called, the process must end.
   */
  async hold(onLost: (error: DirectoryLost) => void = () => undefined): Promise<void> {
    await this.#pendingRenewal;

    // The holder's claim begins with the first renewal that writes `held`.
    this.#record = { ...this.#record, state: 'held' };
    this.#validUntil = NO_CLAIM;
    await this.renew();

    this.#ownership = { kind: 'held', onLost };
    this.#renewLater();
  }

  /** Releases the directory. Nothing may write to it any more. */
  async release(): Promise<void> {
    await this.#stopRenewing();
    // Write to our own file, even if another process has replaced it by now. If the disk fails, the next process takes
    // the directory when the record is stale.
    await writeRecord(this.#file, { ...this.#record, state: 'released' }).catch(() => undefined);
    await this.abandon();
    await this.#target.handle?.close();
  }

  /** Stops without changing the record, as if the process was killed. */
  async abandon(): Promise<void> {
    await this.#stopRenewing();
    if (this.#livenessServer !== null) await closeServer(this.#livenessServer);
    await this.#file.close();
  }

  async #stopRenewing(): Promise<void> {
    this.#isStopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    await this.#pendingRenewal?.catch(() => undefined);
  }

  /**
   * One renewal. The claim counts from its start, because this process may be paused at any step:
   * 1. This process notes the time, writes its record, and then finds its own token in lock.json.
   * 2. It is paused. Another process replaces lock.json, waits for `takeoverWaitMs`, and begins to write.
   * 3. This process continues. A claim that counted from now would let both processes write.
   *
   * The read proves that lock.json was ours after the noted time. `takeoverWaitMs` is longer than `claimMs`, so a claim
   * from that time ends before the new holder acts. That also covers a takeover that `#adoptCopy` sees after the read.
   */
  async #extendClaim(): Promise<void> {
    const { times } = this.#target;
    const startedAt = performance.now();
    const startedAtWallClock = Date.now();

    let found: LockFile;
    try {
      found = await this.#writeAndReadBack();
    } catch (error) {
      // A lack of file descriptors is temporary. The claim is not extended, but the lock is not lost either.
      if (isOutOfDescriptors(error)) {
        await pause(NO_DESCRIPTOR_PAUSE_MS);
        return;
      }
      // A holder may retry until its claim ends. A process that is still taking the directory may not.
      if (this.#ownership.kind === 'held' && this.isValid()) return;
      throw this.#markLost(`cannot write ${LOCK_FILE} (${(error as Error).message})`);
    }

    if (found.record?.token !== this.#record.token) throw this.#markLost(explainLoss(found));
    this.#validUntil = startedAt + times.claimMs;
    this.#validUntilWallClock = startedAtWallClock + times.claimMs;
  }

  /**
   * The write shows other processes that this process is alive. But it goes to our open file, and succeeds even if that
   * file has lost its name. So this method returns what the name lock.json leads to now.
   */
  async #writeAndReadBack(): Promise<LockFile> {
    const { directory } = this.#target;
    this.#record = { ...this.#record, renewals: this.#record.renewals + 1 };
    await writeRecord(this.#file, this.#record);

    let found = await readLock(directory);
    if (found.record === null) {
      await pause(EDITOR_SAVE_MS);
      found = await readLock(directory);
    }

    // Our token with an old count of renewals means that lock.json is a copy of the file that we write.
    const { token, renewals } = this.#record;
    const isCopy = found.record?.token === token && found.record.renewals !== renewals;
    if (isCopy) await this.#adoptCopy();
    return found;
  }

  /**
   * Switches to the copy with which a text editor has replaced lock.json, because other processes now read that copy.
   */
  async #adoptCopy(): Promise<void> {
    const original = this.#file;
    const copy = await open(join(this.#target.directory, LOCK_FILE), OPEN_FLAGS);
    try {
      // Read through this descriptor, because another process may just have taken the directory.
      const record = parseRecord(await copy.readFile('utf8'));
      if (record?.token !== this.#record.token) return;

      await writeRecord(copy, this.#record);
      this.#file = copy;
    } finally {
      const unused = this.#file === copy ? original : copy;
      await unused.close();
    }
  }

  #markLost(reason: string): DirectoryLost {
    const error = new DirectoryLost(
      `lost the data directory ${this.#target.directory}: ${reason}. This process stops now`,
    );
    const previous = this.#ownership;
    this.#ownership = { kind: 'lost', error };
    this.#validUntil = NO_CLAIM;

    if (previous.kind === 'held') previous.onLost(error);
    return error;
  }

  #renewLater(): void {
    if (this.#isStopped) return;
    this.#timer = setTimeout(() => {
      this.renew().then(
        () => this.#renewLater(),
        // `#markLost` has reported the loss.
        () => undefined,
      );
    }, this.#target.times.renewEveryMs);
    this.#timer.unref();
  }
}

function explainLoss({ text, record }: LockFile): string {
  if (text === null)
    return `${LOCK_FILE} was removed, or the whole directory was moved or removed. If it was moved, put it back before the next start`;
  if (record === null) return `another program has replaced ${LOCK_FILE}`;
  return `${describeHolder(record)} has taken it, because this process did not update ${LOCK_FILE} in time (it was paused, or its disk did not respond). All writes that this process acknowledged are in the directory`;
}
