/**
 * Tells a file of another release from a damaged file. In every format, the first line of a file begins with
 * `{"NAME":{"format":N` and ends with `}`. All else may change, also the checksum.
 */
import { crc32 } from './crc32.js';
import { Refused } from './disk/steps.js';
import { IDENTITY, SNAPSHOTS } from './paths.js';
import { checksumAt, FORMAT, LINE_FEED, TAIL_BYTES } from './sealed-line.js';

/** No header of any format is larger than this. */
export const HEADER_BYTES_MAX = 64 * 1024;

const HEADER = /^(\{"[a-z-]+":\{"format":)([1-9]\d{0,8})([,}].*\})$/s;

/**
 * Returns a message with a remedy if `start`, the first bytes of a file, has another format. Otherwise it returns null.
 */
export function describeOtherFormat(start: Uint8Array): string | null {
  const end = start.subarray(0, HEADER_BYTES_MAX).indexOf(LINE_FEED);
  const line = start.subarray(0, Math.max(0, end));
  const text = new TextDecoder().decode(line);
  const [, before, format, after] = HEADER.exec(text) ?? [];
  if (format === undefined || Number(format) === FORMAT) return null;
  // If the checksum is right with this release's format number, then damage has changed the number in the file.
  if (isSealed(new TextEncoder().encode(`${before}${FORMAT}${after}`))) return null;
  return (
    `a newer release of Relevo wrote it in format ${format}, and this release reads format ${FORMAT}. ` +
    'Nothing was changed. Use the release that wrote it, or a later one.'
  );
}

/**
 * Throws `Refused` if a data directory with these names has its snapshots in data/. Otherwise the directory would seem
 * to have no snapshots.
 */
export function checkLayout(names: readonly string[]): void {
  if (names.includes(IDENTITY) && names.includes('data') && !names.includes(SNAPSHOTS)) {
    refuseFormat(
      'data/',
      `this release keeps its snapshots in ${SNAPSHOTS}/, and cannot read this directory. Nothing was changed. ` +
        'Use the version that wrote it, or start with an empty directory.',
    );
  }
}

/** Throws `Refused` if the file that begins with these bytes has another format. */
export function checkFormat(path: string, start: Uint8Array | null | undefined): void {
  if (start) refuseFormat(path, describeOtherFormat(start));
}

/** Throws `Refused` if there is a `problem`. */
export function refuseFormat(path: string, problem: string | null): void {
  if (problem) throw new Refused({ code: 'other-format', message: `${path}: ${problem}` });
}

const isSealed = (line: Uint8Array): boolean =>
  checksumAt(line, 0, line.length) === crc32(line.subarray(0, -TAIL_BYTES));
