/**
 * Applies committed entries in order, each once, and starts a snapshot at each snapshot marker in the log. Installing a
 * snapshot from another node replaces the whole state.
 */
import {
  SnapshotMalformed,
  Store,
  type Applied,
  type SnapshotCursor,
  type Command,
  type SnapshotRestorer,
  type StateRules,
} from '../../../../core/kv/index.js';
import type { LogGrowth } from '../../../leader/core/snapshot-schedule.js';
import type {
  SnapshotMeta,
  Entry,
  LogIndex,
  Membership,
  Term,
} from '../../../../core/raft/index.js';
import { LineTooLong, type Storage } from '../../../../core/storage/index.js';
import { bytesOf } from './event-work.js';
import { sliceUnitsOf, type ReplicaConfig } from '../replica-config.js';

interface Marker {
  readonly index: LogIndex;
  readonly term: Term;
  readonly membership: Membership;
}

/** The number of snapshot lines written at a time: about 2 ms of work. The pauses in between keep other work fast. */
const SLICE_LINES = 500;
const SLICE_EVERY_MS = 4;
/** For this time after a write, slices are half as long, so that clients keep more of the processor. */
const BUSY_MS = 100;

/** The index of the newest marker that was applied, and what was applied after it. */
type SinceMarker = Pick<LogGrowth, 'markerIndex' | 'commandsSinceMarker' | 'bytesSinceMarker'>;

/** A snapshot that was given up, because no node could have read it. */
export interface SnapshotFailure {
  readonly index: LogIndex;
  readonly message: string;
}

export class Applier {
  readonly #storage: Storage;
  readonly #rules: StateRules | undefined;
  readonly #sliceUnits: number;
  #store: Store;
  #deadline = Infinity;
  #membership: Membership;
  #sinceMarker: { -readonly [Name in keyof SinceMarker]: number };
  /** When the next lines of any snapshot may be written, ms. */
  #sliceAt = 0;
  /** The applied index at the last slice, and when it had last changed. */
  #written = { index: 0, at: 0 };
  /** The marker of the snapshot that is being written, or that was written last. */
  #markerIndex = 0 as LogIndex;
  /** When the first lines of the snapshot were written; null: none yet. */
  #beganAt: number | null = null;
  /** A snapshot that waits until the previous one is written. Only the newest one is kept. */
  #next: { marker: Marker; cursor: SnapshotCursor } | null = null;

  constructor(config: ReplicaConfig, storage: Storage, store: Store, membership: Membership) {
    this.#storage = storage;
    this.#rules = config.rules?.state;
    this.#sliceUnits = sliceUnitsOf(config);
    this.#store = store;
    this.#membership = membership;
    this.#sinceMarker = nothingSince(store.appliedIndex);
  }

  /** The replicated state. A snapshot from another node replaces it. */
  get store(): Store {
    return this.#store;
  }

  /** When the next lines of the snapshot are due, ms; infinity if none is being written. */
  get deadline(): number {
    return this.#deadline;
  }

  /** What decides when the next snapshot is due. `snapshotBytes`: the size of the newest one. */
  growth(snapshotBytes: number): LogGrowth {
    return {
      appliedIndex: this.#store.appliedIndex,
      ...this.#sinceMarker,
      keys: this.#store.keyCount,
      snapshotBytes,
      writing: this.#isWriting,
    };
  }

  /**
   * Applies the entry after `appliedIndex`, or its next slice. The entry is complete when `appliedIndex` has reached
   * it. Returns null if there is no result, or not yet. `known`: the decoded command, if this node proposed the entry;
   * this saves decoding it. Throws `CommandMalformed`, and then applies nothing.
   */
  apply(entry: Entry, known: Command | null): Applied | null {
    const { body, index } = entry;
    if (this.#store.isUnderway) return this.#store.continueApply();
    switch (body.kind) {
      case 'command':
        this.#sinceMarker.commandsSinceMarker += 1;
        this.#sinceMarker.bytesSinceMarker += bytesOf(entry);
        return this.#store.begin(index, body.text, known, this.#sliceUnits);
      case 'membership':
        this.#membership = body.membership;
        this.#store.keepMembers(index, [...body.membership.voters, ...body.membership.learners]);
        return null;
      case 'snapshot':
        this.#store.skip(index);
        this.#mark({ index, term: entry.term, membership: this.#membership });
        return null;
      case 'empty':
        this.#store.skip(index);
        return null;
    }
  }

  /** Writes the next lines of the snapshot. Call it at the deadline. Returns null unless it gave the snapshot up. */
  writeSlice(now: number): SnapshotFailure | null {
    this.#beganAt ??= now;
    const index = this.#store.appliedIndex;
    if (index !== this.#written.index) this.#written = { index, at: now };
    const lines = now < this.#written.at + BUSY_MS ? SLICE_LINES / 2 : SLICE_LINES;
    this.#sliceAt = now + SLICE_EVERY_MS;
    this.#deadline = this.#sliceAt;
    try {
      this.#storage.work(Math.min(lines, this.#sliceUnits));
      return null;
    } catch (error) {
      if (!(error instanceof LineTooLong || error instanceof SnapshotMalformed)) throw error;
      // All nodes have this state, so a stop would end them all. The log still has everything.
      const message =
        error instanceof LineTooLong
          ? error.message
          : `line ${error.line} of the state ${error.problem}`;
      const failure = { index: this.#markerIndex, message };
      this.#storage.abandonSnapshot();
      this.snapshotEnded(now);
      return failure;
    }
  }

  /** The snapshot of this node is on disk, or was given up. Starts the one that was waiting, if any. Returns how long it took, ms. */
  snapshotEnded(now: number): number {
    const tookMs = now - (this.#beganAt ?? now);
    this.#beganAt = null;
    this.#deadline = Infinity;
    const next = this.#next;
    this.#next = null;
    if (next !== null) this.#begin(next.marker, next.cursor);
    return tookMs;
  }

  /** Replaces the state with a snapshot from another node. */
  install(snapshot: SnapshotMeta, state: SnapshotRestorer): void {
    this.#next?.cursor.close();
    this.#next = null;
    this.#deadline = Infinity;
    this.#beganAt = null;
    this.#store = Store.restored(state, snapshot.index, this.#rules);
    this.#membership = snapshot.membership;
    this.#sinceMarker = nothingSince(snapshot.index);
  }

  get #isWriting(): boolean {
    return this.#deadline !== Infinity;
  }

  #mark(marker: Marker): void {
    this.#sinceMarker = nothingSince(marker.index);
    const cursor = this.#store.beginSnapshot();
    if (!this.#isWriting) {
      this.#begin(marker, cursor);
      return;
    }
    this.#next?.cursor.close();
    this.#next = { marker, cursor };
  }

  #begin(marker: Marker, cursor: SnapshotCursor): void {
    this.#deadline = this.#sliceAt;
    this.#markerIndex = marker.index;
    this.#storage.beginSnapshot(marker, cursor);
  }
}

/** For a state that equals the snapshot at this marker. */
function nothingSince(markerIndex: number): SinceMarker {
  return { markerIndex, commandsSinceMarker: 0, bytesSinceMarker: 0 };
}
