/**
 * Decides when the cluster takes a snapshot, for `LeaderDuties`. The leader then proposes a marker: a log entry at
 * which every node writes its state. So the snapshots of one index are equal on all nodes.
 *
 * Each snapshot writes the whole state. So the limits grow with the state, and the cost per write stays about the
 * same.
 */

/** A snapshot is due when any one of these limits is reached. */
export interface SnapshotLimits {
  /** The number of commands since the last snapshot. Half the number of keys applies if that is more. */
  readonly entriesMax: number;
  /** The bytes of these commands. Half the size of the last snapshot applies if that is more. */
  readonly bytesMax: number;
  /** The time without writes, if the state has changed since the last snapshot. */
  readonly quietMs: number;
}

/** The facts on which the schedule depends. */
export interface LogGrowth {
  readonly appliedIndex: number;
  /** The index of the newest marker that was applied, or 0 if there is none. */
  readonly markerIndex: number;
  /** The commands applied since that marker, and their bytes. */
  readonly commandsSinceMarker: number;
  readonly bytesSinceMarker: number;
  /** The number of keys in the state. The size of a snapshot grows with it. */
  readonly keys: number;
  /** The size of the newest snapshot in bytes, or 0 if there is none. */
  readonly snapshotBytes: number;
  /** Whether this node is writing a snapshot. */
  readonly writing: boolean;
}

/** From this number of revisions on, the history makes snapshots rarer. */
const LONG_HISTORY = 50_000;

/** The limit of entries does not grow beyond this, because a restart needs up to 300 bytes of heap for each. */
const RECOVERED_ENTRIES_MAX = 2_000_000;

/** The quiet time grows by one second for each 5 MB of the last snapshot. */
const SNAPSHOT_BYTES_PER_MS = 5_000;

/** It is below every marker index, so it allows a proposal. */
const NOT_PROPOSED = -1;

export class SnapshotSchedule {
  readonly #limits: SnapshotLimits;
  #lastApplied = 0;
  #quietSince: number;
  /** `markerIndex` at the time of the last proposal. No proposal follows until a newer marker is applied. */
  #proposedAfter = NOT_PROPOSED;

  constructor(limits: SnapshotLimits, now: number) {
    this.#limits = limits;
    this.#quietSince = now;
  }

  /** Returns whether to propose a marker now. `revisions` is the number of revisions in the history. */
  due(growth: LogGrowth, now: number, revisions = 0): boolean {
    if (growth.appliedIndex !== this.#lastApplied) {
      this.#lastApplied = growth.appliedIndex;
      this.#quietSince = now;
    }
    if (growth.writing || growth.commandsSinceMarker === 0) return false;
    if (this.#proposedAfter >= growth.markerIndex) return false;
    const quietMs = this.#limits.quietMs + growth.snapshotBytes / SNAPSHOT_BYTES_PER_MS;
    return this.#isLogFull(growth, revisions) || now - this.#quietSince >= quietMs;
  }

  /** Call it when the marker is proposed. */
  proposed(growth: LogGrowth): void {
    this.#proposedAfter = growth.markerIndex;
  }

  /** Call it when Raft has refused the proposal, so that the marker is due again. */
  refused(): void {
    this.#proposedAfter = NOT_PROPOSED;
  }

  /** A snapshot has a line for each revision. Without higher limits for a long history, each would be written many times. */
  #isLogFull(growth: LogGrowth, revisions: number): boolean {
    const isLong = revisions >= LONG_HISTORY;
    const entriesForState = Math.max(growth.keys / 2, isLong ? 2 * revisions : 0);
    const bytesForState = isLong ? growth.snapshotBytes : growth.snapshotBytes / 2;
    const entriesMax = Math.max(
      this.#limits.entriesMax,
      Math.min(RECOVERED_ENTRIES_MAX, entriesForState),
    );
    const bytesMax = Math.max(this.#limits.bytesMax, bytesForState);
    return growth.commandsSinceMarker >= entriesMax || growth.bytesSinceMarker >= bytesMax;
  }
}
