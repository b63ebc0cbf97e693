/**
 * The proxies' own keys in etcd. They come last, so that they can be cut off from every range: clients and their watches never
 * see them.
 */
import { status } from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  ComparedKeys,
  Keys,
  PutOptions,
  TxnRequest,
} from '../../../proto/generated/etcd/passing.js';
import { EtcdError } from '../etcd/errors.js';

/** All keys from here on are the proxies'. */
export const RECORDS = Buffer.from('\xff\xff\xff\xffrelevo/', 'latin1');

/** The request without the proxies' keys in its ranges. `method`: such as `KV/Put`. */
export function cutRecords(method: string, message: Uint8Array): Uint8Array {
  if (method === 'KV/Txn') {
    return TxnRequest.encode(txnWithoutRecords(TxnRequest.decode(message))).finish();
  }
  if (method === 'KV/Put') return checkPut(message);
  return method === 'KV/Range' || method === 'KV/DeleteRange' ? withoutRecords(message) : message;
}

/** For a request with a range of keys, as in `Keys`. Throws if the range begins with a key of the proxies. */
export function withoutRecords(message: Uint8Array): Uint8Array {
  const { key, rangeEnd } = Keys.decode(message);
  return isCut(key, rangeEnd) ? ended(message, Keys.encode(CUT).finish()) : message;
}

/** Throws if a PutRequest is for a key of the proxies. */
function checkPut(message: Uint8Array): Uint8Array {
  isCut(PutOptions.decode(message).key, NO_BYTES);
  return message;
}

function txnWithoutRecords({ compare, success, failure }: TxnRequest): TxnRequest {
  const inOperation = ({ request }: TxnRequest['success'][number]) => {
    if (request?.$case === 'txn') {
      return { request: { ...request, value: txnWithoutRecords(request.value) } };
    }
    if (request === undefined) return { request };
    const checked = request.$case === 'put' ? checkPut : withoutRecords;
    return { request: { ...request, value: checked(request.value) } };
  };
  return {
    compare: compare.map((each) => {
      const { key, rangeEnd } = ComparedKeys.decode(each);
      return isCut(key, rangeEnd) ? ended(each, ComparedKeys.encode(CUT).finish()) : each;
    }),
    success: success.map(inOperation),
    failure: failure.map(inOperation),
  };
}

const CUT = { key: NO_BYTES, rangeEnd: RECORDS };

/** Of a field that comes twice, the last one counts. */
function ended(message: Uint8Array, end: Uint8Array): Uint8Array {
  return Buffer.concat([message, end]);
}

function isCut(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  if (Buffer.compare(key, RECORDS) >= 0) {
    const text = 'keys from \\xff\\xff\\xff\\xffrelevo/ on are reserved for the proxies of Relevo';
    throw new EtcdError(status.INVALID_ARGUMENT, text);
  }
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return isOpen || Buffer.compare(rangeEnd, RECORDS) > 0;
}
