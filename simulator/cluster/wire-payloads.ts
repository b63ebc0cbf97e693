/**
 * Operations and results as protobuf. It uses the production code of the node, the encoders of the client, and the
 * generated codec to decode results. Not pure, so the entry points pass it in with the other codecs.
 */
import {
  encodeDelete,
  encodeGet,
  encodePut,
  encodeRange,
  encodeTxn,
  type Compare as CallersCompare,
  type KeySelector,
  type Txn as CallersTxn,
  type TxnOperation,
} from '../../services/client/index.js';
import { KEEP_LEASE } from '../../core/kv/index.js';
import type {
  Compare,
  KeyRange,
  Operation,
  OperationResult,
  Pair,
  Txn,
  Watch,
  WatchResult,
} from '../../core/kv/index.js';
import { protobufPayloads } from '../../services/node/index.js';
import {
  Operation as WireOperation,
  OperationResult as WireResult,
  type KeyValue,
  type WatchResult as WireWatchResult,
} from '../../proto/generated/relevo/v1/kv.js';
import type { AboutLease, WireCodec } from './payload.js';

export const wirePayloads: WireCodec = {
  ...protobufPayloads,
  encodeOperation,
  encodeAboutLease,
  encodeWatch,
  decodeGrant: (payload) => {
    const { kind } = WireResult.decode(payload);
    if (kind?.$case === 'leaseGrant') return kind.value;
    throw new TypeError(`the OperationResult is of kind ${kind?.$case}, and not a granted lease`);
  },
  decodeWatch: (payload) => {
    const { kind } = WireResult.decode(payload);
    if (kind?.$case === 'watch') return watchResultOf(kind.value);
    throw new TypeError(`the OperationResult is of kind ${kind?.$case}, and not of a watch`);
  },
  decodeResult: (payload) => resultOf(WireResult.decode(payload)),
};

/** Uses the client's own encoders, including the fast ones for a simple put and get. */
function encodeOperation(operation: Operation): Uint8Array {
  switch (operation.kind) {
    case 'put': {
      const { key, value, lease, returnPrevious } = operation;
      const keepsLease = lease === KEEP_LEASE;
      const named = keepsLease ? 0 : lease;
      return encodePut(bytes(key), bytes(value ?? ''), named, returnPrevious, keepsLease);
    }
    case 'range': {
      const { key, end, limit, revision, keysOnly, countOnly } = operation;
      const isPlain = end === null && limit === 0 && revision === 0 && !keysOnly && !countOnly;
      if (isPlain) return encodeGet(bytes(key));
      return encodeRange(keysOf(operation), { limit, keysOnly, countOnly }, revision);
    }
    case 'delete':
      return encodeDelete(keysOf(operation), operation.returnPrevious);
    case 'txn':
      return encodeTxn(txnOf(operation));
  }
}

function encodeAboutLease(operation: AboutLease): Uint8Array {
  switch (operation.kind) {
    case 'put':
      return encodeOperation(operation);
    case 'grant':
      return encoded({ $case: 'leaseGrant', value: operation });
    case 'revoke':
      return encoded({ $case: 'leaseRevoke', value: operation });
    case 'keep-alive':
      return encoded({ $case: 'leaseKeepAlive', value: operation });
  }
}

function encodeWatch({ key, end, from, puts, deletes, previous }: Watch): Uint8Array {
  const value = {
    key: bytes(key),
    rangeEnd: bytes(end ?? ''),
    from: from?.revision ?? 0,
    withoutPuts: !puts,
    withoutDeletes: !deletes,
    previous,
  };
  return encoded({ $case: 'watch', value });
}

function encoded(kind: WireOperation['kind']): Uint8Array {
  return WireOperation.encode({ kind }).finish();
}

function keysOf({ key, end }: KeyRange): KeySelector {
  return end === null ? { key: bytes(key) } : { key: bytes(key), end: bytes(end) };
}

function txnOf({ compares, success, failure }: Txn): CallersTxn {
  return {
    compares: compares.map(compareOf),
    success: success.map(partOf),
    failure: failure.map(partOf),
  };
}

/** Converts an operation to the form that a caller of the client library writes. */
function partOf(operation: Operation): TxnOperation {
  switch (operation.kind) {
    case 'put': {
      const keepLease = operation.lease === KEEP_LEASE;
      const lease = keepLease ? 0 : operation.lease;
      const [key, value] = [bytes(operation.key), bytes(operation.value ?? '')];
      return { ...operation, key, value, lease, keepLease };
    }
    case 'range': {
      const { kind, limit, revision, keysOnly, countOnly } = operation;
      return { kind, ...keysOf(operation), limit, revision, keysOnly, countOnly };
    }
    case 'delete': {
      const { kind, returnPrevious } = operation;
      return { kind, ...keysOf(operation), returnPrevious };
    }
    case 'txn':
      return { kind: 'txn', ...txnOf(operation) };
  }
}

function compareOf(compare: Compare): CallersCompare {
  const { result, target } = compare;
  const keys = keysOf(compare);
  if (target === 'value') return { ...keys, result, target, value: bytes(compare.value) };
  return { ...keys, result, target, number: compare.number };
}

function resultOf({ kind }: WireResult): OperationResult {
  switch (kind?.$case) {
    case 'put': {
      const { revision, previous } = kind.value;
      const pair = previous === undefined ? null : pairOf(previous);
      return { kind: 'put', revision, previous: pair, ...goneOf(kind.value) };
    }
    case 'range': {
      const { revision, more, count, pairs } = kind.value;
      return {
        kind: 'range',
        revision,
        more,
        count,
        pairs: pairs.map(pairOf),
        ...goneOf(kind.value),
      };
    }
    case 'delete': {
      const { revision, deleted, previous } = kind.value;
      const pairs = previous.map(pairOf);
      return { kind: 'delete', revision, deleted, previous: pairs, ...goneOf(kind.value) };
    }
    case 'txn': {
      const { revision, succeeded, results } = kind.value;
      const all = results.map(resultOf);
      return { kind: 'txn', revision, succeeded, results: all, ...goneOf(kind.value) };
    }
    default:
      throw new TypeError(
        `the OperationResult is of kind ${kind?.$case}, not put, range, delete or txn`,
      );
  }
}

function watchResultOf({ revision, partial, oldest, changes }: WireWatchResult): WatchResult {
  const all = changes.map(({ pair, previous }) => {
    if (pair === undefined) throw new TypeError('a change of the watch has no pair');
    return { pair: pairOf(pair), previous: previous === undefined ? null : pairOf(previous) };
  });
  return { kind: 'watch', revision, changes: all, isPartial: partial, oldest };
}

/** The value that was read with the write has been compacted since. */
function goneOf(wire: { readGone?: boolean | undefined }): { readGone?: true } {
  return wire.readGone === true ? { readGone: true } : {};
}

function pairOf({ key, value, createRevision, modRevision, version, lease }: KeyValue): Pair {
  return { key: text(key), value: text(value), createRevision, modRevision, version, lease };
}

function bytes(of: string): Uint8Array {
  return Buffer.from(of, 'latin1');
}

function text(of: Uint8Array): string {
  return Buffer.from(of.buffer, of.byteOffset, of.length).toString('latin1');
}
