/**
 * A fast parser for the two most frequent texts, a put and a pair, if their key is plain ASCII, and their value too or base64. It is
 * several times as fast as JSON.parse. It accepts only the exact form that this program writes, and leaves any other
 * text to the general parser (`json-members.ts`). Both give the same result for the same text.
 */
import { fromBase64 } from './base64.js';
import type { ByteString } from './types.js';

/** Parts of regular expressions, each with one group: a quoted text, an integer from 0 on, and an integer from 1 on. */
export const TEXT = String.raw`"([ !#-[\]-~]*)"`;
export const COUNT = String.raw`(0|[1-9]\d{0,15})`;
export const POSITIVE = String.raw`([1-9]\d{0,15})`;

/** The member of a value, with two groups, of which `valueOf` takes one. */
export const VALUE = String.raw`"value(?:":${TEXT}|64":"([^"]*)")`;

/** Null if the base64 is not valid. */
export function valueOf(text: string | undefined, base64: string | undefined): ByteString | null {
  return text ?? fromBase64(base64 as string);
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
