/**
 * Writes one snapshot of this node's state, for `Snapshots`. The lines are encoded in slices, and go to a temporary
 * file, one write at a time. After the last write, the file is synced and renamed.
 */
import type { SnapshotMeta } from '../../raft/index.js';
import { encodeSnapshotHeader, type SnapshotHeader } from './snapshot-file.js';
import { LineFileWriter } from './line-file.js';
import { snapshotPath, SNAPSHOTS, UNFINISHED } from '../paths.js';
import type { DiskRequests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import type { SnapshotHash } from '../types.js';
import { writePart, finishFile, syncOnTheWay } from '../disk/file-operations.js';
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

export type WritePhase =
  /** The source is open, and `writeSlice` reads its lines. */
  | 'encoding'
  /** The source is closed, and the whole file is encoded. The last writes and the rename remain. */
  | 'finishing';

/** A write is submitted when this number of bytes is collected. */
const WRITE_BYTES = 256 * 1024;
/** The limits for the lines that are encoded at once. */
const BATCH_LINES_MAX = 128;
const BATCH_CHARS_MAX = 64 * 1024;

export class SnapshotWriter {
  readonly #requests: DiskRequests;
  readonly #rules: StorageRules;
  readonly #marker: Marker;
  readonly #source: SnapshotSource;
  readonly #encoder: LineFileWriter;
  #phase: WritePhase = 'encoding';
  /** The parts of the file that are not submitted to the disk yet. */
  #pendingParts: Uint8Array[] = [];
  #pendingBytes = 0;
  #submittedBytes = 0;
  /** True while a write or the rename is in progress. The encoding continues during a write. */
  #isDiskBusy = false;

  constructor(
    requests: DiskRequests,
    rules: StorageRules,
    marker: Marker,
    header: SnapshotHeader,
    source: SnapshotSource,
  ) {
    this.#requests = requests;
    this.#rules = rules;
    this.#marker = marker;
    this.#source = source;
    this.#encoder = new LineFileWriter(encodeSnapshotHeader(header));
  }

  get index(): number {
    return this.#marker.index;
  }

  get phase(): WritePhase {
    return this.#phase;
  }

  /** Encodes up to `budgetLines` lines. Returns false if no lines remain, or if the snapshot must wait for the disk. */
  writeSlice(budgetLines: number): boolean {
    if (this.#phase !== 'encoding') return false;

    let budget = budgetLines;
    while (budget > 0 && this.#canEncode) {
      const linesMax = Math.min(budget, BATCH_LINES_MAX);
      this.#encodeBatch(linesMax);
      // Fewer lines may come back, because they are long or keys were skipped. That takes as much time as a full batch.
      budget -= linesMax;
    }

    this.#submitParts();
    return this.#canEncode;
  }

  get #canEncode(): boolean {
    return this.#phase === 'encoding' && this.#pendingBytes < WRITE_BYTES;
  }

  #encodeBatch(linesMax: number): void {
    const lines = this.#source.next(linesMax, BATCH_CHARS_MAX);
    if (lines === null) {
      this.#phase = 'finishing';
      this.#source.close();
      this.#addPart(this.#encoder.end());
      return;
    }

    for (const line of lines) this.#addPart(this.#encoder.add(line));
  }

  #addPart(part: Uint8Array | null): void {
    if (part === null) return;
    this.#pendingParts.push(part);
    this.#pendingBytes += part.length;
  }

  onWritten(): void {
    this.#isDiskBusy = false;
    this.#submitParts();
  }

  /** Submits the collected parts if there are enough of them. After the last parts, it renames the file. */
  #submitParts(): void {
    const isLastWrite = this.#phase === 'finishing';
    if (this.#isDiskBusy || (this.#pendingBytes < WRITE_BYTES && !isLastWrite)) return;

    const { index } = this;
    const path = temporaryPath(index);
    const offset = this.#submittedBytes;
    const write = writePart(path, offset, concatenate(this.#pendingParts));
    this.#submittedBytes += this.#pendingBytes;
    this.#pendingParts = [];
    this.#pendingBytes = 0;
    this.#isDiskBusy = true;

    if (isLastWrite) {
      const operations = [write, ...finishFile(path, snapshotPath(index), SNAPSHOTS, this.#rules)];
      this.#requests.submitAll('snapshot', operations, { for: 'snapshot-rename', index });
    } else {
      this.#requests.submit('snapshot', write, { for: 'snapshot-write', index });
      this.#requests.submitAll('snapshot', syncOnTheWay(path, offset, this.#submittedBytes));
    }
  }

  /** Describes the complete file. Call it after the rename. */
  describeFile(): { meta: SnapshotMeta; hash: SnapshotHash } {
    const { index, term, membership } = this.#marker;
    return {
      meta: { index, term, membership, size: this.#submittedBytes },
      hash: { index, hash: this.#encoder.crc },
    };
  }

  /** Closes the source and removes the temporary file. A rename that is already submitted still happens. */
  abandon(): void {
    if (this.#phase === 'encoding') this.#source.close();
    this.#requests.submit('snapshot', { op: 'remove', path: temporaryPath(this.index) });
  }

  checkInvariants(): void {
    checkEqual(
      'the pending bytes of a snapshot are the sum of its parts',
      this.#pendingBytes,
      sumOf(this.#pendingParts, (part) => part.length),
    );

    const needsDisk = this.#isDiskBusy || this.#phase === 'finishing';
    if (this.#requests.stopped || !needsDisk) return;
    const requests = this.#requests.count('snapshot-write', 'snapshot-rename');
    check('a snapshot that waits for the disk has a request there', requests > 0);
  }
}

const temporaryPath = (index: number): string => snapshotPath(index) + UNFINISHED;
