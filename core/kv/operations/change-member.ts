/**
 * The write that adds, promotes, removes or updates a member. Raft uses a membership as soon as the membership is in
 * the log, so the leader decides before appending the entry (services/leader/member-changes.ts). The entry records that
 * decision, and the session stores the result for a retry. `definition.ts` explains the parts of an operation.
 */
import type { MemberDescription } from '#proto/generated/messages.js';
import { isRefusalCode } from '../../api/errors.js';
import { MEMBER_FIELDS, mergeMember, type Member } from '../members.js';
import { refused } from '../refusal.js';
import type { State } from '../state.js';
import { fromText } from '../text/conversions.js';
import * as text from '../text/json-fields.js';
import type { WriteDefinition } from './definition.js';

const ACTIONS = ['add', 'promote', 'remove', 'update'] as const;
/** Names, addresses and URLs are limited, because every list of the members contains them. */
const TEXT_BYTES_MAX = 8 * 1024;

/** Only a request of etcd's API has `peerUrls`. */
export interface MemberChange extends Omit<Member, 'storeId' | 'capacity'> {
  readonly kind: 'change-member';
  readonly action: (typeof ACTIONS)[number];
  /** In a request to add a member, 0 lets the leader choose the id. */
  readonly node: number;
  /** Why the leader has refused the change, or null. */
  readonly refusal: { readonly code: string; readonly message: string } | null;
}

export interface MemberChangeResult {
  readonly kind: 'change-member';
  readonly revision: number;
  readonly node: number;
  /** The members of the cluster. The node adds this list when it answers, because only Raft knows the members. */
  readonly members?: MemberDescription[];
}

export const changeMember: WriteDefinition<MemberChange, MemberChangeResult, 'ChangeMember'> = {
  kind: 'change-member',
  parse: {
    ChangeMember({ action: given, id: node, name, address, etcd }) {
      const action = ACTIONS.find((each) => each === given);
      if (action === undefined)
        return refused('invalid', `send one of the actions ${ACTIONS.join(', ')}.`);
      const change = { kind: 'change-member', action, node, name, address, refusal: null } as const;
      if (fromText(name + address + JSON.stringify(etcd?.peerUrls ?? [])).length > TEXT_BYTES_MAX)
        return refused('bad-member-urls', `the addresses have more than ${TEXT_BYTES_MAX} bytes.`);
      if (etcd === undefined) return change;
      const becomesVoter = action === 'add' && !etcd.isLearner;
      return { ...change, peerUrls: etcd.peerUrls, ...(becomesVoter && { becomesVoter }) };
    },
  },

  authorize: (_, rights) => rights.requireRoot(),
  isAudited: ({ refusal }) => refusal === null,
  action: ({ action }) => `${action} member`,
  subject: ({ node }) => `node ${node}`,

  text: text.operation<MemberChange>('change-member', {
    action: text.choice('action', ACTIONS),
    node: text.requiredCount('node'),
    name: text.string('name'),
    address: MEMBER_FIELDS.address,
    peerUrls: MEMBER_FIELDS.peerUrls,
    becomesVoter: MEMBER_FIELDS.becomesVoter,
    refusal: text.objectOrNull(
      'refused',
      text.record({ code: text.string('code'), message: text.string('message') }),
    ),
  }),
  describe: ({ action, node, refusal }) =>
    `${refusal === null ? '' : 'refuse to '}${action} member ${node}`,

  *execute(change, state) {
    if (change.refusal === null) return recordChange(change, state);
    const { code, message } = change.refusal;
    return refused(isRefusalCode(code) ? code : 'not-changed', message);
  },
  remember: ({ revision, node }) => ({ revision, value: node }),
  recall: (_, { revision, value }) => ({ kind: 'change-member', revision, node: Number(value) }),
  respond: ({ revision, node, members }) => ({ header: { revision }, id: node, members }),
};

/**
 * Records the name and the address. An operator knows neither the directory nor the capacity, so these fields keep
 * their values.
 */
export function recordChange(
  change: MemberChange,
  { members, keyspace }: State,
): MemberChangeResult {
  const { kind, action, node } = change;
  if (node > 0 && (action === 'add' || action === 'update'))
    members.set(node, mergeMember(members.get(node), { ...change, storeId: '', capacity: 0 }));
  return { kind, revision: keyspace.revision, node };
}
