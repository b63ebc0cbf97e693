/**
 * The wire format of Protocol Buffers, for messages of small numbers and byte strings. It counts the size first, so
 * that each message is written once, into a buffer that fits. Source: the Protocol Buffers encoding guide.
 * session/codec.test.ts compares it with the generated codecs.
 */
import { MalformedMessage, useCopies } from '../../../core/protobuf/index.js';

export { MalformedMessage };

/** Node's functions behind `toString` and `write` of a Buffer. They take any Uint8Array, which saves creating a Buffer. */
interface TextFunctions {
  readonly utf8Slice: (this: Uint8Array, start: number, end: number) => string;
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string;
  readonly utf8Write: (this: Uint8Array, text: string, start: number, length: number) => number;
  readonly latin1Write: (this: Uint8Array, text: string, start: number, length: number) => number;
  readonly indexOf: (this: Uint8Array, byte: number, start: number) => number;
}
const { utf8Slice, latin1Slice, utf8Write, latin1Write, indexOf } =
  Buffer.prototype as unknown as TextFunctions;

// Every process with a session stream loads this file.
useCopies({
  read: (bytes, start, end) => latin1Slice.call(bytes, start, end),
  write: (bytes, start, text) => void latin1Write.call(bytes, text, start, text.length),
  compare: (one, other) => Buffer.compare(one, other),
  indexOf: (bytes, byte, start) => indexOf.call(bytes, byte, start),
});

/** The largest values of the 32-bit types. */
export const UINT32_MAX = 2 ** 32 - 1;
export const ENUM_MAX = 2 ** 31 - 1;

const TWO_TO_28 = 2 ** 28;
const CONTINUED = 0x80;

/** The size of `value` as a varint, in bytes. `value` must be an integer from 0 to 2^53 - 1, else RangeError. */
export function varintBytes(value: number): number {
  if (value < 0x80 && value >= 0) return 1;
  if (value < 0x4000 && value >= 0) return 2;
  if (value < 0x20_0000 && value >= 0) return 3;
  if (value < TWO_TO_28 && value >= 0) return 4;
  if (!Number.isSafeInteger(value) || value < 0) {
    throw new RangeError(`${value} can't be sent: it is no integer from 0 to 2^53 - 1`);
  }
  return 4 + varintBytes(Math.floor(value / TWO_TO_28));
}

/** Size of a number field with a tag of one byte. proto3 omits fields with default values, such as 0. */
export const numberBytes = (value: number): number => (value === 0 ? 0 : 1 + varintBytes(value));

/** Size of a bytes or string field, or of a nested message, with a tag of one byte. */
export const fieldBytes = (length: number): number =>
  length === 0 ? 0 : 1 + varintBytes(length) + length;

// Each of these writes at the position `at`, and returns the position after its bytes.

export function writeVarint(bytes: Uint8Array, at: number, value: number): number {
  let end = at;
  let rest = value;
  while (rest >= TWO_TO_28) {
    bytes[end++] = (rest & 0x7f) | CONTINUED;
    rest = Math.floor(rest / 0x80);
  }
  while (rest >= 0x80) {
    bytes[end++] = (rest & 0x7f) | CONTINUED;
    rest >>>= 7;
  }
  bytes[end] = rest;
  return end + 1;
}

/** Writes a number field. `tag` is one byte. */
export function writeNumber(bytes: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = tag;
  return writeVarint(bytes, at + 1, value);
}

/** Writes a bytes field. */
export function writeData(bytes: Uint8Array, at: number, tag: number, value: Uint8Array): number {
  const { length } = value;
  if (length === 0) return at;
  bytes[at] = tag;
  const start = writeVarint(bytes, at + 1, length);
  bytes.set(value, start);
  return start + length;
}

/** Writes a string field. `length` is its size in bytes. */
export function writeText(
  bytes: Uint8Array,
  at: number,
  tag: number,
  value: string,
  length: number,
): number {
  if (length === 0) return at;
  bytes[at] = tag;
  const start = writeVarint(bytes, at + 1, length);
  utf8Write.call(bytes, value, start, length);
  return start + length;
}

/** Writes a bytes field from a string with one character for each byte. */
export function writeByteString(bytes: Uint8Array, at: number, tag: number, value: string): number {
  const { length } = value;
  if (length === 0) return at;
  bytes[at] = tag;
  const start = writeVarint(bytes, at + 1, length);
  latin1Write.call(bytes, value, start, length);
  return start + length;
}

/** A string with one character for each byte. */
export const byteStringOf = (bytes: Uint8Array): string => latin1Slice.call(bytes, 0, bytes.length);

/** Returns a view that is no Buffer, because `slice` of a Buffer would be a view and not a copy. */
export function asUint8Array({ buffer, byteOffset, byteLength }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

export class WireReader {
  position = 0;
  readonly length: number;
  readonly #bytes: Uint8Array;

  constructor(message: Uint8Array) {
    this.#bytes = message;
    this.length = message.length;
  }

  /** Reads a varint. Throws MalformedMessage above 2^53 - 1, because digits would be lost. */
  varint(): number {
    const first = this.#bytes[this.position];
    if (first === undefined || first >= CONTINUED) return this.#longVarint();
    this.position += 1;
    return first;
  }

  /** Reads a varint of a 32-bit field. Throws MalformedMessage above `max`. */
  narrow(max: number): number {
    const value = this.varint();
    if (value > max) throw new MalformedMessage(`a number in it is above ${max}`);
    return value;
  }

  /** Reads the length of a field, and returns the position of the field's end. */
  end(): number {
    const length = this.varint();
    const end = this.position + length;
    if (end > this.#bytes.length) {
      throw new MalformedMessage(
        `a field of ${length} bytes begins at byte ${this.position} of ${this.#bytes.length}`,
      );
    }
    return end;
  }

  /** Reads a bytes field. Returns a view of the message, not a copy. */
  data(): Uint8Array {
    const end = this.end();
    const view = this.#bytes.subarray(this.position, end);
    this.position = end;
    return view;
  }

  /** Reads a string field. */
  text(): string {
    const end = this.end();
    const text = utf8Slice.call(this.#bytes, this.position, end);
    this.position = end;
    return text;
  }

  /** Reads a bytes field into a string with one character for each byte. */
  byteString(): string {
    const end = this.end();
    const text = latin1Slice.call(this.#bytes, this.position, end);
    this.position = end;
    return text;
  }

  /** Checks that the fields of a nested message ended where it ends. `end` is the result of `end()`. */
  leave(end: number): void {
    if (this.position !== end) throw new MalformedMessage('a message within it is cut short');
  }

  /** Skips a field that this release does not know. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.varint();
        return;
      case 1:
        this.#advance(8);
        return;
      case 2:
        this.position = this.end();
        return;
      case 5:
        this.#advance(4);
        return;
      default:
        throw new MalformedMessage(`field ${tag >>> 3} in it has wire type ${tag & 7}`);
    }
  }

  #longVarint(): number {
    let value = 0;
    let scale = 1;
    for (let read = 0; read < 10; read += 1) {
      const byte = this.#bytes[this.position++];
      if (byte === undefined) throw new MalformedMessage('it ends within a number');
      value += (byte & 0x7f) * scale;
      if (byte < CONTINUED) {
        if (value > Number.MAX_SAFE_INTEGER) {
          throw new MalformedMessage('a number in it is above 2^53 - 1');
        }
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedMessage('a number in it does not end after ten bytes');
  }

  #advance(count: number): void {
    this.position += count;
    if (this.position > this.#bytes.length) throw new MalformedMessage('it ends within a field');
  }
}
