/**
 * Encodes the messages of etcd's API with the descriptions of `schema.ts`. The encoder writes from the last byte to the
 * first. So a nested message is complete before its length must be written, and no pass is needed to measure the
 * message.
 */
import { copies } from './byte-string.js';
import type { Encodable, Field, Int64, MessageType } from './schema.js';

/**
 * Encodes a message, with its fields in the order of their numbers and without default values. Small results share a
 * buffer, so copy a result that you keep for long. Throws a RangeError for a number that is not an integer of 64 bits.
 */
export function encode<Views>(
  type: MessageType<unknown, Views>,
  message: NoInfer<Encodable<Views>>,
): Uint8Array {
  writer.begin();
  writer.writeMessage(type, message);
  return writer.finish();
}

/** Small messages are written into one buffer of this size, which saves an allocation for each. */
const SHARED_BUFFER_BYTES = 8 * 1024;
/** The head of a field is its tag (up to 5 bytes), and a number or a length (up to 10). */
const HEAD_BYTES_MAX = 15;
const GROWTH_FACTOR = 3;
const SPARE_BYTES = 1024;
const INT64_MIN = -(2n ** 63n);
const UINT64_MAX = 2n ** 64n - 1n;
const UTF8 = new TextEncoder();

class BackwardWriter {
  #bytes = new Uint8Array(0);
  /** The message so far is from `#start` to `#end`. The bytes before `#start` are free. */
  #start = 0;
  #end = 0;

  /** Starts a message, and drops the bytes of an earlier message whose encoding failed. */
  begin(): void {
    this.#start = this.#end;
  }

  finish(): Uint8Array {
    const message = this.#bytes.subarray(this.#start, this.#end);
    this.#end = this.#start;
    // A large buffer is not reused, because a later small message in that buffer would keep the whole buffer in memory.
    if (this.#bytes.length > SHARED_BUFFER_BYTES) {
      this.#bytes = new Uint8Array(0);
      this.#start = this.#end = 0;
    }
    return message;
  }

  /** Omits zero, false and empty values, except in a list, a oneof or as a nested message, where presence matters. */
  writeMessage({ fields }: MessageType, message: object): void {
    for (let at = fields.length - 1; at >= 0; at--) {
      const field = fields[at] as Field;
      const value = (message as Readonly<Record<string, unknown>>)[field.name];
      if (value === undefined) continue;
      if (field.isRepeated) {
        const list = value as readonly unknown[];
        if (list.length > 1) this.#reserve(list);
        for (let index = list.length - 1; index >= 0; index--) this.#writeField(field, list[index]);
      } else if (field.oneof !== '' || field.type !== null) this.#writeField(field, value);
      else if (value && (value as { length?: number }).length !== 0) this.#writeField(field, value);
    }
  }

  /** Makes room for the already encoded elements of a list in one step, so that a long list is copied only once. */
  #reserve(list: readonly unknown[]): void {
    let bytes = 0;
    for (const element of list)
      if (element instanceof Uint8Array) bytes += element.length + HEAD_BYTES_MAX;
    if (this.#start < bytes) this.#grow(bytes);
  }

  /** Writes one field. Its tag is 8 times its number, plus the wire type: 0 for a varint, 2 for data with a length. */
  #writeField(field: Field, value: unknown): void {
    if (typeof value !== 'object' && typeof value !== 'string') {
      this.#writeHead(
        field.number * 8,
        typeof value === 'boolean' ? Number(value) : (value as Int64),
      );
      return;
    }
    const lengthBefore = this.#end - this.#start;
    if (typeof value === 'string' || ArrayBuffer.isView(value)) {
      const data = value as string | Uint8Array;
      this.#writeBytes(field.kind === 'string' ? UTF8.encode(data as string) : data);
    } else if (field.type !== null && value !== null) this.writeMessage(field.type(), value);
    else throw new TypeError(`${field.protoName} is not of the type ${field.kind}`);
    this.#writeHead(field.number * 8 + 2, this.#end - this.#start - lengthBefore);
  }

  /** Writes a tag, and the number or the length that follows it. Usually each has one byte. */
  #writeHead(tag: number, value: Int64): void {
    if (this.#start < HEAD_BYTES_MAX) this.#grow(HEAD_BYTES_MAX);
    if (typeof value === 'number' && (value & 0x7f) === value) this.#bytes[--this.#start] = value;
    else this.#writeVarint(value);
    if (tag < 0x80) this.#bytes[--this.#start] = tag;
    else this.#writeVarint(tag);
  }

  #writeBytes(data: string | Uint8Array): void {
    if (this.#start < data.length) this.#grow(data.length);
    this.#start -= data.length;
    if (typeof data === 'string') copies.write(this.#bytes, this.#start, data);
    else this.#bytes.set(data, this.#start);
  }

  #writeVarint(value: Int64): void {
    if (typeof value !== 'number' || value < 0 || !Number.isSafeInteger(value)) {
      this.#writeBigVarint(BigInt(value));
      return;
    }
    let size = 1;
    for (let limit = 0x80; value >= limit; limit *= 0x80) size++;
    let at = (this.#start -= size);
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#bytes[at++] = (rest & 0x7f) | 0x80;
    this.#bytes[at] = rest;
  }

  #writeBigVarint(value: bigint): void {
    if (value < INT64_MIN || value > UINT64_MAX) {
      throw new RangeError(`${value} can't be sent: it has more than 64 bits`);
    }
    // Each step with a bigint is slow, and the header of each response has two bigints. So the code below splits the
    // value into two ordinary numbers.
    const unsigned = BigInt.asUintN(64, value);
    const high = Number(unsigned >> 28n);
    const low = Number(BigInt.asUintN(28, unsigned));
    this.#writeVarint(high === 0 ? low : high);
    if (high === 0) return;
    for (let shift = 21; shift >= 0; shift -= 7)
      this.#bytes[--this.#start] = ((low >> shift) & 0x7f) | 0x80;
  }

  /** Moves the message to the end of a new buffer, with room for `needed` bytes before it. */
  #grow(needed: number): void {
    const length = this.#end - this.#start;
    // The spare bytes hold the heads of the enclosing fields, so that a large value is not copied again.
    const bytes = new Uint8Array(
      Math.max(SHARED_BUFFER_BYTES, GROWTH_FACTOR * length + needed + SPARE_BYTES),
    );
    bytes.set(this.#bytes.subarray(this.#start, this.#end), bytes.length - length);
    this.#bytes = bytes;
    this.#end = bytes.length;
    this.#start = bytes.length - length;
  }
}

const writer = new BackwardWriter();
