/**
 * Writes and reads the file format that snapshots and backups share: a header line, the lines of the state, and a
 * footer with the line count and the checksum of all earlier bytes. The footer reveals a truncated or changed file.
 * Files are processed in parts, so they may be larger than the memory.
 */
import { crc32, fromHex, hex } from '../crc32.js';
import { LINE_FEED, TEXT_BLOCK_BYTES, endOfBlock, decodeUtf8, encodeUtf8 } from '../sealed-line.js';
import { describeOtherFormat } from '../other-format.js';
import type { StateReader } from '../types.js';
import { concatenate } from '../../collections/concatenate.js';

const encoder = new TextEncoder();

/** Line numbers in messages start at 1, which is the header. */
const FIRST_STATE_LINE = 2;
/** The limit for a line with its line feed. The largest key and value take 64 MiB, and V8's strings end at 512 MiB. */
export const LINE_BYTES_MAX = 72 * 1024 * 1024;
/** The reader holds the last complete line, and the beginning of the next line. */
const HELD_BACK_BYTES_MAX = 2 * LINE_BYTES_MAX;

/** A line exceeds `LINE_BYTES_MAX`. */
export class LineTooLong extends Error {
  override readonly name = 'LineTooLong';
}

export const encodeFooter = (lines: number, crc: number): Uint8Array =>
  encoder.encode(`{"end":{"lines":${lines},"crc":"${hex(crc)}"}}\n`);

/** Encodes a file line by line, and returns its bytes in parts. The caller writes them to the disk. */
export class LineFileWriter {
  #pendingText = '';
  /** The header, until it is returned with the first part. */
  #header: Uint8Array | null;
  #crc: number;
  #lineCount = 0;

  constructor(header: Uint8Array) {
    this.#header = header;
    this.#crc = crc32(header);
  }

  /** Returns the next part of the file, or null if too few lines are collected for a part. Throws `LineTooLong`. */
  add(line: string): Uint8Array | null {
    // One UTF-16 code unit takes at most three bytes in UTF-8, so a shorter line cannot exceed the limit.
    if (3 * line.length >= LINE_BYTES_MAX) this.#checkLength(line);
    this.#lineCount += 1;
    this.#pendingText += `${line}\n`;
    return this.#pendingText.length < TEXT_BLOCK_BYTES ? null : this.#takePart();
  }

  #checkLength(line: string): void {
    const bytes = encoder.encode(line).length;
    if (bytes < LINE_BYTES_MAX) return;
    const limit = `the limit is ${LINE_BYTES_MAX - 1}`;
    throw new LineTooLong(
      `line ${this.#lineCount + FIRST_STATE_LINE} has ${bytes} bytes, ${limit}`,
    );
  }

  /** After `end`, this is the checksum in the footer. */
  get crc(): number {
    return this.#crc;
  }

  /** Returns the rest of the file. */
  end(): Uint8Array {
    return concatenate([this.#takePart(), encodeFooter(this.#lineCount, this.#crc)]);
  }

  #takePart(): Uint8Array {
    const lines = encodeUtf8([this.#pendingText]);
    const header = this.#header;
    this.#crc = crc32(lines, 0, lines.length, this.#crc);
    this.#header = null;
    this.#pendingText = '';
    return header === null ? lines : concatenate([header, lines]);
  }
}

/** Returns the bytes of a file, in parts. */
export function* lineFile(
  header: Uint8Array,
  stateLines: Iterable<string>,
): Generator<Uint8Array, void> {
  const writer = new LineFileWriter(header);
  for (const line of stateLines) {
    const part = writer.add(line);
    if (part !== null) yield part;
  }
  yield writer.end();
}

export interface HeaderParser<Header> {
  /** Returns null if the bytes [start, end) are not a valid header. */
  read(bytes: Uint8Array, start: number, end: number): Header | null;
  /** The kind of file, for messages: `snapshot`. */
  readonly name: string;
}

export interface LineFile<Header> {
  readonly header: Header;
  /** The size of the whole file, in bytes. */
  readonly size: number;
  /** The checksum in the footer. */
  readonly crc: number;
}

/** Verifies a file, and passes the lines between its header and its footer to a `StateReader`. */
export class LineFileReader<Header> {
  readonly #headerParser: HeaderParser<Header>;
  readonly #stateReader: StateReader;
  /** The last complete line and the bytes after it. They are held back, because that line may be the footer. */
  #heldBack: Uint8Array[] = [];
  #heldBackBytes = 0;
  /** The checksum of all bytes before `#heldBack`. */
  #crc = 0;
  #bytesRead = 0;
  #lineCount = 0;
  #firstError: string | null = null;
  #formatProblem: string | null = null;
  /** The header, or null until it is read. */
  #header: Header | null = null;

  constructor(headerParser: HeaderParser<Header>, reader: StateReader) {
    this.#headerParser = headerParser;
    this.#stateReader = reader;
    reader.begin?.();
  }

  /** After `end`: why the file needs another release, or null. Such a file is not damaged. */
  get formatProblem(): string | null {
    return this.#formatProblem;
  }

  /** Reads the next bytes of the file. The bytes may end in the middle of a line, or of a character. */
  feed(bytes: Uint8Array): void {
    this.#bytesRead += bytes.length;
    if (this.#firstError !== null) return;
    const firstEnd = bytes.indexOf(LINE_FEED) + 1;
    // The parts of a long line are joined only at its end, because joining after each part would take quadratic time.
    if (firstEnd === 0) this.#holdBack(bytes);
    else {
      // Usually only the first line must be joined with earlier bytes, and the other lines are read without a copy.
      const hasMoreLines = bytes.includes(LINE_FEED, firstEnd);
      const joined = concatenate([
        ...this.#heldBack,
        hasMoreLines ? bytes.subarray(0, firstEnd) : bytes,
      ]);
      if (hasMoreLines) this.#readLines(joined);
      const rest = hasMoreLines ? bytes.subarray(firstEnd) : joined;
      // `start` and `end` enclose the last complete line.
      const end = rest.lastIndexOf(LINE_FEED);
      const start = end <= 0 ? 0 : rest.lastIndexOf(LINE_FEED, end - 1) + 1;
      [this.#heldBack, this.#heldBackBytes] = [[], 0];
      this.#holdBack(rest.subarray(start));
      this.#readLines(rest.subarray(0, start));
    }
    if (this.#heldBackBytes > HELD_BACK_BYTES_MAX)
      this.#fail(`line ${this.#nextLineNumber} has no end`);
  }

  #holdBack(bytes: Uint8Array): void {
    this.#heldBack.push(new Uint8Array(bytes));
    this.#heldBackBytes += bytes.length;
  }

  /** The number of the next line in the file, from 1. */
  get #nextLineNumber(): number {
    return this.#header === null ? 1 : this.#lineCount + FIRST_STATE_LINE;
  }

  #fail(why: string): void {
    this.#firstError ??= why;
    this.#heldBack = [];
    this.#heldBackBytes = 0;
  }

  /** Reads complete lines. The footer must not be among them. */
  #readLines(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length && this.#firstError === null;) {
      const end = endOfBlock(bytes, from, TEXT_BLOCK_BYTES);
      this.#readBlock(bytes.subarray(from, end));
      from = end;
    }
  }

  #readBlock(bytes: Uint8Array): void {
    this.#crc = crc32(bytes, 0, bytes.length, this.#crc);
    let from = 0;
    if (this.#header === null) {
      from = bytes.indexOf(LINE_FEED) + 1;
      this.#header = this.#headerParser.read(bytes, 0, from - 1);
      if (this.#header === null) {
        this.#formatProblem = describeOtherFormat(bytes);
        this.#fail(
          this.#formatProblem ??
            `line 1 is not the header of a Relevo ${this.#headerParser.name}: its format or its checksum is wrong`,
        );
        return;
      }
    }
    const lines = bytes.subarray(from);
    const text = decodeUtf8(lines);
    if (text === null) {
      this.#fail(`line ${this.#nextLineNumber + countValidLines(lines)} is not UTF-8`);
      return;
    }
    let start = 0;
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', start)) {
      this.#stateReader.add(text.slice(start, end));
      this.#lineCount += 1;
      start = end + 1;
    }
  }

  /** Call this method at the end of the file. Returns the result, or what is wrong with the file. */
  end(): LineFile<Header> | string {
    if (this.#firstError !== null) return this.#firstError;
    if (this.#header === null) {
      this.#formatProblem = describeOtherFormat(concatenate(this.#heldBack));
      return this.#formatProblem ?? 'it has no footer: its end is missing';
    }
    const footer = decodeUtf8(concatenate(this.#heldBack));
    if (footer !== decodeUtf8(encodeFooter(this.#lineCount, this.#crc)))
      return describeBadFooter(footer, this.#lineCount, this.#crc);
    return { header: this.#header, size: this.#bytesRead, crc: this.#crc };
  }
}

/** Returns the number of lines before the first line that is not UTF-8. */
function countValidLines(bytes: Uint8Array): number {
  let lines = 0;
  for (let start = 0; start < bytes.length; lines++) {
    const end = bytes.indexOf(LINE_FEED, start) + 1;
    if (decodeUtf8(bytes.subarray(start, end)) === null) break;
    start = end;
  }
  return lines;
}

function describeBadFooter(footer: string | null, lines: number, crc: number): string {
  const match = /^\{"end":\{"lines":([0-9]+),"crc":"([0-9a-f]{8})"\}\}\n$/.exec(footer ?? '');
  if (match === null)
    return `line ${lines + FIRST_STATE_LINE} is not a footer: the end of the file is missing`;
  if (Number(match[1]) !== lines) return `its footer counts ${match[1]} lines, and it has ${lines}`;
  const footerCrc = match[2] ?? '';
  if (fromHex(footerCrc) === crc)
    return `its footer (line ${lines + FIRST_STATE_LINE}) has the wrong format`;
  return `its checksum is ${hex(crc)}, and its footer (line ${lines + FIRST_STATE_LINE}) says ${footerCrc}`;
}
