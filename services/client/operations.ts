/** Encodes calls as Operations (relevo/v1/kv.proto). */
import { NO_BYTES } from '../../core/call/frames.js';
import {
  CompareResult,
  CompareTarget,
  Operation,
  type Compare as WireCompare,
  type RangeRequest,
} from '../../proto/generated/relevo/v1/kv.js';
import {
  fieldBytes,
  varintBytes,
  writeData,
  writeText,
  writeVarint,
} from '../../runtime/rpc/transport/wire.js';
import type { Compare, Data, KeySelector, RangeView, Txn, TxnOperation } from './types.js';

/** As the end of a range: no upper bound. As a key: the smallest possible key. */
const ZERO_BYTE = new Uint8Array(1);

/** Throws a TypeError if `data` is neither text nor bytes. */
export function bytesOf(data: Data, what: string): Uint8Array {
  const checked = textOrBytes(data, what);
  return typeof checked === 'string' ? Buffer.from(checked, 'utf8') : checked;
}

/** Callers without type checks may pass other types. */
function textOrBytes(data: unknown, what: string): Data {
  if (typeof data === 'string' || data instanceof Uint8Array) return data;
  const given = data === null ? 'null' : typeof data;
  throw new TypeError(`${what} has to be text or bytes, not ${given}`);
}

/** The tags of two fields of Operation. */
const PUT = 0x0a;
const RANGE = 0x12;

interface WireRange {
  readonly key: Uint8Array;
  /** Empty: only `key` itself. */
  readonly rangeEnd: Uint8Array;
}

export function wireRange(selector: KeySelector): WireRange {
  if ('all' in selector) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
  if ('prefix' in selector) {
    const prefix = bytesOf(selector.prefix, 'a prefix');
    if (prefix.length === 0) return { key: ZERO_BYTE, rangeEnd: ZERO_BYTE };
    return { key: prefix, rangeEnd: endOfPrefix(prefix) };
  }
  const key = bytesOf(selector.key, 'a key');
  if (selector.end === undefined) return { key, rangeEnd: NO_BYTES };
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

/** Encodes a read of the current value of one key. */
export function encodeGet(key: Data): Uint8Array {
  return encodeByHand(RANGE, textOrBytes(key, 'a key'), NO_BYTES);
}

export function encodePut(
  key: Data,
  value: Data,
  lease = 0,
  returnPrevious = false,
  ignoreLease = false,
): Uint8Array {
  if (lease === 0 && !returnPrevious && !ignoreLease) {
    return encodeByHand(PUT, textOrBytes(key, 'a key'), textOrBytes(value, 'a value'));
  }
  return encode({
    $case: 'put',
    value: {
      key: bytesOf(key, 'a key'),
      value: bytesOf(value, 'a value'),
      lease,
      returnPrevious,
      ignoreLease,
      ignoreValue: false,
    },
  });
}

export function encodeRange(selector: KeySelector, view: RangeView, revision = 0): Uint8Array {
  return encode({ $case: 'range', value: rangeRequest(selector, view, revision) });
}

export function encodeDelete(selector: KeySelector, returnPrevious = false): Uint8Array {
  return encode({ $case: 'delete', value: { returnPrevious, ...wireRange(selector) } });
}

export function encodeTxn(txn: Txn): Uint8Array {
  return encode(wireTxn(txn));
}

/** Whether neither branch changes anything. Such a transaction is sent as a read. */
export function isReadOnly(txn: Txn): boolean {
  return [...(txn.success ?? []), ...(txn.failure ?? [])].every((operation) =>
    operation.kind === 'txn' ? isReadOnly(operation) : operation.kind === 'range',
  );
}

/**
 * Encodes an Operation of a kind whose message has only these two bytes fields. The generated codec makes several times
 * as much garbage, and garbage collection is most of the cost of a put or a read.
 */
function encodeByHand(kind: number, first: Data, second: Data): Uint8Array {
  const firstBytes = lengthOf(first);
  const secondBytes = lengthOf(second);
  const inner = fieldBytes(firstBytes) + fieldBytes(secondBytes);
  const bytes = Buffer.allocUnsafe(1 + varintBytes(inner) + inner);
  bytes[0] = kind;
  const at = writeField(bytes, writeVarint(bytes, 1, inner), 0x0a, first, firstBytes);
  writeField(bytes, at, 0x12, second, secondBytes);
  return bytes;
}

function lengthOf(data: Data): number {
  return typeof data === 'string' ? Buffer.byteLength(data, 'utf8') : data.length;
}

function writeField(bytes: Buffer, at: number, tag: number, data: Data, length: number): number {
  return typeof data === 'string'
    ? writeText(bytes, at, tag, data, length)
    : writeData(bytes, at, tag, data);
}

type WireKind = NonNullable<Operation['kind']>;

function encode(kind: WireKind): Uint8Array {
  return Operation.encode({ kind }).finish();
}

function rangeRequest(selector: KeySelector, view: RangeView, revision: number): RangeRequest {
  return {
    limit: view.limit ?? 0,
    revision,
    keysOnly: view.keysOnly ?? false,
    countOnly: view.countOnly ?? false,
    // The kind of the request says this, not the operation.
    stale: false,
    ...wireRange(selector),
  };
}

function wireTxn(txn: Txn): WireKind {
  return {
    $case: 'txn',
    value: {
      compares: (txn.compares ?? []).map(wireCompare),
      success: (txn.success ?? []).map(wireOperation),
      failure: (txn.failure ?? []).map(wireOperation),
    },
  };
}

function wireOperation(operation: TxnOperation): Operation {
  switch (operation.kind) {
    case 'put': {
      const { returnPrevious = false, lease = 0, keepLease: ignoreLease = false } = operation;
      const key = bytesOf(operation.key, 'a key');
      const value = bytesOf(operation.value, 'a value');
      const put = { key, value, lease, returnPrevious, ignoreLease, ignoreValue: false };
      return { kind: { $case: 'put', value: put } };
    }
    case 'range':
      return {
        kind: {
          $case: 'range',
          value: rangeRequest(operation, operation, operation.revision ?? 0),
        },
      };
    case 'delete': {
      const { returnPrevious = false } = operation;
      return { kind: { $case: 'delete', value: { returnPrevious, ...wireRange(operation) } } };
    }
    case 'txn':
      return { kind: wireTxn(operation) };
  }
}

const TARGETS = {
  version: CompareTarget.COMPARE_TARGET_VERSION,
  create: CompareTarget.COMPARE_TARGET_CREATE,
  mod: CompareTarget.COMPARE_TARGET_MOD,
  lease: CompareTarget.COMPARE_TARGET_LEASE,
  value: CompareTarget.COMPARE_TARGET_VALUE,
} as const;

const RESULTS = {
  equal: CompareResult.COMPARE_RESULT_EQUAL,
  'not-equal': CompareResult.COMPARE_RESULT_NOT_EQUAL,
  greater: CompareResult.COMPARE_RESULT_GREATER,
  less: CompareResult.COMPARE_RESULT_LESS,
} as const;

function wireCompare(compare: Compare): WireCompare {
  return {
    target: TARGETS[compare.target],
    result: RESULTS[compare.result],
    number: compare.target === 'value' ? 0 : compare.number,
    value: compare.target === 'value' ? bytesOf(compare.value, 'a value') : NO_BYTES,
    ...wireRange(compare),
  };
}
