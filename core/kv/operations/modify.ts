/**
 * The write behind `Modify`, which etcd lacks. It sets a key or adds to its number, if some comparisons hold,
 * and gives the key a time to live in the same entry. Watches and the history see an ordinary put.
 * `definition.ts` explains the parts of an operation.
 *
 * The key's deadline is the time of the entry plus the time to live. See docs/decisions.md#counters-and-times-to-live.
 * Its own key counts as missing if it is due at the time of the entry. The leader deletes such a key in the entry
 * before (`expire-key`), but stored logs may lack that entry, and must keep their meaning.
 */
import type { ModifyRequest } from '#proto/generated/messages.js';
import { deadlineOf, encodeDeadline } from '../../api/reserved.js';
import { evaluateCompare, matchesKey } from '../compares.js';
import { checkPut, Execution, putKey } from '../execution.js';
import { NEWEST } from '../data/keyspace.js';
import { noKeyToKeep, refused } from '../refusal.js';
import { checkQuota, type State } from '../state.js';
import { describeForAudit, describeKeys, describeValue, quoteKey } from '../text/descriptions.js';
import * as text from '../text/json-fields.js';
import {
  NO_LEASE,
  type ByteString,
  type Compare,
  type LeaseId,
  type Pair,
  type Put,
  type Refused,
} from '../types.js';
import { COMPARE_CODEC, describeCompare, parseCompare } from './compare.js';
import type { WriteDefinition } from './definition.js';
import { checkTtl } from './grant.js';
import { checkKey, type RequestLimits } from './limits.js';

/** With neither `value` nor `add`, the key keeps its value. With neither `ttlMs` nor `lease`, it keeps its time. */
export interface Modify {
  readonly kind: 'modify';
  readonly key: ByteString;
  readonly value: ByteString | null;
  readonly add?: number | undefined;
  /** The time to live, or 0. With `add`, it counts only if the key does not expire yet. */
  readonly ttlMs: number;
  readonly lease: LeaseId;
  readonly compares: readonly Compare[];
}

export interface ModifyResult {
  readonly kind: 'modify';
  readonly revision: number;
  /** The position of the first comparison that has failed, or null if the key was written. */
  readonly failedCompare: number | null;
  /** The new number after `add`, and otherwise 0. */
  readonly sum: number;
}

export const modify: WriteDefinition<Modify, ModifyResult, 'Modify'> = {
  kind: 'modify',
  parse: { Modify: parseModify },

  authorize({ key, add, lease, compares }, rights) {
    const range = { key, end: null };
    // The sum reveals the value.
    let problem = rights.write(range) ?? (add === undefined ? null : rights.read(range));
    for (const compare of compares) problem ??= rights.read(compare);
    return problem ?? (lease === NO_LEASE ? null : rights.writeLease(lease));
  },
  isAudited: () => false,
  subject: ({ key }, refusal) => describeForAudit({ key, end: null }, refusal),

  text: text.operation<Modify>('modify', {
    key: text.bytes('key'),
    value: text.bytesOrNull('value'),
    add: text.optional('add', text.requiredInteger),
    ttlMs: text.count('ttl-ms'),
    lease: text.int64('lease'),
    compares: text.list('if', COMPARE_CODEC),
  }),
  describe({ key, value, add, ttlMs, lease, compares }) {
    const name = describeKeys({ key, end: null });
    const put = value === null ? `renew ${name}` : `put ${name} = ${describeValue(value)}`;
    const parts = [add === undefined ? put : `increment ${name} by ${add}`];
    if (ttlMs > 0) parts.push(`(ttl ${ttlMs / 1_000} s)`);
    if (lease !== NO_LEASE) parts.push(`(lease ${lease})`);
    if (compares.length > 0) parts.push(`if ${compares.map(describeCompare).join(' and ')}`);
    return parts.join(' ');
  },

  *execute(operation, state, { timeMs }) {
    const { key, value, ttlMs, compares } = operation;
    const { keyspace, rules } = state;
    // A put with a time to live is frequent, and needs nothing of the old pair.
    const isPlainPut = value !== null && ttlMs > 0 && compares.length === 0;
    const stored = isPlainPut ? undefined : keyspace.get(key);
    const isDue = stored !== undefined && rules.isDue(deadlineOf(stored.lease), timeMs);
    const current = isDue ? undefined : stored;

    for (const [at, compare] of compares.entries()) {
      if (keyspace.counter.left <= 0) yield;
      const holds =
        compare.key === key
          ? matchesKey(compare, current, keyspace.counter)
          : yield* evaluateCompare(compare, keyspace, NEWEST);
      if (holds) continue;

      if (isDue) {
        const execution = new Execution(state);
        yield* execution.deleteKeys([key]);
        execution.end();
      }
      return { kind: 'modify', revision: keyspace.revision, failedCompare: at, sum: 0 };
    }
    return write(operation, current, state, timeMs);
  },
  remember: ({ revision, failedCompare, sum }) =>
    failedCompare === null
      ? { revision, ...(sum !== 0 && { value: sum }) }
      : { revision, counts: [failedCompare], branches: [] },
  detailsMax: ({ compares }) => Math.min(1, compares.length),
  recall: (_, { revision, value, counts }) =>
    typeof value === 'number'
      ? { kind: 'modify', revision, failedCompare: counts[0] ?? null, sum: value }
      : null,
  respond: ({ revision, failedCompare, sum }) => ({
    header: { revision },
    succeeded: failedCompare === null,
    failedCompare: failedCompare ?? 0,
    sum,
  }),
};

function parseModify(request: ModifyRequest, limits: RequestLimits): Modify | Refused {
  const { key, value = null, add, lease } = request;
  const ttlMs = request.ttl * 1_000 + request.ttlMs;
  const problem = checkKey(key) ?? checkTtl(ttlMs / 1_000);
  if (problem !== null) return problem;
  if (request.ttl < 0 || request.ttlMs < 0)
    return refused('invalid', 'the time to live is negative; give at least 1 ms.');
  if (ttlMs > 0 && lease !== NO_LEASE)
    return refused('invalid', 'the write has a time to live and a lease; choose one.');
  if (typeof add === 'bigint')
    return refused('invalid', `${add} is too much to add; a counter stays between -2^53 and 2^53.`);
  if (request.compare.length > limits.txnOperationsMax) {
    const message = `the write has ${request.compare.length} comparisons; the limit is MAX_TXN_OPS ${limits.txnOperationsMax}.`;
    return refused('too-many-operations', message);
  }
  const compares: Compare[] = [];
  for (const compare of request.compare.map(parseCompare)) {
    if ('code' in compare) return compare;
    if (compare.end !== null)
      return refused(
        'invalid',
        'this write compares only single keys; use a transaction for a range.',
      );
    compares.push(compare);
  }
  return { kind: 'modify', key, value, ...(add !== undefined && { add }), ttlMs, lease, compares };
}

/** All refusals come before the first change. `current` is undefined if the key is missing or due. */
function write(
  { key, value, add, ttlMs, lease }: Modify,
  current: Pair | undefined,
  state: State,
  timeMs: number,
): ModifyResult | Refused {
  const { keyspace } = state;
  const sum = add === undefined ? 0 : addToCounter(key, current?.value, add);
  if (typeof sum !== 'number') return sum;
  const newValue = add === undefined ? value : String(sum);
  const oldLease = current?.lease ?? NO_LEASE;
  if (newValue === null && current === undefined) return noKeyToKeep(key);
  const put: Put = {
    kind: 'put',
    key,
    value: newValue ?? '',
    lease: lease === NO_LEASE ? oldLease : lease,
    prevKv: false,
    ...(newValue === null && { ignoreValue: true }),
  };
  const problem = checkKey(key) ?? checkPut(put, state) ?? checkQuota(state);
  if (problem !== null) return problem;

  const setsDeadline = ttlMs > 0 && (add === undefined || oldLease === NO_LEASE);
  const revision = keyspace.revision + 1;
  putKey(setsDeadline ? { ...put, lease: encodeDeadline(timeMs + ttlMs) } : put, state, revision);
  keyspace.completeRevision(revision);
  return { kind: 'modify', revision, failedCompare: null, sum };
}

/**
 * Returns the sum, or the refusal `wrong-value`. A missing key counts as 0. No message has the value,
 * which may be a secret.
 */
export function addToCounter(
  key: ByteString,
  value: ByteString | undefined,
  add: number,
): number | Refused {
  const count = /^-?\d{1,32}$/.test(value ?? '0') ? Number(value ?? 0) : NaN;
  if (Number.isSafeInteger(count) && Number.isSafeInteger(count + add)) return count + add;
  const problem = Number.isNaN(count)
    ? 'is not a whole number'
    : `would not be between -2^53 and 2^53 after adding ${add}`;
  return refused(
    'wrong-value',
    `the value of ${quoteKey(key)} ${problem}; set it to a number, or delete it.`,
  );
}
