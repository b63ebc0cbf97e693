/**
 * A fast parser for the two most frequent texts: a put in the log, and a pair in a snapshot. It is several times as
 * fast as JSON.parse. This parser accepts only plain texts: the fields have our order, the key is ASCII without
 * escapes, and the value is such ASCII or base64. Any other text goes to the general parser (`json-readers.ts`), which
 * gives the same results.
 */
import { fromBase64 } from './base64.js';
import type { ByteString } from '../types.js';

/** Parts of regular expressions, each with one group: a quoted text, an integer from 0 on, and an integer from 1 on. */
export const TEXT = String.raw`"([ !#-[\]-~]*)"`;
export const COUNT = String.raw`(0|[1-9]\d{0,15})`;
export const POSITIVE = String.raw`([1-9]\d{0,15})`;

const DIGIT_ZERO = '0'.charCodeAt(0);

export interface PlainPair {
  readonly key: ByteString;
  readonly value: ByteString;
  /** The match of the pattern that follows the value. */
  readonly after: RegExpExecArray;
}

/**
 * Makes a parser for whole texts with a key and a value, between two regular expressions. `before` has no groups. The
 * parser returns null for any other text.
 */
export function createPairParser(
  before: string,
  after: string,
): (text: string) => PlainPair | null {
  const head = new RegExp(`^${before}"key":${TEXT},"value(?:":${TEXT}|64":")`);
  const tail = new RegExp(`${after}$`, 'y');
  return (text) => {
    const found = head.exec(text);
    if (found === null) return null;
    // Group 1 is the key. Group 2 is a text value. Without group 2, a base64 value begins at `start`.
    const start = found[0].length;
    // A regular expression would take three times as long to find the end of base64 as its decoding takes.
    const end = found[2] === undefined ? text.indexOf('"', start) : start - 1;
    if (end < 0) return null;
    tail.lastIndex = end + 1;
    const rest = tail.exec(text);
    if (rest === null) return null;
    const value = found[2] ?? fromBase64(text.slice(start, end));
    return value === null ? null : { key: found[1] as string, value, after: rest };
  };
}

/** Parses the digits of a group. Returns 0 if the group is missing, and -1 if the number is above 2^53 - 1. */
export function parseCount(group: string | undefined): number {
  if (group === undefined) return 0;
  // `Number` takes several times as long.
  let count = 0;
  for (let at = 0; at < group.length; at++) {
    const digit = group.charCodeAt(at) - DIGIT_ZERO;
    if (digit < 0 || digit > 9) return -1;
    count = count * 10 + digit;
  }
  return Number.isSafeInteger(count) ? count : -1;
}
