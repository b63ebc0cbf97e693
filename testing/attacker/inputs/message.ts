/**
 * Protobuf messages as lists of fields. Unlike the objects of a generated codec, they can hold
 * everything that the wire can: any number in any field, unknown and repeated fields, and tags without
 * a value. Source: https://protobuf.dev/programming-guides/encoding/
 */
import protobuf from 'protobufjs';
import { fieldOf, messageTypeOf } from './schema.js';

export const WireType = { varint: 0, i64: 1, len: 2, startGroup: 3, endGroup: 4, i32: 5 } as const;

/** `own-token` stands for the token of the caller that sends the message. Null: only the tag is written. */
export type Value = bigint | Buffer | Message | 'own-token' | null;

export interface Field {
  readonly name: string;
  readonly number: number;
  readonly wireType: number;
  readonly value: Value;
  /** How often the field is written; default 1. */
  readonly times?: number;
  /** A length to write instead of the real one. With null, the bytes follow the tag directly. */
  readonly length?: bigint | null;
}

export interface Message {
  readonly type: protobuf.Type;
  readonly fields: readonly Field[];
}

/** By default, repetitions end at this size, which is a little below the limit of a gRPC message. */
const REPEATED_BYTES_MAX = 4_000_000;
const UNTYPED = new protobuf.Type('Untyped');
const UNTYPED_DEPTH_MAX = 6;
const SHOWN_BYTES_MAX = 48;

export function isMessage(value: Value | undefined): value is Message {
  return typeof value === 'object' && value !== null && !Buffer.isBuffer(value);
}

export function fieldWith({ name, id }: protobuf.Field, value: Value): Field {
  const wireType = typeof value === 'bigint' ? WireType.varint : WireType.len;
  return { name, number: id, wireType, value };
}

/** Replaces or adds fields, by their names. Throws if the type lacks one of them. */
export function withValues(message: Message, values: Readonly<Record<string, Value>>): Message {
  const { type, fields } = message;
  const added = Object.entries(values).map(([name, to]) => fieldWith(fieldOf(type, name), to));
  return { type, fields: [...added, ...fields.filter(({ name }) => !(name in values))] };
}

export function valueOf({ fields }: Message, name: string): Value | undefined {
  return fields.findLast((field) => field.name === name)?.value;
}

/** The fields of a message, and those of all messages in it. */
export function allFields({ fields }: Message): Field[] {
  return fields.flatMap((field) =>
    isMessage(field.value) ? [field, ...allFields(field.value)] : [field],
  );
}

/** `token`: what `own-token` stands for. If it is empty, such fields are left out. */
export function encode({ fields }: Message, token: string, bytesMax = REPEATED_BYTES_MAX): Buffer {
  return Buffer.concat(
    fields.map((field) => {
      const once = encodeField(field, token, bytesMax);
      if (field.times === undefined || once.length === 0) return once;
      const times = Math.min(field.times, Math.ceil(bytesMax / once.length));
      return Buffer.alloc(once.length * times, once);
    }),
  );
}

function encodeField(
  { number, wireType, value, length }: Field,
  token: string,
  bytesMax: number,
): Buffer {
  const tag = varint(BigInt(number * 8 + wireType));
  if (value === null) return tag;
  if (typeof value === 'bigint') return Buffer.concat([tag, varint(value)]);
  if (value === 'own-token' && token === '') return Buffer.alloc(0);
  let bytes: Buffer;
  if (value === 'own-token') bytes = Buffer.from(token);
  else bytes = isMessage(value) ? encode(value, token, bytesMax) : value;
  if (length === null) return Buffer.concat([tag, bytes]);
  return Buffer.concat([tag, varint(length ?? BigInt(bytes.length)), bytes]);
}

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

/** Null: the bytes are not a message. Fields of a fixed width are left out. */
export function decode(type: protobuf.Type, bytes: Buffer): Message | null {
  const reader = protobuf.Reader.create(bytes);
  const fields: Field[] = [];
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      const [number, wireType] = [tag >>> 3, tag & 7];
      const known = type.fieldsById[number];
      const name = known?.name ?? '';
      if (wireType === WireType.varint) {
        const { high, low } = reader.uint64();
        const value = (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
        fields.push({ name, number, wireType, value });
      } else if (wireType === WireType.len) {
        const content = reader.bytes() as Buffer;
        const inner = known === undefined ? null : messageTypeOf(known);
        const value = (inner === null ? null : decode(inner, content)) ?? content;
        fields.push({ name, number, wireType, value });
      } else reader.skipType(wireType);
    }
  } catch {
    return null;
  }
  return { type, fields };
}

/** Decodes without a schema. Bytes count as a nested message if they are exactly the encoding of one. */
export function decodeUntyped(bytes: Buffer, depth = 0): Message | null {
  const message = decode(UNTYPED, bytes);
  if (message === null || !encode(message, '').equals(bytes)) return null;
  if (depth === UNTYPED_DEPTH_MAX) return message;
  const fields = message.fields.map((field) => {
    const { value } = field;
    if (!Buffer.isBuffer(value) || value.length < 2) return field;
    return { ...field, value: decodeUntyped(value, depth + 1) ?? value };
  });
  return { type: UNTYPED, fields };
}

/** One line for people, such as `{key(1): "a", limit(3): 7}`. Long strings are shortened. */
export function describe({ fields }: Message): string {
  const texts = fields.map(({ name, number, wireType, value, times }) => {
    const repeated = times === undefined ? '' : ` x${times}`;
    if (value === null) return `tag(${number}, wire type ${wireType})${repeated}`;
    const label = `${name}(${number})${repeated}`;
    if (isMessage(value)) return `${label}: ${describe(value)}`;
    return `${label}: ${Buffer.isBuffer(value) ? quote(value) : String(value)}`;
  });
  return `{${texts.join(', ')}}`;
}

/** A JSON string with one character for each byte. */
export function quote(bytes: Buffer, bytesMax = SHOWN_BYTES_MAX): string {
  const text = JSON.stringify(bytes.toString('latin1', 0, bytesMax)).replace(
    /[\x7f-\xff]/g,
    (character) => `\\u00${character.charCodeAt(0).toString(16)}`,
  );
  return bytes.length > bytesMax ? `${text}... (${bytes.length} bytes)` : text;
}
