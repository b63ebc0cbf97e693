/**
 * Base64 (RFC 4648, section 4, with padding) for the binary keys and values in the log and in snapshots. Decoding is
 * strict, so each byte string has exactly one text.
 */
import { copies } from '#core/protobuf/index.js';
import type { ByteString } from '../types.js';

export function toBase64(bytes: ByteString): string {
  return copies.toBase64(bytes);
}

/** Returns the bytes, or null if `toBase64` cannot produce this text. */
export function fromBase64(text: string): ByteString | null {
  try {
    const bytes = copies.fromBase64(text);
    return copies.toBase64(bytes) === text ? bytes : null;
  } catch {
    return null;
  }
}
