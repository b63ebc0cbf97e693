/**
 * Replaces the errors with which gRPC itself refuses a unary call: a message over its limit, or bytes that it can't
 * decode. These errors do not have our trailers, and do not say what to do.
 */
import { status } from '@grpc/grpc-js';
import { OUTCOME_TRAILER, unaryError, type UnaryError } from '../../../runtime/rpc/errors.js';

export interface UnaryLimits {
  /** The limit for one gRPC message, in both directions. */
  readonly messageBytesMax: number;
  /** MAX_REQUEST_BYTES. */
  readonly requestBytesMax: number;
}

// As plain numbers, which is what arrives.
const INTERNAL: number = status.INTERNAL;
const RESOURCE_EXHAUSTED: number = status.RESOURCE_EXHAUSTED;

/** Null: this is not one of the errors to replace. */
export function explainRefusal(
  { code, details: grpc }: { readonly code: number; readonly details: string },
  { messageBytesMax, requestBytesMax }: UnaryLimits,
): UnaryError | null {
  if (code === INTERNAL) {
    const message = `the request is not a valid message for this method (see the folder proto/): ${grpc}`;
    return unaryError({ code: 'malformed', outcome: 'refused', message });
  }
  if (code !== RESOURCE_EXHAUSTED) return null;
  const message =
    `the request is larger than one gRPC message (${messageBytesMax} bytes; ${grpc}), and MAX_REQUEST_BYTES ` +
    `is ${requestBytesMax}. Split the request. Nothing was changed (${OUTCOME_TRAILER}: refused)`;
  return unaryError({ code: 'too-large', outcome: 'refused', message });
}
