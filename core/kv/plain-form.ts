/**
 * A fast parser for the two most frequent texts, a put and a pair, if their key and value are plain ASCII. It is
 * several times as fast as JSON.parse. It accepts only the exact form that this program writes, and leaves any other
 * text to the general parser (`json-members.ts`). Both give the same result for the same text.
 */
import type { ByteString } from './types.js';

/** Parts of regular expressions, each with one group: a quoted text, an integer from 0 on, and an integer from 1 on. */
export const TEXT = String.raw`"([ !#-[\]-~]*)"`;
export const COUNT = String.raw`(0|[1-9]\d{0,15})`;
export const POSITIVE = String.raw`([1-9]\d{0,15})`;

/** V8 copies a shorter part of a string. A longer part keeps the whole string in memory. */
const COPIED_BELOW = 13;

/** The text of a group as an independent string. `join` always creates a new one. */
export function textOf(group: string | undefined): ByteString {
  if (group === undefined) throw new Error('the pattern has no such text');
  if (group.length < COPIED_BELOW) return group;
  return [group.slice(0, 1), group.slice(1)].join('');
}

/** The number in a group; 0 if the group is missing, -1 if the number is above 2^53 - 1. */
export function numberOf(group: string | undefined): number {
  if (group === undefined) return 0;
  // `Number` takes several times as long.
  let count = 0;
  for (let at = 0; at < group.length; at++) {
    const digit = group.charCodeAt(at) - 48;
    if (digit < 0 || digit > 9) return -1;
    count = count * 10 + digit;
  }
  return Number.isSafeInteger(count) ? count : -1;
}
