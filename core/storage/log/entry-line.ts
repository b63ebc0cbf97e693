/**
 * The lines of entries: `{"index":12,"term":2,<body>,"crc":"0a1b2c3d"}`. The checksum covers the eight digits of the
 * previous entry's checksum, and the bytes of this line before `,"crc":"`. So the lines form a chain, and a missing,
 * repeated or misplaced line is detected. FORMAT.md has the details.
 */
import { copies } from '../../protobuf/index.js';
import {
  logIndex,
  nodeId,
  term,
  type Entry,
  type EntryBody,
  type Membership,
} from '../../raft/index.js';
import { crc32, fromHex, hex, writeHex } from '../crc32.js';
import { checksumAt, LINE_FEED, TAIL_BYTES, textOf } from '../sealed-line.js';

/** The lines of consecutive entries, without notes. Line `n` has the bytes [starts[n], starts[n + 1]). */
export interface LineRun {
  readonly bytes: Uint8Array;
  starts: readonly number[];
}

/** An entry with a reference to its line. For other code and for JSON it is a normal entry. */
export class StoredEntry implements Entry {
  readonly #run: LineRun;
  readonly #at: number;

  constructor(
    readonly index: Entry['index'],
    readonly term: Entry['term'],
    readonly body: EntryBody,
    run: LineRun,
    at: number,
  ) {
    this.#run = run;
    this.#at = at;
  }

  /** The run with the line of the entry, or null if it has none. */
  static runOf(entry: Entry | undefined): LineRun | null {
    return entry !== undefined && #run in entry ? entry.#run : null;
  }

  /** The number of the entry's line in its run, or -1. */
  static placeOf(entry: Entry | undefined): number {
    return entry !== undefined && #at in entry ? entry.#at : -1;
  }
}

/** From this average length on, the lines of a run are only in memory as bytes. */
const LONG_LINE_BYTES = 128;
const OPENING_BYTES = 400;
const COMMA = 44;

/**
 * An equal entry whose text is decoded from its line when it is needed, so that it is in memory only once. Short texts
 * stay, because the objects that replace them need as much. `run` has its line, and begins with the entry `first`.
 */
export function withoutText(entry: Entry, run: LineRun & { readonly first: number }): Entry {
  const { index, term: entryTerm, body } = entry;
  const { first, starts } = run;
  // A text may be a part of the text of the whole run, so the average counts.
  const bytes = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  if (body.kind !== 'command' || bytes < LONG_LINE_BYTES * (starts.length - 1)) return entry;
  const at = index - first;
  const command = new StoredCommand(body.length ?? body.text.length, run, at);
  return new StoredEntry(index, entryTerm, command, run, at);
}

/** Makes a command from its line. `run` has that line, and begins with the entry `first`. */
export function commandIn(
  run: LineRun & { readonly first: number },
  index: Entry['index'],
  entryTerm: Entry['term'],
): Entry {
  const at = index - run.first;
  const length = (run.starts[at + 1] ?? 0) - NO_CHECKSUM.length - textStart(run, at);
  return new StoredEntry(index, entryTerm, new StoredCommand(length, run, at), run, at);
}

/** Where the text of line `at` begins: after the index and the term. */
function textStart({ bytes, starts }: LineRun, at: number): number {
  return bytes.indexOf(COMMA, bytes.indexOf(COMMA, starts[at]) + 1) + 1;
}

class StoredCommand {
  readonly kind = 'command';
  readonly #run: LineRun;
  readonly #at: number;
  /** The first letter of its name. With it, a search for rare commands need not read old lines again. */
  readonly #initial: number | undefined;

  constructor(
    /** The length of the text, or of its UTF-8. */
    readonly length: number,
    run: LineRun,
    at: number,
  ) {
    this.#run = run;
    this.#at = at;
    this.#initial = run.bytes[textStart(run, at) + 1];
  }

  get text(): string {
    const line = textOf(this.#line());
    if (line === null) throw new Error('a line of the log in memory is not UTF-8');
    return contentOf(line);
  }

  /** The last character may be damaged. */
  get opening(): string {
    const { bytes, starts } = this.#run;
    const start = textStart(this.#run, this.#at);
    const end = (starts[this.#at + 1] ?? 0) - NO_CHECKSUM.length;
    return new TextDecoder().decode(bytes.subarray(start, Math.min(end, start + OPENING_BYTES)));
  }

  startsWith(ascii: string): boolean {
    if (ascii.length > 1 && ascii.charCodeAt(1) !== this.#initial) return false;
    const { bytes } = this.#run;
    const start = textStart(this.#run, this.#at);
    for (let at = 0; at < ascii.length; at++) {
      if (bytes[start + at] !== ascii.charCodeAt(at)) return false;
    }
    return ascii.length <= this.length;
  }

  /** Without its end of line. */
  #line(): Uint8Array {
    const { bytes, starts } = this.#run;
    const [start = 0, end = 0] = [starts[this.#at], starts[this.#at + 1]];
    return bytes.subarray(start, end - 1);
  }
}

/** The bytes are not the lines of consecutive entries. */
export class LinesMalformed extends Error {
  constructor(
    /** The number of the invalid line in the given bytes, from 1. */
    readonly line: number,
    readonly reason: string,
  ) {
    super(`line ${line} is no log line that continues the one before: ${reason}`);
    this.name = 'LinesMalformed';
  }
}

const encoder = new TextEncoder();

const EMPTY = '"empty":{}';
const SNAPSHOT = '"snapshot":{}';
const MEMBERSHIP = '"membership":';
const NO_CHECKSUM = ',"crc":"00000000"}\n';
const PREFIX = '{"index":';
const TERM = ',"term":';

const emptyBody: EntryBody = Object.freeze({ kind: 'empty' });
const snapshotBody: EntryBody = Object.freeze({ kind: 'snapshot' });

/** The JSON members with the content of an entry. Throws if a command text looks like an entry of another kind. */
export function bodyText(body: EntryBody): string {
  switch (body.kind) {
    case 'empty':
      return EMPTY;
    case 'snapshot':
      return SNAPSHOT;
    case 'membership':
      return membershipText(body.membership);
    case 'command':
      if (isReserved(body.text)) {
        throw new Error(
          'a command text starts like an entry of another kind: use another member name',
        );
      }
      return body.text;
  }
}

function isReserved(text: string): boolean {
  const second = text.charCodeAt(1);
  // A fast path: most commands do not begin with e, m or s.
  if (second !== 101 && second !== 109 && second !== 115) return text.length === 0;
  return text.startsWith(EMPTY) || text.startsWith(SNAPSHOT) || text.startsWith(MEMBERSHIP);
}

export const membershipText = (membership: Membership): string =>
  `${MEMBERSHIP}{"voters":[${membership.voters.join()}],"learners":[${membership.learners.join()}]}`;

/** The JSON members with the content of an entry, from its line without the line feed. */
export function contentOf(line: string): string {
  return line.slice(contentStart(line), 1 - NO_CHECKSUM.length);
}

function contentStart(line: string): number {
  return line.indexOf(',', line.indexOf(TERM) + TERM.length) + 1;
}

/** The reverse of `bodyText`. Null if the text is that of no entry. */
export function bodyOf(text: string): EntryBody | null {
  if (!isReserved(text)) return { kind: 'command', text };
  if (text === EMPTY) return emptyBody;
  if (text === SNAPSHOT) return snapshotBody;
  const membership = membershipOf(text);
  return membership === null ? null : { kind: 'membership', membership };
}

/** Parses a membership. Returns null unless encoding the result gives the same text. */
export function membershipOf(text: string): Membership | null {
  const match = /^"membership":\{"voters":\[([0-9,]*)\],"learners":\[([0-9,]*)\]\}$/.exec(text);
  if (match === null) return null;
  const nodes = (list = ''): ReturnType<typeof nodeId>[] =>
    list === '' ? [] : list.split(',').map((digits) => nodeId(Number(digits)));
  const membership = { voters: nodes(match[1]), learners: nodes(match[2]) };
  return membershipText(membership) === text ? membership : null;
}

/** The lines of new entries, with zeros instead of checksums. */
export function draft(entries: readonly Entry[], from: number, to: number): string {
  let text = '';
  for (let at = from; at < to; at++) {
    const entry = entries[at];
    if (entry === undefined) break;
    text += PREFIX + entry.index + TERM + entry.term + ',' + bodyText(entry.body) + NO_CHECKSUM;
  }
  return text;
}

/**
 * Writes the checksums of `count` lines from `draft` in bytes [from, to). Adds the end of each line to `starts`, which
 * must already end with `from`. Returns the checksum of the last line.
 */
export function finish(
  bytes: Uint8Array,
  from: number,
  to: number,
  count: number,
  previousChain: number,
  starts: number[],
): number {
  let chain = previousChain;
  let start = from;
  for (let line = 0; line < count; line++) {
    const feed = copies.indexOf(bytes, LINE_FEED, start);
    const tail = feed - TAIL_BYTES;
    chain = chained(chain, bytes, start, tail);
    writeHex(bytes, tail + 8, chain);
    start = feed + 1;
    starts.push(start);
  }
  if (start !== to) throw new Error('a command text holds a line feed: it has to be escaped');
  return chain;
}

const previousDigits = new Uint8Array(8);

/** The checksum of a line. Its bytes before the checksum are [start, tail). */
export function chained(
  previousChain: number,
  bytes: Uint8Array,
  start: number,
  tail: number,
): number {
  writeHex(previousDigits, 0, previousChain);
  return crc32(bytes, start, tail, crc32(previousDigits));
}

/** Encodes entries that follow an entry with the checksum `previousChain`. */
export function encodeEntries(previousChain: string, entries: readonly Entry[]): LineRun {
  const bytes = encoder.encode(draft(entries, 0, entries.length));
  const starts = [0];
  finish(bytes, 0, bytes.length, entries.length, fromHex(previousChain), starts);
  return { bytes, starts };
}

/**
 * Decodes received lines. The entries keep a reference to `bytes`, so the bytes must not change any more. Throws
 * LinesMalformed unless the lines are complete, consecutive, and chained to `previousChain`.
 */
export function decodeLines(previousChain: string, bytes: Uint8Array): StoredEntry[] {
  const chain = fromHex(previousChain);
  if (chain < 0) throw new LinesMalformed(1, 'the chain value before it is not eight digits');
  const text = textOf(bytes);
  if (text === null) throw new LinesMalformed(1, 'the bytes are not UTF-8');
  const entries: StoredEntry[] = [];
  const starts = [0];
  const run: LineRun = { bytes, starts };
  const cursor: LineCursor = { bytes, text, at: 0, textAt: 0, chain };
  while (cursor.at < bytes.length) {
    const line = readEntry(cursor);
    if (typeof line === 'string') throw new LinesMalformed(entries.length + 1, line);
    const before = entries[entries.length - 1];
    if (before !== undefined && line.index !== before.index + 1) {
      throw new LinesMalformed(
        entries.length + 1,
        `index ${line.index} follows index ${before.index}`,
      );
    }
    entries.push(
      new StoredEntry(logIndex(line.index), term(line.term), line.body, run, entries.length),
    );
    starts.push(cursor.at);
  }
  // An array that grew has room for 16 more numbers, and most runs are short.
  run.starts = starts.slice();
  return entries;
}

export interface EntryLine {
  readonly index: number;
  readonly term: number;
  readonly body: EntryBody;
}

/** A place between two lines. `text` is the decoded `bytes`. */
export interface LineCursor {
  readonly bytes: Uint8Array;
  readonly text: string;
  /** Start of the next line, as an offset in `bytes`. */
  at: number;
  /** Start of the next line, as an offset in `text`. */
  textAt: number;
  /** The checksum of the entry before it. */
  chain: number;
}

/** Skips a line that is not an entry. The line must exist. */
export function skipLine(cursor: LineCursor): void {
  cursor.at = cursor.bytes.indexOf(LINE_FEED, cursor.at) + 1;
  cursor.textAt = cursor.text.indexOf('\n', cursor.textAt) + 1;
}

/** Reads the next entry and verifies its checksum. If the line is invalid, returns the reason and does not move on. */
export function readEntry(cursor: LineCursor): EntryLine | string {
  const { bytes, text, at, textAt } = cursor;
  const textFeed = text.indexOf('\n', textAt);
  if (textFeed < 0) return 'it does not end with a line feed';
  const isAscii = text.length === bytes.length;
  const feed = isAscii ? textFeed : copies.indexOf(bytes, LINE_FEED, at);
  const written = checksumAt(bytes, at, feed);
  if (written < 0) return 'it does not end with a checksum';
  const chain = chained(cursor.chain, bytes, at, feed - TAIL_BYTES);
  if (chain !== written) return `its checksum is ${hex(written)}, and ${hex(chain)} was expected`;
  const line = envelope(text, textAt, textFeed - TAIL_BYTES);
  if (typeof line !== 'string') {
    cursor.at = feed + 1;
    cursor.textAt = textFeed + 1;
    cursor.chain = chain;
  }
  return line;
}

/** Parses `{"index":12,"term":2,<body>` in text [start, end). */
function envelope(text: string, start: number, end: number): EntryLine | string {
  if (!text.startsWith(PREFIX, start)) return 'it does not begin with {"index":';
  const indexAt = start + PREFIX.length;
  const indexEnd = digitsEnd(text, indexAt);
  if (!text.startsWith(TERM, indexEnd)) return 'it has no term';
  const termAt = indexEnd + TERM.length;
  const termEnd = digitsEnd(text, termAt);
  const index = positive(text, indexAt, indexEnd);
  const entryTerm = positive(text, termAt, termEnd);
  if (index < 0 || entryTerm < 0)
    return 'its index or term is not a whole number from 1 to 2^53 - 1';
  if (text.charCodeAt(termEnd) !== COMMA || termEnd + 1 >= end)
    return 'it does not say what it does';
  const body = bodyOf(text.slice(termEnd + 1, end));
  if (body === null) return 'it does not say what it does in the way that it would be written';
  return { index, term: entryTerm, body };
}

function digitsEnd(text: string, start: number): number {
  let at = start;
  for (let code = text.charCodeAt(at); code >= 48 && code <= 57; code = text.charCodeAt(++at));
  return at;
}

/** Parses a positive safe integer without leading zeros. Returns -1 for anything else. */
function positive(text: string, start: number, end: number): number {
  if (start === end || end - start > 16 || text.charCodeAt(start) === 48) return -1;
  let value = 0;
  for (let at = start; at < end; at++) value = value * 10 + text.charCodeAt(at) - 48;
  return Number.isSafeInteger(value) ? value : -1;
}
