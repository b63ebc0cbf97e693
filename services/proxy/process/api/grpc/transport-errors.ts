/**
 * Rewrites the errors with which gRPC itself refuses a unary call, before any handler runs: a message over its limit,
 * or bytes that gRPC can't decode. The client port calls this, because those errors lack our trailers and etcd's texts.
 */
import { status } from '@grpc/grpc-js';
import { receivedBytesMax } from '#core/api/sizes.js';
import { unaryError, type UnaryError } from '#runtime/rpc/errors.js';
import { formatTooLarge } from '../queueing.js';

// The statuses arrive as plain numbers, which may not be compared with an enum.
const INTERNAL: number = status.INTERNAL;
const RESOURCE_EXHAUSTED: number = status.RESOURCE_EXHAUSTED;

/** Returns the replacement, or null if the error stays as it is. `requestBytesMax` is the setting MAX_REQUEST_BYTES. */
export function explainRefusal(
  { code, details: grpcText }: { readonly code: number; readonly details: string },
  requestBytesMax: number,
): UnaryError | null {
  if (code === INTERNAL) {
    const message = `the request is not a valid message for this method (see the directory proto/): ${grpcText}`;
    return unaryError({ code: 'malformed', outcome: 'refused', message });
  }
  if (code !== RESOURCE_EXHAUSTED) return null;
  // A compressed message has no known size, so gRPC's error text stays unchanged.
  const [, bytes] = /\((\d+) vs/.exec(grpcText) ?? [];
  const message =
    bytes === undefined
      ? grpcText
      : formatTooLarge(Number(bytes), receivedBytesMax(requestBytesMax));
  return {
    ...unaryError({ code: 'too-large', outcome: 'refused', message }),
    code: status.RESOURCE_EXHAUSTED,
  };
}
