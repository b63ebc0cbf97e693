/** Sessions and the streams between nodes get their messages as bytes, and have their own codecs and limits. */
import { status } from '@grpc/grpc-js';

/** The codec of such a method. */
export const passThrough = (message: Buffer): Buffer => message;

/** Their limits count the bytes that were sent, and compression would multiply these by a thousand. */
export const NOT_COMPRESSED = {
  code: status.UNIMPLEMENTED,
  details: 'this method takes no compressed messages; turn compression off',
} as const;
