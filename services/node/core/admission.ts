/** Validates a request before anything else is done with it. */
import {
  BCRYPT_COST_MAX,
  BCRYPT_COST_MIN,
  costOf,
  fromText,
  PASSWORD_BYTES_MAX,
  problemOf,
  type AuthChange,
  type Operation,
  type RefusalCode,
  type Watch,
  type WriteOperation,
} from '../../../core/kv/index.js';
import type { LeaseQuery } from '../../leader/core/index.js';
import {
  MalformedPayload,
  type AuthQuery,
  type LoginRequest,
  type NewPassword,
  type Payload,
  type PayloadCodec,
} from './ports.js';

/** The limits of one request, in bytes; `txnOperationsMax` counts operations. */
export interface RequestLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
}

export interface Inadmissible {
  readonly kind: 'inadmissible';
  readonly code: RefusalCode | 'malformed';
  /** Names the part that is wrong, its size or value, and the limit. */
  readonly message: string;
}

type Admitted<Kind> = Kind | Inadmissible;

/** As in etcd. */
const TTL_MAX = 9_000_000_000;

/**
 * Decodes and validates the operation of a read. Returns an `Inadmissible` if it is invalid; never throws, whatever the
 * bytes.
 */
export function admitRead(
  payload: Uint8Array,
  codec: PayloadCodec,
  limits: RequestLimits,
): Admitted<Operation | AuthQuery> {
  const operation = decode(payload, codec);
  if (operation.kind === 'auth-view') return operation;
  return isPlain(operation) ? checked(operation, payload, limits) : misplaced(operation);
}

/** The same for a write. */
export function admitWrite(
  payload: Uint8Array,
  codec: PayloadCodec,
  limits: RequestLimits,
): Admitted<WriteOperation | NewPassword> {
  const operation = decode(payload, codec);
  if (isPlain(operation)) return checked(operation, payload, limits);
  if (operation.kind === 'auth') return checkedAuth(operation, payload, limits);
  if (operation.kind === 'new-password') {
    const change = checkedAuth(operation.change, payload, limits);
    if (change.kind === 'inadmissible') return change;
    if (fromText(operation.password).length <= PASSWORD_BYTES_MAX) return operation;
    const text = `the password is longer than the ${PASSWORD_BYTES_MAX} bytes that bcrypt uses; choose a shorter one.`;
    return inadmissible('invalid', text);
  }
  if (operation.kind === 'revoke' || operation.kind === 'compact') return operation;
  if (operation.kind !== 'grant') return misplaced(operation);
  const { ttl } = operation;
  if (ttl >= 1 && ttl <= TTL_MAX) return operation;
  const message = `the lease has a time to live of ${ttl} s; give it from 1 to ${TTL_MAX} s.`;
  return inadmissible('invalid', message);
}

/** The same for a request about leases that is not written to the log. */
export function admitLeaseQuery(payload: Uint8Array, codec: PayloadCodec): Admitted<LeaseQuery> {
  const operation = decode(payload, codec);
  switch (operation.kind) {
    case 'inadmissible':
    case 'keep-alive':
    case 'time-to-live':
    case 'list':
      return operation;
    default:
      return misplaced(operation);
  }
}

/** The same for a login. */
export function admitLogin(payload: Uint8Array, codec: PayloadCodec): Admitted<LoginRequest> {
  if (payload.length > LOGIN_BYTES_MAX) {
    return tooLarge(
      'login',
      payload.length,
      `${LOGIN_BYTES_MAX}`,
      'Check the name and the password.',
    );
  }
  const operation = decode(payload, codec);
  return operation.kind === 'login' ? operation : misplaced(operation);
}

/** The same for a watch. */
export function admitWatch(
  payload: Uint8Array,
  codec: PayloadCodec,
  { keyBytesMax }: RequestLimits,
): Admitted<Watch> {
  const operation = decode(payload, codec);
  if (operation.kind !== 'watch') return misplaced(operation);
  const { key, end } = operation;
  const bytes = Math.max(key.length, end?.length ?? 0);
  if (bytes > keyBytesMax) {
    return tooLarge('key', bytes, `MAX_KEY_BYTES ${keyBytesMax}`, 'Use a shorter one.');
  }
  const problem =
    end === null && key === '' ? 'the watch has an empty key; give one, or a range.' : null;
  return problem === null ? operation : inadmissible('invalid', problem);
}

/** Users and roles have short names. */
const NAME_LENGTH_MAX = 256;
/** Enough for every name and password. */
const LOGIN_BYTES_MAX = 2_048;

function checkedAuth(
  change: AuthChange,
  payload: Uint8Array,
  { keyBytesMax, requestBytesMax }: RequestLimits,
): Admitted<AuthChange> {
  const { user, role, verifier, permission } = change;
  if (verifier !== '' && costOf(verifier) === null) {
    const text = `the hashed password is not a bcrypt hash with a cost from ${BCRYPT_COST_MIN} to ${BCRYPT_COST_MAX} in base64; send one, or the password itself.`;
    return inadmissible('invalid', text);
  }
  const length = Math.max(user.length, role.length);
  if (length > NAME_LENGTH_MAX) {
    const text = `a name has ${length} characters, the limit is ${NAME_LENGTH_MAX}. Use a shorter one.`;
    return inadmissible('too-large', text);
  }
  const keyBytes = Math.max(permission?.key.length ?? 0, permission?.end?.length ?? 0);
  if (keyBytes > keyBytesMax) return keyTooLarge(keyBytes, { keyBytesMax });
  const limit = `MAX_REQUEST_BYTES ${requestBytesMax}`;
  if (payload.length <= requestBytesMax) return change;
  return tooLarge('request', payload.length, limit, 'Split it.');
}

function decode(payload: Uint8Array, codec: PayloadCodec): Payload | Inadmissible {
  try {
    return codec.decodeOperation(payload);
  } catch (error) {
    if (error instanceof MalformedPayload) return inadmissible('malformed', error.message);
    throw error;
  }
}

/** The kinds that may be part of a transaction. */
const PLAIN: Readonly<Record<Operation['kind'], true>> = {
  put: true,
  range: true,
  delete: true,
  txn: true,
};

function isPlain(operation: Payload | Inadmissible): operation is Operation {
  return Object.hasOwn(PLAIN, operation.kind);
}

function misplaced(operation: Payload | Inadmissible): Inadmissible {
  if (operation.kind === 'inadmissible') return operation;
  const message = `the payload ${operation.kind} does not fit the kind of the request (session.proto).`;
  return inadmissible('invalid', message);
}

function checked(
  operation: Operation,
  payload: Uint8Array,
  limits: RequestLimits,
): Admitted<Operation> {
  // A key or value that is too large is reported first: that error is more useful than one about the whole request.
  const excess = excessOf(operation, limits, limits.txnOperationsMax);
  if (excess !== null) return excess;
  const { requestBytesMax } = limits;
  if (payload.length > requestBytesMax) {
    return tooLarge('request', payload.length, `MAX_REQUEST_BYTES ${requestBytesMax}`, 'Split it.');
  }
  const problem = problemOf(operation);
  return problem === null ? operation : inadmissible(problem.code, problem.message);
}

function excessOf(
  operation: Operation,
  limits: RequestLimits,
  operationsLeft: number,
): Inadmissible | null {
  if (operation.kind === 'txn') return excessOfTxn(operation, limits, operationsLeft);
  if (operation.key.length > limits.keyBytesMax) {
    return keyTooLarge(operation.key.length, limits);
  }
  const valueBytes = 'value' in operation ? (operation.value ?? '').length : 0;
  if (valueBytes > limits.valueBytesMax) {
    const advice = 'Store it in parts, under several keys.';
    const limit = `MAX_VALUE_BYTES ${limits.valueBytesMax}`;
    return tooLarge('value', valueBytes, limit, advice);
  }
  return null;
}

function excessOfTxn(
  txn: Extract<Operation, { kind: 'txn' }>,
  limits: RequestLimits,
  operationsLeft: number,
): Inadmissible | null {
  const operations = Math.max(txn.compares.length, txn.success.length, txn.failure.length);
  if (operations > operationsLeft) {
    return inadmissible(
      'too-large',
      `the transaction has ${operations} operations, the limit is MAX_TXN_OPS ${limits.txnOperationsMax} ` +
        'with those of the transactions within it. Split it.',
    );
  }
  for (const compare of txn.compares) {
    if (compare.key.length > limits.keyBytesMax) {
      return keyTooLarge(compare.key.length, limits);
    }
  }
  for (const operation of [...txn.success, ...txn.failure]) {
    const excess = excessOf(operation, limits, operationsLeft - operations);
    if (excess !== null) return excess;
  }
  return null;
}

function keyTooLarge(
  size: number,
  { keyBytesMax }: Pick<RequestLimits, 'keyBytesMax'>,
): Inadmissible {
  return tooLarge('key', size, `MAX_KEY_BYTES ${keyBytesMax}`, 'Use a shorter one.');
}

function tooLarge(what: string, size: number, limit: string, advice: string): Inadmissible {
  return inadmissible(
    'too-large',
    `the ${what} has ${size} bytes, the limit is ${limit}. ${advice}`,
  );
}

export function inadmissible(code: Inadmissible['code'], message: string): Inadmissible {
  return { kind: 'inadmissible', code, message };
}
