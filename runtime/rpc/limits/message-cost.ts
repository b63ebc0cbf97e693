/**
 * Finds what a request would cost before it is decoded. Two bytes of Protocol Buffers can become an object of several hundred
 * bytes, and a few thousand can be nested more deeply than the stack allows.
 */
import { MalformedMessage, WireReader } from '../transport/wire.js';

/** The fields of a message that hold more than one value, by number: nested messages, and packed numbers. */
export type Shape = ReadonlyMap<number, Shape | 'packed'>;

/** A message up to this size is harmless, whatever it contains. */
export const UNCHECKED_BYTES_MAX = 256;
/** About the memory of a decoded field, and of a nested message. */
export const FIELD_BYTES = 128;
export const OBJECT_BYTES = 4 * FIELD_BYTES;
/** Enough for a transaction of 25,000 puts. etcd allows 128 by default. */
export const DECODED_BYTES_MAX = 32 * 1024 * 1024;
/** etcd allows 128 transactions within each other, and each takes two levels. */
export const DEPTH_MAX = 400;

/** The message is valid so far, but has too many parts. */
export class TooComplex extends Error {
  override readonly name = 'TooComplex';

  /** `limit`: how much a request may have. */
  constructor(
    limit = `${DECODED_BYTES_MAX / FIELD_BYTES} fields (a nested message counts as four)`,
  ) {
    super(`the request has more than ${limit}, or more than ${DEPTH_MAX} levels; split it`);
  }
}

/** The memory of the decoded message in bytes, without its keys and values. Throws MalformedMessage or TooComplex. */
export function decodedBytes(shape: Shape, message: Uint8Array): number {
  const reader = new WireReader(message);
  let bytes = 0;
  const scan = (fields: Shape, end: number, depth: number): void => {
    if (depth > DEPTH_MAX) throw new TooComplex();
    while (reader.position < end) {
      const tag = reader.narrow(2 ** 32 - 1);
      // The generated decoders leave a nested message here, and read the rest of it as fields of the outer one.
      if (tag < 8) throw new MalformedMessage('a field in it has the number 0');
      const inner = (tag & 7) === 2 ? fields.get(tag >>> 3) : undefined;
      if (inner === undefined) {
        bytes += FIELD_BYTES;
        if ((tag & 7) === 0) skipNumber(reader, message);
        else reader.skip(tag);
      } else if (inner === 'packed') bytes += FIELD_BYTES * (1 + reader.data().length);
      else {
        bytes += OBJECT_BYTES;
        scan(inner, reader.end(), depth + 1);
      }
      if (bytes > DECODED_BYTES_MAX) throw new TooComplex();
    }
    reader.leave(end);
  };
  scan(shape, message.length, 0);
  return bytes;
}

/** Unlike `WireReader.skip`, it allows all 64 bits. */
function skipNumber(reader: WireReader, message: Uint8Array): void {
  const last = reader.position + 9;
  while ((message[reader.position] ?? 0) >= 0x80 && reader.position < last) reader.position += 1;
  reader.position += 1;
}
