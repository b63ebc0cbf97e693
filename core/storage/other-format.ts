/**
 * Tells a file of another release from a damaged one. In every format, the first line of a file begins with
 * `{"NAME":{"format":N` and ends with `}`. All else may change, also the checksum.
 */
import { crc32 } from './crc32.js';
import { Refused } from './disk/steps.js';
import { IDENTITY, SNAPSHOTS } from './paths.js';
import { checksumAt, FORMAT, LINE_FEED, TAIL_BYTES } from './sealed-line.js';

/** No header of any format is larger than this. */
export const HEADER_BYTES_MAX = 64 * 1024;

const HEADER = /^(\{"[a-z-]+":\{"format":)([1-9]\d{0,8})([,}].*\})$/s;
/** The archives of development versions did not name their cluster. */
const ARCHIVE_WITHOUT_SOURCE = /^\{"(?:backup|changes)":(?!.*"source":).*"previous":/;
const DEVELOPMENT_VERSION =
  'a development version before Relevo 1.0.0 wrote it, in a format that no release reads. Nothing was changed. ' +
  'To keep the data, run a cluster of that version with it, and give the file of `etcdctl snapshot save` to `relevo restore`. ' +
  'To start without the data, delete the directory of each node.';

/** Returns a message with a remedy if `start`, the first bytes of a file, has another format. Otherwise it returns null. */
export function describeOtherFormat(start: Uint8Array): string | null {
  const end = start.subarray(0, HEADER_BYTES_MAX).indexOf(LINE_FEED);
  const line = start.subarray(0, Math.max(0, end));
  const text = new TextDecoder().decode(line);
  const [, before, format, after] = HEADER.exec(text) ?? [];
  if (format !== undefined && Number(format) !== FORMAT) {
    // If the checksum fits our own number, then damage has changed the number.
    if (isSealedWith(crc32, new TextEncoder().encode(`${before}${FORMAT}${after}`))) return null;
    return (
      `a newer release of Relevo wrote it in format ${format}, and this release reads format ${FORMAT}. ` +
      'Nothing was changed. Use the release that wrote it, or a later one.'
    );
  }
  const isOld = isSealedWith(crc32, line)
    ? ARCHIVE_WITHOUT_SOURCE.test(text)
    : isSealedWith(crc32c, line);
  return isOld ? DEVELOPMENT_VERSION : null;
}

/** Throws `Refused` if a data directory with these names is from a development version, which had its snapshots in data/. */
export function checkLayout(names: readonly string[]): void {
  if (names.includes(IDENTITY) && names.includes('data') && !names.includes(SNAPSHOTS))
    refuseFormat('data/', DEVELOPMENT_VERSION);
}

/** Throws `Refused` if the file that begins with these bytes has another format. */
export function checkFormat(path: string, start: Uint8Array | null | undefined): void {
  if (start) refuseFormat(path, describeOtherFormat(start));
}

/** Throws `Refused` if there is a `problem`. */
export function refuseFormat(path: string, problem: string | null | undefined): void {
  if (problem) throw new Refused({ code: 'other-format', message: `${path}: ${problem}` });
}

const isSealedWith = (checksum: (bytes: Uint8Array) => number, line: Uint8Array): boolean =>
  checksumAt(line, 0, line.length) === checksum(line.subarray(0, -TAIL_BYTES));

/** Development versions wrote `"format":1` too, but with this checksum (RFC 3720, appendix B.4). */
function crc32c(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}
