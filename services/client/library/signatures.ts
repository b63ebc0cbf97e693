/**
 * Declares which arguments each public method of the library accepts at run time. The classes pass these tables to
 * `checkArguments`. The compiler compares them with the methods and with `types.ts`, so they cannot drift apart.
 */
import { escapeControl, isPem } from '../../../core/text/safe-text.js';
import {
  is,
  isObject,
  listOf,
  numeric,
  object,
  oneOf,
  optional,
  rejects,
  throws,
  variants,
  type Check,
  type Checks,
} from './checks.js';
import type * as Api from './types.js';

const isText = (value: unknown): value is string => typeof value === 'string';
const isData = (value: unknown): boolean =>
  typeof value === 'string' || value instanceof Uint8Array;
const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

const TEXT_OR_BYTES = is<Api.Data>('text or bytes', isData);
const TEXT = is<string>('text', isText);
/** UTF-8 cannot encode a lone surrogate, so different texts that contain one would become the same key. */
const DATA: Check<Api.Data> = (value) =>
  isText(value) && /\p{Surrogate}/u.test(value)
    ? ' has half of a surrogate pair'
    : TEXT_OR_BYTES(value);
const VALUE = is<Api.Data>('text or bytes (putJson writes other values)', isData);
const PASSWORD = is<string | null>('text or null', (value) => value === null || isText(value));
const FLAG = optional(is<boolean>('true or false', (value) => typeof value === 'boolean'));
const COUNT = optional(numeric('a whole number from 0 on', isCount));
const SECONDS = numeric('a whole number of seconds', isCount);
const TIMEOUT = optional(
  numeric('milliseconds, and at most 24 days', (ms) => ms >= 0 && ms < 2 ** 31),
);
const CONSISTENCY = optional(oneOf('linearizable', 'stale'));
const LEASE = is<Api.LeaseId>('a whole number of 64 bits (a bigint from 2^53 on)', (id) =>
  typeof id === 'bigint' ? id === BigInt.asIntN(64, id) : Number.isSafeInteger(id),
);
// A test framework may have a class of its own for signals, so `instanceof` would be wrong.
const SIGNAL = optional(
  is<AbortSignal>('an AbortSignal', (value) => {
    const { aborted, addEventListener } = (value ?? {}) as Record<string, unknown>;
    return typeof aborted === 'boolean' && typeof addEventListener === 'function';
  }),
);

const options = <Type>(fields: Checks<Type>): Check<Type | undefined> =>
  optional(object<Type>(fields));

const writeOptions = <Type extends Api.WriteOptions>(
  fields: Checks<Type>,
): Check<Type | undefined> =>
  optional(
    object<Type>(fields, ({ once, requestId }) =>
      once === true && requestId !== undefined ? ' has once and requestId; leave out once' : null,
    ),
  );

const CALL = { timeoutMs: TIMEOUT, signal: SIGNAL };
const READ = { ...CALL, consistency: CONSISTENCY, minRevision: COUNT, revision: COUNT };
const WRITE = { ...CALL, requestId: optional(TEXT), once: FLAG };
const PUT = { lease: optional(LEASE), keepLease: FLAG, returnPrevious: FLAG };
const VIEW: Checks<Api.RangeView> = {
  limit: COUNT,
  keysOnly: FLAG,
  countOnly: FLAG,
  sortBy: optional(oneOf('key', 'version', 'create', 'mod', 'value')),
  descending: FLAG,
  maxCreateRevision: COUNT,
};

const CALL_OPTIONS = options<Api.CallOptions>(CALL);
const READ_OPTIONS = options<Api.ReadOptions>(READ);
const WRITE_OPTIONS = writeOptions<Api.WriteOptions>(WRITE);
const PUT_OPTIONS = writeOptions<Api.PutOptions>({ ...WRITE, ...PUT, ttl: optional(SECONDS) });
const LOCK_OPTIONS = options<Api.CallOptions & { ttl?: number }>({
  ...CALL,
  ttl: optional(SECONDS),
});

type FieldOf<Union> = Union extends unknown ? keyof Union : never;
type Selecting = FieldOf<Api.KeySelector>;

const SELECTING = {
  key: optional(DATA),
  end: optional(DATA),
  prefix: optional(DATA),
  all: optional(is<true>('true, as in { all: true }', (value) => value === true)),
} satisfies Record<Selecting, unknown>;

const noSelection = (example = 'a/'): string =>
  ` has to select keys with one of { prefix: ${escapeControl(JSON.stringify(example))} }, { key }, { key, end } and { all: true }`;

/** Accepts an object that selects keys in exactly one way, and has these other fields. */
function selecting<Type extends Api.KeySelector>(
  others: Checks<Omit<Type, Selecting>>,
): Check<Type> {
  const check = object<object>({ ...SELECTING, ...others }, (given) => {
    const { key, end, prefix, all } = given as Record<Selecting, unknown>;
    const ways = Number('key' in given) + Number('prefix' in given) + Number('all' in given);
    const start = end === undefined ? (key ?? prefix ?? all) : key;
    return ways === 1 && start !== undefined ? null : noSelection();
  });
  return (value) =>
    isObject(value) ? check(value) : noSelection(isText(value) ? value : undefined);
}

const SELECTOR = selecting<Api.KeySelector>({});
const KEY_OR_SELECTOR: Check<Api.Data | Api.KeySelector> = (value) =>
  isData(value) ? null : SELECTOR(value);

const RESULT = oneOf('equal', 'not-equal', 'greater', 'less');
const NUMBER_COMPARE = selecting<Extract<Api.Compare, { number: number }>>({
  target: oneOf('version', 'create', 'mod', 'lease'),
  result: RESULT,
  number: numeric('a whole number', Number.isSafeInteger),
});
const COMPARE = variants<Api.Compare, 'target'>('target', {
  version: NUMBER_COMPARE,
  create: NUMBER_COMPARE,
  mod: NUMBER_COMPARE,
  lease: selecting<Extract<Api.Compare, { target: 'lease' }>>({
    target: oneOf('lease'),
    result: RESULT,
    number: LEASE,
  }),
  value: selecting<Extract<Api.Compare, { target: 'value' }>>({
    target: oneOf('value'),
    result: RESULT,
    value: DATA,
  }),
});

type Operation<Kind> = Extract<Api.TxnOperation, { kind: Kind }>;

const BRANCH = optional(listOf<Api.TxnOperation>((value) => OPERATION(value)));
const TXN = { compares: optional(listOf(COMPARE)), success: BRANCH, failure: BRANCH };
const OPERATION: Check<Api.TxnOperation> = variants<Api.TxnOperation, 'kind'>('kind', {
  put: object<Operation<'put'>>({ kind: oneOf('put'), key: DATA, value: DATA, ...PUT }),
  range: selecting<Operation<'range'>>({ kind: oneOf('range'), revision: COUNT, ...VIEW }),
  delete: selecting<Operation<'delete'>>({ kind: oneOf('delete'), returnPrevious: FLAG }),
  txn: object<Operation<'txn'>>({ kind: oneOf('txn'), ...TXN }),
});

const PATH: Check<string> = (value) =>
  isText(value) && !isPem(value)
    ? null
    : ' has to be a path as text, and not the content of a file';
const FILE: Check<string | null | undefined> = (value) =>
  value === undefined || value === null ? null : PATH(value);
const TLS_FIELDS = object<{ directory?: string } & Exclude<Api.TlsFiles, { directory: string }>>(
  { directory: optional(PATH), authority: FILE, certificate: FILE, key: FILE },
  (tls) => {
    const { directory, authority, certificate, key } = tls;
    if (
      'directory' in tls &&
      (directory === undefined || isText(authority ?? certificate ?? key))
    ) {
      return ' has to name either a directory or single files';
    }
    return isText(key) && !isText(certificate) ? '.key has no effect without certificate' : null;
  },
);

export const CONNECT_SIGNATURES = {
  connect: rejects(
    'endpoints, options',
    is<string | readonly string[]>("given as text, such as '127.0.0.1:2379'", (value) =>
      [value].flat().every(isText),
    ),
    options<Api.ConnectOptions>({
      ...CALL,
      tls: optional<Api.TlsFiles>((value) => TLS_FIELDS(value)),
      plaintext: FLAG,
      user: options<Api.User>({ name: TEXT, password: TEXT }),
      name: optional(TEXT),
      clusterId: optional(TEXT),
    }),
  ),
};

export const NAMESPACE_SIGNATURES = {
  put: rejects('key, value, options', DATA, VALUE, PUT_OPTIONS),
  get: rejects('key, options', DATA, READ_OPTIONS),
  getWithMeta: rejects('key, options', DATA, READ_OPTIONS),
  range: rejects(
    'selector, options',
    SELECTOR,
    options<Api.RangeOptions>({
      ...READ,
      ...VIEW,
      onPart: is('a function', (value) => value === undefined || typeof value === 'function'),
    }),
  ),
  delete: rejects(
    'selector, options',
    KEY_OR_SELECTOR,
    writeOptions<Api.DeleteOptions>({ ...WRITE, returnPrevious: FLAG }),
  ),
  txn: rejects(
    'txn, options',
    object<Api.Txn>(TXN),
    writeOptions<Api.TxnOptions>({ ...WRITE, consistency: CONSISTENCY, minRevision: COUNT }),
  ),
  watch: throws(
    'selector, options',
    KEY_OR_SELECTOR,
    options<Api.WatchOptions>({
      from: COUNT,
      previous: FLAG,
      only: optional(oneOf('puts', 'deletes')),
      signal: SIGNAL,
    }),
  ),
  history: rejects(
    'key, options',
    DATA,
    options<Api.HistoryOptions>({ ...CALL, from: COUNT, limit: COUNT }),
  ),
  namespace: throws('prefix', DATA),
};

export const CLIENT_SIGNATURES = { ...NAMESPACE_SIGNATURES, close: rejects('timeoutMs', TIMEOUT) };

/** `JSON.stringify` writes each of these as `{}`. */
const JSON_VALUE = is<unknown>('a value that JSON can hold', (value) =>
  [Promise, Map, Set].every((type) => !(value instanceof type)),
);

export const KEYSPACE_SIGNATURES = {
  putJson: rejects('key, value, options', DATA, JSON_VALUE, PUT_OPTIONS),
  getJson: rejects('key, options', DATA, READ_OPTIONS),
  lock: rejects('name, options', TEXT, LOCK_OPTIONS),
  tryLock: rejects('name, options', TEXT, LOCK_OPTIONS),
  election: throws('name', TEXT),
};

export const OWNERSHIP_SIGNATURES = { release: rejects('options', CALL_OPTIONS) };

export const LEADERSHIP_SIGNATURES = { proclaim: rejects('value, options', DATA, CALL_OPTIONS) };

export const ELECTION_SIGNATURES = {
  campaign: rejects('value, options', DATA, LOCK_OPTIONS),
  leader: rejects('options', CALL_OPTIONS),
  observe: throws('options', options<Pick<Api.CallOptions, 'signal'>>({ signal: SIGNAL })),
};

export const LEASE_SIGNATURES = {
  grant: rejects(
    'ttl, options',
    SECONDS,
    writeOptions<Api.GrantOptions>({ ...WRITE, lease: optional(LEASE) }),
  ),
  revoke: rejects('lease, options', LEASE, WRITE_OPTIONS),
  keepAliveOnce: rejects('lease, options', LEASE, CALL_OPTIONS),
  keepAlive: throws('lease, leftMs', LEASE, optional(numeric('milliseconds', Number.isFinite))),
  timeToLive: rejects(
    'lease, options',
    LEASE,
    options<Api.CallOptions & { keys?: boolean }>({ ...CALL, keys: FLAG }),
  ),
  list: rejects('options', CALL_OPTIONS),
};

export const AUTH_SIGNATURES = {
  status: rejects(
    'options',
    options<Api.AuthOptions>({ ...CALL, consistency: CONSISTENCY, secrets: FLAG }),
  ),
  enable: rejects('rootPassword, options', optional(TEXT), CALL_OPTIONS),
  disable: rejects('options', WRITE_OPTIONS),
  addUser: rejects('user, password, options', TEXT, PASSWORD, WRITE_OPTIONS),
  removeUser: rejects('user, options', TEXT, WRITE_OPTIONS),
  setPassword: rejects('user, password, options', TEXT, PASSWORD, WRITE_OPTIONS),
  grantRole: rejects('user, role, options', TEXT, TEXT, WRITE_OPTIONS),
  revokeRole: rejects('user, role, options', TEXT, TEXT, WRITE_OPTIONS),
  addRole: rejects('role, options', TEXT, WRITE_OPTIONS),
  removeRole: rejects('role, options', TEXT, WRITE_OPTIONS),
  permit: rejects(
    'role, access, keys, options',
    TEXT,
    oneOf('read', 'write', 'read-write'),
    SELECTOR,
    WRITE_OPTIONS,
  ),
  forbid: rejects('role, keys, options', TEXT, SELECTOR, WRITE_OPTIONS),
};
