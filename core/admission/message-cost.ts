/**
 * Finds what a request would cost before it is decoded. Two bytes of Protocol Buffers can become an object of several
 * hundred bytes, and a few thousand bytes can be nested more deeply than the stack allows.
 */
import { NESTED_FIELDS, REQUEST_TYPES } from '#proto/generated/shapes.js';
import { DELIMITED, MalformedMessage, MessageReader } from '../protobuf/index.js';

/** The fields of a message that hold more than one value, by number: nested messages, and packed numbers. */
export type Shape = ReadonlyMap<number, Shape | 'packed'>;

/** A message up to this size is harmless, whatever it contains. */
export const UNCHECKED_BYTES_MAX = 256;
/** About the memory of a decoded field, and of a nested message. */
const FIELD_BYTES = 128;
const OBJECT_BYTES = 4 * FIELD_BYTES;
/**
 * Enough for a transaction of 10,000 puts, the highest MAX_TXN_OPS. With the default of that setting, a node accepts
 * far fewer operations.
 */
const DECODED_BYTES_MAX = 16 * 1024 * 1024;
/** etcd allows 128 transactions within each other, and each takes two levels. */
export const DEPTH_MAX = 400;

/** The message is valid so far, but has too many parts. */
export class TooComplex extends Error {
  override readonly name = 'TooComplex';

  /** `limit` describes the exceeded limit, with its unit, for the error message. */
  constructor(
    limit = `${DECODED_BYTES_MAX / FIELD_BYTES} fields (a nested message counts as four)`,
  ) {
    super(`the request has more than ${limit}, or more than ${DEPTH_MAX} levels; split it`);
  }
}

/** The memory of the decoded message in bytes, without its keys and values. Throws MalformedMessage or TooComplex. */
export function decodedBytes(
  shape: Shape,
  message: Uint8Array,
  bytesMax = DECODED_BYTES_MAX,
): number {
  const reader = new MessageReader(message);
  let bytes = 0;
  const scan = (fields: Shape, end: number, depth: number): void => {
    if (depth > DEPTH_MAX) throw new TooComplex();
    while (reader.at < end) {
      // A tag has the wire type in its low three bits, and the field number above them. `tag()` throws for field number
      // 0, at which a generated decoder would leave the nested message early and read other fields than this scan.
      const tag = reader.tag();
      const contentStart = reader.skip(tag & 7, end);
      const contentEnd = reader.at;
      const inner = (tag & 7) === DELIMITED ? fields.get(tag >>> 3) : undefined;
      if (inner === undefined) bytes += FIELD_BYTES;
      else if (inner === 'packed') {
        // In the worst case, each byte of a packed list is one number.
        bytes += FIELD_BYTES * (1 + contentEnd - contentStart);
        // The high bit marks an unfinished varint. A generated decoder would continue that varint in the next field.
        if (contentEnd > contentStart && (message[contentEnd - 1] as number) >= 0x80)
          throw new MalformedMessage('a list in it ends within a number');
      } else {
        bytes += OBJECT_BYTES;
        reader.at = contentStart;
        scan(inner, contentEnd, depth + 1);
      }
      if (bytes > bytesMax) throw new TooComplex();
    }
  };
  scan(shape, message.length, 0);
  return bytes;
}

/** Returns `decodedBytes` for a request of the gRPC method `path`, or 0 for a short request. */
export function requestMemory(path: string, payload: Uint8Array): number {
  return payload.length <= UNCHECKED_BYTES_MAX ? 0 : decodedBytes(requestShape(path), payload);
}

const shapes = new Map<string, Shape>();

/** Returns the cached shape of a type, such as `relevo.v1.Operation`. An unknown type gets an empty shape. */
export function shapeOfType(type: string): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const shape = new Map<number, Shape | 'packed'>();
  // Cache the shape before filling it, so that the recursion ends for a type that contains itself.
  shapes.set(type, shape);
  for (const [field, inner] of Object.entries(NESTED_FIELDS[type] ?? {}))
    shape.set(Number(field), inner === 'packed' ? inner : shapeOfType(inner));
  return shape;
}

/**
 * Returns the shape of the requests of a method (`/package.Service/Method`), or an empty shape if
 * the method is unknown.
 */
export function requestShape(path: string): Shape {
  return shapeOfType(REQUEST_TYPES[path] ?? '');
}
