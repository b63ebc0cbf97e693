/**
 * The limits on the size of requests, which proxies and nodes share. The setting MAX_REQUEST_BYTES works like etcd's
 * `--max-request-bytes`, so that both systems accept the same requests. Keys and values have no limit of their own.
 * Source: `processInternalRaftRequestOnce` and `MaxRequestBytesWithOverhead` in etcd's server.
 */

const KIB = 1024;
const MIB = 1024 * KIB;

export const REQUEST_BYTES_DEFAULT = 1.5 * MIB;

/**
 * The highest value of MAX_REQUEST_BYTES. The limits for log entries, for lines of files and for responses follow from
 * this, and not from the setting. So a node can still read and send all its data after the setting was lowered.
 */
export const REQUEST_BYTES_CEILING = 32 * MIB;

/**
 * etcd puts a header of 13 bytes, which holds a request id, in front of each write.
 * One more byte is the tag of the request.
 */
const ENTRY_HEADER_BYTES = 13 + 1;

/**
 * The limit for any request of the API, also for a request that only reads. Above this limit, gRPC refuses the message.
 */
export function receivedBytesMax(requestBytesMax: number): number {
  return requestBytesMax + 512 * KIB;
}

/** The size of a write as etcd compares it with the limit. `bytes` is the size of the encoded request. */
export function countedBytesOfWrite(bytes: number): number {
  // The length is a varint, which has seven bits in each byte.
  const lengthBytes = Math.max(1, Math.ceil((32 - Math.clz32(bytes)) / 7));
  return ENTRY_HEADER_BYTES + lengthBytes + bytes;
}

/**
 * The *window* of an envelope stream: what a client or a proxy may have unanswered. The sender holds further requests
 * back.
 */
export const WINDOW_REQUESTS = 8_192;
export const WINDOW_BYTES = 16 * MIB;

/** The maximum number of leases in one request of RenewLeases. */
export const RENEWED_LEASES_MAX = 500;

/** The maximum number of revisions in one request of `DescribeRevisions`. */
export const DESCRIBED_REVISIONS_MAX = 500;

/**
 * The maximum number of fields and filters in a watch request, which a proxy keeps decoded. A normal request has about
 * ten.
 */
export const WATCH_PARTS_MAX = 1_024;
