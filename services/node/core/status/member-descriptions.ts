/** The members as etcd's API shows them. */
import type { Store } from '../../../../core/kv/index.js';
import type { Membership, NodeId } from '../../../../core/raft/index.js';
import type { MemberDescription } from '../../../../proto/generated/messages.js';
import { allMembers } from '../members.js';

/** Ascending by id. `addressesOf`: as in NODES, the newest first. */
export function describeMembers(
  membership: Membership,
  store: Pick<Store, 'memberOf'>,
  addressesOf: (node: NodeId) => readonly string[],
): MemberDescription[] {
  return allMembers(membership).map((id) => {
    const { storeId = '', name = '', peerUrls = [], becomesVoter } = store.memberOf(id) ?? {};
    return {
      id,
      name: storeId === '' ? '' : name,
      address: addressesOf(id)[0] ?? '',
      peerUrls: [...peerUrls],
      isLearner: membership.learners.includes(id) && becomesVoter !== true,
    };
  });
}
