/** Turns the arguments of the library's methods into etcd's requests. A wrong argument is a `TypeError`. */
import type { NewRequest } from '../../core/api/methods.js';
import { int64Of, type Encodable } from '../../core/protobuf/index.js';
import {
  CompareResult,
  CompareTarget,
  type Compare as WireCompare,
  type RequestOp,
} from '../../proto/generated/messages.js';
import type {
  Compare,
  Data,
  DeleteOptions,
  KeySelector,
  LeaseId,
  PutOptions,
  RangeOptions,
  Txn,
  TxnOperation,
} from './types.js';

/** As the end of a range: no upper bound. As a key: the smallest possible key. */
const ZERO_BYTE = new Uint8Array(1);

/** Returns `data` for a bytes field of a request. ASCII text needs no copy, because it is a byte string already. */
export function bytesOf(data: Data, what: string): Uint8Array | string {
  if (typeof data === 'string') {
    return Buffer.byteLength(data) === data.length ? data : Buffer.from(data);
  }
  // Callers without type checks may pass other types.
  const given: unknown = data;
  if (given instanceof Uint8Array) return given;
  const type = given === null ? 'null' : typeof given;
  throw new TypeError(`${what} has to be text or bytes, not ${type}`);
}

/** Throws a TypeError unless the argument is an integer of 64 bits. `what` names it, such as `a lease`. */
export function checkedInt64(value: number | bigint, what: string): number | bigint {
  if (Number.isSafeInteger(value)) return value;
  if (typeof value === 'bigint' && value === BigInt.asIntN(64, value)) return int64Of(value);
  throw new TypeError(
    `${what} has to be a whole number of 64 bits, and a bigint from 2^53 on, not ${value}`,
  );
}

export const leaseIdOf = (lease: LeaseId): LeaseId => checkedInt64(lease, 'a lease');

export function selectorOf(keys: Data | KeySelector): KeySelector {
  return typeof keys === 'string' || keys instanceof Uint8Array ? { key: keys } : keys;
}

/** The fields with which etcd's requests select keys. An empty `rangeEnd` means only `key` itself. */
export function keysOf(selector: KeySelector): Record<'key' | 'rangeEnd', Uint8Array | string> {
  if ('all' in selector) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
  if ('prefix' in selector) {
    const key = bytesOf(selector.prefix, 'a prefix');
    if (key.length === 0) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
    return { key, rangeEnd: endOfPrefix(typeof key === 'string' ? Buffer.from(key) : key) };
  }
  const key = bytesOf(selector.key, 'a key');
  if (selector.end === undefined) return { key, rangeEnd: '' };
  const rangeEnd = bytesOf(selector.end, "a range's end");
  if (rangeEnd.length === 0) {
    throw new TypeError("a range's end is empty; leave it out for the one key, or use a prefix");
  }
  return { key, rangeEnd };
}

/** The smallest key after all keys with this prefix. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  for (let at = prefix.length - 1; at >= 0; at -= 1) {
    const byte = prefix[at] ?? 0xff;
    if (byte === 0xff) continue;
    // Not `slice`: on a Buffer it would return a view, and the next line would change the prefix.
    const end = new Uint8Array(prefix.subarray(0, at + 1));
    end[at] = byte + 1;
    return end;
  }
  return ZERO_BYTE;
}

export function putRequest(key: Data, value: Data, options: PutOptions): NewRequest<'Put'> {
  const { lease, returnPrevious, keepLease } = options;
  return {
    key: bytesOf(key, 'a key'),
    value: bytesOf(value, 'a value'),
    lease: lease === undefined ? 0 : leaseIdOf(lease),
    prevKv: returnPrevious,
    ignoreLease: keepLease,
  };
}

export function rangeRequest(selector: KeySelector, options: RangeOptions): NewRequest<'Range'> {
  const { limit, revision, keysOnly, countOnly } = options;
  return { ...keysOf(selector), limit, revision, keysOnly, countOnly };
}

export function deleteRequest(
  selector: KeySelector,
  { returnPrevious }: DeleteOptions,
): NewRequest<'DeleteRange'> {
  return { ...keysOf(selector), prevKv: returnPrevious };
}

export function txnRequest({ compares = [], success = [], failure = [] }: Txn): NewRequest<'Txn'> {
  return {
    compare: compares.map(compareOf),
    success: success.map(requestOpOf),
    failure: failure.map(requestOpOf),
  };
}

function requestOpOf(operation: TxnOperation): Encodable<RequestOp<Uint8Array>> {
  switch (operation.kind) {
    case 'put':
      return { requestPut: putRequest(operation.key, operation.value, operation) };
    case 'range':
      return { requestRange: rangeRequest(operation, operation) };
    case 'delete':
      return { requestDeleteRange: deleteRequest(operation, operation) };
    case 'txn':
      return { requestTxn: txnRequest(operation) };
    default:
      throw new TypeError('an operation has to be of the kind put, range, delete or txn');
  }
}

const RESULTS = new Map<Compare['result'], number>([
  ['equal', CompareResult.EQUAL],
  ['not-equal', CompareResult.NOT_EQUAL],
  ['greater', CompareResult.GREATER],
  ['less', CompareResult.LESS],
]);

/** In etcd's message, a missing result means `equal` and a missing target means `version`. A misspelt one must not mean that. */
function compareOf(compare: Compare): Encodable<WireCompare<Uint8Array>> {
  const result = RESULTS.get(compare.result);
  if (result === undefined) {
    throw new TypeError('the result of a compare has to be equal, not-equal, greater or less');
  }
  const common = { ...keysOf(compare), result };
  switch (compare.target) {
    case 'version':
      return { ...common, target: CompareTarget.VERSION, version: compare.number };
    case 'create':
      return { ...common, target: CompareTarget.CREATE, createRevision: compare.number };
    case 'mod':
      return { ...common, target: CompareTarget.MOD, modRevision: compare.number };
    case 'lease':
      return { ...common, target: CompareTarget.LEASE, lease: leaseIdOf(compare.number) };
    case 'value':
      return { ...common, target: CompareTarget.VALUE, value: bytesOf(compare.value, 'a value') };
    default:
      throw new TypeError('the target of a compare has to be version, create, mod, lease or value');
  }
}
