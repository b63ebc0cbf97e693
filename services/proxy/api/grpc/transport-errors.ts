/**
 * Replaces the errors with which gRPC itself refuses a unary call: a message over its limit, or bytes that it can't
 * decode. These errors do not have our trailers, and do not say what to do.
 */
import { status } from '@grpc/grpc-js';
import { unaryError, type UnaryError } from '../../../../runtime/rpc/errors.js';
import { notReceivedText } from '../limits/request-size.js';

// As plain numbers, which is what arrives.
const INTERNAL: number = status.INTERNAL;
const RESOURCE_EXHAUSTED: number = status.RESOURCE_EXHAUSTED;

/** Null: this is not one of the errors to replace. `requestBytesMax`: MAX_REQUEST_BYTES. */
export function explainRefusal(
  { code, details: grpc }: { readonly code: number; readonly details: string },
  requestBytesMax: number,
): UnaryError | null {
  if (code === INTERNAL) {
    const message = `the request is not a valid message for this method (see the folder proto/): ${grpc}`;
    return unaryError({ code: 'malformed', outcome: 'refused', message });
  }
  if (code !== RESOURCE_EXHAUSTED) return null;
  // A compressed message has no known size, so its text stays.
  const [, bytes] = /\((\d+) vs/.exec(grpc) ?? [];
  const message = bytes === undefined ? grpc : notReceivedText(Number(bytes), requestBytesMax);
  return {
    ...unaryError({ code: 'too-large', outcome: 'refused', message }),
    code: status.RESOURCE_EXHAUSTED,
  };
}
