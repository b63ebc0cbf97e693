/**
 * Writes the lines of the Raft log to the disk, for `Storage`. `append` encodes the entries (`entry-line.ts`), and
 * `#flush` submits their lines with a sync. At most one write is in progress. Entries that arrive meanwhile share the
 * next write and its sync (group commit).
 *
 * Three indexes follow an entry on its way: it is in memory (`cache.last`), then given to the disk (`submitted`), and
 * then synced (`durable`). Only a durable entry may be acknowledged.
 *
 * The log consists of files called segments. Notes are lines between the entries that record how far the log
 * was synced. Recovery needs the notes to tell damage from a write that a crash interrupted.
 */
import type { Entry } from '../../raft/index.js';
import type { ChainPosition, LogProgress, LogState, Note, Piece, Segment } from './log-state.js';
import { LogCache } from './log-cache.js';
import { encodeNote } from './notes-and-headers.js';
import { readPiece } from './evicted-lines.js';
import { LOG, segmentPath } from '../paths.js';
import type { DiskRequests } from '../disk/requests.js';
import type { StorageRules } from '../rules.js';
import {
  lastIndexIn,
  newSegment,
  planReplacement,
  SEGMENT_BYTES,
  planTruncation,
} from './segments.js';
import type { Disk, DiskOperation, Owner } from '../types.js';
import { syncDirectory } from '../disk/file-operations.js';
import { check, checkAscending, checkEqual } from '../../invariants/checks.js';

/** A note is usually written with the next entries. If no entries come for this time, the note is written alone. */
const NOTE_DELAY_MS = 20;

/** After an entry that marks a snapshot, a new segment starts if the current segment has 1/16 of its full size. */
const MARKER_SIZE_DIVISOR = 16;

export class LogWriter {
  readonly #requests: DiskRequests;
  readonly #rules: StorageRules;
  readonly #owner: Owner;
  readonly #segmentBytes: number;
  readonly cache: LogCache;
  #segments: Segment[];
  /** The indexes of the entries that mark a snapshot. A new segment may start after each of these entries. */
  #markers: number[];
  #progress: LogProgress;
  /**
   * True while all appends are delayed until `uncork`, so that all appends of one event go out in one write.
   */
  corked = false;

  constructor(
    requests: DiskRequests,
    rules: StorageRules,
    owner: Owner,
    { lines, segments, markers, ...progress }: LogState,
    segmentBytes = SEGMENT_BYTES,
  ) {
    this.#requests = requests;
    this.#rules = rules;
    this.#owner = owner;
    this.#segmentBytes = segmentBytes;
    this.cache = new LogCache(lines, {
      pieceAt: (index) => this.#readPiece(index),
      positionBefore: (index) => this.#segments.find(({ after }) => after.index === index)?.after,
    });
    this.#segments = [...segments];
    this.#markers = [...markers];
    this.#progress = progress;
  }

  get committed(): number {
    return this.#progress.committed;
  }

  get durable(): number {
    return this.#progress.durable;
  }

  get notedCommit(): number {
    return this.#progress.noted.committed;
  }

  /** When a note must be written alone, or Infinity. */
  get deadline(): number {
    // While a write is in progress, the note waits for the end of that write.
    if (this.#isWriting) return Infinity;
    return this.#progress.noteAt ?? Infinity;
  }

  get #isWriting(): boolean {
    return this.#progress.durableAfterWrite !== null;
  }

  append(entries: readonly Entry[]): void {
    this.cache.append(entries);
    for (const entry of entries) {
      if (entry.body.kind === 'snapshot') this.#markers.push(entry.index);
    }
    this.#flush();
  }

  /** Removes the entries from `from` on. Throws if one of them is committed. */
  truncate(from: number): void {
    if (from <= this.#progress.committed) {
      throw new Error(
        `entry ${from} is committed and can't be cut (committed: ${this.#progress.committed})`,
      );
    }
    if (from > this.cache.last.index) return;

    this.cache.truncate(from);
    this.#markers = this.#markers.filter((marker) => marker < from);
    if (from <= this.#progress.submitted) {
      this.#requests.submitAll(
        'log',
        planTruncation(this.#owner, this.#segments, from, this.#rules),
      );
    }

    const progress = this.#progress;
    progress.submitted = Math.min(progress.submitted, from - 1);
    progress.durable = Math.min(progress.durable, from - 1);
    // Notes about removed entries came after these entries in the file, so these notes are removed too.
    progress.noted = { ...progress.noted, synced: Math.min(progress.noted.synced, from - 1) };

    // A write in progress must report no index from `from` on (rule 23 in core/raft/README.md). Otherwise:
    // 1. A write of entries 5 to 7 begins.
    // 2. A new leader replaces entries 6 and 7. The new entries wait in memory for the next write.
    // 3. The first write ends and reports index 7. The new entries count as durable, but a crash would lose them.
    if (progress.durableAfterWrite !== null) {
      progress.durableAfterWrite = this.#rules.reportsAfterCut(progress.durableAfterWrite, from);
    }
  }

  noteCommit(index: number): void {
    const progress = this.#progress;
    progress.committed = Math.max(progress.committed, Math.min(index, this.cache.last.index));
    this.#scheduleNote();
  }

  uncork(): void {
    this.corked = false;
    this.#flush();
  }

  /** Writes a note without entries, if one is due. */
  tick(now: number): void {
    const progress = this.#progress;
    progress.now = now;
    if (now < this.deadline || this.corked) return;

    progress.noteAt = null;
    const note = this.#nextNote();
    const active = this.#segments.at(-1);
    if (note === null || active === undefined) return;

    const data = encodeNote(note);
    // A higher synced index must survive a power failure. A higher commit index alone is not worth a sync.
    const op = note.synced > progress.noted.synced ? 'append-sync' : 'append';
    const path = segmentPath(active.first);

    // A note makes no further entry durable.
    progress.durableAfterWrite = progress.durable;
    progress.unsynced = op === 'append';
    this.#requests.submit('log', { op, path, size: active.size, data }, { for: 'log-write' });
    active.size += data.length;
    progress.noted = note;
  }

  /** Handles the end of a write, and starts the next write. Returns the last entry that became durable, or null. */
  onWritten(now: number): ChainPosition | null {
    const progress = this.#progress;
    const last = progress.durableAfterWrite ?? progress.durable;
    progress.now = now;
    progress.durableAfterWrite = null;

    const position = last > progress.durable ? this.cache.position(last) : null;
    progress.durable = Math.max(progress.durable, last);

    this.#flush();
    this.#scheduleNote();
    return position;
  }

  /** Replaces the log with an empty log that begins after `after`, the last entry of a received snapshot. */
  reset(after: ChainPosition): void {
    const { segment, operations } = planReplacement(
      this.#owner,
      this.#segments,
      after,
      this.#rules,
    );
    this.#requests.submitAll('log', operations);

    this.#segments = [segment];
    this.cache.reset(after);
    this.#markers = [];

    const { index } = after;
    this.#progress = {
      ...this.#progress,
      durable: index,
      submitted: index,
      committed: index,
      noted: { synced: index, committed: index },
      // A write in progress belongs to the old log, so it makes no further entry durable.
      durableAfterWrite: this.#isWriting ? index : null,
      noteAt: null,
    };
  }

  /** Removes the segments that end at or before `index`, except the newest segment, and evicts their lines. */
  release(index: number): void {
    const upTo = Math.min(index, this.#progress.durable);
    const operations: DiskOperation[] = [];
    for (let oldest = this.#segments[0]; oldest !== undefined; oldest = this.#segments[0]) {
      if (this.#segments.length === 1 || lastIndexIn(oldest) > upTo) break;
      this.#segments.shift();
      operations.push({ op: 'remove', path: segmentPath(oldest.first) });
    }
    if (operations.length > 0) operations.push(...syncDirectory(LOG, this.#rules));

    // The eviction may read a line from a file, so the eviction must come before the removal.
    this.cache.evict(upTo);
    this.#requests.submitAll('log', operations);
  }

  /** Keeps at most `bytesMax` bytes of lines in memory, or more if the lines are after `applied` or not durable. */
  evict(applied: number, bytesMax: number): void {
    // Without synchronous reads, evicted lines could not be read back.
    if (this.#requests.disk.readNow === undefined) return;
    // The newest durable line stays in memory, because reading that line from the disk could include later bytes that
    // are not written yet.
    this.cache.evict(Math.min(applied, this.#progress.durable - 1), bytesMax);
  }

  /** Finds the longest tail of the log up to `last` that fits into `bytesMax`. Returns the index before that tail. */
  indexBeforeTail(last: number, bytesMax: number): number {
    let [index, bytesLeft] = this.cache.measureTail(last, bytesMax);
    if (index > this.cache.evicted || this.#requests.disk.readNow === undefined) return index;

    // All lines in memory fit, so the count continues with the evicted lines.
    for (const { first, offsets, size } of this.#segments.toReversed()) {
      for (; index >= first; index--) {
        bytesLeft -= (offsets[index - first + 1] ?? size) - (offsets[index - first] ?? 0);
        if (bytesLeft < 0) return index;
      }
    }
    return index;
  }

  /**
   * The bytes in the files from the entry after `after` to the end of the entry `upTo`, with the notes between them.
   */
  bytesBetween(after: number, upTo: number): number {
    let bytes = 0;
    for (const { first, offsets, size } of this.#segments) {
      const start = offsets[Math.max(0, after + 1 - first)] ?? size;
      const end = offsets[Math.max(0, upTo + 1 - first)] ?? size;
      bytes += Math.max(0, end - start);
    }
    return bytes;
  }

  #readPiece(index: number): Piece {
    const { disk } = this.#requests;
    const segment = this.#segments.findLast(({ first }) => first <= index);
    const { evicted } = this.cache;
    if (segment === undefined || index > evicted || disk.readNow === undefined) {
      throw new Error(`entry ${index} is not in the log`);
    }
    return readPiece(disk as Required<Disk>, segment, index, evicted);
  }

  /** Returns the note to write, or null if nothing has changed since the last note. */
  #nextNote(): Note | null {
    const { durable, committed: commitIndex, noted } = this.#progress;
    const committed = Math.min(commitIndex, durable);
    if (durable <= noted.synced && committed <= noted.committed) return null;
    return { synced: durable, committed };
  }

  #scheduleNote(): void {
    const progress = this.#progress;
    if (this.#isWriting || progress.noteAt !== null || this.#nextNote() === null) return;
    progress.noteAt = progress.now + NOTE_DELAY_MS;
  }

  /** Submits all entries that are not written yet, unless a write is in progress. */
  #flush(): void {
    const progress = this.#progress;
    const last = this.cache.last.index;
    if (this.corked || this.#isWriting || progress.submitted === last) return;

    const note = this.#nextNote();
    let prefix: Uint8Array[] = [];
    if (note !== null) {
      prefix = [encodeNote(note)];
      progress.noted = note;
    }
    progress.noteAt = null;

    const operations: DiskOperation[] = [];
    while (progress.submitted < last) {
      operations.push(...this.#fillSegment(prefix));
      prefix = [];
    }

    progress.durableAfterWrite = last;
    this.#requests.submitAll('log', operations, { for: 'log-write' });
  }

  /** Plans the write of `prefix` and of the entries that fit into one segment. Starts a new segment if necessary. */
  #fillSegment(prefix: readonly Uint8Array[]): DiskOperation[] {
    const after = this.cache.position(this.#progress.submitted);
    const active = this.#segments.at(-1);
    if (active === undefined || this.#needsNewSegment(active))
      return this.#startSegment(after, prefix);
    return [this.#planAppend(active, active.size, after, prefix)];
  }

  /** Plans a new segment with its header, `prefix`, and the first entries that follow `after`. */
  #startSegment(after: ChainPosition, prefix: readonly Uint8Array[]): DiskOperation[] {
    const operations: DiskOperation[] = [];
    const previous = this.#segments.at(-1);
    // The header of a segment confirms all entries before it, so the previous segment must be synced completely.
    if (previous !== undefined && this.#progress.unsynced) {
      operations.push({ op: 'sync', path: segmentPath(previous.first) });
    }

    const { segment, header } = newSegment(this.#owner, after);
    this.#segments.push(segment);
    operations.push(this.#planAppend(segment, 0, after, [header, ...prefix]));
    operations.push(...syncDirectory(LOG, this.#rules));
    return operations;
  }

  /**
   * Plans one append to a file that has `fileBytes` so far: `prefix`, and the entries that follow `after`, as far as
   * they fit. These entries then count as submitted.
   */
  #planAppend(
    segment: Segment,
    fileBytes: number,
    after: ChainPosition,
    prefix: readonly Uint8Array[],
  ): DiskOperation {
    // The append ends at the next marker, because a new segment may start there.
    if (this.#markers[0] === after.index) this.#markers.shift();
    const first = after.index + 1;
    const last = Math.min(this.cache.last.index, this.#markers[0] ?? Infinity);

    const offset = prefix.reduce((size, part) => size + part.length, fileBytes);
    // Every segment gets at least one entry, even if its header and its note already fill it.
    const limit = Math.max(this.#segmentBytes, offset + 1);
    const lastFitting = this.cache.layOut(first, last, offset, limit, segment.offsets);
    const data = this.cache.lines(first, lastFitting, prefix);

    segment.size = fileBytes + data.length;
    this.#progress.submitted = lastFitting;
    this.#progress.unsynced = false;

    // Production always syncs. Only a mutant replaces this rule.
    const op = this.#rules.syncsBeforeReporting() ? 'append-sync' : 'append';
    return { op, path: segmentPath(segment.first), size: fileBytes, data };
  }

  #needsNewSegment(active: Segment): boolean {
    if (active.size >= this.#segmentBytes) return true;
    // A segment that ends at a snapshot can be removed as a whole. The minimum size avoids many small files.
    const endsAtMarker =
      this.#markers[0] === this.#progress.submitted && active.first <= this.#progress.submitted;
    return endsAtMarker && active.size >= this.#segmentBytes / MARKER_SIZE_DIVISOR;
  }

  checkInvariants(snapshotIndex: number): void {
    this.cache.checkInvariants();
    this.#checkSegments(snapshotIndex);

    const { durable, submitted, committed, noted, durableAfterWrite } = this.#progress;
    const last = this.cache.last.index;
    check('only durable lines are evicted', this.cache.evicted <= durable);
    check('durable <= submitted <= last', durable <= submitted && submitted <= last);
    check('noted commit <= commit <= last', noted.committed <= committed && committed <= last);
    check('a note confirms only durable entries', noted.synced <= durable);
    checkEqual(
      'a submitted entry is durable or being written',
      submitted,
      Math.max(durable, durableAfterWrite ?? 0),
    );
    checkAscending('the markers are in the unwritten part of the log', [
      submitted - 1,
      ...this.#markers,
      last + 1,
    ]);
    if (this.#requests.stopped) return;

    checkEqual(
      'the disk has the one write of the log',
      this.#requests.count('log-write'),
      Number(this.#isWriting),
    );
    check(
      'entries wait only for a write or a cork',
      submitted === last || this.#isWriting || this.corked,
    );
  }

  #checkSegments(snapshotIndex: number): void {
    let lastIndex = this.#segments[0]?.after.index ?? Infinity;
    check('no entry is missing between the snapshot and the log', lastIndex <= snapshotIndex);

    for (const { first, offsets, size } of this.#segments) {
      checkEqual('the segments have no gap', first, lastIndex + 1);
      checkAscending('the lines of a segment are in order, and inside it', [...offsets, size]);
      lastIndex += offsets.length;
    }
    checkEqual('the segments have the submitted entries', this.#progress.submitted, lastIndex);
  }

  checkAtRest(snapshotIndex: number): void {
    const { durable, committed, noted, noteAt } = this.#progress;
    checkEqual('the whole log is durable', durable, this.cache.last.index);
    checkEqual('no note is due', noteAt, null);
    check(
      'a note or the snapshot records the commit index',
      committed <= Math.max(noted.committed, snapshotIndex),
    );
  }
}
