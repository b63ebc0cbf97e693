/**
 * Declares which arguments the library refuses at run time. It refuses the mistakes that do harm: those with which a
 * call would succeed, but read or change something else than the caller meant. A mistake that makes the call fail
 * anyway needs no check. The classes pass these tables to `checkArguments`.
 */
import { isUint8Array } from 'node:util/types';
import { escapeControl, isPem } from '#core/text/safe-text.js';
import {
  is,
  isObject,
  listOf,
  numeric,
  object,
  oneOf,
  optional,
  variants,
  type Check,
  type Checks,
} from './argument-checks.js';
import {
  CLOSE_TIMEOUT,
  KEY_TTL,
  LEASE_TIME_LEFT,
  LEASE_TTL,
  LOCK_TTL,
  TIMEOUT,
} from './durations.js';
import type * as Api from './types.js';

const isText = (value: unknown): value is string => typeof value === 'string';
/** `instanceof` would reject bytes from another realm, as in a Jest test. */
const isData = (value: unknown): boolean => isText(value) || isUint8Array(value);
const isEmpty = (value: unknown): boolean => isData(value) && (value as Api.Data).length === 0;
const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

const ANY: Check = () => null;
const TEXT = is('text', isText);
const TEXT_OR_BYTES = is('text or bytes', isData);
/** UTF-8 cannot encode a lone surrogate, so different texts that contain one would become the same key. */
const DATA: Check = (value) =>
  isText(value) && /\p{Surrogate}/u.test(value)
    ? ' has half of a surrogate pair'
    : TEXT_OR_BYTES(value);
export const isValue = (value: unknown): boolean => isData(value) || Number.isFinite(value);
const VALUE = is('text, bytes or a finite number (putJson writes other values)', isValue);
/** The text 'false', as from an environment variable, would count as true. */
const FLAG = optional(is('true or false', (value) => typeof value === 'boolean'));
const WHOLE_NUMBER = numeric('a whole number below 2^53', Number.isSafeInteger);
const COUNT = optional(numeric('a whole number from 0 on', isCount));
const LEASE = is('a whole number of 64 bits (a bigint from 2^53 on)', (id) =>
  typeof id === 'bigint' ? id === BigInt.asIntN(64, id) : Number.isSafeInteger(id),
);

const options = <Type>(fields: Checks<Type>): Check =>
  optional(
    object(fields, ({ once, requestId, ttl, lease, keepLease }) => {
      // The write would be applied a second time.
      if (once === true && requestId !== undefined)
        return ' has once and requestId; leave out once';
      const hasLease = lease !== undefined || keepLease === true;
      return ttl !== undefined && hasLease ? ' has a ttl and a lease; choose one' : null;
    }),
  );

const CALL_FIELDS = { timeoutMs: TIMEOUT, signal: ANY };
const CONSISTENCY_FIELDS = {
  consistency: optional(oneOf('linearizable', 'stale')),
  minRevision: COUNT,
};
const READ_FIELDS = { ...CALL_FIELDS, ...CONSISTENCY_FIELDS, revision: COUNT };
const WRITE_FIELDS = { ...CALL_FIELDS, requestId: ANY, once: FLAG };
const PUT_FIELDS = { lease: optional(LEASE), keepLease: FLAG, returnPrevious: FLAG };
const RANGE_FIELDS: Checks<Api.RangeView> = {
  limit: COUNT,
  keysOnly: FLAG,
  countOnly: FLAG,
  sortBy: optional(oneOf('key', 'version', 'createRevision', 'modRevision', 'value')),
  descending: FLAG,
  maxCreateRevision: COUNT,
};

const READ_OPTIONS = options<Api.ReadOptions>(READ_FIELDS);
const LOCK_OPTIONS = options({ ...CALL_FIELDS, ttl: optional(LOCK_TTL) });
const WORK_OR_OPTIONS: Check = (value) =>
  typeof value === 'function' ? null : LOCK_OPTIONS(value);
const LOCK = optional(is('a lock', (lock) => isObject(lock) && isObject(lock['isOwner'])));
const MODIFY_FIELDS = { ttl: optional(KEY_TTL), lease: optional(LEASE), lock: LOCK };
const MODIFY_OPTIONS = options<Api.ModifyOptions>({ ...WRITE_FIELDS, ...MODIFY_FIELDS });

const SELECTOR_FIELDS = {
  key: optional(DATA),
  end: optional(DATA),
  prefix: optional(DATA),
  all: optional(is('true, as in { all: true }', (value) => value === true)),
};

const missingSelectorText = (example = 'a/'): string =>
  ` has to select keys with one of { prefix: ${escapeControl(JSON.stringify(example))} }, { key }, { key, end } and { all: true }`;

/** Accepts an object that selects keys in exactly one way, and has these other fields. */
function withSelector(others: Readonly<Record<string, Check>>): Check {
  const check = object({ ...SELECTOR_FIELDS, ...others }, (given) => {
    const { key, end, prefix, all } = given;
    const selectorCount =
      Number('key' in given) + Number('prefix' in given) + Number('all' in given);
    // `end` is valid only together with `key`.
    const start = end === undefined ? (key ?? prefix ?? all) : key;
    return selectorCount === 1 && start !== undefined ? null : missingSelectorText();
  });
  return (value) =>
    isObject(value) ? check(value) : missingSelectorText(isText(value) ? value : undefined);
}

const SELECTOR = withSelector({});

/**
 * A text such as 'flags/' looks like a prefix. As one key, it would silently select nothing. As a prefix, it could
 * delete more than the caller meant. Bytes, such as the key of a pair, always mean one key.
 */
const KEY_OR_SELECTOR: Check = (value) => {
  if (!isText(value) || !value.endsWith('/')) return isData(value) ? DATA(value) : SELECTOR(value);
  const quoted = escapeControl(JSON.stringify(value));
  return ` ends with a slash; write { prefix: ${quoted} } for all keys with this prefix, or { key: ${quoted} } for this one key`;
};

/** The options with which other libraries ask for the next page. */
const PAGING_FIELDS = ['offset', 'skip', 'page', 'cursor', 'after', 'startAfter', 'start', 'from'];

function withPagingAdvice(check: Check): Check {
  return (value) => {
    const problem = check(value);
    const field =
      problem !== null && isObject(value) && PAGING_FIELDS.find((name) => name in value);
    if (typeof field !== 'string') return problem;
    return ` has no field ${field}; the next page is the range { key, end } that begins after the last key: copy the loop in docs/clients.md#a-long-list-in-pages`;
  };
}

/** Refuses a range with an empty start, which may be a variable that was not set. */
function forDeletion(check: Check): Check {
  return (value) => {
    const { prefix, key, end } = (value ?? {}) as Record<string, unknown>;
    const hasEmptyStart = isEmpty(prefix) || (isEmpty(key) && end !== undefined);
    if (!hasEmptyStart) return check(value);
    const field = isEmpty(prefix) ? 'prefix' : 'key';
    return check(value) ?? `.${field} is empty; to delete all keys, use { all: true }`;
  };
}

const compareWith = (value: Check): Check =>
  withSelector({ target: ANY, result: oneOf('equal', 'not-equal', 'greater', 'less'), value });
const COMPARE = variants('target', {
  version: compareWith(WHOLE_NUMBER),
  createRevision: compareWith(WHOLE_NUMBER),
  modRevision: compareWith(WHOLE_NUMBER),
  lease: compareWith(LEASE),
  value: compareWith(DATA),
});

// Transactions nest, so the arrow function delays the use of `OPERATION` until it is defined.
const BRANCH = optional(listOf((value) => OPERATION(value)));
const TXN_FIELDS = { compares: optional(listOf(COMPARE)), success: BRANCH, failure: BRANCH };
const OPERATION: Check = variants('kind', {
  put: object({ kind: ANY, key: DATA, value: VALUE, ...PUT_FIELDS }),
  range: withSelector({ kind: ANY, revision: COUNT, ...RANGE_FIELDS }),
  delete: forDeletion(withSelector({ kind: ANY, returnPrevious: FLAG })),
  txn: object({ kind: ANY, ...TXN_FIELDS }),
});

/** The error about a missing file would print the private key. */
const PATH: Check = (value) =>
  isText(value) && isPem(value) ? ' has to be a path, and not the content of a file' : null;
const TLS_FILES = object(
  { directory: PATH, authority: PATH, certificate: PATH, key: PATH },
  (tls) =>
    'directory' in tls && Object.values(tls).filter(isText).length !== 1
      ? ' has to name either a directory or single files'
      : null,
);

const CLIENT_FIELDS = {
  timeoutMs: TIMEOUT,
  tls: optional(TLS_FILES),
  plaintext: FLAG,
  user: options<Api.User>({ name: TEXT, password: TEXT }),
  name: ANY,
  clusterId: optional(TEXT),
  proxyOnly: FLAG,
  nodes: ANY,
  knownAddresses: ANY,
};

export const CLIENT_OPTIONS = options<Api.ClientOptions>(CLIENT_FIELDS);

export const CONNECT_SIGNATURES = {
  connect: {
    endpoints: ANY,
    options: options<Api.ConnectOptions>({ ...CLIENT_FIELDS, signal: ANY }),
  },
};

export const CLOSE_SIGNATURES = { close: { timeoutMs: CLOSE_TIMEOUT } };

/** The methods that a client and a namespace each implement. */
export const KEYS_SIGNATURES = {
  put: {
    key: DATA,
    value: VALUE,
    options: options<Api.PutOptions>({ ...WRITE_FIELDS, ...PUT_FIELDS, ...MODIFY_FIELDS }),
  },
  get: { key: DATA, options: READ_OPTIONS },
  getWithMeta: { key: DATA, options: READ_OPTIONS },
  range: {
    selector: SELECTOR,
    options: withPagingAdvice(
      options<Api.RangeOptions>({ ...READ_FIELDS, ...RANGE_FIELDS, onPart: ANY }),
    ),
  },
  delete: {
    selector: forDeletion(KEY_OR_SELECTOR),
    options: options<Api.DeleteOptions>({ ...WRITE_FIELDS, returnPrevious: FLAG, lock: LOCK }),
  },
  txn: {
    txn: object<Api.Txn>(TXN_FIELDS),
    options: options<Api.TxnOptions>({ ...WRITE_FIELDS, ...CONSISTENCY_FIELDS }),
  },
  watch: {
    selector: KEY_OR_SELECTOR,
    options: options<Api.WatchOptions>({
      from: COUNT,
      previous: FLAG,
      only: optional(oneOf('puts', 'deletes')),
      signal: ANY,
    }),
  },
  history: {
    key: DATA,
    options: options<Api.HistoryOptions>({ ...CALL_FIELDS, from: COUNT, limit: COUNT }),
  },
  namespace: {
    prefix: (value: unknown) =>
      isEmpty(value) ? ' is empty; for all keys, use no namespace' : DATA(value),
  },
};

/** Without the slash, each name in a mirror would begin with one, and `get` would find nothing. */
const FOLDER: Check = (value) =>
  DATA(value) ??
  (isEmpty(value) ||
  Buffer.from(value as Api.Data)
    .toString()
    .endsWith('/')
    ? null
    : " has to end with a slash, as in 'staging/'; for another separator, use namespace('staging:').mirror('')");

const TEXT_FOLDER: Check = (value) => TEXT(value) ?? FOLDER(value);
const PREFIXES: Check = (value) => {
  if (!Array.isArray(value)) return TEXT_FOLDER(value);
  return value.length === 0 ? ' is an empty list' : listOf(TEXT_FOLDER)(value);
};

export const KEYSPACE_SIGNATURES = {
  cas: {
    key: DATA,
    expected: (value: unknown) =>
      isObject(value) && 'modRevision' in value ? null : optional(VALUE)(value ?? undefined),
    value: VALUE,
    options: MODIFY_OPTIONS,
  },
  update: {
    key: DATA,
    change: ANY,
    options: options<Api.UpdateOptions>({ ...CALL_FIELDS, ...MODIFY_FIELDS }),
  },
  increment: { key: DATA, by: optional(WHOLE_NUMBER), options: MODIFY_OPTIONS },
  expire: {
    key: DATA,
    ttl: KEY_TTL,
    options: options<Api.GuardedOptions>({ ...WRITE_FIELDS, lock: LOCK }),
  },
  timeToLive: { key: DATA, options: options<Api.CallOptions>(CALL_FIELDS) },
  mirror: { prefix: FOLDER, options: options<Api.CallOptions>(CALL_FIELDS) },
  settings: {
    prefixes: PREFIXES,
    schema: is("a Standard Schema, such as zod's", (value) => '~standard' in Object(value)),
    options: options({ ...CALL_FIELDS, optional: optional(listOf(TEXT)), showValues: FLAG }),
  },
  register: {
    key: DATA,
    value: VALUE,
    options: options({
      ...CALL_FIELDS,
      ttl: optional(LOCK_TTL),
      check: optional(is('a function', (value) => typeof value === 'function')),
    }),
  },
  lock: { name: ANY, workOrOptions: WORK_OR_OPTIONS, options: LOCK_OPTIONS },
  tryLock: { name: ANY, workOrOptions: WORK_OR_OPTIONS, options: LOCK_OPTIONS },
};

export const ELECTION_SIGNATURES = { campaign: { value: DATA, options: LOCK_OPTIONS } };

export const LEASE_SIGNATURES = {
  grant: {
    ttl: LEASE_TTL,
    options: options<Api.GrantOptions>({ ...WRITE_FIELDS, lease: optional(LEASE) }),
  },
  keepAlive: { lease: ANY, leftMs: LEASE_TIME_LEFT },
  revoke: { lease: LEASE, options: options<Api.WriteOptions>(WRITE_FIELDS) },
};

const PASSWORD = is('text or null', (value) => value === null || isText(value));

export const AUTH_SIGNATURES = {
  enable: { rootPassword: optional(TEXT) },
  addUser: { user: TEXT, password: PASSWORD },
  setPassword: {
    user: TEXT,
    password: (value: unknown) =>
      value === '' ? ' is empty; to remove a password, give null' : PASSWORD(value),
  },
  permit: { role: TEXT, access: oneOf('read', 'write', 'read-write'), keys: SELECTOR },
  forbid: { role: TEXT, keys: SELECTOR },
};
