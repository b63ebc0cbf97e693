/** The proxy does not decode a put, but an error about a request that is too large should name the value that causes it. */
import { METHODS } from '../../../core/api/methods.js';
import type { Request } from '../../../core/call/frames.js';
import { decodeViews, MalformedMessage } from '../../../core/protobuf/index.js';

/** A put has six fields. */
const PARTS_MAX = 64;

/** In bytes; null if the request is not a put, or is malformed. */
export function valueBytesOf({
  method,
  payload,
}: Pick<Request, 'method' | 'payload'>): number | null {
  if (method !== METHODS.Put.number) return null;
  try {
    return decodeViews(METHODS.Put.request, payload, PARTS_MAX).value.length;
  } catch (error) {
    if (error instanceof MalformedMessage) return null;
    throw error;
  }
}
