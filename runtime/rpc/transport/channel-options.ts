/**
 * The sizes, timeouts and channel options of gRPC connections between Relevo's processes. They are in one file because
 * both ends must agree on them. The servers derive their options from these values in `../server/port-options.ts`.
 */
import { logVerbosity, setLogVerbosity, type ChannelOptions } from '@grpc/grpc-js';
import { receivedBytesMax, REQUEST_BYTES_CEILING } from '#core/api/sizes.js';

// We log errors ourselves, from the gRPC statuses. grpc-js would log them a second time.
setLogVerbosity(logVerbosity.NONE);

const KIB = 1024;
const MIB = 1024 * KIB;

/** A batch is closed when it reaches this size. A larger item is sent alone. */
export const BATCH_BYTES_MAX = MIB;
/** The largest message that a port for clients accepts, unless MAX_REQUEST_BYTES is raised. */
export const MESSAGE_BYTES_MAX = 4 * MIB;
/**
 * The largest message from a node or a proxy. It fits the largest log entry, and the largest watch event with
 * its previous value and its resume position. This limit is not configurable, because data written under a higher
 * limit must still be sent.
 */
export const SERVER_MESSAGE_BYTES_MAX = 4 * REQUEST_BYTES_CEILING;

/**
 * Returns the message limit of a port for clients. The limit fits a request, plus the key at which a read or a watch
 * resumes.
 */
export function messageBytesMaxFor(requestBytesMax: number): number {
  return Math.max(MESSAGE_BYTES_MAX, 2 * receivedBytesMax(requestBytesMax));
}

/**
 * How long a server waits for the first message of a stream (its greeting), and the first `ConnectTimeout`
 * of an envelope stream.
 */
export const GREETING_TIMEOUT_MS = 5_000;

/**
 * The flow-control window of a stream and of a connection. HTTP/2's default of 64 KiB would cut a full batch into 16
 * parts. Each part costs an event, a copy, and a wait for a window update.
 */
export const WINDOW_BYTES = 2 * MIB;

/**
 * If this many bytes arrive within a second, the answer to a PING may wait behind them. A node's regular reports are
 * smaller, and so do not hide that it no longer receives anything.
 */
export const TRANSFER_BYTES_MIN = 4 * KIB;

/** The limits of a client connection, with grpc-js and with our own HTTP/2. */
export const CLIENT_LIMITS = {
  windowBytes: WINDOW_BYTES,
  messageBytesMax: SERVER_MESSAGE_BYTES_MAX,
  // The trailers have the text of an error.
  headerListBytesMax: 64 * KIB,
  // The connections of a dead process are reset. Keepalive finds hosts and links that vanish.
  keepaliveMs: 5_000,
  keepaliveTimeoutMs: 3_000,
} as const;

/** The default options of a grpc-js channel. grpc-js retries no call, because the owner of the channel decides that. */
export const CHANNEL_OPTIONS: ChannelOptions = {
  // Each dial gets its own connection, without the state or the backoff of an earlier dial.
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
