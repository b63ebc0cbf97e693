/**
 * Explains why a stream to another process has ended. Nodes, proxies and the client library use the result to decide
 * when to retry, and show its message to the user.
 */
import { constants } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { escapeControl } from '#core/text/safe-text.js';
import type { EndReason } from './message-stream.js';

export interface StreamEnd {
  /** The gRPC status. */
  readonly code: number;
  /** True if the TCP connection was refused, which means that no process listens at the address. */
  readonly refused: boolean;
  /** True if the server has rejected this process, for example for a wrong cluster id. A quick retry does not help. */
  readonly rejected: boolean;
  readonly timedOut: boolean;
  /** The explanation for the user, which includes the address. */
  readonly message: string;
}

// These are typed as numbers, so that they can be compared with `EndReason.code`, which is not an enum.
const OK: number = status.OK;
const UNAVAILABLE: number = status.UNAVAILABLE;
const DEADLINE_EXCEEDED: number = status.DEADLINE_EXCEEDED;
const REJECTION_CODES: ReadonlySet<number> = new Set<number>([
  status.FAILED_PRECONDITION,
  status.INVALID_ARGUMENT,
  status.UNIMPLEMENTED,
  status.UNAUTHENTICATED,
  status.PERMISSION_DENIED,
  status.NOT_FOUND,
]);

/** Classifies the end of a stream to `address`. `reason` is null if the stream ended without an error. */
export function streamEnd(address: string, reason: EndReason | null): StreamEnd {
  if (reason === null || reason.code === OK) {
    return {
      code: OK,
      refused: false,
      rejected: false,
      timedOut: false,
      message: `${address} ended the stream`,
    };
  }
  // grpc-js reports the error of the operating system only as text.
  const refused = reason.code === UNAVAILABLE && /ECONNREFUSED|ENOENT/.test(reason.details);
  return {
    code: reason.code,
    refused,
    rejected: REJECTION_CODES.has(reason.code),
    timedOut: reason.code === DEADLINE_EXCEEDED,
    message: refused
      ? `nothing listens at ${address} (connection refused)`
      : (explainWrongServer(address, reason.details) ??
        `${address}: ${addTlsHint(reason.details)}`),
  };
}

const CLIENT_PORTS = 'Use the port of a proxy (2379 by default), or of a node (6787 by default)';

/**
 * Returns advice if the gRPC error `details` shows that `address` is a peer port, an HTTP port, or etcd.
 * Otherwise returns null.
 */
export function explainWrongServer(address: string, details: string): string | null {
  if (
    /not implement the method \/relevo\.v1\.(Envelopes\/|Admin\/(Cluster|ListMembers))/.test(
      details,
    )
  )
    return `${address} does not serve clients: it seems to be a peer port, where nodes talk to each other. ${CLIENT_PORTS}`;
  if (details.startsWith('No connection established. Last error: Protocol error'))
    return `${address} does not speak gRPC: it seems to be an HTTP port, such as that of the dashboard. ${CLIENT_PORTS}`;
  if (!details.startsWith('unknown service relevo.v1.')) return null;
  return (
    `${address} seems to be etcd, which needs a Relevo proxy in front of it. Start one with ` +
    `\`relevo-proxy --backend etcd://${address} --plaintext all --proxy-port 23790\`, and connect to 127.0.0.1:23790. ` +
    'For TLS and users, see docs/over-etcd.md'
  );
}

/** The TLS errors of grpc-js and OpenSSL, each with a hint that says what to do. */
const TLS_HINTS: readonly (readonly [RegExp, string])[] = [
  [
    /Protocol not secure enough/,
    'it requires TLS and a certificate that it trusts, and its log has the details; give this ' +
      'side a certificate of its cluster, for example with TLS_DIR (in the library: the option `tls`)',
  ],
  [
    /alert protocol version|wrong version number/,
    'it does not speak TLS; give it TLS_DIR as well, or remove TLS_DIR on this side (in the library: the option `tls`)',
  ],
  [
    /self-signed certificate|unable to (get|verify)|signature failure/,
    'its certificate is signed by an authority that this side does not trust; compare the files of the trusted authorities on both sides',
  ],
  [/certificate has expired/, 'it needs a new certificate, and its log says how to renew it'],
];

function addTlsHint(details: string): string {
  const match = TLS_HINTS.find(([pattern]) => pattern.test(details));
  return match === undefined ? details : `${match[1]} (${details})`;
}

/** Returns the status of the calls that a GOAWAY frame ends, from its HTTP/2 error code and its debug data. */
export function goAwayReason(errorCode: number, debugData: Buffer): EndReason {
  const text = escapeControl(debugData.toString('utf8'));
  const suffix = text === '' ? '' : `: ${text}`;
  return errorCode === constants.NGHTTP2_INADEQUATE_SECURITY
    ? { code: status.PERMISSION_DENIED, details: `Protocol not secure enough${suffix}` }
    : { code: status.UNAVAILABLE, details: `the server closes the connection${suffix}` };
}
