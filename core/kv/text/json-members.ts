/** Reads the members of parsed JSON. For any invalid content, the functions throw `Malformed`, and nothing else. */
import { int64Of, type Int64 } from '../../protobuf/index.js';
import { fromBase64 } from './base64.js';
import { fromText, isAscii } from './conversions.js';
import type { ByteString } from '../types.js';

/** What is wrong with a text, as a continuation of "the command " or "line 12: ". */
export class Malformed extends Error {
  override readonly name = 'Malformed';
}

export type Members = Readonly<Record<string, unknown>>;

/** Parses the text of a JSON object. */
export function parseMembers(text: string): Members {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Malformed('is not JSON');
  }
  return asMembers(value, 'it');
}

export function asMembers(value: unknown, what: string): Members {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Malformed(`has ${what} that is no object`);
  }
  return value as Members;
}

/** An empty list if the member is missing. */
export function listMember(members: Members, name: string): readonly unknown[] {
  const value = members[name];
  if (value === undefined) return [];
  if (!Array.isArray(value)) throw new Malformed(`has "${name}" that is no list`);
  return value;
}

/** Accepts only integers from 0 to 2^53 - 1. */
export function asCount(value: unknown, name: string): number {
  if (typeof value === 'number' && value >= 0 && Number.isSafeInteger(value)) return value;
  throw new Malformed(`has "${name}" that is no integer from 0 to 2^53 - 1`);
}

/** A reader of JSON would round a number above 2^53 - 1, so that is written as a text. */
export function int64Text(value: Int64): string {
  return typeof value === 'number' ? `${value}` : `"${value}"`;
}

/** The opposite of `int64Text`. */
export function asInt64(value: unknown, name: string): Int64 {
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) return value as number;
  if (typeof value === 'string' && /^-?[1-9]\d{15,18}$/.test(value)) {
    const long = int64Of(BigInt(value));
    if (typeof long === 'bigint' && long === BigInt.asIntN(64, long)) return long;
  }
  throw new Malformed(`has "${name}" that is no integer of 64 bits`);
}

export function countMember(members: Members, name: string): number {
  return asCount(members[name], name);
}

/** `otherwise` if the member is missing. */
export function optionalCount(members: Members, name: string, otherwise: number): number {
  const value = members[name];
  return value === undefined ? otherwise : asCount(value, name);
}

/** False if the member is missing. */
export function flagMember(members: Members, name: string): boolean {
  const value = members[name];
  if (value === undefined) return false;
  if (typeof value !== 'boolean') throw new Malformed(`has "${name}" that is not true or false`);
  return value;
}

export function textMember(members: Members, name: string): string {
  const value = members[name];
  if (typeof value !== 'string') throw new Malformed(`has "${name}" that is no text`);
  return value;
}

/** The bytes of the member `name`, which is text, or of `name64`, which is base64. */
export function bytesOf(members: Members, name: string): ByteString {
  const bytes = optionalBytes(members, name);
  if (bytes === null) throw new Malformed(`has no "${name}"`);
  return bytes;
}

/** Null if the member is missing. */
export function optionalBytes(members: Members, name: string): ByteString | null {
  const text = members[name];
  if (typeof text === 'string') {
    // A fast path: most texts are ASCII.
    if (isAscii(text)) return text;
    // A lone surrogate has no UTF-8 form.
    if (!text.isWellFormed()) throw new Malformed(`has "${name}" with half a character`);
    return fromText(text);
  }
  if (text !== undefined) throw new Malformed(`has "${name}" that is no text`);
  const base64 = members[`${name}64`];
  if (base64 === undefined) return null;
  const bytes = typeof base64 === 'string' ? fromBase64(base64) : null;
  if (bytes === null) throw new Malformed(`has "${name}64" that is no base64`);
  return bytes;
}
