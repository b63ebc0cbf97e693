/**
 * The types that describe a log: its lines in memory, its files, and how far it is written. Recovery builds a
 * `LogState` from the files, and `LogWriter` continues from that state.
 */

/** A line in the log in which the node records its progress. Each node has its own notes. */
export interface Note {
  /** All entries up to here are synced. */
  readonly synced: number;
  /** All entries up to here are known to be committed, and are synced here. This index is at most `synced`. */
  readonly committed: number;
}

/** Identifies an entry. `chain` is the checksum of its line, which also covers all earlier entries. */
export interface ChainPosition {
  readonly index: number;
  readonly term: number;
  readonly chain: number;
}

/** Consecutive lines. Line `n` is the entry `first + n`, and has the bytes [starts[n], starts[n + 1]). */
export interface Piece {
  readonly first: number;
  readonly bytes: Uint8Array;
  readonly starts: number[];
}

/** The lines of the log in memory, after the position `base`. */
export interface LogLines {
  readonly base: ChainPosition;
  readonly pieces: readonly Piece[];
}

/** A segment is one file of the log. These fields describe the file as it will be after all submitted writes. */
export interface Segment {
  /** The index of the segment's first entry, which is also the name of the file. The entry may not exist yet. */
  readonly first: number;
  /** The entry before `first`. The header of the file records this position. */
  readonly after: ChainPosition;
  /** The size of the file, in bytes. */
  size: number;
  /** Where each entry's line begins in the file, in bytes. */
  readonly offsets: number[];
}

/** How far the log is written. Entries are given by their indexes. */
export interface LogProgress {
  /** The last entry that is synced. */
  durable: number;
  /** The last entry that was given to the disk. This index is at least `durable`. */
  submitted: number;
  /** The newest index that is known to be committed; at most the last entry. */
  committed: number;
  /** The newest note that was given to the disk. */
  noted: Note;
  /** The value that `durable` gets when the write in progress ends, or null if there is no write. */
  durableAfterWrite: number | null;
  /** The time at which a note is written without entries, in milliseconds, or null if no note is due. */
  noteAt: number | null;
  now: number;
  /** True if the newest segment ends with a note that is not synced. */
  unsynced: boolean;
}

/** The log as it was recovered. */
export interface LogState extends Readonly<LogProgress> {
  readonly lines: LogLines;
  readonly segments: readonly Segment[];
  /**
   * The indexes of the entries that mark a snapshot, in ascending order. A new segment may start after each of these
   * entries.
   */
  readonly markers: readonly number[];
}
