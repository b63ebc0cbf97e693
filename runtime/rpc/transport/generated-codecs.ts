/**
 * Runs the generated codecs at a lower cost, with the same results. By themselves they allocate a growing buffer for
 * each message, and convert each 64-bit number to a BigInt.
 */
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';

export interface Codec<Message> {
  encode(message: Message, writer?: BinaryWriter): BinaryWriter;
  decode(input: BinaryReader | Uint8Array): Message;
}

type Long = string | number | bigint;

const isUint32 = (value: Long): value is number =>
  typeof value === 'number' && value >>> 0 === value;

class Writer extends BinaryWriter {
  override int64(value: Long): this {
    return isUint32(value) ? this.uint32(value) : super.int64(value);
  }

  override uint64(value: Long): this {
    return isUint32(value) ? this.uint32(value) : super.uint64(value);
  }
}

/** It returns numbers as text, which is what the generated code converts them to first. */
class Reader extends BinaryReader {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    super(bytes);
    this.#bytes = bytes;
  }

  override int64(): bigint | string {
    return this.#isShort() ? String(this.uint32()) : super.int64();
  }

  override uint64(): bigint | string {
    return this.#isShort() ? String(this.uint32()) : super.uint64();
  }

  /** Whether the next number has at most 28 bits. */
  #isShort(): boolean {
    for (let at = this.pos; at < this.pos + 4; at += 1)
      if ((this.#bytes[at] ?? 0x80) < 0x80) return true;
    return false;
  }
}

/** After a larger message, the writer and its buffer are dropped. */
const KEPT_BYTES_MAX = 2 * 1024 * 1024;
/** Null while it is in use. So a writer is not used again after an error. */
let spare: Writer | null = null;

export function encode<Message>(codec: Codec<Message>, message: NoInfer<Message>): Uint8Array {
  const writer = spare ?? new Writer();
  spare = null;
  const bytes = codec.encode(message, writer).finish();
  if (bytes.length <= KEPT_BYTES_MAX) spare = writer;
  return bytes;
}

/** Throws the errors of the generated codec. Bytes in the result are views of `bytes`. */
export function decode<Message>(codec: Codec<Message>, bytes: Uint8Array): Message {
  return codec.decode(new Reader(bytes));
}

/** Small arrays are copied: V8 keeps them in its heap, and a view would move them out of it, which costs more. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return bytes.length <= 64
    ? Buffer.from(bytes)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
