/** Converts between the operations of `core/kv` and etcd's messages, as far as the simulated clients and the proxy use them. */
import type { MethodName } from '../../core/api/methods.js';
import { NO_BYTES } from '../../core/session/frames.js';
import { fromBytes, toBytes } from '../../core/kv/index.js';
import type { Compare, KeyRange, Operation, OperationResult, Pair } from '../../core/kv/index.js';
import { int64Of } from '../../core/protobuf/index.js';
import * as etcd from '../../proto/generated/etcd/rpc.js';
import { EtcdWriteCodec } from '../../services/proxy/backends/etcd/write-codec.js';
import type { EtcdRequest, EtcdResult, EtcdWire, EtcdWrite } from './codecs.js';

type Request = NonNullable<etcd.RequestOp['request']>;
type Response = NonNullable<etcd.ResponseOp['response']>;

const TARGETS = [
  ['version', etcd.Compare_CompareTarget.VERSION, 'version'],
  ['create', etcd.Compare_CompareTarget.CREATE, 'createRevision'],
  ['mod', etcd.Compare_CompareTarget.MOD, 'modRevision'],
] as const;

const RESPONSES = {
  put: etcd.PutResponse,
  range: etcd.RangeResponse,
  delete: etcd.DeleteRangeResponse,
  txn: etcd.TxnResponse,
  grant: etcd.LeaseGrantResponse,
  revoke: etcd.LeaseRevokeResponse,
  compact: etcd.CompactionResponse,
};

export const etcdWire: EtcdWire = {
  codecFor: (lease) => new EtcdWriteCodec(lease),
  encodeRequest,
  decodeRequest,
  encodeResponse,
  show: (kind, bytes) => {
    const response = RESPONSES[kind].decode(bytes);
    // The headers of inner responses are left out: releases of etcd differ in them.
    const text = JSON.stringify(response, function (this: Record<string, unknown>, name, value) {
      const original = this[name];
      if (original instanceof Uint8Array) return fromBytes(original);
      return name === 'header' ? undefined : (value as unknown);
    });
    return kind === 'grant' ? text : `${text} at revision ${response.header?.revision ?? 0}`;
  },
};

function encodeRequest(write: EtcdWrite): { method: MethodName; message: Uint8Array } {
  const call = (method: MethodName, writer: { finish(): Uint8Array }) => {
    return { method, message: writer.finish() };
  };
  if (write.kind === 'grant') {
    const grant = { ID: String(write.lease), TTL: write.ttl };
    return call('LeaseGrant', etcd.LeaseGrantRequest.encode(grant));
  }
  if (write.kind === 'revoke') {
    return call('LeaseRevoke', etcd.LeaseRevokeRequest.encode({ ID: String(write.lease) }));
  }
  if (write.kind === 'compact') {
    const compaction = { revision: write.revision, physical: false };
    return call('Compact', etcd.CompactionRequest.encode(compaction));
  }
  const { $case, value } = requestOf(write);
  switch ($case) {
    case 'requestPut':
      return call('Put', etcd.PutRequest.encode(value));
    case 'requestRange':
      return call('Range', etcd.RangeRequest.encode(value));
    case 'requestDeleteRange':
      return call('DeleteRange', etcd.DeleteRangeRequest.encode(value));
    case 'requestTxn':
      return call('Txn', etcd.TxnRequest.encode(value));
  }
}

function requestOf(operation: Operation): Request {
  switch (operation.kind) {
    case 'put': {
      const { key, value, lease, prevKv } = operation;
      const put = { key: toBytes(key), value: toBytes(value), lease: String(lease), prevKv };
      return { $case: 'requestPut', value: { ...put, ignoreValue: false, ignoreLease: false } };
    }
    case 'range': {
      const value = { ...etcd.RangeRequest.decode(NO_BYTES), ...bytesOf(operation) };
      return { $case: 'requestRange', value };
    }
    case 'delete': {
      const value = { ...bytesOf(operation), prevKv: operation.prevKv };
      return { $case: 'requestDeleteRange', value };
    }
    case 'txn': {
      const listOf = (operations: readonly Operation[]): etcd.RequestOp[] =>
        operations.map((each) => ({ request: requestOf(each) }));
      const { compares, success, failure } = operation;
      const compare = compares.map(encodeCompare);
      const value = { compare, success: listOf(success), failure: listOf(failure) };
      return { $case: 'requestTxn', value };
    }
  }
}

function encodeCompare(compare: Compare): etcd.Compare {
  const found = TARGETS.find(([name]) => name === compare.target);
  if (found === undefined || compare.target === 'value' || compare.result !== 'equal') {
    throw new Error('the model compares only numbers, and only for equality');
  }
  const [, target, $case] = found;
  const targetUnion = { $case, value: Number(compare.number) };
  return { ...bytesOf(compare), target, targetUnion, result: etcd.Compare_CompareResult.EQUAL };
}

function decodeCompare(compare: etcd.Compare): Compare {
  const [target] = TARGETS.find(([, number]) => number === compare.target) ?? [];
  const number = compare.targetUnion?.value;
  const isEquality = compare.result === etcd.Compare_CompareResult.EQUAL;
  if (target === undefined || typeof number !== 'number' || !isEquality) {
    throw new Error('the model compares only numbers, and only for equality');
  }
  return { ...keysOf(compare), result: 'equal', target, number };
}

function decodeRequest(method: MethodName, message: Uint8Array): EtcdRequest {
  switch (method) {
    case 'Put':
      return operationOf({ $case: 'requestPut', value: etcd.PutRequest.decode(message) });
    case 'DeleteRange': {
      const value = etcd.DeleteRangeRequest.decode(message);
      return operationOf({ $case: 'requestDeleteRange', value });
    }
    case 'Txn':
      return operationOf({ $case: 'requestTxn', value: etcd.TxnRequest.decode(message) });
    case 'Compact':
      return { kind: 'compact', revision: etcd.CompactionRequest.decode(message).revision };
    case 'LeaseGrant': {
      const { ID, TTL } = etcd.LeaseGrantRequest.decode(message);
      return { kind: 'grant', lease: idOf(ID), ttl: TTL };
    }
    case 'LeaseRevoke':
      return { kind: 'revoke', lease: idOf(etcd.LeaseRevokeRequest.decode(message).ID) };
    case 'LeaseTimeToLive':
      return { kind: 'time-to-live', lease: idOf(etcd.LeaseTimeToLiveRequest.decode(message).ID) };
    default:
      throw new Error(`the model of etcd has no method ${method}`);
  }
}

function operationOf(request: Request | undefined): Operation {
  switch (request?.$case) {
    case 'requestPut': {
      const { key, value, lease, prevKv } = request.value;
      return {
        kind: 'put',
        key: fromBytes(key),
        value: fromBytes(value),
        lease: idOf(lease),
        prevKv,
      };
    }
    case 'requestRange': {
      const { limit, revision, keysOnly, countOnly } = request.value;
      return { kind: 'range', ...keysOf(request.value), limit, revision, keysOnly, countOnly };
    }
    case 'requestDeleteRange':
      return { kind: 'delete', ...keysOf(request.value), prevKv: request.value.prevKv };
    case 'requestTxn': {
      const { compare, success, failure } = request.value;
      return {
        kind: 'txn',
        compares: compare.map(decodeCompare),
        success: success.map((each) => operationOf(each.request)),
        failure: failure.map((each) => operationOf(each.request)),
      };
    }
    case undefined:
      throw new Error('a transaction has an empty operation');
  }
}

function encodeResponse(result: EtcdResult): Uint8Array {
  const header = headerAt(result.revision);
  if (result.kind === 'revoke' || result.kind === 'compact') {
    return etcd.CompactionResponse.encode({ header }).finish();
  }
  if (result.kind === 'grant') {
    const granted = { header, ID: String(result.lease), TTL: result.ttl, error: '' };
    return etcd.LeaseGrantResponse.encode(granted).finish();
  }
  if (result.kind === 'time-to-live') {
    const found = {
      header,
      ID: String(result.lease),
      TTL: result.ttl,
      grantedTTL: result.ttl,
      keys: [],
    };
    return etcd.LeaseTimeToLiveResponse.encode(found).finish();
  }
  const { $case, value } = responseOf(result);
  switch ($case) {
    case 'responsePut':
      return etcd.PutResponse.encode(value).finish();
    case 'responseRange':
      return etcd.RangeResponse.encode(value).finish();
    case 'responseDeleteRange':
      return etcd.DeleteRangeResponse.encode(value).finish();
    case 'responseTxn':
      return etcd.TxnResponse.encode(value).finish();
  }
}

function responseOf(result: OperationResult): Response {
  const header = headerAt(result.revision);
  switch (result.kind) {
    case 'put': {
      const prevKv = result.previous === null ? undefined : pairOf(result.previous);
      return { $case: 'responsePut', value: { header, prevKv } };
    }
    case 'range': {
      const { pairs, more, count } = result;
      return { $case: 'responseRange', value: { header, kvs: pairs.map(pairOf), more, count } };
    }
    case 'delete': {
      const value = { header, deleted: result.deleted, prevKvs: result.previous.map(pairOf) };
      return { $case: 'responseDeleteRange', value };
    }
    case 'txn': {
      const responses = result.results.map((each) => ({ response: responseOf(each) }));
      return { $case: 'responseTxn', value: { header, succeeded: result.succeeded, responses } };
    }
  }
}

function headerAt(revision: number): etcd.ResponseHeader {
  return { clusterId: '1', memberId: '1', revision, raftTerm: 1 };
}

const idOf = (text: string) => int64Of(BigInt(text));

function pairOf(pair: Pair) {
  return { ...pair, key: toBytes(pair.key), value: toBytes(pair.value), lease: String(pair.lease) };
}

function bytesOf({ key, end }: KeyRange) {
  return { key: toBytes(key), rangeEnd: toBytes(end ?? '') };
}

function keysOf({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): KeyRange {
  return { key: fromBytes(key), end: rangeEnd.length === 0 ? null : fromBytes(rangeEnd) };
}
