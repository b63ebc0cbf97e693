/**
 * Support for gRPC methods whose handlers get their messages as bytes: the session stream and the stream between nodes.
 * These handlers decode the messages and limit their size themselves.
 */
import { status } from '@grpc/grpc-js';

/** The serializer and deserializer of such a method. The server recognises these methods by this function. */
export const passThrough = (message: Buffer): Buffer => message;

/**
 * The status for a compressed message. The limits of these methods count the bytes on the wire, and decompression could
 * multiply those by a thousand.
 */
export const NOT_COMPRESSED = {
  code: status.UNIMPLEMENTED,
  details: 'this method takes no compressed messages; turn compression off',
} as const;
