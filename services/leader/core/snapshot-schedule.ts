export interface SnapshotLimits {
  /** A snapshot is due after this many entries, or half the number of keys if that is more... */
  readonly entriesMax: number;
  /** ...or after this many bytes of commands, or half the size of the last snapshot if that is more... */
  readonly bytesMax: number;
  /** ...or when there were no writes for this long, in ms, and the state has changed since the last snapshot. */
  readonly quietMs: number;
}

/** The facts on which the schedule depends. */
export interface LogGrowth {
  readonly appliedIndex: number;
  /** The index of the newest marker that was applied; 0 if there is none. */
  readonly markerIndex: number;
  /** The commands applied since that marker, and their bytes. */
  readonly commandsSinceMarker: number;
  readonly bytesSinceMarker: number;
  /** The number of keys in the state. The size of a snapshot grows with it. */
  readonly keys: number;
  /** The size of the newest snapshot in bytes; 0 if there is none. */
  readonly snapshotBytes: number;
  /** A snapshot is being written on this node. */
  readonly writing: boolean;
}

/**
 * The additional time without writes before a snapshot of a large state, in ms. Each snapshot writes the whole state,
 * so a large one should be rarer.
 */
function pause(snapshotBytes: number): number {
  return snapshotBytes / SNAPSHOT_BYTES_PER_MS;
}

/** Fewer revisions are quick to write, and delay no snapshot. */
const LONG_HISTORY = 50_000;

/** However large the state is. A restart has each entry of the log in the JavaScript heap, with up to 300 bytes. */
const RECOVERED_ENTRIES_MAX = 2_000_000;

/** One more second for each 5 MB. */
const SNAPSHOT_BYTES_PER_MS = 5_000;

/** Decides when the leader proposes the next snapshot marker. */
export class SnapshotSchedule {
  readonly #limits: SnapshotLimits;
  #lastApplied = 0;
  #quietSince: number;
  /**
   * The newest applied marker when the last one was proposed; -1: none. The next proposal waits until that one is
   * applied.
   */
  #proposedAfter = -1;

  constructor(limits: SnapshotLimits, now: number) {
    this.#limits = limits;
    this.#quietSince = now;
  }

  /**
   * `revisions`: how many the history has. A snapshot has a line for each. So with a long history it waits for twice as many
   * entries, or until the log is as large as the last snapshot. Otherwise a busy cluster would write each version into several snapshots.
   */
  due(growth: LogGrowth, now: number, revisions = 0): boolean {
    if (growth.appliedIndex !== this.#lastApplied) {
      this.#lastApplied = growth.appliedIndex;
      this.#quietSince = now;
    }
    if (growth.writing || growth.commandsSinceMarker === 0) return false;
    if (this.#proposedAfter >= growth.markerIndex && this.#proposedAfter >= 0) return false;
    const isLong = revisions >= LONG_HISTORY;
    const forHistory = isLong ? 2 * revisions : 0;
    const full =
      growth.commandsSinceMarker >=
        Math.max(
          this.#limits.entriesMax,
          Math.min(RECOVERED_ENTRIES_MAX, Math.max(growth.keys / 2, forHistory)),
        ) ||
      growth.bytesSinceMarker >=
        Math.max(this.#limits.bytesMax, growth.snapshotBytes / (isLong ? 1 : 2));
    const quiet = now - this.#quietSince >= this.#limits.quietMs + pause(growth.snapshotBytes);
    return full || quiet;
  }

  proposed(growth: LogGrowth): void {
    this.#proposedAfter = growth.markerIndex;
  }

  /** The proposal was rejected. */
  refused(): void {
    this.#proposedAfter = -1;
  }
}
