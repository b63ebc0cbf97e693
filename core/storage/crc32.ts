/**
 * The checksum of all data files, and its text of eight hexadecimal digits. The checksum is CRC-32 as in gzip (RFC
 * 1952, section 8), which detects accidental changes but not attacks. Pure code cannot import zlib, so this file
 * computes the checksum itself, with eight bytes per step ("slicing-by-8", Kounavis and Berry 2005).
 */
const POLYNOMIAL = 0xedb88320;
const TABLES = makeTables();
/** For shorter inputs, the overhead of the native call outweighs its speed. */
const NATIVE_BYTES_MIN = 256;

type Crc32Function = (bytes: Uint8Array, previousCrc: number) => number;
let nativeCrc32: Crc32Function | undefined;

/**
 * Installs `crc32` of zlib, which is four times as fast as this code. Browsers and Node before 20.15 lack that
 * function.
 */
export function useNativeCrc32(implementation: Crc32Function | undefined): void {
  nativeCrc32 = implementation;
}

/** Builds eight tables of 256 entries in one array. Table n has the CRC of each byte when n zero bytes follow it. */
function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const previousCrc = tables[at - 256] ?? 0;
    tables[at] = (previousCrc >>> 8) ^ (tables[previousCrc & 255] ?? 0);
  }
  return tables;
}

/** Returns the checksum of the bytes [start, end). `crc` is the checksum of the bytes before them. */
export function crc32(bytes: Uint8Array, start = 0, end = bytes.length, crc = 0): number {
  if (nativeCrc32 !== undefined && end - start >= NATIVE_BYTES_MIN)
    return nativeCrc32(bytes.subarray(start, end), crc);
  const tables = TABLES;
  let state = ~crc;
  let at = start;
  for (const last = end - 8; at <= last; at += 8) {
    state ^=
      (bytes[at] ?? 0) |
      ((bytes[at + 1] ?? 0) << 8) |
      ((bytes[at + 2] ?? 0) << 16) |
      ((bytes[at + 3] ?? 0) << 24);
    state =
      (tables[7 * 256 + (state & 255)] ?? 0) ^
      (tables[6 * 256 + ((state >>> 8) & 255)] ?? 0) ^
      (tables[5 * 256 + ((state >>> 16) & 255)] ?? 0) ^
      (tables[4 * 256 + (state >>> 24)] ?? 0) ^
      (tables[3 * 256 + (bytes[at + 4] ?? 0)] ?? 0) ^
      (tables[2 * 256 + (bytes[at + 5] ?? 0)] ?? 0) ^
      (tables[256 + (bytes[at + 6] ?? 0)] ?? 0) ^
      (tables[bytes[at + 7] ?? 0] ?? 0);
  }
  for (; at < end; at++) state = (state >>> 8) ^ (tables[(state ^ (bytes[at] ?? 0)) & 255] ?? 0);
  return ~state >>> 0;
}

const DIGITS = new TextEncoder().encode('0123456789abcdef');
/** The value of each byte as a hexadecimal digit, or -1. */
const DIGIT_VALUES = Int8Array.from({ length: 256 }, (_, byte) => DIGITS.indexOf(byte));
export const CHECKSUM_DIGITS = 8;

/** Writes a checksum as eight lower-case hexadecimal digits. */
export function writeHex(bytes: Uint8Array, at: number, value: number): void {
  for (let digit = CHECKSUM_DIGITS - 1, rest = value; digit >= 0; digit--, rest >>>= 4) {
    bytes[at + digit] = DIGITS[rest & 15] ?? 0;
  }
}

/** Reads eight lower-case hexadecimal digits. Returns -1 for anything else. */
export function readHex(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 0; i < CHECKSUM_DIGITS; i++) {
    const digit = DIGIT_VALUES[bytes[at + i] ?? 0] ?? -1;
    if (digit < 0) return -1;
    value = value * 16 + digit;
  }
  return value;
}

export const hex = (value: number): string => value.toString(16).padStart(CHECKSUM_DIGITS, '0');

/** Returns the value of eight hexadecimal digits. Returns -1 for anything else. */
export const fromHex = (text: string): number =>
  /^[0-9a-f]{8}$/.test(text) ? Number.parseInt(text, 16) : -1;
