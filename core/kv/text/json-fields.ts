/**
 * The text of a record in the log, declared once for writing and reading. A record is a JSON object. Members with their
 * default value are left out. Bytes are written as text if that gives the same bytes again, otherwise as base64 in a member
 * with another name (`key64`). The text never contains a line feed.
 */
import type { Int64 } from '../../protobuf/index.js';
import { toBase64 } from './base64.js';
import { toText } from './conversions.js';
import {
  asInt64,
  asMembers,
  bytesOf,
  countMember,
  flagMember,
  int64Text,
  listMember,
  Malformed,
  optionalBytes,
  optionalCount,
  textMember,
  type Members,
} from './json-members.js';
import type { ByteString } from '../types.js';

/** Some members of a JSON object. */
export interface TextForm<Value> {
  /** The members without braces, such as `"key":"a"`; empty: there are none. */
  write(value: Value): string;
  /** Throws `Malformed`. `depth`: the number of records around this one. */
  read(members: Members, depth: number): Value;
}

/** One form for each property, in the order of the text. A missing property is a compile error. */
export type TextFields<Value> = { readonly [Name in keyof Required<Value>]: TextForm<Value[Name]> };

export function record<Value extends object>(fields: TextFields<Value>): TextForm<Value> {
  const names = Object.keys(fields);
  const forms = Object.values<TextForm<unknown>>(fields);
  return {
    write(value) {
      let text = '';
      for (let at = 0; at < names.length; at++) {
        const property = (value as Members)[names[at] as string];
        const member =
          property === undefined ? '' : (forms[at] as TextForm<unknown>).write(property);
        if (member !== '') text = text === '' ? member : `${text},${member}`;
      }
      return text;
    },
    read(members, depth) {
      const value: Record<string, unknown> = {};
      for (let at = 0; at < names.length; at++) {
        const property = (forms[at] as TextForm<unknown>).read(members, depth);
        if (property !== undefined) value[names[at] as string] = property;
      }
      return value as Value;
    },
  };
}

/** An operation: `"put":{...}`. */
export function operation<Value extends { readonly kind: string }>(
  kind: Value['kind'],
  fields: TextFields<Omit<Value, 'kind'>>,
): TextForm<Value> {
  const implied: TextForm<string> = { write: () => '', read: () => kind };
  const body = record({ kind: implied, ...fields } as TextFields<Value>);
  return {
    write: (value) => `"${kind}":{${body.write(value)}}`,
    read: (members, depth) => body.read(asMembers(members[kind], `"${kind}"`), depth),
  };
}

/** Printable ASCII that JSON does not escape. */
const UNESCAPED = /^[ !#-[\]-~]*$/;

/** JSON takes six characters for a control character. A short text may have some, and stays readable. */
const ESCAPES_LENGTH_MAX = 64;

/**
 * `"name":"text"`, or `"name64":"base64"` if the bytes are not valid UTF-8, or are mostly control characters. So the text is never
 * much more than twice as long as the bytes.
 */
export function bytesMember(name: string, value: ByteString): string {
  if (UNESCAPED.test(value)) return `"${name}":"${value}"`;
  const text = toText(value);
  if (text === null || hasLongEscapes(value)) return `"${name}64":"${toBase64(value)}"`;
  return `"${name}":${JSON.stringify(text)}`;
}

/** True if JSON would more than double the length. It reads no further than necessary. */
function hasLongEscapes(value: ByteString): boolean {
  let left = value.length + ESCAPES_LENGTH_MAX;
  for (let at = 0; at < value.length && left >= 0; at++) {
    const byte = value.charCodeAt(at);
    if (byte === 0x22 || byte === 0x5c || byte === 0x09 || byte === 0x0a || byte === 0x0d)
      left -= 1;
    else if (byte < 0x20) left -= 5;
  }
  return left < 0;
}

export const bytes = (name: string): TextForm<ByteString> => ({
  write: (value) => bytesMember(name, value),
  read: (members) => bytesOf(members, name),
});

export const bytesOrNull = (name: string): TextForm<ByteString | null> => ({
  write: (value) => (value === null ? '' : bytesMember(name, value)),
  read: (members) => optionalBytes(members, name),
});

export const string = (name: string): TextForm<string> => ({
  write: (value) => (value === '' ? '' : `"${name}":${JSON.stringify(value)}`),
  read: (members) => (members[name] === undefined ? '' : textMember(members, name)),
});

export const flag = (name: string): TextForm<boolean> => ({
  write: (value) => (value ? `"${name}":true` : ''),
  read: (members) => flagMember(members, name),
});

/** For a property that is either true or absent. */
export const mark = (name: string): TextForm<true | undefined> => ({
  write: () => `"${name}":true`,
  read: (members) => flagMember(members, name) || undefined,
});

/** An integer from 0 to 2^53 - 1. */
export const count = (name: string): TextForm<number> => ({
  write: (value) => (value === 0 ? '' : `"${name}":${value}`),
  read: (members) => optionalCount(members, name, 0),
});

/** An integer from 1 to 2^53 - 1. */
export const positive = (name: string): TextForm<number> => ({
  write: (value) => `"${name}":${value}`,
  read(members) {
    const value = countMember(members, name);
    if (value > 0) return value;
    throw new Malformed(`has "${name}" 0, but it must be at least 1`);
  },
});

/** An integer with a sign, within ±(2^53 - 1). */
export const integer = (name: string): TextForm<number> => ({
  write: (value) => (value === 0 ? '' : `"${name}":${value}`),
  read(members) {
    const value = asInt64(members[name] ?? 0, name);
    if (typeof value === 'number') return value;
    throw new Malformed(`has "${name}" that is above 2^53 - 1`);
  },
});

/** Any integer of 64 bits, with a sign. */
export const int64 = (name: string): TextForm<Int64> => ({
  write: (value) => (value === 0 ? '' : `"${name}":${int64Text(value)}`),
  read: (members) => (members[name] === undefined ? 0 : asInt64(members[name], name)),
});

export const choice = <const Value extends string>(
  name: string,
  values: readonly Value[],
): TextForm<Value> => ({
  write: (value) => `"${name}":"${value}"`,
  read(members) {
    const value = members[name] as Value;
    if (values.includes(value)) return value;
    throw new Malformed(`has a "${name}" that is not known here`);
  },
});

/** For a property that may be absent. */
export function optional<Value>(
  name: string,
  formOf: (name: string) => TextForm<Value>,
): TextForm<Value | undefined> {
  const form = formOf(name);
  return {
    write: (value) => (value === undefined ? '' : form.write(value)),
    read: (members, depth) => (members[name] === undefined ? undefined : form.read(members, depth)),
  };
}

export const objectOrNull = <Value>(
  name: string,
  form: TextForm<Value>,
): TextForm<Value | null> => ({
  write: (value) => (value === null ? '' : `"${name}":{${form.write(value)}}`),
  read: (members, depth) =>
    members[name] === undefined
      ? null
      : form.read(asMembers(members[name], `"${name}"`), depth + 1),
});

export const list = <Value>(name: string, form: TextForm<Value>): TextForm<readonly Value[]> => ({
  write: (values) =>
    values.length === 0
      ? ''
      : `"${name}":[${values.map((each) => `{${form.write(each)}}`).join()}]`,
  read: (members, depth) =>
    listMember(members, name).map((each) => form.read(asMembers(each, `"${name}"`), depth + 1)),
});
