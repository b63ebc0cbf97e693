/**
 * The snapshots of this node. They are written in slices while other work continues, read for other nodes, and removed
 * when a newer one is complete. At most one snapshot is being written, with at most one write in progress.
 */
import type { SnapshotMeta, LogIndex } from '../../raft/index.js';
import { snapshotHeader, type SnapshotContents } from './snapshot-file.js';
import { LineFileWriter } from './line-file.js';
import { concatenate } from '../log/log-cache.js';
import type { ChainPosition } from '../log/log-state.js';
import { snapshotPath, DATA, UNFINISHED } from '../paths.js';
import { submit, submitAll, type Requests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import { finishFile, syncDirectory, writePart } from '../log/segments.js';
import type { DiskOperation, Owner, Recovered, SnapshotHash } from '../types.js';

/** A snapshot marker in the log, and the membership at that entry. */
export type Marker = Omit<SnapshotMeta, 'size'>;

/** Provides the state at the marker, as lines without line feeds. */
export interface SnapshotSource {
  /**
   * The next lines, or null at the end. At most `linesMax`, and none after the line that reaches `charsMax` characters.
   */
  next(linesMax: number, charsMax: number): readonly string[] | null;
  /** Called when no more lines are needed. */
  close(): void;
}

interface Writing {
  readonly marker: Marker;
  readonly file: LineFileWriter;
  /** Parts of the file that are not submitted yet, and their size in bytes. */
  parts: Uint8Array[];
  waiting: number;
  /** Size of the submitted part of the file, in bytes. */
  size: number;
  /** True while a write is in progress. */
  busy: boolean;
  /** True if the source has no more lines, so that `parts` has the end of the file. */
  ended: boolean;
}

interface SnapshotFile {
  readonly index: number;
  /** When it was last read for another node, or null. */
  readonly readAt: number | null;
}

/** A write is submitted when this number of bytes is collected. */
const WRITE_BYTES = 256 * 1024;
/**
 * The file is synced each time after this number of bytes. A single sync at the end would delay the syncs of the log,
 * because both use the same disk.
 */
const SYNC_BYTES = 8 * 1024 * 1024;
/** Limits for the lines that are encoded at once. */
const LINES = 128;
const CHARS = 64 * 1024;
/** A replaced snapshot is kept for this time after it was last read, so that a transfer can finish. */
const HOLD_MS = 10_000;

export class Snapshots {
  readonly #requests: Requests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  #newest: SnapshotMeta | null;
  /** That of the newest snapshot. */
  hash: SnapshotHash | null;
  /** All complete snapshots on disk. */
  #files: readonly SnapshotFile[] = [];
  #writing: Writing | null = null;
  /** The lines for `#writing`. */
  #source: SnapshotSource | null = null;
  /** Snapshots that are being sent to other nodes. */
  #kept: readonly number[] = [];
  /** A complete snapshot that is reported when the ones that it replaces are removed. Null if there is none. */
  #saving: SnapshotMeta | null = null;
  /** When `sweep` is due, or Infinity. */
  deadline = Infinity;

  constructor(
    requests: Requests,
    rules: StorageRules,
    owner: Owner,
    { snapshot: newest, snapshotHash }: Pick<Recovered, 'snapshot' | 'snapshotHash'>,
  ) {
    this.#requests = requests;
    this.#rules = rules;
    this.#owner = owner;
    this.#newest = newest;
    this.hash = snapshotHash;
    if (newest !== null) this.#addFile(newest.index);
  }

  /** The index of the newest snapshot, or 0. */
  get index(): number {
    return this.#newest?.index ?? 0;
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
      snapshotHeader({ clusterId, at, membership: marker.membership }),
    );
    this.#writing = { marker, file, parts: [], waiting: 0, size: 0, busy: false, ended: false };
    this.#source = source;
  }

  /**
   * Takes up to `budgetLines` lines from the source, if one write has room for them. Returns true if it can continue
   * now.
   */
  work(budgetLines: number): boolean {
    const writing = this.#writing;
    if (writing === null || this.#source === null) return false;
    let budget = budgetLines;
    while (budget > 0 && !writing.ended && writing.waiting < WRITE_BYTES) {
      const asked = Math.min(budget, LINES);
      const lines = this.#source.next(asked, CHARS);
      // Count the requested lines: a few lines may take as long, if they are long or if keys were skipped.
      budget -= asked;
      if (lines === null) {
        writing.ended = true;
        this.#closeSource();
        collect(writing, writing.file.end());
      } else for (const line of lines) collect(writing, writing.file.add(line));
    }
    this.#advance(writing);
    return !writing.ended && writing.waiting < WRITE_BYTES;
  }

  /** Called when a write is done. */
  written(index: number): void {
    const writing = this.#writing;
    if (writing?.marker.index !== index) return;
    writing.busy = false;
    this.#advance(writing);
  }

  /** Submits the collected parts if there are enough of them. The last ones also give the file its name. */
  #advance(writing: Writing): void {
    const { marker, parts, size, waiting, ended } = writing;
    if (writing.busy || (waiting < WRITE_BYTES && !ended)) return;
    const { index } = marker;
    const path = snapshotPath(index);
    const unfinished = path + UNFINISHED;
    const write = writePart(unfinished, size, concatenate(parts));
    writing.parts = [];
    writing.waiting = 0;
    writing.size += waiting;
    writing.busy = true;
    if (ended) {
      const operations = [write, ...finishFile(unfinished, path, DATA, this.#rules)];
      submitAll(this.#requests, 'snapshot', operations, { for: 'snapshot-rename', index });
      return;
    }
    submit(this.#requests, 'snapshot', write, { for: 'snapshot-write', index });
    if (Math.floor(size / SYNC_BYTES) !== Math.floor(writing.size / SYNC_BYTES)) {
      submit(this.#requests, 'snapshot', { op: 'sync', path: unfinished });
    }
  }

  /** The file has its final name. Returns the snapshot if it can be reported now, or null. */
  renamed(index: number, now: number): SnapshotMeta | null {
    const writing = this.#writing;
    if (writing?.marker.index === index) {
      const { marker, size } = writing;
      const { term, membership } = marker;
      this.#writing = null;
      this.#saving = { index: marker.index, term, membership, size };
      this.#newest = this.#saving;
      this.hash = { index, hash: writing.file.crc };
    }
    this.#addFile(index);
    return this.sweep(now) ? null : this.cleaned();
  }

  /** The replaced snapshots are removed. Returns the snapshot that can be reported now, or null. */
  cleaned(): SnapshotMeta | null {
    const saving = this.#saving;
    this.#saving = null;
    return saving;
  }

  /** Another node's snapshot is installed. A snapshot of this node that is in progress is no longer needed. */
  adopt({ meta, hash }: SnapshotContents): void {
    this.abandon();
    this.#saving = null;
    this.#newest = meta;
    this.hash = hash;
    this.#addFile(meta.index);
  }

  #addFile(index: number): void {
    if (this.#files.some((file) => file.index === index)) return;
    this.#setFiles([...this.#files, { index, readAt: null }]);
  }

  #setFiles(files: readonly SnapshotFile[]): void {
    this.#files = files;
    this.deadline = Math.min(...this.#replaced().map(removableAt));
  }

  abandon(): void {
    this.#closeSource();
    const index = this.#writing?.marker.index;
    this.#writing = null;
    if (index === undefined) return;
    submit(this.#requests, 'snapshot', { op: 'remove', path: snapshotPath(index) + UNFINISHED });
  }

  #closeSource(): void {
    this.#source?.close();
    this.#source = null;
  }

  /** Snapshots with these indexes are not removed, even if they are replaced. */
  keep(indexes: readonly number[]): void {
    this.#kept = indexes;
    this.#setFiles(this.#files);
  }

  /** Removes replaced snapshots that were not read recently. Returns true if there are any. */
  sweep(now: number): boolean {
    const old = this.#replaced().filter((file) => removableAt(file) <= now);
    if (old.length === 0) return false;
    this.#setFiles(this.#files.filter((file) => !old.includes(file)));
    const operations: DiskOperation[] = old.map(({ index }) => ({
      op: 'remove',
      path: snapshotPath(index),
    }));
    operations.push(...syncDirectory(DATA, this.#rules));
    submitAll(this.#requests, 'snapshot', operations, { for: 'snapshot-clean', index: this.index });
    return true;
  }

  #replaced(): SnapshotFile[] {
    return this.#files.filter(({ index }) => index < this.index && !this.#kept.includes(index));
  }

  read(index: LogIndex, offset: number, length: number, token: number, now: number): void {
    this.#setFiles(
      this.#files.map((file) => (file.index === index ? { index, readAt: now } : file)),
    );
    const operation = { op: 'read', path: snapshotPath(index), offset, length } as const;
    submit(this.#requests, 'snapshot', operation, { for: 'read', index, offset, token });
  }
}

const removableAt = ({ readAt }: SnapshotFile): number =>
  readAt === null ? -Infinity : readAt + HOLD_MS;

function collect(writing: Writing, part: Uint8Array | null): void {
  if (part === null) return;
  writing.parts.push(part);
  writing.waiting += part.length;
}
