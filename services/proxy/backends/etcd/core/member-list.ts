/**
 * The client URLs that the proxy shows in etcd's list of members. Programs take their endpoints from this list, so it
 * must never lead them past the proxies. `etcdctl endpoint health --cluster` checks the same URLs, so it must not hide a
 * member that is down (docs/decisions/operators-calls.md).
 */
import type { Int64 } from '../../../../../core/protobuf/index.js';
import type { Member } from '../../../../../proto/generated/messages.js';

/** `serving` has the ids of the members that answer the proxy and know a leader. */
export function replaceClientUrls(
  members: readonly Member[],
  serving: ReadonlySet<Int64>,
  proxyUrls: readonly string[],
): Member[] {
  // Programs ignore learners. They must find the proxies in the list also during an election.
  const hasServingVoter = members.some(
    (member) => hasStarted(member) && !member.isLearner && serving.has(member.ID),
  );
  const scheme = proxyUrls[0]?.startsWith('https:') === true ? 'https' : 'http';
  return members.map((member) => {
    if (!hasStarted(member)) return member;
    if (serving.has(member.ID) || !hasServingVoter)
      return { ...member, clientURLs: [...proxyUrls] };
    // No name below `invalid` resolves (RFC 6761, section 6.4).
    const host = `member-${BigInt.asUintN(64, BigInt(member.ID)).toString(16)}-is-down.invalid`;
    return { ...member, clientURLs: [`${scheme}://${host}:2379`] };
  });
}

const hasStarted = ({ clientURLs }: Member): boolean => clientURLs.length > 0;
