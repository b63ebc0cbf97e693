/** The options and limits with which nodes and proxies create the `GrpcServer` of their client port. */
import type { FloodLimits } from '../limits/http2-limits.js';
import {
  MESSAGE_BYTES_MAX,
  messageBytesMaxFor,
  WINDOW_BYTES,
} from '../transport/channel-options.js';

/** etcd has the same limit. */
const RESPONSE_BYTES_MAX = 2 ** 31 - 1;

export interface PortOptions {
  /** The limit for the open calls of one connection. */
  readonly streamsMax: number;
  /** The size limit for one received message. */
  readonly messageBytesMax: number;
  readonly responseBytesMax: number;
  /** A silent client gets a PING after this time, and must answer it within `keepaliveTimeoutMs`. */
  readonly keepaliveMs: number;
  readonly keepaliveTimeoutMs: number;
}

/** The options that all ports start from. */
export const SERVER_OPTIONS: PortOptions = {
  // There is no limit, as in etcd. `ClientMemory` limits the memory of open calls.
  streamsMax: 2 ** 31 - 1,
  messageBytesMax: MESSAGE_BYTES_MAX,
  responseBytesMax: MESSAGE_BYTES_MAX,
  keepaliveMs: 10_000,
  keepaliveTimeoutMs: 5_000,
};

/** Returns the options for the client port of a node or a proxy. `requestBytesMax` is the setting MAX_REQUEST_BYTES. */
export function clientPortOptions(requestBytesMax: number): PortOptions {
  return {
    ...SERVER_OPTIONS,
    messageBytesMax: messageBytesMaxFor(requestBytesMax),
    responseBytesMax: RESPONSE_BYTES_MAX,
  };
}

/**
 * The keepalive of a proxy's port. A paused client keeps its calls for two hours, as with etcd.
 * The PINGs keep load balancers from forgetting the connection. If the client's host is gone, the kernel closes the
 * connection about 15 minutes after such a PING.
 */
export const PROXY_KEEPALIVE = { keepaliveMs: 30_000, keepaliveTimeoutMs: 7_220_000 } as const;

/** The limits of each HTTP/2 connection. */
export const FLOOD_LIMITS: FloodLimits = {
  // Most gRPC implementations and load balancers allow 8 to 60 KiB. Headers have no flow control.
  headerListBytesMax: 64 * 1024,
  windowBytes: WINDOW_BYTES,
  stallTimeoutMs: 15_000,
  // Proxies and our library resume a call that was reset. etcd's clients do not, so a proxy overrides this value.
  keepsStalledReaders: false,
};
