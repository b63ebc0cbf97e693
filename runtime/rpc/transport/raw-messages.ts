/**
 * Support for gRPC methods whose handlers get their messages as bytes: the envelope stream and the stream
 * between nodes. These handlers decode the messages and limit their size themselves.
 */
import { status } from '@grpc/grpc-js';

/** The serializer and deserializer of such a method. The server recognises these methods by this function. */
export const passThrough = (message: Buffer): Buffer => message;

/** These methods refuse compressed messages, because their limits count only the bytes on the wire. */
export const COMPRESSION_REFUSED = {
  code: status.UNIMPLEMENTED,
  details: 'this method takes no compressed messages; turn compression off',
} as const;
