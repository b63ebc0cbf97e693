/** Turns the arguments of the library's methods into etcd's requests. A wrong argument is a `TypeError`. */
import type { NewRequest } from '../../core/api/methods.js';
import { int64Of, type Encodable } from '../../core/protobuf/index.js';
import {
  CompareResult,
  CompareTarget,
  SortOrder,
  SortTarget,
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
  const hint = what === 'a value' && given !== undefined ? '; putJson writes other values' : '';
  throw new TypeError(`${what} has to be text or bytes, not ${type}${hint}`);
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

/** Throws a TypeError unless the argument selects keys in exactly one way. */
export function checkedSelector(selector: KeySelector): void {
  const given: unknown = selector;
  if (typeof given === 'object' && given !== null) {
    const ways = Number('key' in given) + Number('prefix' in given) + Number('all' in given);
    if (ways === 1 && (!('all' in given) || given.all === true)) return;
  }
  const example = typeof given === 'string' ? JSON.stringify(given) : "'a/'";
  throw new TypeError(
    `select keys with one of { prefix: ${example} }, { key }, { key, end } and { all: true }`,
  );
}

/** The fields with which etcd's requests select keys. An empty `rangeEnd` means only `key` itself. */
export function keysOf(selector: KeySelector): Record<'key' | 'rangeEnd', Uint8Array | string> {
  checkedSelector(selector);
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
  const { keysOnly, countOnly, sortBy, descending } = options;
  const sortTarget = SORT_TARGETS.get(sortBy ?? 'key');
  if (sortTarget === undefined) {
    throw new TypeError('sortBy has to be key, version, create, mod or value');
  }
  const ascending = sortBy === undefined ? SortOrder.NONE : SortOrder.ASCEND;
  return {
    ...keysOf(selector),
    limit: countOf(options.limit, 'limit'),
    revision: countOf(options.revision, 'revision'),
    maxCreateRevision: countOf(options.maxCreateRevision, 'maxCreateRevision'),
    keysOnly,
    countOnly,
    sortTarget,
    sortOrder: descending === true ? SortOrder.DESCEND : ascending,
  };
}

const SORT_TARGETS = new Map<RangeOptions['sortBy'], number>([
  ['key', SortTarget.KEY],
  ['version', SortTarget.VERSION],
  ['create', SortTarget.CREATE],
  ['mod', SortTarget.MOD],
  ['value', SortTarget.VALUE],
]);

function countOf(value: number | undefined, name: string): number | undefined {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return value;
  throw new TypeError(`${name} has to be a whole number from 0 on, not ${value}`);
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
