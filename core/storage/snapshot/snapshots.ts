/**
 * Manages the snapshot files of a node, for `Storage`. It writes a new snapshot in slices while other work continues,
 * reads snapshots for followers, and removes those that a newer one replaces. At most one snapshot is being written,
 * with one write at a time.
 */
import type { SnapshotMeta, LogIndex } from '../../raft/index.js';
import { encodeSnapshotHeader, type SnapshotContents } from './snapshot-file.js';
import { LineFileWriter } from './line-file.js';
import type { ChainPosition } from '../log/log-state.js';
import { snapshotPath, DATA, UNFINISHED } from '../paths.js';
import type { DiskRequests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import type { DiskOperation, Owner, SnapshotHash } from '../types.js';
import { writePart, finishFile, syncDirectory } from '../disk/file-operations.js';
import { concatenate } from '../../collections/concatenate.js';

/** A marker is the log entry at which every node takes a snapshot. This is its position, and the membership there. */
export type Marker = Omit<SnapshotMeta, 'size'>;

/** Provides the state at the marker, as lines without line feeds. */
export interface SnapshotSource {
  /** Returns up to `linesMax` lines, and stops once they have `charsMax` characters. Returns null at the end. */
  next(linesMax: number, charsMax: number): readonly string[] | null;
  /** This is called when no more lines are needed. */
  close(): void;
}

interface SnapshotInProgress {
  readonly marker: Marker;
  readonly source: SnapshotSource;
  readonly file: LineFileWriter;
  /** Parts of the file that are not submitted yet, and their size in bytes. */
  parts: Uint8Array[];
  pendingBytes: number;
  /** The size of the submitted part of the file, in bytes. */
  size: number;
  /** True while a write is in progress. */
  busy: boolean;
  /** True if the source has no more lines and is closed, so that `parts` has the end of the file. */
  ended: boolean;
}

/** A write is submitted when this number of bytes is collected. */
const WRITE_BYTES = 256 * 1024;
/**
 * The file is synced each time after this number of bytes. A single sync at the end would delay the syncs of the log,
 * because both use the same disk.
 */
const SYNC_BYTES = 8 * 1024 * 1024;
/** The limits for the lines that are encoded at once. */
const BATCH_LINES_MAX = 128;
const BATCH_CHARS_MAX = 64 * 1024;
/** A replaced snapshot is kept for this time after it was last read, so that a transfer can finish. */
const HOLD_MS = 10_000;

export class Snapshots {
  readonly #requests: DiskRequests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  /** The hash of the newest snapshot. */
  hash: SnapshotHash | null;
  /** The index of each complete snapshot on disk, and the time from which it may be removed if it is replaced. */
  readonly #removableAt = new Map<number, number>();
  #writing: SnapshotInProgress | null = null;
  /** Snapshots that are being sent to other nodes. */
  #kept: readonly number[] = [];
  /** A complete snapshot that is reported when the ones that it replaces are removed. It is null if there is none. */
  #saving: SnapshotMeta | null = null;
  /** When `sweep` is due, or Infinity. */
  deadline = Infinity;

  constructor(
    requests: DiskRequests,
    rules: StorageRules,
    owner: Owner,
    newest: SnapshotHash | null,
  ) {
    this.#requests = requests;
    this.#rules = rules;
    this.#owner = owner;
    this.hash = newest;
    if (newest !== null) this.#addFile(newest.index);
  }

  /** The index of the newest snapshot, or 0. */
  get index(): number {
    return this.hash?.index ?? 0;
  }

  /** Starts to write the state at the marker. `at` is the position of the marker in the log. */
  begin(marker: Marker, at: ChainPosition, source: SnapshotSource): void {
    // Every snapshot at the same marker has the same state, so the one in progress is enough.
    if (marker.index <= this.index || marker.index === this.#writing?.marker.index) {
      source.close();
      return;
    }
    this.abandon();
    const { clusterId } = this.#owner;
    const file = new LineFileWriter(
      encodeSnapshotHeader({ clusterId, at, membership: marker.membership }),
    );
    this.#writing = {
      marker,
      source,
      file,
      parts: [],
      pendingBytes: 0,
      size: 0,
      busy: false,
      ended: false,
    };
  }

  /** Takes up to `budgetLines` lines from the source. Returns true if the next write has room for more lines. */
  work(budgetLines: number): boolean {
    const writing = this.#writing;
    if (writing === null || writing.ended) return false;
    let budget = budgetLines;
    while (budget > 0 && !writing.ended && writing.pendingBytes < WRITE_BYTES) {
      const linesMax = Math.min(budget, BATCH_LINES_MAX);
      const lines = writing.source.next(linesMax, BATCH_CHARS_MAX);
      // Count the requested lines: a few lines may take as long, if they are long or if keys were skipped.
      budget -= linesMax;
      if (lines === null) {
        writing.ended = true;
        writing.source.close();
        collect(writing, writing.file.end());
      } else for (const line of lines) collect(writing, writing.file.add(line));
    }
    this.#submitParts(writing);
    return !writing.ended && writing.pendingBytes < WRITE_BYTES;
  }

  /** Handles the completion of a write, and submits the next one. */
  onWritten(index: number): void {
    const writing = this.#writing;
    if (writing?.marker.index !== index) return;
    writing.busy = false;
    this.#submitParts(writing);
  }

  /** Submits the collected parts if there are enough of them. The last ones also give the file its name. */
  #submitParts(writing: SnapshotInProgress): void {
    const { marker, parts, size, pendingBytes, ended } = writing;
    if (writing.busy || (pendingBytes < WRITE_BYTES && !ended)) return;
    const { index } = marker;
    const path = snapshotPath(index);
    const unfinished = path + UNFINISHED;
    const write = writePart(unfinished, size, concatenate(parts));
    writing.parts = [];
    writing.pendingBytes = 0;
    writing.size += pendingBytes;
    writing.busy = true;
    if (ended) {
      const operations = [write, ...finishFile(unfinished, path, DATA, this.#rules)];
      this.#requests.submitAll('snapshot', operations, { for: 'snapshot-rename', index });
      return;
    }
    this.#requests.submit('snapshot', write, { for: 'snapshot-write', index });
    if (Math.floor(size / SYNC_BYTES) !== Math.floor(writing.size / SYNC_BYTES)) {
      this.#requests.submit('snapshot', { op: 'sync', path: unfinished });
    }
  }

  /** Handles the completion of the rename. Returns the saved snapshot, or null if older ones must be removed first. */
  onRenamed(index: number, now: number): SnapshotMeta | null {
    const writing = this.#writing;
    if (writing?.marker.index === index) {
      const { marker, size } = writing;
      const { term, membership } = marker;
      this.#writing = null;
      this.#saving = { index: marker.index, term, membership, size };
      this.hash = { index, hash: writing.file.crc };
    }
    this.#addFile(index);
    return this.sweep(now) ? null : this.onCleaned();
  }

  /** Handles the removal of replaced snapshots. Returns the saved snapshot that waited for it, or null. */
  onCleaned(): SnapshotMeta | null {
    const saving = this.#saving;
    this.#saving = null;
    return saving;
  }

  /** Makes a received snapshot the newest one, and abandons any snapshot in progress. */
  adopt({ meta, hash }: SnapshotContents): void {
    this.abandon();
    this.#saving = null;
    this.hash = hash;
    this.#addFile(meta.index);
  }

  #addFile(index: number): void {
    if (this.#removableAt.has(index)) return;
    // No follower has read the file yet, so it may be removed as soon as it is replaced.
    this.#removableAt.set(index, -Infinity);
    this.#updateDeadline();
  }

  #updateDeadline(): void {
    this.deadline = Math.min(...this.#replaced().map(([, removableAt]) => removableAt));
  }

  abandon(): void {
    if (this.#writing === null) return;
    const { marker, source, ended } = this.#writing;
    if (!ended) source.close();
    this.#writing = null;
    const path = snapshotPath(marker.index) + UNFINISHED;
    this.#requests.submit('snapshot', { op: 'remove', path });
  }

  /** Snapshots with these indexes are not removed, even if they are replaced. */
  keep(indexes: readonly number[]): void {
    this.#kept = indexes;
    this.#updateDeadline();
  }

  /** Removes replaced snapshots that were not read recently. Returns true if it has submitted a removal. */
  sweep(now: number): boolean {
    const operations: DiskOperation[] = [];
    for (const [index, removableAt] of this.#replaced()) {
      if (removableAt > now) continue;
      this.#removableAt.delete(index);
      operations.push({ op: 'remove', path: snapshotPath(index) });
    }
    if (operations.length === 0) return false;
    this.#updateDeadline();
    operations.push(...syncDirectory(DATA, this.#rules));
    this.#requests.submitAll('snapshot', operations, { for: 'snapshot-clean' });
    return true;
  }

  #replaced(): [index: number, removableAt: number][] {
    return [...this.#removableAt].filter(
      ([index]) => index < this.index && !this.#kept.includes(index),
    );
  }

  /** Reads a chunk for a follower. The result carries the caller's `token`. */
  read(index: LogIndex, offset: number, length: number, token: number, now: number): void {
    if (this.#removableAt.has(index)) this.#removableAt.set(index, now + HOLD_MS);
    this.#updateDeadline();
    const operation = { op: 'read', path: snapshotPath(index), offset, length } as const;
    this.#requests.submit('snapshot', operation, { for: 'read', index, offset, token });
  }
}

function collect(writing: SnapshotInProgress, part: Uint8Array | null): void {
  if (part === null) return;
  writing.parts.push(part);
  writing.pendingBytes += part.length;
}
