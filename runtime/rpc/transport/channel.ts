/** The settings of all gRPC channels and servers. Each value has its reason beside it. */
import {
  logVerbosity,
  setLogVerbosity,
  status,
  type ChannelOptions,
  type ServerOptions,
} from '@grpc/grpc-js';
import { receivedBytesMax, REQUEST_BYTES_CEILING } from '../../../core/api/sizes.js';
import type { GrpcServerLimits } from '../server/grpc-server.js';
import type { SessionLimits } from '../limits/session-limits.js';

// We log errors ourselves, from the gRPC statuses. grpc-js would log them a second time.
setLogVerbosity(logVerbosity.NONE);

const KIB = 1024;
const MIB = 1024 * KIB;

/** A batch is closed when it reaches this size. A larger item is sent alone. */
export const BATCH_BYTES_MAX = MIB;
/** The largest message that a port for clients accepts, unless MAX_REQUEST_BYTES is raised. */
export const MESSAGE_BYTES_MAX = 4 * MIB;
/**
 * The largest message from a node or a proxy. It fits the largest log entry, and the largest event with its previous pair and its
 * position. No setting changes it, because data that was written under a higher limit must still be sent.
 */
export const SERVER_MESSAGE_BYTES_MAX = 4 * REQUEST_BYTES_CEILING;
/** As in etcd. */
const RESPONSE_BYTES_MAX = 2 ** 31 - 1;

/** The largest message that a port for clients accepts: a request, and a position that may contain the longest key. */
export function messageBytesMaxFor(requestBytesMax: number): number {
  return Math.max(MESSAGE_BYTES_MAX, 2 * receivedBytesMax(requestBytesMax));
}

/** How long it may take from dialling until the other side's greeting arrives. */
export const GREETING_TIMEOUT_MS = 5_000;

/**
 * The flow-control window of a stream and of a connection. HTTP/2's default of 64 KiB would cut a full batch into 16
 * parts. Each part costs an event, a copy, and a wait for a window update. `SessionGuard` sets the window of servers,
 * because grpc-js has this option only for clients.
 */
const WINDOW_BYTES = 2 * MIB;

/** For the calling side. */
export const CLIENT_LIMITS = {
  windowBytes: WINDOW_BYTES,
  messageBytesMax: SERVER_MESSAGE_BYTES_MAX,
  // The trailers have the text of an error.
  headerListBytesMax: 64 * KIB,
  // The connections of a dead process are reset. Keepalive finds hosts and links that vanish.
  keepaliveMs: 5_000,
  keepaliveTimeoutMs: 3_000,
} as const;

/** The same for grpc-js. Each dial is one attempt with one stream. The caller decides when to dial again. */
export const CHANNEL_OPTIONS: ChannelOptions = {
  // Each dial gets its own connection, without the state or the backoff of an earlier one.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.keepalive_time_ms': CLIENT_LIMITS.keepaliveMs,
  'grpc.keepalive_timeout_ms': CLIENT_LIMITS.keepaliveTimeoutMs,
  // Connect directly to the address: no proxy from the environment, no DNS TXT records, no retries.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.max_receive_message_length': SERVER_MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': SERVER_MESSAGE_BYTES_MAX,
  'grpc-node.flow_control_window': WINDOW_BYTES,
};

/** For the listening side. By default grpc-js has no limits. SESSION_LIMITS has those without an option in grpc-js. */
export const SERVER_OPTIONS: ServerOptions = {
  // No limit, as in etcd. `ConnectionMemory` limits the memory of open calls.
  'grpc.max_concurrent_streams': 2 ** 31 - 1,
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  // `grpc.max_connection_age_ms` is not set, because a session lasts as long as its client. Keepalive finds
  // clients that are gone.
  // `grpc.enable_channelz` must stay on: without it, grpc-js 1.14.7 does not track sessions, and forceShutdown()
  // leaves every connection open.
};

/** For the port of a node or a proxy that is open to clients. `requestBytesMax`: MAX_REQUEST_BYTES. */
export function clientPortOptions(requestBytesMax: number): ServerOptions {
  return {
    ...SERVER_OPTIONS,
    'grpc.max_receive_message_length': messageBytesMaxFor(requestBytesMax),
    'grpc.max_send_message_length': RESPONSE_BYTES_MAX,
  };
}

/**
 * For the port of a proxy. A paused client keeps its calls for two hours, as with etcd. The PINGs keep load balancers from
 * forgetting the connection. If the client's host is gone, the kernel closes the connection about 15 minutes after such a PING.
 */
export const PATIENT_KEEPALIVE: ServerOptions = {
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 7_220_000,
};

export const PEER_SERVER_OPTIONS: ServerOptions = {
  ...SERVER_OPTIONS,
  // A peer needs one stream, and a second one while it replaces the first.
  'grpc.max_concurrent_streams': 4,
  'grpc.max_receive_message_length': SERVER_MESSAGE_BYTES_MAX,
};

/** Limits for each port that is open to clients, besides the number of connections. */
export const SESSION_LIMITS: SessionLimits = {
  // Most gRPC implementations and load balancers allow 8 to 60 KiB. Headers have no flow control.
  headerListBytesMax: 64 * KIB,
  windowBytes: WINDOW_BYTES,
  stalledReaderMs: 15_000,
};

/** For the port between nodes. Each peer needs one connection, and more only while it replaces one. */
export const PEER_PORT_LIMITS: GrpcServerLimits = {
  ...SESSION_LIMITS,
  connectionsMax: 128,
};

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
