/**
 * Explains why a stream to another process has ended. Nodes, proxies and the client library use the result to decide when to
 * retry, and show its message to the user.
 */
import { constants } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { escapeControl } from '../../../core/text/safe-text.js';
import type { EndReason } from './message-stream.js';

export interface StreamEnd {
  /** The gRPC status. */
  readonly code: number;
  /** The connection was refused: no process listens at the address. */
  readonly refused: boolean;
  /** The other side rejected us (wrong cluster, protocol, ...). Trying again does not help. */
  readonly rejected: boolean;
  readonly message: string;
}

// Plain numbers, because grpc-js reports the code as a number.
const OK: number = status.OK;
const UNAVAILABLE: number = status.UNAVAILABLE;
const REJECTIONS: ReadonlySet<number> = new Set<number>([
  status.FAILED_PRECONDITION,
  status.INVALID_ARGUMENT,
  status.UNIMPLEMENTED,
  status.UNAUTHENTICATED,
  status.PERMISSION_DENIED,
  status.NOT_FOUND,
]);

/** `failed`: the value of the call's `error` event; null if the stream ended without an error. */
export function streamEnd(
  address: string,
  failed: { readonly code: number; readonly details: string } | null,
): StreamEnd {
  if (failed === null || failed.code === OK) {
    return {
      code: OK,
      refused: false,
      rejected: false,
      message: `${address} ended the stream`,
    };
  }
  // grpc-js reports the error of the operating system only as text.
  const refused = failed.code === UNAVAILABLE && /ECONNREFUSED|ENOENT/.test(failed.details);
  return {
    code: failed.code,
    refused,
    rejected: REJECTIONS.has(failed.code),
    message: refused
      ? `nobody listens at ${address} (connection refused)`
      : `${address}: ${simplified(failed.details)}`,
  };
}

/** Replaces errors of grpc-js and OpenSSL about TLS and certificates with messages that name the remedy. */
const SECURITY_HINTS: readonly (readonly [RegExp, string])[] = [
  [
    /Protocol not secure enough/,
    'it lets in nobody without TLS and a certificate that it knows, and its log says what it missed; give this ' +
      'side a certificate of its cluster, for example with TLS_DIR',
  ],
  [
    /alert protocol version|wrong version number/,
    'it does not speak TLS; give it TLS_DIR as well, or none to this side',
  ],
  [
    /self-signed certificate|unable to (get|verify)|signature failure/,
    'its certificate is of another authority than ours; compare the files of the trusted authorities on both sides',
  ],
];

function simplified(details: string): string {
  const known = SECURITY_HINTS.find(([pattern]) => pattern.test(details));
  return known === undefined ? details : `${known[1]} (${details})`;
}

/** Returns the status of the calls that a GOAWAY frame ends, from its HTTP/2 error code and its debug data. */
export function goAwayReason(errorCode: number, debugData: Buffer): EndReason {
  const text = escapeControl(debugData.toString('utf8'));
  const suffix = text === '' ? '' : `: ${text}`;
  return errorCode === constants.NGHTTP2_INADEQUATE_SECURITY
    ? { code: status.PERMISSION_DENIED, details: `Protocol not secure enough${suffix}` }
    : { code: status.UNAVAILABLE, details: `the server closes the connection${suffix}` };
}
