/**
 * Owns the replicated state of a node, and applies the committed entries that `ApplyLoop` passes to it.
 *
 * A marker is an entry at which every node takes a snapshot. The applier captures the state at the marker, and
 * writes it in slices while later entries are applied. So a large snapshot does not stop the node.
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
import { entryBytes } from './event-work.js';
import { unitsPerSlice, type ReplicaConfig } from '../replica-config.js';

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
  /** When the next lines of any snapshot may be written, in ms. */
  #sliceAt = 0;
  /** The applied index at the last slice, and when it last changed. This shows whether clients are writing. */
  #lastWrite = { index: 0, at: 0 };
  /** The marker of the snapshot that is being written, or that was written last. */
  #markerIndex = 0 as LogIndex;
  /** When the first lines of the snapshot were written, or null before that. */
  #beganAt: number | null = null;
  /** A snapshot that waits until the previous one is written. Only the newest one is kept. */
  #waitingSnapshot: { marker: Marker; cursor: SnapshotCursor } | null = null;

  constructor(config: ReplicaConfig, storage: Storage, store: Store, membership: Membership) {
    this.#storage = storage;
    this.#rules = config.rules?.state;
    this.#sliceUnits = unitsPerSlice(config);
    this.#store = store;
    this.#membership = membership;
    this.#sinceMarker = startCountingAt(store.appliedIndex);
  }

  /** The replicated state. A snapshot from another node replaces it. */
  get store(): Store {
    return this.#store;
  }

  /** When the next lines of the snapshot are due, in ms; infinity if none is being written. */
  get deadline(): number {
    return this.#deadline;
  }

  /** Returns the facts for the leader's `SnapshotSchedule`. `snapshotBytes` is the size of the newest snapshot. */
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
   * Applies the entry after `store.appliedIndex`, or its next slice. The entry is complete when that index has
   * reached it. Returns the result for the client, or null if there is none yet. A node that proposed the entry
   * passes the `decoded` command, to save work. Throws `CommandMalformed`, and then applies nothing.
   */
  apply(entry: Entry, decoded: Command | null): Applied | null {
    const { body, index } = entry;
    if (this.#store.isApplying) return this.#store.continueApply();
    switch (body.kind) {
      case 'command':
        this.#sinceMarker.commandsSinceMarker += 1;
        this.#sinceMarker.bytesSinceMarker += entryBytes(entry);
        return this.#store.begin(index, body.text, decoded, this.#sliceUnits);
      case 'membership':
        this.#membership = body.membership;
        this.#store.keepMembers(index, [...body.membership.voters, ...body.membership.learners]);
        return null;
      case 'snapshot':
        this.#store.skip(index);
        this.#takeSnapshot({ index, term: entry.term, membership: this.#membership });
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
    if (index !== this.#lastWrite.index) this.#lastWrite = { index, at: now };
    const lines = now < this.#lastWrite.at + BUSY_MS ? SLICE_LINES / 2 : SLICE_LINES;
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

  /**
   * Call it when the snapshot is on disk or was given up. Starts the waiting one, if any. Returns the duration in
   * ms.
   */
  snapshotEnded(now: number): number {
    const tookMs = now - (this.#beganAt ?? now);
    this.#beganAt = null;
    this.#deadline = Infinity;
    const next = this.#waitingSnapshot;
    this.#waitingSnapshot = null;
    if (next !== null) this.#beginWriting(next.marker, next.cursor);
    return tookMs;
  }

  /** Replaces the state with a snapshot from another node. */
  install(snapshot: SnapshotMeta, state: SnapshotRestorer): void {
    this.#waitingSnapshot?.cursor.close();
    this.#waitingSnapshot = null;
    this.#deadline = Infinity;
    this.#beganAt = null;
    this.#store = Store.restored(state, snapshot.index, this.#rules);
    this.#membership = snapshot.membership;
    this.#sinceMarker = startCountingAt(snapshot.index);
  }

  get #isWriting(): boolean {
    return this.#deadline !== Infinity;
  }

  #takeSnapshot(marker: Marker): void {
    this.#sinceMarker = startCountingAt(marker.index);
    const cursor = this.#store.beginSnapshot();
    if (!this.#isWriting) {
      this.#beginWriting(marker, cursor);
      return;
    }
    this.#waitingSnapshot?.cursor.close();
    this.#waitingSnapshot = { marker, cursor };
  }

  #beginWriting(marker: Marker, cursor: SnapshotCursor): void {
    this.#deadline = this.#sliceAt;
    this.#markerIndex = marker.index;
    this.#storage.beginSnapshot(marker, cursor);
  }
}

function startCountingAt(markerIndex: number): SinceMarker {
  return { markerIndex, commandsSinceMarker: 0, bytesSinceMarker: 0 };
}
