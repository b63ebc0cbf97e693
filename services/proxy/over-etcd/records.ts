/**
 * The proxies' own keys in etcd. They come last, so that they can be cut off from every range: clients and their watches never
 * see them.
 */
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { status } from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  ComparedKeys,
  Keys,
  Lease,
  LeaseGrantRequest,
  PutOptions,
  TxnRequest,
} from '../../../proto/generated/etcd/passing.js';
import { EtcdError } from '../etcd/errors.js';

/** All keys from here on are the proxies'. */
export const RECORDS = Buffer.from('\xff\xff\xff\xffrelevo/', 'latin1');

/** The leases of proxies have ids from this on, so that they can be left out of lists. etcd itself chooses larger ids. */
export const FIRST_LEASE = 0xe1e70 * 2 ** 32;
export const LEASES = 2 ** 32;

/** Where each method of the service Lease has the id. */
const LEASE_IN: Readonly<Record<string, { decode(message: Uint8Array): Lease }>> = {
  'Lease/LeaseGrant': LeaseGrantRequest,
  'Lease/LeaseRevoke': Lease,
  'Lease/LeaseKeepAlive': Lease,
  'Lease/LeaseTimeToLive': Lease,
};

export function isOurLease(id: string): boolean {
  const number = Number(id);
  return number >= FIRST_LEASE && number < FIRST_LEASE + LEASES;
}

export function recordKey(lease: number, record: number): Uint8Array {
  return Buffer.concat([RECORDS, Buffer.from(`${lease.toString(36)}/${record.toString(36)}`)]);
}

/**
 * The request without the proxies' keys in its ranges. `method`: such as `KV/Put`. Throws an `EtcdError` if it names a key or a
 * lease of the proxies.
 */
export function cutRecords(method: string, message: Uint8Array): Uint8Array {
  const lease = LEASE_IN[method];
  if (lease !== undefined && isOurLease(lease.decode(unambiguous(message)).id)) {
    throw new EtcdError(
      status.INVALID_ARGUMENT,
      'this lease is reserved for the proxies of Relevo',
    );
  }
  if (method === 'KV/Txn') {
    return TxnRequest.encode(txnWithoutRecords(TxnRequest.decode(message))).finish();
  }
  if (method === 'KV/Put') return checkPut(message);
  return method === 'KV/Range' || method === 'KV/DeleteRange' ? withoutRecords(message) : message;
}

/** For a request with a range of keys, as in `Keys`. Throws if the range begins with a key of the proxies. */
export function withoutRecords(message: Uint8Array): Uint8Array {
  const { key, rangeEnd } = Keys.decode(unambiguous(message));
  return isCut(key, rangeEnd) ? ended(message, Keys.encode(CUT).finish()) : message;
}

/** Throws if a PutRequest is for a key of the proxies. */
function checkPut(message: Uint8Array): Uint8Array {
  isCut(PutOptions.decode(unambiguous(message)).key, NO_BYTES);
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
      const { key, rangeEnd } = ComparedKeys.decode(unambiguous(each));
      return isCut(key, rangeEnd) ? ended(each, ComparedKeys.encode(CUT).finish()) : each;
    }),
    success: success.map(inOperation),
    failure: failure.map(inOperation),
  };
}

/**
 * Throws unless etcd finds the same fields in this message as the generated decoder. That one drops the high bits of a long tag, and
 * stops at a tag 0. A client could so show one key to the proxy, and another to etcd. `tag` refuses both.
 */
export function unambiguous(message: Uint8Array): Uint8Array {
  const reader = new BinaryReader(message);
  try {
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      reader.skip(type, field);
    }
  } catch {
    throw new EtcdError(status.INVALID_ARGUMENT, 'the request has an invalid field tag or length');
  }
  return message;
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
