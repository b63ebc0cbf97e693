/**
 * Reads typed fields from parsed JSON, for the decoders of commands and of snapshot lines. The text comes from a disk
 * or from another node, so every field is checked. For invalid content, these functions throw `Malformed`, and nothing
 * else.
 */
import { int64Of, type Int64 } from '../../protobuf/index.js';
import { fromBase64 } from './base64.js';
import { fromText, isAscii } from './conversions.js';
import type { ByteString } from '../types.js';

/** The message has no subject, such as "is not JSON". The caller adds a subject, such as "the command". */
export class Malformed extends Error {
  override readonly name = 'Malformed';
}

export type JsonObject = Readonly<Record<string, unknown>>;

export function parseObject(text: string): JsonObject {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Malformed('is not JSON');
  }
  return asObject(value, 'it');
}

export function asObject(value: unknown, description: string): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Malformed(`has ${description} that is not an object`);
  }
  return value as JsonObject;
}

/** Returns an empty list if the field is missing. */
export function readList(json: JsonObject, name: string): readonly unknown[] {
  const value = json[name];
  if (value === undefined) return [];
  if (!Array.isArray(value)) throw new Malformed(`has "${name}" that is not a list`);
  return value;
}

/** Checks that the value is a count: an integer from 0 to 2^53 - 1. */
export function asCount(value: unknown, name: string): number {
  if (typeof value === 'number' && value >= 0 && Number.isSafeInteger(value)) return value;
  throw new Malformed(`has "${name}" that is not an integer from 0 to 2^53 - 1`);
}

/**
 * Writes a 64-bit integer as JSON. A value beyond ±(2^53 - 1) becomes a string, because a JSON parser would round it.
 */
export function encodeInt64(value: Int64): string {
  return typeof value === 'number' ? `${value}` : `"${value}"`;
}

/** Accepts only what `encodeInt64` writes: a safe integer except -0, or a larger one as a string of 16 to 19 digits. */
export function asInt64(value: unknown, name: string): Int64 {
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) return value as number;
  if (typeof value === 'string' && /^-?[1-9]\d{15,18}$/.test(value)) {
    const parsed = int64Of(BigInt(value));
    if (typeof parsed === 'bigint' && parsed === BigInt.asIntN(64, parsed)) return parsed;
  }
  throw new Malformed(`has "${name}" that is not an integer of 64 bits`);
}

export function readCount(json: JsonObject, name: string): number {
  return asCount(json[name], name);
}

export function readOptionalCount(json: JsonObject, name: string, fallback: number): number {
  const value = json[name];
  return value === undefined ? fallback : asCount(value, name);
}

/** Returns false if the field is missing. */
export function readFlag(json: JsonObject, name: string): boolean {
  const value = json[name];
  if (value === undefined) return false;
  if (typeof value !== 'boolean') throw new Malformed(`has "${name}" that is not true or false`);
  return value;
}

export function readString(json: JsonObject, name: string): string {
  const value = json[name];
  if (typeof value !== 'string') throw new Malformed(`has "${name}" that is not a string`);
  return value;
}

/** Reads bytes from the field `name` as text, or as base64 from the field with the suffix 64, such as `key64`. */
export function readBytes(json: JsonObject, name: string): ByteString {
  const bytes = readOptionalBytes(json, name);
  if (bytes === null) throw new Malformed(`has no "${name}"`);
  return bytes;
}

export function readOptionalBytes(json: JsonObject, name: string): ByteString | null {
  const text = json[name];
  if (typeof text === 'string') {
    if (isAscii(text)) return text;
    // A lone surrogate has no UTF-8 form.
    if (!text.isWellFormed()) throw new Malformed(`has "${name}" with an unpaired surrogate`);
    return fromText(text);
  }
  if (text !== undefined) throw new Malformed(`has "${name}" that is not a string`);
  const base64 = json[`${name}64`];
  if (base64 === undefined) return null;
  const bytes = typeof base64 === 'string' ? fromBase64(base64) : null;
  if (bytes === null) throw new Malformed(`has "${name}64" that is not base64`);
  return bytes;
}
