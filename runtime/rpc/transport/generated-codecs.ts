/**
 * The writer and the reader that ts-proto's generated code gets on the envelope streams and the peer streams.
 * The generated code knows the messages. These two classes know only numbers, strings and bytes.
 *
 * They extend the classes of @bufbuild/protobuf, and override only public members. The default writer copies a payload
 * several times: a leader would need about 150 µs more for a put of 64 KiB, and 2 µs more for a small put in a batch.
 * The default reader drops the high bits of oversized numbers, and allocates a BigInt for each uint64.
 */
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { MalformedMessage, MessageReader, useCopies } from '#core/protobuf/index.js';
import { NO_BYTES } from '#core/envelope/frames.js';

/** What ts-proto generates for each message. */
export interface Codec<Message> {
  encode(message: Message, writer?: BinaryWriter): BinaryWriter;
  decode(input: BinaryReader | Uint8Array, length?: number): Message;
}

export const UINT32_MAX = 2 ** 32 - 1;
const INT32_MAX = 2 ** 31 - 1;
/** Each byte of a varint has seven bits of the number. The eighth bit says that another byte follows. */
const VARINT_BASE = 0x80;

/**
 * Collects the values of a message, so that `finish` can write them into one buffer of the right size.
 * It overrides the methods for the types of fields that envelope.proto and peer.proto use.
 * These methods throw a RangeError for a number that does not fit its field.
 */
export class Writer extends BinaryWriter {
  /** The size of the encoded message so far, in bytes. */
  length = 0;
  /** The values to write, in order. A number stands for a varint. */
  readonly #values: (number | string | Uint8Array)[] = [];
  /** For each unfinished nested message, the index of its length in `#values`. */
  readonly #lengthIndexes: number[] = [];

  write<Message>(codec: Codec<Message>, message: NoInfer<Message>): this {
    codec.encode(message, this);
    return this;
  }

  override uint32(value: number): this {
    return this.#varint(value, UINT32_MAX);
  }

  /** Only enums use this type, and they have no negative values. */
  override int32(value: number): this {
    return this.#varint(value, INT32_MAX);
  }

  override uint64(value: number): this {
    return this.#varint(value, Number.MAX_SAFE_INTEGER);
  }

  override bool(value: boolean): this {
    return this.uint32(value ? 1 : 0);
  }

  override bytes(value: Uint8Array): this {
    return this.uint32(value.length).#add(value, value.length);
  }

  override string(value: string): this {
    const size = Buffer.byteLength(value);
    return this.uint32(size).#add(value, size);
  }

  /**
   * Begins a nested message. It adds a placeholder with the start offset, which `join` replaces with
   * the message's length.
   */
  override fork(): this {
    this.#lengthIndexes.push(this.#values.length);
    return this.#add(this.length, 0);
  }

  /** Ends a nested message. */
  override join(): this {
    const index = this.#lengthIndexes.pop() as number;
    const size = this.length - (this.#values[index] as number);
    this.#values[index] = size;
    this.length += varintBytes(size, UINT32_MAX);
    return this;
  }

  /** Returns the encoded message, or its first `length` bytes. These bytes must end between two values. */
  override finish(length = this.length): Buffer<ArrayBuffer> {
    // Only a method that is not overridden writes into the buffer of the base class.
    if (super.finish().length > 0) throw new TypeError('Writer lacks a method for a type of field');
    const bytes = Buffer.allocUnsafe(length);
    for (let index = 0, offset = 0; offset < length; index += 1) {
      let value = this.#values[index] as number | string | Uint8Array;
      if (typeof value === 'number') {
        for (; value >= VARINT_BASE; value = Math.floor(value / VARINT_BASE))
          bytes[offset++] = value | VARINT_BASE;
        bytes[offset++] = value;
      } else if (typeof value === 'string') offset += bytes.write(value, offset);
      else {
        bytes.set(value, offset);
        offset += value.length;
      }
    }
    return bytes;
  }

  #varint(value: number, max: number): this {
    this.#values.push(value);
    // Most values are tags and other numbers of one byte.
    this.length += value >= 0 && value < VARINT_BASE ? 1 : varintBytes(value, max);
    return this;
  }

  #add(value: number | string | Uint8Array, size: number): this {
    this.#values.push(value);
    this.length += size;
    return this;
  }
}

function varintBytes(value: number, max: number): number {
  if (!(value >= 0 && value <= max))
    throw new RangeError(`${value} can't be sent: its field takes numbers from 0 to ${max}`);
  let size = 1;
  for (let limit = VARINT_BASE; value >= limit; limit *= VARINT_BASE) size += 1;
  return size;
}

/** Reads bytes that may be hostile. It refuses a number that does not fit its field, and any number above 2^53 - 1. */
export class Reader extends BinaryReader {
  readonly #bytes: Uint8Array;
  readonly #strictReader: MessageReader;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    // Payloads must not be Buffers: pure code copies with `slice`, but a Buffer's `slice` does not copy.
    const bytes = new Uint8Array(buffer, byteOffset, length);
    super(bytes);
    this.#bytes = bytes;
    this.#strictReader = new MessageReader(bytes);
  }

  /** Decodes the next `length` bytes. Bytes in the result are views of the input. Throws only MalformedMessage. */
  read<Message>(codec: Codec<Message>, length = this.len): Message {
    const end = this.pos + length;
    try {
      const message = codec.decode(this, length);
      if (this.pos === end) return message;
    } catch (error) {
      // BinaryReader throws a RangeError at the end of the input.
      if (!(error instanceof RangeError)) throw error;
    }
    throw new MalformedMessage('a message within it does not end where its length says');
  }

  override uint32 = (): number => this.#varint(UINT32_MAX);

  override int32(): number {
    return this.#varint(INT32_MAX);
  }

  override bool(): boolean {
    return this.#varint(Number.MAX_SAFE_INTEGER) !== 0;
  }

  /** The generated code converts the result from a string to a number. */
  override uint64(): string {
    return String(this.#varint(Number.MAX_SAFE_INTEGER));
  }

  /** Skips an unknown field. The generated code ignores the result, so this method returns no bytes. */
  override skip(wireType: number): Uint8Array {
    this.#strictReader.at = this.pos;
    this.#strictReader.skip(wireType, this.len);
    this.pos = this.#strictReader.at;
    return NO_BYTES;
  }

  #varint(max: number): number {
    // At the end of the input, the fallback leads to `#longVarint`, which throws.
    const firstByte = this.#bytes[this.pos] ?? VARINT_BASE;
    if (firstByte >= VARINT_BASE) return this.#longVarint(max);
    this.pos += 1;
    return firstByte;
  }

  #longVarint(max: number): number {
    const strictReader = this.#strictReader;
    strictReader.at = this.pos;
    const value = strictReader.varint();
    this.pos = strictReader.at;
    if (typeof value === 'number' && value <= max) return value;
    throw new MalformedMessage(`a number in it is above ${max}`);
  }
}

/** Encodes a message of envelope.proto or peer.proto. Throws a RangeError for a number that does not fit its field. */
export function encode<Message>(codec: Codec<Message>, message: NoInfer<Message>): Buffer {
  return new Writer().write(codec, message).finish();
}

/** The size of the encoded message, in bytes. It copies no payload. */
export function encodedBytes<Message>(codec: Codec<Message>, message: NoInfer<Message>): number {
  return new Writer().write(codec, message).length;
}

/** Node's functions behind the methods of a Buffer. They take any Uint8Array, which saves creating a Buffer. */
const { latin1Slice, latin1Write, indexOf } = Buffer.prototype as unknown as {
  latin1Slice: (this: Uint8Array, start: number, end: number) => string;
  latin1Write: (this: Uint8Array, text: string, start: number, length: number) => number;
  indexOf: (this: Uint8Array, byte: number, start: number) => number;
};

// Gives core/protobuf these fast functions, because core/ may not import Node's modules itself.
useCopies({
  read: (bytes, start, end) => latin1Slice.call(bytes, start, end),
  write: (bytes, start, text) => void latin1Write.call(bytes, text, start, text.length),
  compare: (left, right) => Buffer.compare(left, right),
  indexOf: (bytes, byte, start) => indexOf.call(bytes, byte, start),
  // On Node 20.12, `atob` would block the process for 0.1 s for each megabyte.
  toBase64: (bytes) => Buffer.from(bytes, 'latin1').toString('base64'),
  fromBase64: (text) => Buffer.from(text, 'base64').toString('latin1'),
});
