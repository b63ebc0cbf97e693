/**
 * The write behind `Modify`, which etcd lacks. It sets a key or adds to its number, if some comparisons hold, and gives the key a
 * time to live in the same entry. Watches and the history see an ordinary put. `definition.ts` explains the parts of an operation.
 *
 * The time to live is a lease that belongs to the key (`../lease-table.ts`). See docs/decisions.md#counters-and-times-to-live.
 */
import type { ModifyRequest } from '#proto/generated/messages.js';
import { isOwnLease, ownLeaseId } from '../../api/reserved.js';
import { deriveId } from '../epoch.js';
import { checkPut, evaluateCompare, putKey } from '../execution.js';
import { NEWEST } from '../data/keyspace.js';
import { refused } from '../refusal.js';
import { checkHeapQuota, checkQuota, type State } from '../state.js';
import { describeForAudit, describeKeys, describeValue, quoteKey } from '../text/descriptions.js';
import * as text from '../text/json-fields.js';
import {
  NO_LEASE,
  type ByteString,
  type Compare,
  type LeaseId,
  type Put,
  type Refused,
} from '../types.js';
import { COMPARE_CODEC, describeCompare, parseCompare } from './compare.js';
import type { WriteDefinition } from './definition.js';
import { checkTtl } from './grant.js';
import { checkKey, type RequestLimits } from './limits.js';

/** With neither `value` nor `add`, the key keeps its value. With neither `ttl` nor `lease`, it keeps its lease. */
export interface Modify {
  readonly kind: 'modify';
  readonly key: ByteString;
  readonly value: ByteString | null;
  readonly add?: number | undefined;
  /** In seconds, or 0. With `add`, it counts only if the key has no lease. */
  readonly ttl: number;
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
    ttl: text.count('ttl'),
    lease: text.int64('lease'),
    compares: text.list('if', COMPARE_CODEC),
  }),
  describe({ key, value, add, ttl, lease, compares }) {
    const name = describeKeys({ key, end: null });
    const put = value === null ? `renew ${name}` : `put ${name} = ${describeValue(value)}`;
    const parts = [add === undefined ? put : `increment ${name} by ${add}`];
    if (ttl > 0) parts.push(`(ttl ${ttl} s)`);
    if (lease !== NO_LEASE) parts.push(`(lease ${lease})`);
    if (compares.length > 0) parts.push(`if ${compares.map(describeCompare).join(' and ')}`);
    return parts.join(' ');
  },

  *execute(operation, state, { index }) {
    const { keyspace } = state;
    for (const [at, compare] of operation.compares.entries()) {
      if (keyspace.counter.left <= 0) yield;
      if (!(yield* evaluateCompare(compare, keyspace, NEWEST)))
        return { kind: 'modify', revision: keyspace.revision, failedCompare: at, sum: 0 };
    }
    return write(operation, state, index);
  },
  remember: ({ revision, failedCompare, sum }) =>
    failedCompare === null
      ? { revision, value: sum }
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
  const { key, value = null, add, ttl, lease } = request;
  const problem = checkKey(key) ?? checkTtl(ttl);
  if (problem !== null) return problem;
  if (ttl < 0) return refused('invalid', `the time to live is ${ttl} s; give at least 1 s.`);
  if (ttl > 0 && lease !== NO_LEASE)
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
  return { kind: 'modify', key, value, ...(add !== undefined && { add }), ttl, lease, compares };
}

/** All refusals come before the first change. */
function write(
  { key, value, add, ttl, lease }: Modify,
  state: State,
  index: number,
): ModifyResult | Refused {
  const { keyspace, leases } = state;
  const current = keyspace.get(key);
  const sum = add === undefined ? 0 : addToCounter(key, current?.value, add);
  if (typeof sum !== 'number') return sum;
  const newValue = add === undefined ? value : String(sum);
  const oldLease = current?.lease ?? NO_LEASE;
  const grants = ttl > 0 && (add === undefined || oldLease === NO_LEASE);
  const addsLease = grants && !isOwnLease(oldLease);
  const put: Put = {
    kind: 'put',
    key,
    value: newValue ?? '',
    lease: lease === NO_LEASE ? oldLease : lease,
    prevKv: false,
    ...(newValue === null && { ignoreValue: true }),
  };
  const problem =
    checkKey(key) ??
    checkPut(put, state) ??
    (addsLease ? checkHeapQuota(state) : checkQuota(state));
  if (problem !== null) return problem;

  // The id of a lease tells its time, so it stays only if that is the same.
  const needsNewId = addsLease || (grants && leases.get(oldLease)?.ttl !== ttl);
  const newLease = needsNewId ? findUnusedId(state, ttl, index) : put.lease;
  if (grants) leases.add({ lease: newLease, ttl, granted: index });
  const revision = keyspace.revision + 1;
  putKey(needsNewId ? { ...put, lease: newLease } : put, state, revision);
  keyspace.completeRevision(revision);
  return { kind: 'modify', revision, failedCompare: null, sum };
}

/** Used serial numbers come in long runs, so the search jumps far. */
const SERIAL_STEP = 618_033_989;

function findUnusedId({ leases, epochs }: State, ttl: number, index: number): LeaseId {
  for (let serial = deriveId(epochs, index); ; serial += SERIAL_STEP) {
    const id = ownLeaseId(ttl, serial);
    if (leases.get(id) === undefined) return id;
  }
}

/** Returns the sum, or the refusal `wrong-value`. A missing key counts as 0. No message has the value, which may be a secret. */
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
