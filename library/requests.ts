/**
 * Turns the arguments of the library's methods into etcd's requests, which Relevo also uses on the wire. The arguments
 * have already passed the checks of `signatures.ts`. `results.ts` does the same for the responses.
 */
import { isUint8Array } from 'node:util/types';
import { endOfPrefix as endOfTextPrefix } from '#core/api/prefix.js';
import type { NewRequest } from '#core/api/methods.js';
import { int64Of, type Encodable } from '#core/protobuf/index.js';
import {
  CompareResult,
  CompareTarget,
  SortOrder,
  SortTarget,
  type Compare as WireCompare,
  type RequestOp,
} from '#proto/generated/messages.js';
import { fullKeys } from './full-keys.js';
import type {
  Compare,
  Data,
  DeleteOptions,
  KeySelector,
  LeaseId,
  ModifyOptions,
  PutOptions,
  RangeOptions,
  Txn,
  TxnOperation,
  Value,
} from './types.js';

/** As the end of a range, this means no upper bound. As a key, it is the smallest possible key. */
const ZERO_BYTE = new Uint8Array(1);

/** Returns `data` for a bytes field. The encoder writes one byte per character, so ASCII text needs no conversion. */
export function toWireBytes(data: Data): Uint8Array | string {
  return typeof data !== 'string' || Buffer.byteLength(data) === data.length
    ? data
    : Buffer.from(data);
}

/** Copies an argument that a call sends later. The caller may change its buffer as soon as the call has returned. */
export const copyData = (data: Value): Data =>
  typeof data === 'object' ? Buffer.from(data) : String(data);

/** Converts a bigint to a number if that is exact, so that each id has one representation. */
export const normalizeLeaseId = (lease: LeaseId): LeaseId =>
  typeof lease === 'bigint' ? int64Of(lease) : lease;

export function toSelector(keys: Data | KeySelector): KeySelector {
  return typeof keys === 'string' || isUint8Array(keys) ? { key: keys } : keys;
}

/** Returns the fields with which etcd's requests select keys. An empty `rangeEnd` means only `key` itself. */
export function toKeyRange(selector: KeySelector): Record<'key' | 'rangeEnd', Uint8Array | string> {
  if ('all' in selector) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
  if ('prefix' in selector) {
    const key = toWireBytes(selector.prefix);
    if (key.length === 0) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
    return { key, rangeEnd: endOfPrefix(typeof key === 'string' ? Buffer.from(key) : key) };
  }
  const key = toWireBytes(selector.key);
  if (selector.end === undefined) return { key, rangeEnd: '' };
  const rangeEnd = toWireBytes(selector.end);
  if (rangeEnd.length === 0) {
    throw new TypeError("a range's end is empty; leave it out for the one key, or use a prefix");
  }
  return { key, rangeEnd };
}

/** Returns the smallest key after all keys with this prefix, or `ZERO_BYTE` if there is none. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const end = endOfTextPrefix(Buffer.from(prefix).toString('latin1'));
  return end === null ? ZERO_BYTE : new Uint8Array(Buffer.from(end, 'latin1'));
}

export function putRequest(key: Data, value: Value, options: PutOptions): NewRequest<'Put'> {
  const { lease, returnPrevious, keepLease } = options;
  return {
    key: toWireBytes(key),
    value: toWireValue(value),
    lease: lease === undefined ? 0 : normalizeLeaseId(lease),
    prevKv: returnPrevious,
    ignoreLease: keepLease,
  };
}

const toWireValue = (value: Value) =>
  typeof value === 'number' ? String(value) : toWireBytes(value);

/** With neither `value` nor `add`, the key keeps its value. */
export interface Modification {
  readonly value?: Value;
  readonly add?: number;
  readonly expected?: Compare;
}

/** The comparison of the lock comes first. */
export function modifyRequest(
  key: Data,
  { value, add, expected }: Modification,
  { ttl, lease = 0, lock }: ModifyOptions,
): NewRequest<'Modify'> {
  return {
    key: toWireBytes(key),
    value: value === undefined ? undefined : toWireValue(value),
    add,
    // With 0 ms, the key would not expire. The node refuses a time that is too long.
    ttlMs: ttl && Math.min(Number.MAX_SAFE_INTEGER, Math.max(1, Math.round(ttl * 1_000))),
    lease: normalizeLeaseId(lease),
    compare: [lock?.isOwner, expected].filter((each) => each !== undefined).map(toWireCompare),
  };
}

export function rangeRequest(selector: KeySelector, options: RangeOptions): NewRequest<'Range'> {
  const { keysOnly, countOnly, sortBy, descending } = options;
  const defaultOrder = sortBy === undefined ? SortOrder.NONE : SortOrder.ASCEND;
  return {
    ...toKeyRange(selector),
    limit: options.limit,
    revision: options.revision,
    maxCreateRevision: options.maxCreateRevision,
    keysOnly,
    countOnly,
    sortTarget: SORT_TARGETS[sortBy ?? 'key'],
    sortOrder: descending === true ? SortOrder.DESCEND : defaultOrder,
  };
}

const SORT_TARGETS = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
};

export function deleteRequest(
  selector: KeySelector,
  { returnPrevious }: DeleteOptions,
): NewRequest<'DeleteRange'> {
  return { ...toKeyRange(selector), prevKv: returnPrevious };
}

export function txnRequest({ compares = [], success = [], failure = [] }: Txn): NewRequest<'Txn'> {
  return {
    compare: compares.map(toWireCompare),
    success: success.map(toRequestOp),
    failure: failure.map(toRequestOp),
  };
}

function toRequestOp(operation: TxnOperation): Encodable<RequestOp<Uint8Array>> {
  switch (operation.kind) {
    case 'put':
      // An operation holds both its keys and its options, so it is also passed as the options.
      return { requestPut: putRequest(operation.key, operation.value, operation) };
    case 'range':
      return { requestRange: rangeRequest(operation, operation) };
    case 'delete':
      return { requestDeleteRange: deleteRequest(operation, operation) };
    case 'txn':
      return { requestTxn: txnRequest(operation) };
  }
}

const COMPARE_RESULTS = {
  equal: CompareResult.EQUAL,
  'not-equal': CompareResult.NOT_EQUAL,
  greater: CompareResult.GREATER,
  less: CompareResult.LESS,
};

function toWireCompare(compare: Compare): Encodable<WireCompare<Uint8Array>> {
  const key = fullKeys.get(compare);
  const range = toKeyRange(key === undefined ? compare : { key });
  const common = { ...range, result: COMPARE_RESULTS[compare.result] };
  switch (compare.target) {
    case 'version':
      return { ...common, target: CompareTarget.VERSION, version: compare.value };
    case 'createRevision':
      return { ...common, target: CompareTarget.CREATE, createRevision: compare.value };
    case 'modRevision':
      return { ...common, target: CompareTarget.MOD, modRevision: compare.value };
    case 'lease':
      return { ...common, target: CompareTarget.LEASE, lease: normalizeLeaseId(compare.value) };
    case 'value':
      return { ...common, target: CompareTarget.VALUE, value: toWireBytes(compare.value) };
  }
}
