/**
 * Reads the log of a running node as it grows, like `tail -f` across its files (segments), for `relevo inspect
 * --follow`. It changes nothing, and verifies no checksums: that is the job of `inspect.ts`.
 */
import { LOG, segmentPath, parseFileNumbers } from '../paths.js';
import { extractContent } from './entry-line.js';
import { checkFormat, checkLayout } from '../other-format.js';
import { LINE_FEED } from '../sealed-line.js';
import { listDirectory, perform, type Steps } from '../disk/steps.js';

export interface FollowedEntry {
  readonly type: 'entry';
  readonly index: number;
  readonly term: number;
  /** The JSON fields between the term and the checksum. */
  readonly content: string;
}

export type LogEvent =
  | FollowedEntry
  /** The entries from `from` on were never committed, and the entries of another leader follow. */
  | { readonly type: 'replaced'; readonly from: number }
  /** A snapshot has replaced these entries before they were read. */
  | { readonly type: 'skipped'; readonly from: number; readonly to: number };

/** No segment is this large, so one read gets the rest of a file. */
const SEGMENT_BYTES_MAX = 1024 ** 3;
const ENTRY_LINE = /^\{"index":(\d+),"term":(\d+),.*,"crc":"[0-9a-f]{8}"\}$/s;
/** The last bytes of a line include the checksum, so these bytes serve as the line's fingerprint. */
const FINGERPRINT_BYTES = 12;

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * The end of the last entry that was read. If `fingerprint` is no longer right before this position, the file was
 * truncated.
 */
interface ReadPosition {
  readonly segment: number;
  readonly offset: number;
  readonly fingerprint: string;
}

const startOf = (segment: number): ReadPosition => ({ segment, offset: 0, fingerprint: '' });

export class LogTail {
  #position: ReadPosition | null = null;
  #lastIndex = 0;
  /** The first entry of each term that was read. Index and term identify an entry (Raft paper, section 5.3). */
  #termStarts: { readonly index: number; readonly term: number }[] = [];

  /** Reports what has changed since the last call. The first call begins with the two newest segments. */
  *read(onEvent: (event: LogEvent) => void): Steps<void> {
    if (this.#position === null) checkLayout(yield* listDirectory('.'));
    // The directory is listed before the files are read, because a segment is complete only when the next segment
    // exists.
    const segments = parseFileNumbers(yield* listDirectory(LOG));
    const [oldest] = segments;
    if (oldest === undefined) return;
    const position = this.#position ?? startOf(segments.at(-2) ?? oldest);
    const isPositionValid = yield* this.#readFrom(position, onEvent);
    // If the position was truncated or removed, all segments are read again. `#report` skips the known entries.
    for (const segment of segments) {
      if (isPositionValid && segment <= position.segment) continue;
      if (!(yield* this.#readFrom(startOf(segment), onEvent))) return;
    }
  }

  /**
   * Reports the entries from the position to the end of its segment. Returns false if the position no longer exists.
   */
  *#readFrom(
    { segment, offset, fingerprint }: ReadPosition,
    onEvent: (event: LogEvent) => void,
  ): Steps<boolean> {
    const from = offset - fingerprint.length;
    const path = segmentPath(segment);
    const { data } = yield* perform({ op: 'read', path, offset: from, length: SEGMENT_BYTES_MAX });
    if (from === 0) checkFormat(path, data);
    if (!data || decoder.decode(data.subarray(0, fingerprint.length)) !== fingerprint) return false;
    let start = fingerprint.length;
    for (let end = data.indexOf(LINE_FEED, start); end >= 0; end = data.indexOf(LINE_FEED, start)) {
      const line = decoder.decode(data.subarray(start, end));
      start = end + 1;
      const [, index, term] = ENTRY_LINE.exec(line) ?? [];
      // Headers and progress records are not entries.
      if (index === undefined) continue;
      this.#position = {
        segment,
        offset: from + start,
        fingerprint: `${line.slice(1 - FINGERPRINT_BYTES)}\n`,
      };
      const content = extractContent(line);
      this.#report({ type: 'entry', index: Number(index), term: Number(term), content }, onEvent);
    }
    return true;
  }

  #report(entry: FollowedEntry, onEvent: (event: LogEvent) => void): void {
    const { index, term } = entry;
    if (index <= this.#lastIndex) {
      const known = this.#termStarts.findLast((first) => first.index <= index);
      if (known === undefined || known.term === term) return;
      this.#termStarts = this.#termStarts.filter((first) => first.index < index);
      onEvent({ type: 'replaced', from: index });
    } else if (this.#lastIndex > 0 && index > this.#lastIndex + 1) {
      onEvent({ type: 'skipped', from: this.#lastIndex + 1, to: index - 1 });
    }
    if (this.#termStarts.at(-1)?.term !== term) this.#termStarts.push({ index, term });
    this.#lastIndex = index;
    onEvent(entry);
  }
}
