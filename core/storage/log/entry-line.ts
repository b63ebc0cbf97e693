/**
 * Encodes a Raft entry as one line of the log, and parses such lines. `LogWriter` writes the lines to the disk, and the
 * leader sends the same bytes to its followers. FORMAT.md has the details. A line looks like this:
 *
 * `{"index":12,"term":2,"put":{"key":"a","value":"b"},"crc":"0a1b2c3d"}`
 *
 * `formatLines` writes the text, and `writeChecksums` adds the checksums. Each checksum also covers the checksum of the
 * previous entry, so the checksum is called the chain value. The chain reveals a missing, repeated or misplaced line.
 */
import { copies } from '../../protobuf/index.js';
import { utf8Length } from '../../collections/utf8-length.js';
import {
  commandBody,
  logIndex,
  nodeId,
  term,
  type Entry,
  type EntryBody,
  type Membership,
} from '../../raft/index.js';
import { crc32, fromHex, hex, writeHex, CHECKSUM_DIGITS, readHex } from '../crc32.js';
import {
  checksumAt,
  encodeUtf8,
  endOfBlock,
  TEXT_BLOCK_BYTES,
  LINE_FEED,
  TAIL_BYTES,
  decodeUtf8,
  TAIL_START,
} from '../sealed-line.js';
import { type PieceLines, StoredEntry, COMMA } from './stored-entry.js';

/** The bytes are not the lines of consecutive entries. */
export class LinesMalformed extends Error {
  constructor(
    /** The number of the invalid line in the given bytes, from 1. */
    readonly line: number,
    readonly reason: string,
  ) {
    super(`line ${line} does not continue the log: ${reason}`);
    this.name = 'LinesMalformed';
  }
}

const encoder = new TextEncoder();

const NO_OP = '"no-op":{}';
const SNAPSHOT = '"snapshot":{}';
const MEMBERSHIP = '"membership":';
/** The tail of a line is its checksum field and the closing brace. `TAIL_BYTES` does not count the line feed. */
const BLANK_TAIL = ',"crc":"00000000"}\n';
const [LETTER_N, LETTER_M, LETTER_S] = encoder.encode('nms');
const DIGIT_ZERO = '0'.charCodeAt(0);
const DIGIT_NINE = '9'.charCodeAt(0);
const SAFE_DIGITS_MAX = String(Number.MAX_SAFE_INTEGER).length;
const INDEX_KEY = '{"index":';
const TERM_KEY = ',"term":';

const noOpBody: EntryBody = Object.freeze({ kind: 'no-op' });
const snapshotBody: EntryBody = Object.freeze({ kind: 'snapshot' });

/** Returns the JSON fields between the term and the checksum. Throws if the text of a command is reserved. */
function encodeBody(body: EntryBody): string {
  switch (body.kind) {
    case 'no-op':
      return NO_OP;
    case 'snapshot':
      return SNAPSHOT;
    case 'membership':
      return membershipText(body.membership) + (body.text === undefined ? '' : `,${body.text}`);
    case 'command':
      if (isReserved(body.text)) {
        throw new Error(
          'a command text starts like an entry of another kind: use another member name',
        );
      }
      return body.text;
  }
}

/** Returns true if no command may have this text, because it is empty or begins like one of Raft's own entries. */
function isReserved(text: string): boolean {
  const firstLetter = text.charCodeAt(1);
  // A fast path: "no-op", "membership" and "snapshot" begin with n, m and s after the quote, and few commands do.
  if (firstLetter !== LETTER_N && firstLetter !== LETTER_M && firstLetter !== LETTER_S)
    return text.length === 0;
  return text.startsWith(NO_OP) || text.startsWith(SNAPSHOT) || text.startsWith(MEMBERSHIP);
}

export const membershipText = (membership: Membership): string =>
  `${MEMBERSHIP}{"voters":[${membership.voters.join()}],"learners":[${membership.learners.join()}]}`;

/** Returns the JSON fields between the term and the checksum of a line that has no line feed. */
export function extractContent(line: string): string {
  const start = line.indexOf(',', line.indexOf(TERM_KEY) + TERM_KEY.length) + 1;
  return line.slice(start, -TAIL_BYTES);
}

/** Reverses `encodeBody`. `bytes` is the size of the text in UTF-8. Returns null for an invalid text. */
export function parseBody(text: string, bytes = utf8Length(text)): EntryBody | null {
  if (!isReserved(text)) return commandBody(text, bytes);
  if (text === NO_OP) return noOpBody;
  if (text === SNAPSHOT) return snapshotBody;
  const [, head = text, command] = /^([^}]*\}),(.+)$/s.exec(text) ?? [];
  const membership = parseMembership(head);
  return (
    membership && {
      kind: 'membership',
      membership,
      ...(command !== undefined && { text: command }),
    }
  );
}

/** Parses a membership. Returns null unless encoding the result gives the same text. */
export function parseMembership(text: string): Membership | null {
  const match = /^"membership":\{"voters":\[([0-9,]*)\],"learners":\[([0-9,]*)\]\}$/.exec(text);
  if (match === null) return null;
  const parseIds = (list = ''): ReturnType<typeof nodeId>[] =>
    list === '' ? [] : list.split(',').map((digits) => nodeId(Number(digits)));
  const membership = { voters: parseIds(match[1]), learners: parseIds(match[2]) };
  return membershipText(membership) === text ? membership : null;
}

/**
 * Formats the lines of the entries [from, to), in blocks. The lines have zeros in place of the checksums, because a
 * checksum is computed from the encoded bytes.
 */
export function formatLines(entries: readonly Entry[], from: number, to: number): string[] {
  const blocks: string[] = [];
  for (let at = from, text = ''; at < to; at++) {
    const { index, term: entryTerm, body } = entries[at] as Entry;
    const content = encodeBody(body);
    text += INDEX_KEY + index + TERM_KEY + entryTerm + ',';
    if (content.length < TEXT_BLOCK_BYTES) text += content + BLANK_TAIL;
    else {
      // As a part of a block, a long content would be copied once more.
      blocks.push(text, content);
      text = BLANK_TAIL;
    }
    if (text.length < TEXT_BLOCK_BYTES && at < to - 1) continue;
    blocks.push(text);
    text = '';
  }
  return blocks;
}

/**
 * Writes the checksums of `count` lines from `formatLines` in bytes [from, to). Adds the end of each line to `starts`,
 * which must already end with `from`. Returns the checksum of the last line.
 */
export function writeChecksums(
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
    const lineEnd = copies.indexOf(bytes, LINE_FEED, start);
    const tailStart = lineEnd - TAIL_BYTES;
    chain = computeChain(chain, bytes, start, tailStart);
    writeHex(bytes, tailStart + TAIL_START.length, chain);
    start = lineEnd + 1;
    starts.push(start);
  }
  if (start !== to) throw new Error('a command text contains a line feed, which must be escaped');
  return chain;
}

const previousDigits = new Uint8Array(CHECKSUM_DIGITS);

/** Returns the checksum of a line. The line's bytes before the checksum are [start, tailStart). */
export function computeChain(
  previousChain: number,
  bytes: Uint8Array,
  start: number,
  tailStart: number,
): number {
  writeHex(previousDigits, 0, previousChain);
  return crc32(bytes, start, tailStart, crc32(previousDigits));
}

/** Encodes entries that follow an entry with the checksum `previousChain`. */
export function encodeEntries(previousChain: string, entries: readonly Entry[]): PieceLines {
  const bytes = encodeUtf8(formatLines(entries, 0, entries.length));
  const starts = [0];
  writeChecksums(bytes, 0, bytes.length, entries.length, fromHex(previousChain), starts);
  return { bytes, starts };
}

/**
 * Decodes received lines. The entries keep a reference to `bytes`, so the bytes must not change any more. Throws
 * LinesMalformed unless the lines are complete, consecutive, and chained to `previousChain`.
 */
export function decodeLines(previousChain: string, bytes: Uint8Array): StoredEntry[] {
  const chain = fromHex(previousChain);
  if (chain < 0) throw new LinesMalformed(1, 'the chain value before it is not eight digits');
  const entries: StoredEntry[] = [];
  const starts = [0];
  const piece: PieceLines = { bytes, starts };
  let blockStart = 0;
  let cursor = decodeBlock(bytes, blockStart, chain, 1);
  while (blockStart + cursor.at < bytes.length) {
    if (cursor.at === cursor.bytes.length) {
      blockStart += cursor.at;
      cursor = decodeBlock(bytes, blockStart, cursor.chain, entries.length + 1);
    }
    const entry = readEntry(cursor);
    if (typeof entry === 'string') throw new LinesMalformed(entries.length + 1, entry);
    const previous = entries[entries.length - 1];
    if (previous !== undefined && entry.index !== previous.index + 1) {
      throw new LinesMalformed(
        entries.length + 1,
        `index ${entry.index} follows index ${previous.index}`,
      );
    }
    entries.push(new StoredEntry(entry.index, entry.term, entry.body, piece, entries.length));
    starts.push(blockStart + cursor.at);
  }
  // The copy frees the spare capacity of the array, which matters because most messages have few lines.
  piece.starts = starts.slice();
  return entries;
}

/**
 * Returns a cursor for the next lines from the offset `from` on. `line` is the number of the first of these lines, for
 * the error message.
 */
function decodeBlock(lines: Uint8Array, from: number, chain: number, line: number): LineCursor {
  const bytes = lines.subarray(from, endOfBlock(lines, from, TEXT_BLOCK_BYTES));
  const text = decodeUtf8(bytes);
  if (text === null) throw new LinesMalformed(line, 'the bytes are not UTF-8');
  return { bytes, text, at: 0, textAt: 0, chain };
}

/** A position between two lines. `text` is the decoded `bytes`. */
export interface LineCursor {
  readonly bytes: Uint8Array;
  readonly text: string;
  /** The start of the next line, as an offset in `bytes`. */
  at: number;
  /** The start of the next line, as an offset in `text`. */
  textAt: number;
  /** The checksum of the last entry that was read. */
  chain: number;
}

/** Skips a line that is not an entry. The line must exist. */
export function skipLine(cursor: LineCursor): void {
  cursor.at = cursor.bytes.indexOf(LINE_FEED, cursor.at) + 1;
  cursor.textAt = cursor.text.indexOf('\n', cursor.textAt) + 1;
}

/** Reads the next entry and verifies its checksum. If the line is invalid, returns the reason and keeps the cursor. */
export function readEntry(cursor: LineCursor): Entry | string {
  const { bytes, text, at, textAt } = cursor;
  const textLineEnd = text.indexOf('\n', textAt);
  if (textLineEnd < 0) return 'it does not end with a line feed';
  const isAscii = text.length === bytes.length;
  const lineEnd = isAscii ? textLineEnd : copies.indexOf(bytes, LINE_FEED, at);
  const stored = checksumAt(bytes, at, lineEnd);
  if (stored < 0) return 'it does not end with a checksum';
  const chain = computeChain(cursor.chain, bytes, at, lineEnd - TAIL_BYTES);
  if (chain !== stored) return `its checksum is ${hex(stored)}, and ${hex(chain)} was expected`;
  const extraBytes = lineEnd - at - (textLineEnd - textAt);
  const entry = parseEntry(text, textAt, textLineEnd - TAIL_BYTES, extraBytes);
  if (typeof entry !== 'string') {
    cursor.at = lineEnd + 1;
    cursor.textAt = textLineEnd + 1;
    cursor.chain = chain;
  }
  return entry;
}

/**
 * Parses `{"index":12,"term":2,<body>` in text [start, end), which has `extraBytes` more bytes than characters. A
 * string result says why the line is invalid.
 */
function parseEntry(text: string, start: number, end: number, extraBytes: number): Entry | string {
  if (!text.startsWith(INDEX_KEY, start)) return 'it does not begin with {"index":';
  const indexAt = start + INDEX_KEY.length;
  const indexEnd = skipDigits(text, indexAt);
  if (!text.startsWith(TERM_KEY, indexEnd)) return 'it has no term';
  const termAt = indexEnd + TERM_KEY.length;
  const termEnd = skipDigits(text, termAt);
  const index = parsePositive(text, indexAt, indexEnd);
  const entryTerm = parsePositive(text, termAt, termEnd);
  if (index < 0 || entryTerm < 0)
    return 'its index or term is not a whole number from 1 to 2^53 - 1';
  if (text.charCodeAt(termEnd) !== COMMA || termEnd + 1 >= end) return 'it has no content';
  const content = text.slice(termEnd + 1, end);
  const body = parseBody(content, content.length + extraBytes);
  if (body === null) return 'its content has an invalid format';
  return { index: logIndex(index), term: term(entryTerm), body };
}

function skipDigits(text: string, start: number): number {
  let at = start;
  for (let code = text.charCodeAt(at); code >= DIGIT_ZERO && code <= DIGIT_NINE;)
    code = text.charCodeAt(++at);
  return at;
}

/** Parses a positive safe integer without leading zeros. Returns -1 for anything else. */
function parsePositive(text: string, start: number, end: number): number {
  if (start === end || end - start > SAFE_DIGITS_MAX || text.charCodeAt(start) === DIGIT_ZERO)
    return -1;
  let value = 0;
  for (let at = start; at < end; at++) value = value * 10 + (text.charCodeAt(at) - DIGIT_ZERO);
  return Number.isSafeInteger(value) ? value : -1;
}

/** Reads the term of the valid line that begins at `start`, without decoding the line. */
export function readTerm(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let at = bytes.indexOf(COMMA, start) + TERM_KEY.length; ; at++) {
    const code = bytes[at] ?? 0;
    if (code < DIGIT_ZERO || code > DIGIT_NINE) return value;
    value = value * 10 + (code - DIGIT_ZERO);
  }
}

/** Reads the chain value of the valid line that ends at `end`, after its line feed. */
export const readChain = (bytes: Uint8Array, end: number): number =>
  readHex(bytes, end - BLANK_TAIL.length + TAIL_START.length);
