/** The parts of the log: its lines in memory, its files, and how far it is written. */

/** A line in the log in which the node records its progress. Each node has its own notes. */
export interface Note {
  /** All entries up to here are synced. */
  readonly synced: number;
  /** All entries up to here are known to be committed, and are synced here. At most `synced`. */
  readonly committed: number;
}

/** A position in the log, with the chain value: the checksum that the next line is based on. */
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

/** A segment as it is after all submitted writes. */
export interface Segment {
  /** The index of its first entry, which is also its file name. The entry may not exist yet. */
  readonly first: number;
  /** The entry before that one, as in its header. */
  readonly after: ChainPosition;
  /** Size of the file, in bytes. */
  size: number;
  /** The offset of each entry's line, in bytes. */
  readonly positions: number[];
}

/** How far the log is written. */
export interface LogProgress {
  /** durable <= submitted <= the last entry. */
  durable: number;
  submitted: number;
  /** The newest index that is known to be committed; at most the last entry. */
  committed: number;
  noted: Note;
  /**
   * The last entry of the write in progress, without entries that were removed since then. Null if there is no write.
   */
  writing: number | null;
  /** When a note must be written alone, or null. */
  noteAt: number | null;
  now: number;
  /** True if the newest segment ends with a note that is not synced. */
  unsynced: boolean;
}

/** The log as it was recovered. */
export interface LogState extends Readonly<LogProgress> {
  readonly lines: LogLines;
  readonly segments: readonly Segment[];
  /** Snapshot markers after which a new segment may start, in ascending order. Passed ones are removed. */
  readonly markers: readonly number[];
}
