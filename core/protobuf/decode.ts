/**
 * Decodes the messages of etcd's API with the descriptions of `schema.ts`. The bytes come from clients, and may be
 * hostile. Source: the encoding guide of Protocol Buffers.
 *
 * As in etcd's decoder, the last value of a field counts, occurrences of the same nested message are merged,
 * and the last field of a oneof replaces the others. This decoder refuses what releases of etcd read differently:
 * a wrong wire type, a group, a message of a oneof that comes twice, and text that is not UTF-8.
 */
import { copies } from './byte-string.js';
import { int64Of, type Field, type Int64, type MessageType } from './schema.js';

/** The bytes are not a valid message. The error text never contains the data itself. */
export class MalformedMessage extends Error {
  override readonly name = 'MalformedMessage';
}

/** The message has more fields than the decoder was allowed to read. */
export class TooManyParts extends MalformedMessage {
  constructor() {
    super('it has too many parts; split it');
  }
}

/** etcd allows 128 nested transactions, and each takes two levels of messages. */
const DEPTH_MAX = 400;

/**
 * Decodes a message. Bytes fields are copied into strings with one character for each byte. Throws only
 * `MalformedMessage`. `partsMax` limits the memory, because two bytes of input can become an object of hundreds of
 * bytes. Each field that is read counts as one part, and so does each number of a packed list. A nested message counts
 * as four.
 */
export function decode<Strings>(
  type: MessageType<Strings>,
  bytes: Uint8Array,
  partsMax = Infinity,
): Strings {
  const message = type.create('');
  new MessageReader(bytes, false, partsMax).readInto(message as Properties, type, bytes.length, 0);
  return message as Strings;
}

/** Like `decode`, but bytes fields become views of `bytes`, so nothing is copied. */
export function decodeViews<Views>(
  type: MessageType<unknown, Views>,
  bytes: Uint8Array,
  partsMax = Infinity,
): Views {
  const message = type.create(NO_BYTES);
  new MessageReader(bytes, true, partsMax).readInto(message as Properties, type, bytes.length, 0);
  return message as Views;
}

/** One field of an encoded message, as views of the message's bytes. */
export interface EncodedField {
  readonly number: number;
  /** The field with its tag. Joining such fields gives a valid message. */
  readonly whole: Uint8Array;
  /** The field without its tag and length. For a nested message, this is that message. */
  readonly content: Uint8Array;
}

/** Splits a message into its fields, and decodes no field. Throws only `MalformedMessage`. */
export function splitFields(bytes: Uint8Array): EncodedField[] {
  return [...iterateFields(bytes)];
}

/** Yields the fields one at a time, which saves memory if there are very many. */
export function* iterateFields(bytes: Uint8Array): Iterable<EncodedField> {
  const reader = new MessageReader(bytes);
  while (reader.at < bytes.length) {
    const start = reader.at;
    const tag = reader.tag();
    const contentStart = reader.skip(tag & 7, bytes.length);
    yield {
      number: tag >>> 3,
      whole: bytes.subarray(start, reader.at),
      content: bytes.subarray(contentStart, reader.at),
    };
  }
}

type Properties = Record<string, unknown>;

const PARTS_PER_MESSAGE = 4;
const NO_BYTES = new Uint8Array(0);
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true });

/** The wire types. A tag has the wire type in its lowest three bits, and the field number above them. */
const VARINT = 0;
const FIXED_64 = 1;
export const DELIMITED = 2;
const FIXED_32 = 5;

/** Reads an encoded message from start to end. Its methods throw only `MalformedMessage`. */
export class MessageReader {
  /** The offset of the next byte. */
  at = 0;
  readonly #bytes: Uint8Array;
  readonly #makesViews: boolean;
  #partsLeft: number;

  constructor(bytes: Uint8Array, makesViews = true, partsMax = Infinity) {
    this.#bytes = bytes;
    this.#makesViews = makesViews;
    this.#partsLeft = partsMax;
  }

  /** Decodes the fields up to the offset `end` into `message`. */
  readInto(message: Properties, type: MessageType, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new MalformedMessage(`it has more than ${DEPTH_MAX} levels`);
    while (this.at < end) {
      if (--this.#partsLeft < 0) throw new TooManyParts();
      const tag = this.tag();
      const field = type.byNumber[tag >>> 3];
      if (field === undefined) {
        this.skip(tag & 7, end);
        continue;
      }
      if (field.oneof !== '') clearOneof(message, type, field);
      if (field.isRepeated) {
        this.#readRepeated(message[field.name] as unknown[], field, tag & 7, end, depth);
      } else {
        const earlier = field.type === null ? undefined : message[field.name];
        message[field.name] = this.#readValue(field, tag & 7, end, depth, earlier);
      }
    }
    if (this.at > end) throw new MalformedMessage('it ends within a number');
  }

  tag(): number {
    const first = this.#bytes[this.at] ?? 0;
    // Nearly all tags have one byte. A tag below 8 would have the invalid field number 0.
    if (first >= 8 && first < 0x80) {
      this.at++;
      return first;
    }
    const tag = this.varint();
    if (typeof tag === 'number' && tag >= 8 && tag < 2 ** 32) return tag;
    throw new MalformedMessage('a field in it has an invalid number');
  }

  /** Moves to the end of a field. Returns where its content began. */
  skip(wireType: number, end: number): number {
    const start = this.at;
    if (wireType === DELIMITED) {
      const fieldEnd = this.#readFieldEnd(end);
      const contentStart = this.at;
      this.at = fieldEnd;
      return contentStart;
    }
    if (wireType === VARINT) this.varint();
    else if (wireType === FIXED_64) this.at += 8;
    else if (wireType === FIXED_32) this.at += 4;
    else throw new MalformedMessage(`a field in it has wire type ${wireType}`);
    if (this.at > end) throw new MalformedMessage('it ends within a field');
    return start;
  }

  /** Appends one element of a repeated field to `list`, or all numbers if the numbers are packed into one field. */
  #readRepeated(list: unknown[], field: Field, wireType: number, end: number, depth: number): void {
    if (wireType === DELIMITED && isNumeric(field)) {
      const listEnd = this.#readFieldEnd(end);
      while (this.at < listEnd) {
        if (--this.#partsLeft < 0) throw new TooManyParts();
        list.push(this.#readValue(field, VARINT, listEnd, depth, undefined));
      }
      if (this.at > listEnd) throw new MalformedMessage('a list in it ends within a number');
      return;
    }
    list.push(this.#readValue(field, wireType, end, depth, undefined));
  }

  /** Reads one value. A nested message is merged into `earlier`, the field's previous value, if there is one. */
  #readValue(
    field: Field,
    wireType: number,
    end: number,
    depth: number,
    earlier: unknown,
  ): unknown {
    const { kind } = field;
    const isDelimited = kind === 'bytes' || kind === 'message' || kind === 'string';
    if (wireType !== (isDelimited ? DELIMITED : VARINT)) {
      throw new MalformedMessage(`its field ${field.protoName} has wire type ${wireType}`);
    }
    if (!isDelimited) return convertNumber(kind, this.varint());
    const fieldEnd = this.#readFieldEnd(end);
    if (field.type !== null) {
      this.#partsLeft -= PARTS_PER_MESSAGE - 1;
      if (this.#partsLeft < 0) throw new TooManyParts();
      const type = field.type();
      const message = earlier ?? type.create(this.#makesViews ? NO_BYTES : '');
      this.readInto(message as Properties, type, fieldEnd, depth + 1);
      return message;
    }
    const start = this.at;
    this.at = fieldEnd;
    if (kind === 'bytes' && !this.#makesViews) return copies.read(this.#bytes, start, fieldEnd);
    const view = this.#bytes.subarray(start, fieldEnd);
    return kind === 'bytes' ? view : decodeText(view, field);
  }

  /** Reads the length of a field, and returns the offset of its end. */
  #readFieldEnd(end: number): number {
    const length = this.varint();
    if (typeof length === 'number' && this.at + length <= end) return this.at + length;
    throw new MalformedMessage(`a field that begins at byte ${this.at} is longer than its message`);
  }

  /** Reads an unsigned varint. The result is a bigint only above 2^53 - 1. */
  varint(): number | bigint {
    const bytes = this.#bytes;
    let value = 0;
    // The first seven bytes (49 bits) need no bigint arithmetic.
    for (let scale = 1; scale < 2 ** 49; scale *= 0x80) {
      const byte = bytes[this.at++];
      if (byte === undefined) throw new MalformedMessage('it ends within a number');
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    let long = BigInt(value);
    for (let shift = 49n; shift < 70n; shift += 7n) {
      const byte = bytes[this.at++];
      if (byte === undefined) throw new MalformedMessage('it ends within a number');
      long |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return int64Of(BigInt.asUintN(64, long));
    }
    throw new MalformedMessage('a number in it does not end after ten bytes');
  }
}

/** Clears all fields of the oneof before `chosen` is set. Only a numeric field may occur twice. */
function clearOneof(message: Properties, type: MessageType, chosen: Field): void {
  if (message[chosen.name] !== undefined && !isNumeric(chosen)) {
    throw new MalformedMessage(`its field ${chosen.protoName} comes twice`);
  }
  for (const { oneof, name } of type.fields) if (oneof === chosen.oneof) message[name] = undefined;
}

function decodeText(bytes: Uint8Array, { protoName }: Field): string {
  try {
    return UTF8.decode(bytes);
  } catch {
    throw new MalformedMessage(`its field ${protoName} is not UTF-8`);
  }
}

const isNumeric = ({ kind }: Field): boolean =>
  kind !== 'bytes' && kind !== 'string' && kind !== 'message';

/** Converts a varint to the type of its field. `ScalarKind` says which numbers are clamped. */
function convertNumber(kind: Field['kind'], value: Int64): Int64 | boolean {
  if (kind === 'bool') return value !== 0;
  if (kind === 'enum' || kind === 'uint32') {
    const low = typeof value === 'number' ? value : Number(BigInt.asUintN(32, value));
    return kind === 'enum' ? low | 0 : low >>> 0;
  }
  if (typeof value === 'number' || kind === 'unsignedId') return value;
  const integer = int64Of(kind === 'uint64' ? value : BigInt.asIntN(64, value));
  if (kind === 'id' || typeof integer === 'number') return integer;
  return integer < 0 ? Number.MIN_SAFE_INTEGER : Number.MAX_SAFE_INTEGER;
}
