/**
 * Produces the lines of a snapshot file (`state-lines.ts`) in short slices, while writes continue.
 *
 * All lines show the state at the creation of the cursor. Keys are read at the revision of that moment. Sessions and
 * leases are read through views that hide later changes. The small tables are copied.
 */
import { authLineCount, authLines } from './auth-lines.js';
import { isTombstone, type Item } from '../data/item.js';
import { Malformed } from '../text/json-readers.js';
import type { Keyspace } from '../data/keyspace.js';
import {
  encodeCurrentKey,
  encodeHead,
  encodeLease,
  encodeMemberLine,
  encodeOldVersion,
  parseStateLine,
  encodeStamp,
  type StateHead,
} from './state-lines.js';
import { encodeSession } from './session-lines.js';
import { SnapshotMalformed } from './snapshot-restorer.js';
import type { ByteString, LeaseView, Pair } from '../types.js';
import { unitsOf } from '../work.js';
import type { AuthContents } from '../auth/auth.js';
import type { Member } from '../members.js';
import type { SessionsView } from '../sessions/session-table.js';
import type { Stamp } from '../data/timeline.js';
import type { State } from '../state.js';

/** Many keys produce no line. To stay short, a slice visits at most this many keys per requested line. */
const VISITED_KEYS_PER_LINE = 8;

/**
 * The lines of one slice. A slice is full at `linesMax` lines, or after the line that reaches `charsMax` characters.
 */
interface Slice {
  readonly lines: string[];
  readonly linesMax: number;
  readonly charsMax: number;
  chars: number;
}

const isFull = ({ lines, linesMax, chars, charsMax }: Slice): boolean =>
  lines.length >= linesMax || chars >= charsMax;

function addLine(slice: Slice, line: string): void {
  slice.lines.push(line);
  slice.chars += line.length;
}

/** The sections in order: the first line, the current keys, their old versions, and the lines of `tableLines`. */
type Section = 'head' | 'keys' | 'old' | 'tables' | 'end';

function* tableLines(
  stamps: Iterable<Stamp>,
  sessions: SessionsView,
  leases: Iterable<LeaseView>,
  auth: AuthContents,
  members: [node: number, Member][],
): Generator<string, void> {
  for (const stamp of stamps) yield encodeStamp(stamp);
  for (let each = sessions.next(); each !== undefined; each = sessions.next()) {
    yield encodeSession(each);
  }
  for (const lease of leases) yield encodeLease(lease);
  yield* authLines(auth);
  for (const member of members.sort(([a], [b]) => a - b)) yield encodeMemberLine(...member);
}

export class SnapshotCursor {
  readonly #keyspace: Keyspace;
  readonly #head: StateHead;
  readonly #sessions: SessionsView;
  readonly #tableLines: Iterator<string>;
  readonly #onClose: (cursor: SnapshotCursor) => void;
  #section: Section = 'head';
  /**
   * The next slice resumes at this key. `#resumeRevision` is the revision of that key's last written version, or 0 if
   * there is none.
   */
  #resumeKey: ByteString = '';
  #resumeRevision = 0;
  #lineCount = 0;

  constructor(state: State, onClose: (cursor: SnapshotCursor) => void) {
    const { keyspace, sessions, leases, members } = state;
    const auth = state.auth.contents();
    this.#keyspace = keyspace;
    this.#head = {
      ...state,
      revision: keyspace.revision,
      compacted: keyspace.compacted,
      keys: keyspace.size,
      sessions: sessions.size,
      leases: leases.size,
      auth: authLineCount(auth),
      members: members.size,
    };
    this.#sessions = sessions.view();
    const stamps = keyspace.timeline.view();
    this.#tableLines = tableLines(stamps, this.#sessions, leases.view(), auth, [...members]);
    this.#onClose = onClose;
  }

  /** Versions that are visible from this revision to `newestRevision` stay in memory while the cursor is open. */
  get oldestRevision(): number {
    return this.#head.compacted;
  }

  get newestRevision(): number {
    return this.#head.revision;
  }

  /**
   * Returns the next lines, or null at the end. The result may be empty before the end. The result has at most
   * `linesMax` lines, and ends with the line that makes the total length reach `charsMax` characters. Throws
   * `SnapshotMalformed` instead of returning a line that cannot be read.
   */
  next(linesMax: number, charsMax = Infinity): string[] | null {
    const slice: Slice = { lines: [], linesMax, charsMax, chars: 0 };
    while (slice.lines.length === 0 && this.#section !== 'end') {
      if (!this.#fillFromSection(slice)) break;
    }
    this.#lineCount += slice.lines.length;
    this.#keyspace.counter.total += unitsOf(slice.chars);
    if (this.#section === 'end' && slice.lines.length === 0) {
      this.close();
      return null;
    }
    return slice.lines;
  }

  close(): void {
    this.#section = 'end';
    this.#sessions.close();
    this.#onClose(this);
  }

  /** Adds lines of the current section. Returns true at the end of the section. */
  #fillFromSection(slice: Slice): boolean {
    switch (this.#section) {
      case 'head':
        this.#addChecked(slice, encodeHead(this.#head));
        return this.#startSection('keys');
      case 'keys':
        return this.#addKeyLines(slice) && this.#startSection('old');
      case 'old':
        return this.#addKeyLines(slice) && this.#startSection('tables');
      case 'tables':
        return this.#addTables(slice) && this.#startSection('end');
      case 'end':
        return true;
    }
  }

  /** Returns true, the result of `#fillFromSection` for a finished section. */
  #startSection(section: Section): true {
    this.#section = section;
    this.#resumeKey = '';
    this.#resumeRevision = 0;
    return true;
  }

  #addTables(slice: Slice): boolean {
    while (!isFull(slice)) {
      const line = this.#tableLines.next();
      if (line.done === true) return true;
      this.#addChecked(slice, line.value);
    }
    return false;
  }

  /**
   * Adds a line and checks that it parses. Lines of keys skip this check for speed: their data was checked as commands.
   */
  #addChecked(slice: Slice, line: string): void {
    addLine(slice, line);
    try {
      parseStateLine(line);
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      throw new SnapshotMalformed(this.#lineCount + slice.lines.length, error.message);
    }
  }

  /** Continues to walk through the keys. Returns true after the last key. */
  #addKeyLines(slice: Slice): boolean {
    const items = this.#keyspace.iterate(this.#resumeKey, null);
    let visited = 0;
    for (let item = items.next(); item !== null; item = items.next()) {
      const { key } = item;
      if (key !== this.#resumeKey) {
        this.#resumeKey = key;
        this.#resumeRevision = 0;
      }
      if (isFull(slice) || visited++ === slice.linesMax * VISITED_KEYS_PER_LINE) return false;
      if (this.#section === 'keys') {
        const pair = item.asOf(this.#head.revision);
        if (pair !== undefined)
          addLine(slice, encodeCurrentKey(pair, this.#subRevision(item, pair)));
      } else if (!this.#addOldVersions(item, slice)) return false;
    }
    return true;
  }

  /**
   * Adds the key's old versions, from the compacted revision to the snapshot's. Returns false if not all of them fit.
   */
  #addOldVersions(item: Item, slice: Slice): boolean {
    const last = item.findVersion(this.#head.revision);
    for (let position = this.#firstOldPosition(item); position <= last; position++) {
      const version: Pair = item.versionAt(position);
      // The section `keys` already has the current version.
      if (position === last && !isTombstone(version)) break;
      if (isFull(slice)) return false;
      addLine(slice, encodeOldVersion(version, this.#subRevision(item, version, position)));
      this.#resumeRevision = version.modRevision;
    }
    return true;
  }

  #firstOldPosition(item: Item): number {
    if (this.#resumeRevision > 0) return item.findVersion(this.#resumeRevision) + 1;
    const base = item.findVersion(this.#head.compacted);
    if (base < 0) return 0; // The key was created after the compaction.
    // Skip a deletion before the compacted revision. Keep a deletion at that revision, because a watch may start there.
    const version = item.versionAt(base);
    return isTombstone(version) && version.modRevision < this.#head.compacted ? base + 1 : base;
  }

  /**
   * Returns the order of a change within its revision. Only watches need this order, so the result is 0 for compacted
   * changes.
   */
  #subRevision(
    item: Item,
    { modRevision }: Pair,
    position = item.findVersion(modRevision),
  ): number {
    return modRevision < this.#head.compacted ? 0 : item.subAt(position);
  }
}
