/**
 * Converts between the operations of `core/kv` and etcd's messages, as far as the simulated clients
 * and the proxy use them.
 */
import type { MethodName } from '#core/api/methods.js';
import type { Compare, KeyRange, Operation } from '#core/kv/index.js';
import { decode, encode, type Encodable, type MessageType } from '#core/protobuf/index.js';
import * as etcd from '#proto/generated/messages.js';
import { EtcdWriteCodec } from '#services/proxy/process/over-etcd/write-codec.js';
import type { EtcdRequest, EtcdResult, EtcdWire, EtcdWrite } from './codecs.js';

/** The method of each operation. Its fields in a transaction have the same name after `request` or `response`. */
const OPERATIONS = { put: 'Put', range: 'Range', delete: 'DeleteRange', txn: 'Txn' } as const;

const TARGETS = [
  ['version', etcd.CompareTarget.VERSION, 'version'],
  ['create', etcd.CompareTarget.CREATE, 'createRevision'],
  ['mod', etcd.CompareTarget.MOD, 'modRevision'],
] as const;

const RESPONSES: Record<EtcdWrite['kind'], MessageType<Pick<etcd.PutResponse, 'header'>>> = {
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
    const response = decode(RESPONSES[kind], bytes);
    // The headers of inner responses are left out: releases of etcd differ in them.
    const text = JSON.stringify(response, (name, value: unknown) => {
      if (name === 'header') return undefined;
      return typeof value === 'bigint' ? String(value) : value;
    });
    return kind === 'grant' ? text : `${text} at revision ${response.header?.revision ?? 0}`;
  },
};

function encodeRequest(write: EtcdWrite): { method: MethodName; message: Uint8Array } {
  switch (write.kind) {
    case 'grant':
      return {
        method: 'LeaseGrant',
        message: encode(etcd.LeaseGrantRequest, { ID: write.lease, TTL: write.ttl }),
      };
    case 'revoke':
      return {
        method: 'LeaseRevoke',
        message: encode(etcd.LeaseRevokeRequest, { ID: write.lease }),
      };
    case 'compact':
      return {
        method: 'Compact',
        message: encode(etcd.CompactionRequest, { revision: write.revision }),
      };
    default:
      return { method: OPERATIONS[write.kind], message: encodeOperation(write) };
  }
}

function encodeOperation(operation: Operation): Uint8Array {
  switch (operation.kind) {
    case 'put': {
      const { key, value, lease, prevKv } = operation;
      return encode(etcd.PutRequest, { key, value, lease, prevKv });
    }
    case 'range':
      return encode(etcd.RangeRequest, toEtcdRange(operation));
    case 'delete':
      return encode(etcd.DeleteRangeRequest, {
        ...toEtcdRange(operation),
        prevKv: operation.prevKv,
      });
    case 'txn': {
      const toOp = (each: Operation) => ({
        [`request${OPERATIONS[each.kind]}`]: encodeOperation(each),
      });
      const { compares, success, failure } = operation;
      return encode(etcd.TxnRequest, {
        compare: compares.map(encodeCompare),
        success: success.map(toOp),
        failure: failure.map(toOp),
      });
    }
  }
}

function encodeCompare(compare: Compare): Encodable<etcd.Compare<Uint8Array>> {
  const found = TARGETS.find(([name]) => name === compare.target);
  if (found === undefined || compare.target === 'value' || compare.result !== 'equal') {
    throw new Error('the model compares only numbers, and only for equality');
  }
  const [, target, field] = found;
  return {
    ...toEtcdRange(compare),
    target,
    [field]: Number(compare.number),
    result: etcd.CompareResult.EQUAL,
  };
}

function decodeCompare(compare: etcd.Compare): Compare {
  const [target, , field] = TARGETS.find(([, number]) => number === compare.target) ?? [];
  const number = field && compare[field];
  if (target === undefined || number === undefined || compare.result !== etcd.CompareResult.EQUAL) {
    throw new Error('the model compares only numbers, and only for equality');
  }
  return { ...toKeyRange(compare), result: 'equal', target, number };
}

function decodeRequest(method: MethodName, message: Uint8Array): EtcdRequest {
  switch (method) {
    case 'Put':
      return toOperation({ requestPut: decode(etcd.PutRequest, message) });
    case 'Range':
      return toOperation({ requestRange: decode(etcd.RangeRequest, message) });
    case 'DeleteRange':
      return toOperation({ requestDeleteRange: decode(etcd.DeleteRangeRequest, message) });
    case 'Txn':
      return toOperation({ requestTxn: decode(etcd.TxnRequest, message) });
    case 'Compact':
      return { kind: 'compact', revision: decode(etcd.CompactionRequest, message).revision };
    case 'LeaseGrant': {
      const { ID, TTL } = decode(etcd.LeaseGrantRequest, message);
      return { kind: 'grant', lease: ID, ttl: TTL };
    }
    case 'LeaseRevoke':
      return { kind: 'revoke', lease: decode(etcd.LeaseRevokeRequest, message).ID };
    case 'LeaseTimeToLive':
      return { kind: 'time-to-live', lease: decode(etcd.LeaseTimeToLiveRequest, message).ID };
    default:
      throw new Error(`the model of etcd has no method ${method}`);
  }
}

function toOperation(request: etcd.RequestOp): Operation {
  const { requestPut, requestRange, requestDeleteRange, requestTxn } = request;
  if (requestPut !== undefined) {
    const { key, value, lease, prevKv } = requestPut;
    return { kind: 'put', key, value, lease, prevKv };
  }
  if (requestRange !== undefined) {
    const { limit, revision, keysOnly, countOnly } = requestRange;
    return { kind: 'range', ...toKeyRange(requestRange), limit, revision, keysOnly, countOnly };
  }
  if (requestDeleteRange !== undefined)
    return { kind: 'delete', ...toKeyRange(requestDeleteRange), prevKv: requestDeleteRange.prevKv };
  if (requestTxn === undefined) throw new Error('a transaction has an empty operation');
  return {
    kind: 'txn',
    compares: requestTxn.compare.map(decodeCompare),
    success: requestTxn.success.map(toOperation),
    failure: requestTxn.failure.map(toOperation),
  };
}

function encodeResponse(result: EtcdResult): Uint8Array {
  const header = { clusterId: 1, memberId: 1, revision: result.revision, raftTerm: 1 };
  switch (result.kind) {
    case 'revoke':
    case 'compact':
      return encode(etcd.CompactionResponse, { header });
    case 'grant':
      return encode(etcd.LeaseGrantResponse, { header, ID: result.lease, TTL: result.ttl });
    case 'time-to-live': {
      const { lease: ID, ttl: TTL } = result;
      return encode(etcd.LeaseTimeToLiveResponse, { header, ID, TTL, grantedTTL: TTL });
    }
    case 'put':
      return encode(etcd.PutResponse, { header, prevKv: result.previous ?? undefined });
    case 'range': {
      const { pairs, more, count } = result;
      return encode(etcd.RangeResponse, { header, kvs: pairs, more, count });
    }
    case 'delete': {
      const { deleted, previous } = result;
      return encode(etcd.DeleteRangeResponse, { header, deleted, prevKvs: previous });
    }
    case 'txn': {
      const responses = result.results.map((each) => ({
        [`response${OPERATIONS[each.kind]}`]: encodeResponse(each),
      }));
      return encode(etcd.TxnResponse, { header, succeeded: result.succeeded, responses });
    }
  }
}

function toEtcdRange({ key, end }: KeyRange) {
  return { key, rangeEnd: end ?? '' };
}

function toKeyRange({ key, rangeEnd }: { key: string; rangeEnd: string }): KeyRange {
  return { key, end: rangeEnd === '' ? null : rangeEnd };
}
