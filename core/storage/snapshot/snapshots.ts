/**
 * Manages the snapshot files of a node, for `Storage`: it writes new snapshots, reads snapshots for followers, and
 * removes replaced files. A new snapshot is written in slices to a temporary file, which is then renamed. The snapshot
 * is reported as saved after the removal of the files that it replaces. Only one snapshot is written at a time.
 */
import type { SnapshotMeta, LogIndex } from '../../raft/index.js';
import { encodeSnapshotHeader, type SnapshotContents } from './snapshot-file.js';
import { LineFileWriter } from './line-file.js';
import type { ChainPosition } from '../log/log-state.js';
import { snapshotPath, SNAPSHOTS, UNFINISHED } from '../paths.js';
import type { DiskRequests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import type { DiskOperation, Owner, SnapshotHash } from '../types.js';
import { writePart, finishFile, syncDirectory, syncOnTheWay } from '../disk/file-operations.js';
import { concatenate } from '../../collections/concatenate.js';
import { check, checkEqual, sumOf } from '../../invariants/checks.js';

/**
 * A marker is the log entry at which every node takes a snapshot. This type has the marker's position, and the
 * membership there.
 */
export type Marker = Omit<SnapshotMeta, 'size'>;

/** Provides the state at the marker, as lines without line feeds. */
export interface SnapshotSource {
  /** Returns up to `linesMax` lines, and stops once they have `charsMax` characters. Returns null at the end. */
  next(linesMax: number, charsMax: number): readonly string[] | null;
  close(): void;
}

interface SnapshotInProgress {
  readonly marker: Marker;
  readonly source: SnapshotSource;
  readonly encoder: LineFileWriter;
  /** The parts of the file that are not submitted to the disk yet. */
  pendingParts: Uint8Array[];
  pendingBytes: number;
  submittedBytes: number;
  isDiskBusy: boolean;
  /** True if the source has no more lines and is closed, so that `pendingParts` has the end of the file. */
  isSourceDone: boolean;
}

/** A write is submitted when this number of bytes is collected. */
const WRITE_BYTES = 256 * 1024;
/** The limits for the lines that are encoded at once. */
const BATCH_LINES_MAX = 128;
const BATCH_CHARS_MAX = 64 * 1024;
/** A replaced snapshot is kept for this time after it was last read, so that a transfer can finish. */
const KEEP_AFTER_READ_MS = 10_000;

export class Snapshots {
  readonly #requests: DiskRequests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  /** The index and the checksum of the newest complete snapshot, or null if there is none. */
  newest: SnapshotHash | null;
  /** The index of each complete snapshot on disk, and the time from which it may be removed if it is replaced. */
  readonly #removableAt = new Map<number, number>();
  #inProgress: SnapshotInProgress | null = null;
  #keptIndexes: readonly number[] = [];
  /** A saved snapshot whose report waits until the replaced files are removed, or null. */
  #unreported: SnapshotMeta | null = null;
  /** When `removeReplaced` is due, in ms. It is Infinity if no file waits for its removal. */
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
    this.newest = newest;
    if (newest !== null) this.#trackFile(newest.index);
  }

  /** The index of the newest snapshot, or 0 if there is none. */
  get newestIndex(): number {
    return this.newest?.index ?? 0;
  }

  /** A snapshot reads its source, waits for its last writes, and then for the removal of the files that it replaces. */
  get phase(): 'none' | 'encoding' | 'finishing' | 'cleaning' {
    if (this.#inProgress !== null) return this.#inProgress.isSourceDone ? 'finishing' : 'encoding';
    return this.#unreported === null ? 'none' : 'cleaning';
  }

  /** Starts a snapshot of the state at the marker. `position` adds the log's checksum there, for the file's header. */
  startWriting(marker: Marker, position: ChainPosition, source: SnapshotSource): void {
    // Every snapshot at the same marker has the same state, so the snapshot in progress is enough.
    if (marker.index <= this.newestIndex || marker.index === this.#inProgress?.marker.index) {
      source.close();
      return;
    }
    this.abandon();
    const { clusterId } = this.#owner;
    const encoder = new LineFileWriter(
      encodeSnapshotHeader({ clusterId, at: position, membership: marker.membership }),
    );
    this.#inProgress = {
      marker,
      source,
      encoder,
      pendingParts: [],
      pendingBytes: 0,
      submittedBytes: 0,
      isDiskBusy: false,
      isSourceDone: false,
    };
  }

  /** Encodes up to `budgetLines` lines. Returns false if no lines remain, or if the snapshot must wait for the disk. */
  writeSlice(budgetLines: number): boolean {
    const snapshot = this.#inProgress;
    if (snapshot === null || snapshot.isSourceDone) return false;
    let budget = budgetLines;
    while (budget > 0 && !snapshot.isSourceDone && snapshot.pendingBytes < WRITE_BYTES) {
      const linesMax = Math.min(budget, BATCH_LINES_MAX);
      const lines = snapshot.source.next(linesMax, BATCH_CHARS_MAX);
      // Fewer lines may come back, because they are long or keys were skipped. That takes as much time as a full batch.
      budget -= linesMax;
      if (lines === null) {
        snapshot.isSourceDone = true;
        snapshot.source.close();
        addPendingPart(snapshot, snapshot.encoder.end());
      } else for (const line of lines) addPendingPart(snapshot, snapshot.encoder.add(line));
    }
    this.#submitParts(snapshot);
    return !snapshot.isSourceDone && snapshot.pendingBytes < WRITE_BYTES;
  }

  onWritten(index: number): void {
    const snapshot = this.#inProgress;
    if (snapshot?.marker.index !== index) return;
    snapshot.isDiskBusy = false;
    this.#submitParts(snapshot);
  }

  /** Submits the collected parts if there are enough of them. After the last parts, it renames the file. */
  #submitParts(snapshot: SnapshotInProgress): void {
    const { marker, pendingParts, submittedBytes: offset, pendingBytes, isSourceDone } = snapshot;
    if (snapshot.isDiskBusy || (pendingBytes < WRITE_BYTES && !isSourceDone)) return;
    const { index } = marker;
    const path = snapshotPath(index);
    const temporaryPath = path + UNFINISHED;
    const write = writePart(temporaryPath, offset, concatenate(pendingParts));
    snapshot.pendingParts = [];
    snapshot.pendingBytes = 0;
    snapshot.submittedBytes += pendingBytes;
    snapshot.isDiskBusy = true;
    if (isSourceDone) {
      const operations = [write, ...finishFile(temporaryPath, path, SNAPSHOTS, this.#rules)];
      this.#requests.submitAll('snapshot', operations, { for: 'snapshot-rename', index });
      return;
    }
    this.#requests.submit('snapshot', write, { for: 'snapshot-write', index });
    this.#requests.submitAll(
      'snapshot',
      syncOnTheWay(temporaryPath, offset, snapshot.submittedBytes),
    );
  }

  /**
   * Returns the snapshot to report as saved. If files must be removed first, `onReplacedRemoved` returns the snapshot
   * later.
   */
  onRenamed(index: number, now: number): SnapshotMeta | null {
    const snapshot = this.#inProgress;
    if (snapshot?.marker.index === index) {
      const { marker, submittedBytes: size } = snapshot;
      const { term, membership } = marker;
      this.#inProgress = null;
      this.#unreported = { index: marker.index, term, membership, size };
      this.newest = { index, hash: snapshot.encoder.crc };
    }
    // An abandoned snapshot may have been renamed too. Its file is tracked, so that the file is removed later.
    this.#trackFile(index);
    return this.removeReplaced(now) ? null : this.onReplacedRemoved();
  }

  /** Returns the snapshot to report as saved, or null if no snapshot has waited for this removal. */
  onReplacedRemoved(): SnapshotMeta | null {
    const saved = this.#unreported;
    this.#unreported = null;
    return saved;
  }

  /** Makes a received snapshot the newest one, and abandons any snapshot in progress. */
  adopt({ meta, hash }: SnapshotContents): void {
    this.abandon();
    this.#unreported = null;
    this.newest = hash;
    this.#trackFile(meta.index);
  }

  #trackFile(index: number): void {
    if (this.#removableAt.has(index)) return;
    // No follower has read the file yet, so it may be removed as soon as it is replaced.
    this.#removableAt.set(index, -Infinity);
    this.#updateDeadline();
  }

  #updateDeadline(): void {
    this.deadline = Math.min(...this.#removalCandidates().map(([, removableAt]) => removableAt));
  }

  /** Stops the snapshot in progress, if there is one, and removes its temporary file. */
  abandon(): void {
    if (this.#inProgress === null) return;
    const { marker, source, isSourceDone } = this.#inProgress;
    if (!isSourceDone) source.close();
    this.#inProgress = null;
    const path = snapshotPath(marker.index) + UNFINISHED;
    this.#requests.submit('snapshot', { op: 'remove', path });
  }

  /** Protects these snapshots from removal until the next call, because they are being sent to followers. */
  keep(indexes: readonly number[]): void {
    this.#keptIndexes = indexes;
    this.#updateDeadline();
  }

  /** Removes replaced snapshots that were not read recently. Returns true if it has submitted a removal. */
  removeReplaced(now: number): boolean {
    const operations: DiskOperation[] = [];
    for (const [index, removableAt] of this.#removalCandidates()) {
      if (removableAt > now) continue;
      this.#removableAt.delete(index);
      operations.push({ op: 'remove', path: snapshotPath(index) });
    }
    if (operations.length === 0) return false;
    this.#updateDeadline();
    operations.push(...syncDirectory(SNAPSHOTS, this.#rules));
    this.#requests.submitAll('snapshot', operations, { for: 'snapshot-clean' });
    return true;
  }

  #removalCandidates(): [index: number, removableAt: number][] {
    return [...this.#removableAt].filter(
      ([index]) => index < this.newestIndex && !this.#keptIndexes.includes(index),
    );
  }

  /** Reads a chunk for a follower. The result carries the caller's `token`. */
  read(index: LogIndex, offset: number, length: number, token: number, now: number): void {
    if (this.#removableAt.has(index)) this.#removableAt.set(index, now + KEEP_AFTER_READ_MS);
    this.#updateDeadline();
    const operation = { op: 'read', path: snapshotPath(index), offset, length } as const;
    this.#requests.submit('snapshot', operation, { for: 'read', index, offset, token });
  }

  checkInvariants(): void {
    let deadline = Infinity;
    for (const [index, removableAt] of this.#removableAt) {
      const isNeeded = index >= this.newestIndex || this.#keptIndexes.includes(index);
      if (!isNeeded && removableAt < deadline) deadline = removableAt;
    }
    checkEqual('a replaced snapshot is due for removal', this.deadline, deadline);
    check(
      'the newest snapshot has a file',
      this.newest === null || this.#removableAt.has(this.newest.index),
    );

    if (this.#inProgress === null) return;
    const { marker, pendingParts, pendingBytes, isDiskBusy, isSourceDone } = this.#inProgress;
    const bytes = sumOf(pendingParts, (part) => part.length);
    checkEqual('the pending bytes of a snapshot are the sum of its parts', pendingBytes, bytes);
    check('a snapshot in progress is newer than the saved one', marker.index > this.newestIndex);

    if (this.#requests.stopped || !(isDiskBusy || isSourceDone)) return;
    const requests = this.#requests.count('snapshot-write', 'snapshot-rename');
    check('a snapshot that waits for the disk has a request there', requests > 0);
  }

  /** A replaced file may stay until `deadline`. */
  checkAtRest(): void {
    check('no snapshot is being written', this.#inProgress === null);
    check('each saved snapshot is reported', this.#unreported === null);
    checkEqual('no snapshot is kept for a follower', this.#keptIndexes.length, 0);
  }
}

function addPendingPart(snapshot: SnapshotInProgress, part: Uint8Array | null): void {
  if (part === null) return;
  snapshot.pendingParts.push(part);
  snapshot.pendingBytes += part.length;
}
