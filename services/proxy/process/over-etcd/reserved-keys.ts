/**
 * Keeps clients away from the keys and leases that the proxies reserve in etcd.
 * The keys are the *records* with which a proxy deduplicates writes (services/proxy/over-etcd/exactly-once/records.ts).
 * `EtcdCluster` passes every request through here.
 *
 * The reserved keys sort last, so the proxy can truncate any range before them. Our decoder either reads a message
 * exactly as etcd does, or refuses the message. So a client can't show one key to the proxy, and another key to etcd.
 */
import type { MethodName } from '#core/api/methods.js';
import { isReservedLease, RECORDS_PREFIX } from '#core/api/reserved.js';
import { WATCH_PARTS_MAX } from '#core/api/sizes.js';
import { decodeViews, encode, type Int64, type MessageType } from '#core/protobuf/index.js';
import {
  Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
} from '#proto/generated/messages.js';
import { apiError } from '../api/errors.js';
import { decodeTxn, type Operation, type Txn } from './transactions.js';

/** The first reserved key. */
export const RECORDS = Buffer.from(RECORDS_PREFIX, 'latin1');

/** Returns the key of a record, from the lease of its session and its number. */
export function recordKey(lease: number, record: number): Uint8Array {
  return Buffer.concat([RECORDS, Buffer.from(`${lease.toString(36)}/${record.toString(36)}`)]);
}

/**
 * Returns the request without the reserved keys in its ranges. Throws a `RelevoError` if the request names a reserved
 * key or lease, and a `MalformedMessage` if the request can't be decoded.
 */
export function hideReservedKeys(method: MethodName, request: Uint8Array): Uint8Array {
  return SANITIZERS[method]?.(request) ?? request;
}

const SANITIZERS: Partial<Record<MethodName, (request: Uint8Array) => Uint8Array>> = {
  Range: (request) => truncateRange(RangeRequest, request),
  Put: checkPut,
  DeleteRange: (request) => truncateRange(DeleteRangeRequest, request),
  Txn: (request) => encode(TxnRequest, sanitizeTxn(decodeTxn(request))),
  Watch: sanitizeWatch,
  LeaseGrant: (request) => checkLease(LeaseGrantRequest, request),
  LeaseRevoke: (request) => checkLease(LeaseRevokeRequest, request),
  LeaseKeepAlive: (request) => checkLease(LeaseKeepAliveRequest, request),
  LeaseTimeToLive: (request) => checkLease(LeaseTimeToLiveRequest, request),
};

export interface Keys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** In etcd's API, a range end of one zero byte means that there is no upper bound. */
export const isUnbounded = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0;

/** Ends the range before the reserved keys, by appending a second `rangeEnd`: in protobuf, the last value wins. */
function truncateRange(type: MessageType<unknown, Keys>, message: Uint8Array): Uint8Array {
  if (!checkNeedsTruncation(decodeViews(type, message))) return message;
  return Buffer.concat([message, encode(type, { rangeEnd: RECORDS })]);
}

function checkPut(request: Uint8Array): Uint8Array {
  const { key, lease } = decodeViews(PutRequest, request);
  checkKey(key);
  checkLeaseId(lease);
  return request;
}

function sanitizeTxn({ compare, success, failure }: Txn): Txn {
  return {
    compare: compare.map((comparison) => truncateRange(Compare, comparison)),
    success: success.map(sanitizeOperation),
    failure: failure.map(sanitizeOperation),
  };
}

function sanitizeOperation(operation: Operation): Operation {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  return {
    requestRange: requestRange && truncateRange(RangeRequest, requestRange),
    requestPut: requestPut && checkPut(requestPut),
    requestDeleteRange: requestDeleteRange && truncateRange(DeleteRangeRequest, requestDeleteRange),
    requestTxn: requestTxn && sanitizeTxn(requestTxn),
  };
}

function sanitizeWatch(request: Uint8Array): Uint8Array {
  const { createRequest } = decodeViews(WatchRequest, request, WATCH_PARTS_MAX);
  if (createRequest === undefined || !checkNeedsTruncation(createRequest)) return request;
  return encode(WatchRequest, { createRequest: { ...createRequest, rangeEnd: RECORDS } });
}

function checkLease(type: MessageType<unknown, { ID: Int64 }>, request: Uint8Array): Uint8Array {
  checkLeaseId(decodeViews(type, request).ID);
  return request;
}

function checkLeaseId(id: Int64): void {
  if (!isReservedLease(id)) return;
  throw apiError('invalid', 'this lease is reserved for the proxies of Relevo');
}

/** Whether the range extends into the reserved keys. Throws if the range begins in the reserved keys. */
function checkNeedsTruncation({ key, rangeEnd }: Keys): boolean {
  checkKey(key);
  return isUnbounded(rangeEnd) || Buffer.compare(rangeEnd, RECORDS) > 0;
}

function checkKey(key: Uint8Array): void {
  if (Buffer.compare(key, RECORDS) < 0) return;
  const text = 'keys from \\xff\\xff\\xff\\xffrelevo/ on are reserved for the proxies of Relevo';
  throw apiError('invalid', text);
}
