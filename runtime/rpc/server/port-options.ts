/** The options and limits with which nodes and proxies create a `GrpcServer`, for each kind of port. */
import type { ServerOptions } from '@grpc/grpc-js';
import type { SessionLimits } from '../limits/session-limits.js';
import {
  MESSAGE_BYTES_MAX,
  messageBytesMaxFor,
  SERVER_MESSAGE_BYTES_MAX,
  WINDOW_BYTES,
} from '../transport/channel-options.js';
import type { GrpcServerLimits } from './grpc-server.js';

/** etcd has the same limit. */
const RESPONSE_BYTES_MAX = 2 ** 31 - 1;

/** The options that all ports start from. `SESSION_LIMITS` has the limits for which grpc-js has no option. */
export const SERVER_OPTIONS: ServerOptions = {
  // There is no limit, as in etcd. `ClientMemory` limits the memory of open calls.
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

/** Returns the options for the client port of a node or a proxy. `requestBytesMax` is the setting MAX_REQUEST_BYTES. */
export function clientPortOptions(requestBytesMax: number): ServerOptions {
  return {
    ...SERVER_OPTIONS,
    'grpc.max_receive_message_length': messageBytesMaxFor(requestBytesMax),
    'grpc.max_send_message_length': RESPONSE_BYTES_MAX,
  };
}

/**
 * The keepalive of a proxy's port. A paused client keeps its calls for two hours, as with etcd. The PINGs keep load balancers from
 * forgetting the connection. If the client's host is gone, the kernel closes the connection about 15 minutes after such a PING.
 */
export const PROXY_KEEPALIVE: ServerOptions = {
  'grpc.keepalive_time_ms': 30_000,
  'grpc.keepalive_timeout_ms': 7_220_000,
};

/** The options of the peer port, at which a node receives the messages of other nodes. */
export const PEER_SERVER_OPTIONS: ServerOptions = {
  ...SERVER_OPTIONS,
  // A peer needs one stream, and a second one while it replaces the first.
  'grpc.max_concurrent_streams': 4,
  'grpc.max_receive_message_length': SERVER_MESSAGE_BYTES_MAX,
};

/** The limits of each HTTP/2 connection, which Node calls a session. */
export const SESSION_LIMITS: SessionLimits = {
  // Most gRPC implementations and load balancers allow 8 to 60 KiB. Headers have no flow control.
  headerListBytesMax: 64 * 1024,
  windowBytes: WINDOW_BYTES,
  stallTimeoutMs: 15_000,
  // Proxies and our library continue their calls by themselves. etcd's clients do not, so a proxy overrides this.
  keepsStalledReaders: false,
};

/** The limits of the peer port. Each peer needs one connection, and more only while it replaces one. */
export const PEER_PORT_LIMITS: GrpcServerLimits = {
  ...SESSION_LIMITS,
  connectionsMax: 128,
};
