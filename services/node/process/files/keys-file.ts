/**
 * Keeps keys.txt up to date, which shows the current keys and values to people (docs/files.md). The
 * process calls `update` after each event, and `KeysFileSchedule` decides when to write. The file does not go
 * through the storage, because the node never loads the file, and a failure must not stop the node.
 */
import { constants, type Stats } from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { KeyListing, type Store } from '#core/kv/index.js';
import { KEYS, UNFINISHED } from '#core/storage/index.js';
import { FILE_MODE } from '#runtime/config/index.js';
import type { DirectoryClaim } from '#runtime/lifecycle/index.js';
import type { Log } from '#runtime/telemetry/index.js';
import { replaceFile } from '#runtime/lifecycle/replace-file.js';
import { bytesNeeded, KeysFileSchedule } from '../../keys-file-schedule.js';
import { spareBytes } from './free-space.js';
import { isUnchanged, statOrUndefined } from './guarded-file.js';

/** keys.txt is synced after this many bytes, because a sync of the Raft log may wait for all unsynced data. */
const UNSYNCED_BYTES_MAX = 2 * 1024 * 1024;

/**
 * The first line begins with one of these headers. Both have the same length, so one header can replace the other in
 * place.
 */
const CURRENT_HEADER = '# revision ';
const OUTDATED_HEADER = '# outdated ';

/** The notice names no node, so that the files of one revision have the same checksum on all nodes. */
const OUTDATED_NOTICE =
  '# This file may be outdated: a node writes a large one rarely, to spare the disk.\n' +
  '# For the current keys, run: relevo ls\n' +
  '# Another node may show another revision. To compare the nodes, run: relevo inspect --cluster\n';

export interface KeysSource {
  /** The current state. A new `Store` replaces this object when the leader's snapshot is installed. */
  readonly store: Store;
  readonly raft: { readonly commitIndex: number; readonly leader: number | null };
}

export class KeysFile {
  readonly #directory: string;
  readonly #path: string;
  readonly #source: KeysSource;
  readonly #claim: DirectoryClaim;
  readonly #log: Log;
  readonly #schedule: KeysFileSchedule;
  #writing: Promise<void> | null = null;
  #isClosed = false;
  #isFailing = false;
  #failureCount = 0;
  /**
   * The result of `stat` after the last write, which reveals changes by other programs. Undefined during a write, and
   * when the file must be rewritten anyway.
   */
  #lastStats: Stats | undefined;

  constructor(directory: string, source: KeysSource, claim: DirectoryClaim, log: Log) {
    this.#directory = directory;
    this.#path = join(directory, KEYS);
    this.#source = source;
    this.#claim = claim;
    this.#log = log;
    this.#schedule = new KeysFileSchedule(source.raft.commitIndex, performance.now());
  }

  get failures(): number {
    return this.#failureCount;
  }

  /**
   * Writes or marks the file if that is due. Call it after each event, which includes ticks.
   * `now` is `performance.now()`.
   */
  update(now: number): void {
    this.#schedule.trackLeader(this.#source.raft.leader, now);
    if (this.#writing !== null || this.#isClosed || this.#source.store.areKeysDropped) return;
    const { store } = this.#source;
    const step = this.#schedule.poll(store, now);
    if (step === null) return;
    this.#lastStats = undefined;
    this.#writing = (step === 'write' ? this.#replaceFile(store) : this.#markOutdated(store))
      .catch((error: unknown) => this.#handleFailure(error))
      .finally(() => (this.#writing = null));
  }

  /** Plans a write if another program has touched the file. Otherwise an idle node would show wrong keys for ever. */
  check(): void {
    if (this.#lastStats === undefined || isUnchanged(statOrUndefined(this.#path), this.#lastStats))
      return;
    const next = 'the node writes it again and never reads it; change keys with relevo set';
    this.#log('warn', 'keys-file-touched', {
      message: `keys.txt was touched by another program · ${next}`,
      path: this.#path,
    });
    this.#lastStats = undefined;
    this.#schedule.invalidate();
  }

  /** Call it when the disk is full. The file is then removed, to make room for the log. */
  diskFull(): void {
    this.#schedule.invalidate();
  }

  /** Gives up a write that is in progress. The file stays as it is. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }

  /** Changes the first line, and appends the notice. A file without our header is replaced. */
  async #markOutdated(store: Store): Promise<void> {
    await this.#assertFreeSpace(store, 0);
    await this.#claim.waitUntilValid();
    const file = await open(this.#path, constants.O_RDWR | constants.O_CREAT, FILE_MODE);
    try {
      const { buffer } = await file.read({ buffer: Buffer.alloc(CURRENT_HEADER.length) });
      const header = buffer.toString();
      if (header === CURRENT_HEADER) {
        await file.write(OUTDATED_NOTICE, (await file.stat()).size);
        await file.write(OUTDATED_HEADER, 0);
      } else if (header !== OUTDATED_HEADER) {
        await file.truncate();
        await file.write(`${OUTDATED_HEADER}0\n${OUTDATED_NOTICE}`, 0);
      }
    } finally {
      await file.close();
    }
  }

  async #replaceFile(store: Store): Promise<void> {
    const listing = KeyListing.at(store, store.revision);
    if (listing === null) throw new Error(`revision ${store.revision} cannot be read`);
    const temporaryPath = this.#path + UNFINISHED;
    try {
      await this.#assertFreeSpace(store, 0);
      // The claim is this process's time-limited lock on the directory. The claim may have expired during an `await`.
      await this.#claim.waitUntilValid();
      const file = await open(temporaryPath, 'wx', FILE_MODE);
      const isComplete = await this.#writeListing(file, listing, store).finally(() => file.close());
      await this.#claim.waitUntilValid();
      if (!isComplete) {
        this.#schedule.invalidate();
        await rm(temporaryPath);
        return;
      }
      await replaceFile(temporaryPath, this.#path);
      this.#lastStats = statOrUndefined(this.#path);
    } finally {
      listing.close();
    }
    if (this.#isFailing)
      this.#log('info', 'keys-file-written-again', {
        message: 'keys.txt is written again',
        path: this.#path,
      });
    this.#isFailing = false;
  }

  /**
   * Returns false if the node stops, is short of memory, or has replaced its store. The writing pauses during a
   * failover.
   */
  async #writeListing(file: FileHandle, listing: KeyListing, store: Store): Promise<boolean> {
    let writtenBytes = 0;
    let syncedBytes = 0;
    let slices = 0;
    try {
      for (;;) {
        if (this.#isClosed || listing.isAborted || store !== this.#source.store) return false;
        const lines = listing.next();
        if (lines === null) break;
        slices++;
        writtenBytes += lines.length;
        // A write of no bytes resolves at once, and would keep the node from handling other events.
        await (lines.length > 0 ? file.writeFile(lines) : nextTurn());
        const pauseMs = this.#schedule.pausedUntil - performance.now();
        if (pauseMs > 0) await pause(pauseMs);
        if (writtenBytes - syncedBytes < UNSYNCED_BYTES_MAX) continue;
        await file.datasync();
        syncedBytes = writtenBytes;
        await this.#assertFreeSpace(store, writtenBytes);
      }
    } finally {
      this.#schedule.onWritten(writtenBytes, slices, performance.now());
    }
    await file.datasync();
    return true;
  }

  async #assertFreeSpace(store: Store, writtenBytes: number): Promise<void> {
    const missingBytes = bytesNeeded(store, writtenBytes) - (await spareBytes(this.#directory));
    if (missingBytes <= 0) return;
    const mebibytes = Math.ceil(missingBytes / 1024 ** 2);
    throw new Error(`the disk is nearly full, and the log needs the rest; free ${mebibytes} MiB`);
  }

  /** Also removes the old file: its keys are outdated, and the log may need its space. */
  async #handleFailure(error: unknown): Promise<void> {
    this.#failureCount += 1;
    this.#schedule.onWriteFailed(performance.now());
    if (!this.#isFailing) {
      const message = error instanceof Error ? error.message : String(error);
      const next = 'the node works without this file, and tries again';
      this.#log('warn', 'keys-file-not-written', {
        message: `keys.txt is not written: ${message} · ${next}`,
        path: this.#path,
      });
    }
    this.#isFailing = true;
    if (!this.#claim.isValid()) return;
    const paths = [this.#path + UNFINISHED, this.#path];
    await Promise.allSettled(paths.map((path) => rm(path, { force: true })));
  }
}
