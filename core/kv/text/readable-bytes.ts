/**
 * Escapes keys and values for keys.txt and `relevo inspect`: on one line, safe for a terminal, and without ambiguity.
 * Text stays as it is, in any language. The escapes are `\\`, `\n`, `\r`, `\t`, and `\xNN` for one byte, so `printf %b`
 * returns the original bytes.
 */
import { deadlineOf, isDeadline } from '../../api/reserved.js';
import { NO_LEASE, type LeaseId } from '../types.js';
import { formatTime } from './time.js';
import { toBytes, countContinuationBytes } from './conversions.js';
import type { ByteString } from '../types.js';

const SPACE = 0x20;
const NUMBER_SIGN = 0x23;
const EQUALS = 0x3d;
const BACKSLASH = 0x5c;
const ASCII_DEL = 0x7f;
const LETTER_X = 0x78;
const HEX_DIGITS = '0123456789abcdef';
const ESCAPE_BYTES_MAX = 4;

/** For each byte, the character after the backslash, or 0 if the byte has no short escape. */
const SHORT_ESCAPES = new Uint8Array(256);
for (const [byte, letter] of Object.entries({ '\\': '\\', '\n': 'n', '\r': 'r', '\t': 't' })) {
  SHORT_ESCAPES[byte.charCodeAt(0)] = letter.charCodeAt(0);
}

/**
 * Characters beyond ASCII that control a terminal, break a line, change the direction of text, or are invisible. The
 * two joiners (U+200C, U+200D) are not in this list, because Persian, Indic scripts and emoji need the joiners. This is
 * a fixed list and not a Unicode category, so that all versions of Node write the same bytes.
 */
function needsEscape(code: number): boolean {
  // C1 controls, the soft hyphen, and the Arabic letter mark.
  if (code < 0x2000) return code <= 0x9f || code === 0xad || code === 0x61c;
  // The byte order mark, and interlinear annotations.
  if (code > 0x206f) return code === 0xfeff || (code >= 0xfff9 && code <= 0xfffb);
  // Invisible operators, line and paragraph separators, and controls of direction.
  if (code >= 0x2060 || (code >= 0x2028 && code <= 0x202e)) return true;
  // The zero-width space, and the two marks of direction.
  return code === 0x200b || code === 0x200e || code === 0x200f;
}

/** Lookup tables for ASCII and binary data: the output for each byte, padded to four bytes, and its length. */
const ESCAPED = new DataView(new ArrayBuffer(256 * ESCAPE_BYTES_MAX));
const ESCAPED_LENGTHS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const [bytes, at] = [new Uint8Array(ESCAPED.buffer), byte * ESCAPE_BYTES_MAX];
  if (byte < SPACE || byte >= ASCII_DEL || byte === BACKSLASH)
    return writeEscape(bytes, at, byte) - at;
  bytes[at] = byte;
  return 1;
});

/**
 * A buffer of escaped UTF-8 text. The buffer works on bytes, because creating a string for each escape would be slow.
 */
export class ReadableBytes {
  #bytes = new Uint8Array(256);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;

  addAscii(text: string): void {
    this.#reserve(text.length);
    for (let at = 0; at < text.length; at++) this.#bytes[this.#length++] = text.charCodeAt(at);
  }

  /** A key with a lease or a deadline becomes a comment. Otherwise an import would make it permanent. */
  addLine(key: Uint8Array, value: Uint8Array, lease: LeaseId): void {
    if (isDeadline(lease)) this.addAscii(`# until ${formatTime(deadlineOf(lease))}: `);
    else if (lease !== NO_LEASE) this.addAscii('# with a lease: ');
    this.addKey(key);
    this.addAscii(' = ');
    this.addValue(value);
    this.addAscii('\n');
  }

  /**
   * An `=` after a space is escaped, so that the first ` = ` of a line always ends the key. A `#` at the start is
   * escaped too, because it would begin a comment.
   */
  addKey(key: Uint8Array): void {
    if (key[0] === NUMBER_SIGN || key.includes(SPACE) || !this.#tryAddByTable(key))
      this.#addEscaped(key, true);
  }

  addValue(value: Uint8Array): void {
    const hasOuterSpace = value[0] === SPACE || value[value.length - 1] === SPACE;
    if (hasOuterSpace || !this.#tryAddByTable(value)) this.#addEscaped(value, false);
  }

  /** Returns what was added, and begins again. The result is valid until the next addition. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return taken;
  }

  /** A fast path for ASCII and binary data. For non-ASCII text, this method adds nothing and returns false. */
  #tryAddByTable(source: Uint8Array): boolean {
    this.#reserve(source.length * ESCAPE_BYTES_MAX);
    const [view, escaped, lengths] = [this.#view, ESCAPED, ESCAPED_LENGTHS];
    let length = this.#length;
    let allBits = 0;
    for (let at = 0, end = source.length; at < end; at++) {
      const byte = source[at] as number;
      allBits |= byte;
      // This always copies four bytes. The next copy overwrites the unused bytes.
      view.setInt32(length, escaped.getInt32(byte * ESCAPE_BYTES_MAX, true), true);
      length += lengths[byte] as number;
    }
    if (allBits > ASCII_DEL && isUtf8(source, 0)) return false;
    this.#length = length;
    return true;
  }

  #addEscaped(source: Uint8Array, isKey: boolean): void {
    this.#reserve(source.length * ESCAPE_BYTES_MAX);
    const bytes = this.#bytes;
    const last = source.length - 1;
    let length = this.#length;
    // Whether the source is valid UTF-8. The value is null until the first byte beyond ASCII.
    let isText: boolean | null = null;
    /** The bytes before this position belong to a character that is escaped. */
    let escapeUntil = 0;
    for (let at = 0; at <= last; at++) {
      const byte = source[at] as number;
      let isLiteral: boolean;
      if (byte > ASCII_DEL) {
        isText ??= isUtf8(source, at);
        // A byte from 0xc0 on begins a character.
        if (isText && byte >= 0xc0) escapeUntil = at + countBytesToEscape(source, at);
        isLiteral = isText && at >= escapeUntil;
      } else if (byte > SPACE) {
        const isSyntax =
          isKey && (at === 0 ? byte === NUMBER_SIGN : byte === EQUALS && source[at - 1] === SPACE);
        isLiteral = byte !== BACKSLASH && byte !== ASCII_DEL && !isSyntax;
      } else {
        // A space at either end could not be seen.
        isLiteral = byte === SPACE && at > 0 && at < last;
      }
      if (isLiteral) bytes[length++] = byte;
      else length = writeEscape(bytes, length, byte);
    }
    this.#length = length;
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer);
  }
}

/** Returns whether the bytes from `from` on are valid UTF-8 (Unicode standard, table 3-7). It copies nothing. */
function isUtf8(bytes: Uint8Array, from: number): boolean {
  for (let at = from; at < bytes.length; at++) {
    const lead = bytes[at] as number;
    if (lead <= ASCII_DEL) continue;
    if (lead < 0xc2 || lead > 0xf4 || !isValidSecondByte(lead, bytes[at + 1] ?? 0)) return false;
    const last = at + countContinuationBytes(lead);
    while (at < last) if (((bytes[++at] ?? 0) & 0xc0) !== 0x80) return false;
  }
  return true;
}

/** Excludes overlong encodings, surrogates, and codes beyond U+10FFFF. */
function isValidSecondByte(lead: number, second: number): boolean {
  if (lead === 0xe0) return second >= 0xa0;
  if (lead === 0xed) return second < 0xa0;
  if (lead === 0xf0) return second >= 0x90;
  return lead !== 0xf4 || second < 0x90;
}

/** Returns the number of bytes of the UTF-8 character at `at` if it needs an escape, and otherwise 0. */
function countBytesToEscape(text: Uint8Array, at: number): number {
  const lead = text[at] as number;
  if (lead >= 0xf0) return 0;
  const second = (text[at + 1] ?? 0) & 0x3f;
  if (lead < 0xe0) return needsEscape(((lead & 0x1f) << 6) | second) ? 2 : 0;
  const third = (text[at + 2] ?? 0) & 0x3f;
  return needsEscape(((lead & 0x0f) << 12) | (second << 6) | third) ? 3 : 0;
}

/** Returns the position after the escape. */
function writeEscape(bytes: Uint8Array, at: number, byte: number): number {
  const letter = SHORT_ESCAPES[byte] ?? 0;
  bytes[at] = BACKSLASH;
  bytes[at + 1] = letter || LETTER_X;
  if (letter !== 0) return at + 2;
  bytes[at + 2] = HEX_DIGITS.charCodeAt(byte >> 4);
  bytes[at + 3] = HEX_DIGITS.charCodeAt(byte & 0xf);
  return at + ESCAPE_BYTES_MAX;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function readableKey(key: ByteString): string {
  const text = new ReadableBytes();
  text.addKey(toBytes(key));
  return decoder.decode(text.take());
}

export function readableValue(value: ByteString): string {
  const text = new ReadableBytes();
  text.addValue(toBytes(value));
  return decoder.decode(text.take());
}
