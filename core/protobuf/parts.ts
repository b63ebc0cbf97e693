/**
 * Builds and reads an encoded message that consists of *parts*, so that hundreds of MiB need not be copied. Each part
 * has either whole fields, or only the *head* (tag and length) of a field whose content is in the parts that follow.
 */
import { DELIMITED, iterateFields } from './decode.js';

/** A field of such a message: `whole` with its head, and `content` without it. */
interface FieldInParts {
  readonly number: number;
  readonly whole: readonly Uint8Array[];
  readonly content: readonly Uint8Array[];
}

export function totalLength(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

/** Makes a nested message the field of another message. `number` must be below 16, so that the tag has one byte. */
export function wrapInField(number: number, content: readonly Uint8Array[]): Uint8Array[] {
  const head = [number * 8 + DELIMITED];
  let rest = totalLength(content);
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) head.push((rest & 0x7f) | 0x80);
  return [Uint8Array.of(...head, rest), ...content];
}

/** Yields the fields one at a time. Throws a `MalformedMessage`. */
export function* iterateFieldsInParts(parts: readonly Uint8Array[]): Iterable<FieldInParts> {
  for (let next = 0; next < parts.length;) {
    const part = parts[next++] as Uint8Array;
    const contentStart = next;
    for (let left = readHeadLength(part); left > 0 && next < parts.length; next++) {
      left -= (parts[next] as Uint8Array).length;
    }
    if (next > contentStart) {
      const content = parts.slice(contentStart, next);
      yield { number: (part[0] ?? 0) >>> 3, whole: [part, ...content], content };
      continue;
    }
    for (const { number, whole, content } of iterateFields(part)) {
      yield { number, whole: [whole], content: [content] };
    }
  }
}

/** Returns the length of the content if the part is only a head, or else 0. */
function readHeadLength(part: Uint8Array): number {
  const tag = part[0] ?? 0;
  if (tag >= 0x80 || (tag & 7) !== DELIMITED) return 0;
  // A varint ends with its first byte below 0x80.
  const varint = part.subarray(1);
  if (varint.findIndex((byte) => byte < 0x80) !== varint.length - 1) return 0;
  return varint.reduceRight((length, byte) => length * 0x80 + (byte & 0x7f), 0);
}
