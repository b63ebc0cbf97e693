/**
 * Hashes the lines of a state for `Store.hash`, with which tests and the simulator compare replicas. The hash consists
 * of two 32-bit variants of FNV-1a. It is fast and needs no package, but it is not secure against manipulation.
 */

// This is looked up only once, because access to global names is slow in the context of a test.
const { imul } = Math;

const FNV_OFFSET_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
/** The second variant has other constants, and rotates its value by five bits, so that the halves are independent. */
const SECOND_BASIS = 0x9dc5811c;
const SECOND_MULTIPLIER = 0x85ebca6b;
const LINE_FEED = 0x0a;

/** Returns sixteen hexadecimal digits. */
export function hashLines(lines: Iterable<string>): string {
  let low = FNV_OFFSET_BASIS;
  let high = SECOND_BASIS;
  for (const line of lines) {
    for (let i = 0; i <= line.length; i++) {
      const code = i < line.length ? line.charCodeAt(i) : LINE_FEED;
      low = imul(low ^ code, FNV_PRIME);
      high = imul((high << 5) ^ (high >>> 27) ^ code, SECOND_MULTIPLIER);
    }
  }
  return [high, low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}
