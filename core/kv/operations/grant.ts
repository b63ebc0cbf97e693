/**
 * The write behind etcd's `LeaseGrant` call. It creates a lease: a time to live that puts can attach keys to. Those
 * keys are deleted when the lease ends. `definition.ts` explains the parts of an operation.
 */
import { isDeadline } from '../../api/reserved.js';
import { deriveId } from '../epoch.js';
import * as text from '../text/json-fields.js';
import * as refusal from '../refusal.js';
import { checkHeapQuota } from '../state.js';
import type { LeaseId, Refused } from '../types.js';
import type { WriteDefinition } from './definition.js';

export interface Grant {
  readonly kind: 'grant';
  /** The id that the client wants, or 0 if the store should choose one. */
  readonly lease: LeaseId;
  /** The time to live, in seconds. */
  readonly ttl: number;
}

export interface GrantResult extends Grant {
  readonly revision: number;
}

/** The longest time to live, in seconds. etcd has the same limit. */
export const TTL_MAX = 9_000_000_000;

export function checkTtl(ttl: number): Refused | null {
  if (ttl <= TTL_MAX) return null;
  const message = `the time to live is ${ttl} s; give at most ${TTL_MAX} s.`;
  return refusal.refused('lease-ttl-too-large', message);
}

export const grant: WriteDefinition<Grant, GrantResult, 'LeaseGrant'> = {
  kind: 'grant',
  parse: {
    LeaseGrant({ ID: lease, TTL }, { leaseTtlMin = 1 }) {
      if (isDeadline(lease))
        return refusal.refused(
          'invalid',
          `the id ${lease} is reserved for a key's time to live; choose another one.`,
        );
      return checkTtl(TTL) ?? { kind: 'grant', lease, ttl: Math.max(leaseTtlMin, TTL) };
    },
  },

  authorize: () => null,
  isAudited: () => false,

  text: text.operation<Grant>('grant', { lease: text.int64('lease'), ttl: text.positive('ttl') }),
  describe: ({ lease, ttl }) => `grant ${lease === 0 ? 'a lease' : `lease ${lease}`} for ${ttl} s`,

  *execute({ lease: wanted, ttl }, state, { index }) {
    const { leases, keyspace, epochs } = state;
    if (leases.get(wanted) !== undefined) return refusal.leaseExists(wanted);
    const problem = checkHeapQuota(state);
    if (problem !== null) return problem;
    const lease = wanted === 0 ? leases.findUnusedId(deriveId(epochs, index)) : wanted;
    leases.add({ lease, ttl, granted: index });
    return { kind: 'grant', revision: keyspace.revision, lease, ttl };
  },
  // Each leader has its own minimum time to live, so the entry of a retry may have another `ttl` than the lease.
  remember: ({ revision, lease, ttl }) => ({ revision, value: lease, ttl }),
  recall: (_, { revision, value, ttl }) => ({ kind: 'grant', revision, lease: value, ttl }),
  respond: ({ revision, lease, ttl }) => ({ header: { revision }, ID: lease, TTL: ttl }),
};
