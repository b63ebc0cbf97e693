/** Converts operations and results between protobuf and the types of the state. */
import { createHash } from 'node:crypto';
import { AUTH_CHANGES, fromText, KEEP_LEASE, shownKey } from '../../../core/kv/index.js';
import type {
  AuthChange,
  ByteString,
  Change,
  Compare,
  Delete,
  Operation,
  OperationResult,
  Pair,
  Permission,
  Put,
  Range,
  Txn,
  Watch,
} from '../../../core/kv/index.js';
import {
  CompareResult as WireCompareResult,
  CompareTarget as WireCompareTarget,
  Operation as WireOperation,
  OperationResult as WireResult,
  Position as WirePosition,
  type AuthChangeRequest,
  type AuthViewRequest,
  type Change as WireChange,
  type Compare as WireCompare,
  type DeleteRequest,
  type KeyValue,
  type Permission as WirePermission,
  type PutRequest,
  type RangeRequest,
  type TxnRequest,
  type WatchRequest,
} from '../../../proto/generated/relevo/v1/kv.js';
import { NO_BYTES } from '../../../core/call/frames.js';
import { isPurpose } from '../../../core/api/purposes.js';
import {
  MalformedPayload,
  type AuthQuery,
  type NewPassword,
  type Payload,
  type PayloadCodec,
  type PayloadResult,
} from '../core/ports.js';
import { decode, encode, type Codec } from '../../../runtime/rpc/transport/generated-codecs.js';
import { decodedBytes, UNCHECKED_BYTES_MAX } from '../../../runtime/rpc/transport/message-cost.js';
import { shapeOfType } from '../../../runtime/rpc/transport/shapes.js';
import { decodePlain, encodePlain } from './plain-payloads.js';

export const protobufPayloads: PayloadCodec = {
  decodeOperation(payload) {
    return decodePlain(payload) ?? decodeAny(payload);
  },
  encodeResult(result) {
    return encodePlain(result) ?? encodeAny(result);
  },
  encodePosition({ revision, nextKey, messages, sent, counted, count }) {
    const wire = { revision, nextKey: bytes(nextKey), messages, sent, counted };
    return encode(
      WirePosition,
      count === null ? wire : { ...wire, total: { $case: 'count', value: count } },
    );
  },
  decodePosition(position) {
    const { nextKey, total, ...numbers } = decoded(WirePosition, position, 'a Position');
    return { ...numbers, nextKey: byteString(nextKey), count: total?.value ?? null };
  },
  digest,
};

/** Uses only the generated codec. */
export function encodeAny(result: PayloadResult): Uint8Array {
  return encode(WireResult, wireResult(result));
}

/** Uses only the generated codec. */
export function decodeAny(payload: Uint8Array): Payload {
  const wire = decoded(WireOperation, payload, 'an Operation', 'relevo.v1.Operation');
  if (wire.kind?.$case === 'watch') return watchOf(wire.kind.value);
  return nonTransactionalOf(wire) ?? operationOf(wire);
}

function decoded<Message>(
  codec: Codec<Message>,
  encoded: Uint8Array,
  what: string,
  type = '',
): Message {
  try {
    if (encoded.length > UNCHECKED_BYTES_MAX) decodedBytes(shapeOfType(type), encoded);
    return decode(codec, encoded);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new MalformedPayload(`the payload is not ${what} (kv.proto): ${reason}.`);
  }
}

function watchOf(wire: WatchRequest): Watch {
  const { from, previous, withoutPuts, withoutDeletes } = wire;
  return {
    kind: 'watch',
    key: byteString(wire.key),
    end: rangeEnd(wire.rangeEnd),
    previous,
    puts: !withoutPuts,
    deletes: !withoutDeletes,
    isResumed: false,
    from: from === 0 ? null : { revision: from, key: '' },
  };
}

/** Converts what can't be part of a transaction. Null for everything else. */
function nonTransactionalOf({ kind }: WireOperation): Exclude<Payload, Operation> | null {
  switch (kind?.$case) {
    case 'leaseGrant':
      return { kind: 'grant', lease: kind.value.lease, ttl: kind.value.ttl };
    case 'leaseRevoke':
      return { kind: 'revoke', lease: kind.value.lease };
    case 'compact':
      return { kind: 'compact', revision: kind.value.revision };
    case 'leaseKeepAlive':
      return { kind: 'keep-alive', lease: kind.value.lease };
    case 'leaseTimeToLive':
      return { kind: 'time-to-live', lease: kind.value.lease, keys: kind.value.keys };
    case 'leaseList':
      return { kind: 'list', after: kind.value.after ?? null };
    case 'authChange':
      return authChangeOf(kind.value);
    case 'authView':
      return authQueryOf(kind.value);
    case 'login':
      return { kind: 'login', user: kind.value.user, password: kind.value.password };
    default:
      return null;
  }
}

function authChangeOf(wire: AuthChangeRequest): AuthChange | NewPassword {
  const { user, role, secret, permission } = wire;
  const name = AUTH_CHANGES.find((each) => each === wire.change);
  if (name === undefined) {
    throw new MalformedPayload(
      `the change ${shownKey(fromText(wire.change))} is not known (kv.proto).`,
    );
  }
  const setsPassword = name === 'add-user' || name === 'set-password';
  const change: AuthChange = {
    kind: 'auth',
    change: name,
    user,
    role,
    verifier: setsPassword && secret?.$case === 'hashedPassword' ? verifierOf(secret.value) : '',
    permission: permission === undefined ? null : permissionOf(permission),
  };
  return setsPassword && secret?.$case === 'password'
    ? { kind: 'new-password', change, password: secret.value }
    : change;
}

/** What is not base64 stays as it is, and is refused like any other text that is not a bcrypt hash. */
function verifierOf(hashedPassword: string): string {
  return Buffer.from(hashedPassword, 'base64').toString('latin1') || hashedPassword;
}

function authQueryOf({ purpose, secrets }: AuthViewRequest): AuthQuery {
  if (purpose === '' || isPurpose(purpose)) {
    return { kind: 'auth-view', purpose: purpose === '' ? null : purpose, secrets };
  }
  throw new MalformedPayload(`the purpose ${shownKey(fromText(purpose))} is not known (kv.proto).`);
}

function digest(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

function permissionOf({ key, rangeEnd: end, read, write }: WirePermission): Permission {
  if (!read && !write) {
    throw new MalformedPayload('the permission allows neither to read nor to write (kv.proto).');
  }
  const access = read && write ? 'read-write' : read ? 'read' : 'write';
  return { key: byteString(key), end: rangeEnd(end), access };
}

function wirePermission({ key, end, access }: Permission): WirePermission {
  return {
    key: bytes(key),
    rangeEnd: end === null ? NO_BYTES : bytes(end),
    read: access !== 'write',
    write: access !== 'read',
  };
}

function operationOf(wire: WireOperation): Operation {
  switch (wire.kind?.$case) {
    case 'put':
      return putOf(wire.kind.value);
    case 'range':
      return rangeOf(wire.kind.value);
    case 'delete':
      return deleteOf(wire.kind.value);
    case 'txn':
      return txnOf(wire.kind.value);
    case undefined:
      throw new MalformedPayload(
        'the Operation is empty: it needs one of put, range, delete and txn (kv.proto).',
      );
    default:
      throw new MalformedPayload(
        `${wire.kind?.$case} is not known here, or can't be part of a transaction.`,
      );
  }
}

function putOf(put: PutRequest): Put {
  const { returnPrevious } = put;
  const lease = put.ignoreLease ? KEEP_LEASE : put.lease;
  return {
    kind: 'put',
    key: byteString(put.key),
    value: put.ignoreValue ? null : byteString(put.value),
    lease,
    returnPrevious,
  };
}

function rangeOf(range: RangeRequest): Range {
  const { limit, revision, keysOnly, countOnly } = range;
  const end = rangeEnd(range.rangeEnd);
  return { kind: 'range', key: byteString(range.key), end, limit, revision, keysOnly, countOnly };
}

function deleteOf(wire: DeleteRequest): Delete {
  const end = rangeEnd(wire.rangeEnd);
  return { kind: 'delete', key: byteString(wire.key), end, returnPrevious: wire.returnPrevious };
}

function txnOf(txn: TxnRequest): Txn {
  return {
    kind: 'txn',
    compares: txn.compares.map(compareOf),
    success: txn.success.map(operationOf),
    failure: txn.failure.map(operationOf),
  };
}

const TARGETS: Readonly<Record<number, Compare['target']>> = {
  [WireCompareTarget.COMPARE_TARGET_VALUE]: 'value',
  [WireCompareTarget.COMPARE_TARGET_VERSION]: 'version',
  [WireCompareTarget.COMPARE_TARGET_CREATE]: 'create',
  [WireCompareTarget.COMPARE_TARGET_MOD]: 'mod',
  [WireCompareTarget.COMPARE_TARGET_LEASE]: 'lease',
};

const RESULTS: Readonly<Record<number, Compare['result']>> = {
  [WireCompareResult.COMPARE_RESULT_EQUAL]: 'equal',
  [WireCompareResult.COMPARE_RESULT_GREATER]: 'greater',
  [WireCompareResult.COMPARE_RESULT_LESS]: 'less',
  [WireCompareResult.COMPARE_RESULT_NOT_EQUAL]: 'not-equal',
};

function compareOf(compare: WireCompare): Compare {
  const { number } = compare;
  const result = RESULTS[compare.result];
  if (result === undefined) throw unknownValue('result', compare.result, 'CompareResult');
  const target = TARGETS[compare.target];
  if (target === undefined) throw unknownValue('target', compare.target, 'CompareTarget');
  const key = byteString(compare.key);
  const end = rangeEnd(compare.rangeEnd);
  return target === 'value'
    ? { key, end, result, target, value: byteString(compare.value) }
    : { key, end, result, target, number };
}

function unknownValue(what: string, value: number, type: string): MalformedPayload {
  return new MalformedPayload(`compare ${what} ${value} is not one of ${type} (kv.proto).`);
}

function wireResult(result: PayloadResult): WireResult {
  switch (result.kind) {
    case 'grant': {
      const { revision, lease, ttl } = result;
      return { kind: { $case: 'leaseGrant', value: { revision, lease, ttl } } };
    }
    case 'revoke':
      return { kind: { $case: 'leaseRevoke', value: { revision: result.revision } } };
    case 'compact':
      return { kind: { $case: 'compact', value: { revision: result.revision } } };
    case 'keep-alive':
      return { kind: { $case: 'leaseKeepAlive', value: { ttl: result.ttl } } };
    case 'time-to-live': {
      const { lease, ttl, grantedTtl, keyCount } = result;
      const value = { lease, ttl, grantedTtl, keyCount, keys: result.keys.map(bytes) };
      return { kind: { $case: 'leaseTimeToLive', value } };
    }
    case 'list': {
      const { leases, more } = result;
      return { kind: { $case: 'leaseList', value: { leases: [...leases], more } } };
    }
    case 'auth':
      return { kind: { $case: 'authChange', value: { revision: result.revision } } };
    case 'login':
      return { kind: { $case: 'login', value: { token: result.token } } };
    case 'auth-view': {
      const { enabled, revision, all } = result;
      const users = result.users.map((user) => ({ ...user, roles: [...user.roles] }));
      const roles = result.roles.map(({ name, permissions }) => {
        return { name, permissions: permissions.map(wirePermission) };
      });
      return { kind: { $case: 'authView', value: { enabled, revision, all, users, roles } } };
    }
    case 'watch': {
      const { revision, changes, isPartial: partial, oldest } = result;
      const value = { revision, partial, oldest, changes: changes.map(wireChange) };
      return { kind: { $case: 'watch', value } };
    }
    default:
      return operationResult(result);
  }
}

function wireChange({ pair, previous }: Change): WireChange {
  return { pair: wirePair(pair), ...(previous && { previous: wirePair(previous) }) };
}

function operationResult(result: OperationResult): WireResult {
  const common = { revision: result.revision, readGone: result.readGone === true };
  switch (result.kind) {
    case 'put': {
      const { previous } = result;
      const value = previous === null ? common : { previous: wirePair(previous), ...common };
      return { kind: { $case: 'put', value } };
    }
    case 'range': {
      const { more, count } = result;
      const value = { more, count, pairs: result.pairs.map(wirePair), ...common };
      return { kind: { $case: 'range', value } };
    }
    case 'delete': {
      const { deleted } = result;
      const value = { deleted, previous: result.previous.map(wirePair), ...common };
      return { kind: { $case: 'delete', value } };
    }
    case 'txn': {
      const { succeeded } = result;
      const value = { succeeded, results: result.results.map(operationResult), ...common };
      return { kind: { $case: 'txn', value } };
    }
  }
}

function wirePair(pair: Pair): KeyValue {
  const { createRevision, modRevision, version, lease } = pair;
  return {
    key: bytes(pair.key),
    value: bytes(pair.value),
    createRevision,
    modRevision,
    version,
    lease,
  };
}

function rangeEnd(end: Uint8Array): ByteString | null {
  return end.length === 0 ? null : byteString(end);
}

/** Makes a copy, so that a stored key or value does not keep the whole message in memory. */
function byteString(bytes: Uint8Array): ByteString {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

function bytes(text: ByteString): Uint8Array {
  return Buffer.from(text, 'latin1');
}
