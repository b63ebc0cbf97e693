/**
 * Lines with their own checksum: `{"note":{…},"crc":"0a1b2c3d"}`. The checksum covers the bytes before `,"crc":"`. The
 * rest of the line has a fixed width, so it can be removed without parsing.
 */
import { crc32, readHex, writeHex } from './crc32.js';

export const LINE_FEED = 10;
/** The length of `,"crc":"0a1b2c3d"}`, in bytes. */
export const TAIL_BYTES = 18;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const TAIL_START = encoder.encode(',"crc":"');
const TAIL_END = encoder.encode('"}');

/** Makes a sealed line, including the line feed, with one member. */
export function seal(name: string, value: object): Uint8Array {
  const body = encoder.encode(`{"${name}":${JSON.stringify(value)}`);
  const line = new Uint8Array(body.length + TAIL_BYTES + 1);
  line.set(body);
  writeTail(line, body.length, crc32(body));
  line[line.length - 1] = LINE_FEED;
  return line;
}

/** Writes `,"crc":"…"}`. */
export function writeTail(bytes: Uint8Array, at: number, crc: number): void {
  bytes.set(TAIL_START, at);
  writeHex(bytes, at + TAIL_START.length, crc);
  bytes.set(TAIL_END, at + TAIL_START.length + 8);
}

/** The checksum in the line [start, end), or -1 if the line has none. */
export function checksumAt(bytes: Uint8Array, start: number, end: number): number {
  const tail = end - TAIL_BYTES;
  if (tail < start) return -1;
  for (let at = 0; at < 8; at++) if (bytes[tail + at] !== TAIL_START[at]) return -1;
  if (bytes[end - 2] !== TAIL_END[0] || bytes[end - 1] !== TAIL_END[1]) return -1;
  return readHex(bytes, tail + 8);
}

/**
 * The value of the only member of the sealed line [start, end), without the line feed. Null if the line is not valid.
 */
export function unseal(name: string, bytes: Uint8Array, start: number, end: number): unknown {
  const expected = checksumAt(bytes, start, end);
  const body = end - TAIL_BYTES;
  if (expected < 0 || crc32(bytes, start, body) !== expected) return null;
  const value = parse(bytes.subarray(start, body));
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return null;
  const members = Object.entries(value);
  return members.length === 1 ? members[0]?.[1] : null;
}

function parse(body: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(body) + '}');
  } catch {
    return null;
  }
}

/** The UTF-8 of a long text. Lines are mostly ASCII, and `encode` takes twice as long because it counts the bytes first. */
export function bytesOfLines(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  return encoder.encodeInto(text, bytes).read === text.length ? bytes : encoder.encode(text);
}

/** Null if the bytes are not UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

/** The value in a file that has exactly one sealed line. Null for any other file. */
export function unsealFile(name: string, bytes: Uint8Array): unknown {
  if (bytes.length === 0 || bytes.indexOf(LINE_FEED) !== bytes.length - 1) return null;
  return unseal(name, bytes, 0, bytes.length - 1);
}
