/**
 * The write behind etcd's `Put` call. It sets the value of one key, alone or as a step of a transaction.
 *
 * The leader parses the request, and writes the put into the log as `"put":{"key":"a","value":"b"}`.
 * When the entry is committed, every node executes the put, and the leader responds.
 * `definition.ts` explains each part of the definition.
 */
import type { PutRequest } from '#proto/generated/messages.js';
import { describeForAudit, describeKeys, describeValue } from '../text/descriptions.js';
import { putKey, checkPut, transact } from '../execution.js';
import { checkKey } from './limits.js';
import * as text from '../text/json-fields.js';
import { buildOutline } from '../sessions/outline.js';
import { refused } from '../refusal.js';
import { checkQuota, type State } from '../state.js';
import { encodable } from '../data/stored-pair.js';
import { NO_LEASE, type Put, type PutResult, type Refused } from '../types.js';
import { validateOperation } from '../validation.js';
import type { WriteDefinition } from './definition.js';

export const put: WriteDefinition<Put, PutResult, 'Put'> = {
  kind: 'put',
  parse: { Put: parsePut },

  authorize({ key, lease, prevKv }, rights) {
    const range = { key, end: null };
    const problem = rights.write(range) ?? (prevKv ? rights.read(range) : null);
    if (problem !== null || lease === NO_LEASE) return problem;
    // Revoking a lease needs write access to all its keys. Without this check, any user could attach a key to a lease,
    // and so prevent the lease's owner from revoking the lease.
    return rights.writeLease(lease);
  },
  isAudited: () => false,
  subject: ({ key }, refusal) => describeForAudit({ key, end: null }, refusal),

  text: text.operation<Put>('put', {
    key: text.bytes('key'),
    value: text.bytes('value'),
    ignoreValue: text.optionalFlag('keep-value'),
    lease: text.int64('lease'),
    ignoreLease: text.optionalFlag('keep-lease'),
    prevKv: text.flag('previous'),
  }),
  describe({ key, value, lease, ignoreValue, ignoreLease }) {
    const valueText = ignoreValue ? '(same value)' : `= ${describeValue(value)}`;
    const description = `put ${describeKeys({ key, end: null })} ${valueText}`;
    if (ignoreLease) return `${description} (same lease)`;
    return lease === NO_LEASE ? description : `${description} (lease ${lease})`;
  },

  execute: transact,
  remember: ({ revision }) => ({ revision }),
  // A retry gets an outline: the result without the previous pair, which the session does not store.
  recall: buildOutline,
  respond: ({ revision, previous }) => ({
    header: { revision },
    prevKv: previous === null ? undefined : encodable(previous),
  }),
};

function parsePut(request: PutRequest): Put | Refused {
  const { key, value, lease, prevKv, ignoreValue, ignoreLease } = request;
  const problem = checkKey(key);
  if (problem !== null) return problem;
  const parsed: Put = { kind: 'put', key, value, lease, prevKv };
  if (!ignoreValue && !ignoreLease) return parsed;
  if (ignoreValue && value !== '') {
    return refused('value-provided', 'the put has a value, and keeps the old one; choose one.');
  }
  if (ignoreLease && lease !== NO_LEASE) {
    return refused('lease-provided', 'the put has a lease, and keeps the old one; choose one.');
  }
  return { ...parsed, ...(ignoreValue && { ignoreValue }), ...(ignoreLease && { ignoreLease }) };
}

/** Does the same as `put.execute`, without the cost of a generator. A single put is the most frequent write. */
export function executeSinglePut(operation: Put, state: State): PutResult | Refused {
  // An empty key is the only structural error of a put, so other puts skip `validateOperation`.
  const problem = operation.key === '' ? validateOperation(operation) : checkPut(operation, state);
  const refusal = problem ?? checkQuota(state);
  if (refusal !== null) return refusal;
  const revision = state.keyspace.revision + 1;
  const previous = putKey(operation, state, revision);
  state.keyspace.completeRevision(revision);
  return { kind: 'put', revision, previous: operation.prevKv ? (previous ?? null) : null };
}
