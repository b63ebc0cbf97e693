/**
 * The write behind etcd's `LeaseRevoke` call. It ends a lease before its time, and deletes the attached keys in one
 * revision. `definition.ts` explains the parts of an operation.
 */
import { isDeadline } from '../../api/reserved.js';
import { endLease } from '../execution.js';
import * as text from '../text/json-fields.js';
import { deadlineIsNoLease, leaseNotFound } from '../refusal.js';
import type { LeaseId } from '../types.js';
import type { WriteDefinition } from './definition.js';

export interface Revoke {
  readonly kind: 'revoke';
  readonly lease: LeaseId;
}

export interface RevokeResult {
  readonly kind: 'revoke';
  readonly revision: number;
}

export const revoke: WriteDefinition<Revoke, RevokeResult, 'LeaseRevoke'> = {
  kind: 'revoke',
  parse: {
    LeaseRevoke: ({ ID }) =>
      isDeadline(ID) ? deadlineIsNoLease(ID) : { kind: 'revoke', lease: ID },
  },

  authorize: ({ lease }, rights) => rights.writeLease(lease),
  isAudited: () => true,
  subject: ({ lease }) => `lease ${lease}`,

  text: text.operation<Revoke>('revoke', { lease: text.int64('lease') }),
  describe: ({ lease }) => `revoke lease ${lease}`,

  *execute({ lease }, state) {
    if (state.leases.get(lease) === undefined) return leaseNotFound(lease);
    return { kind: 'revoke', revision: yield* endLease(state, lease) };
  },
  remember: ({ revision }) => ({ revision }),
  recall: (_, { revision }) => ({ kind: 'revoke', revision }),
  respond: ({ revision }) => ({ header: { revision } }),
};
