/**
 * The client URLs that the proxy shows in etcd's list of members. Programs take their endpoints from this list, so the
 * list must never lead programs past the proxies. `etcdctl endpoint health --cluster` checks the same URLs, so the list
 * must not hide a member that is down (docs/decisions.md#operators-calls).
 *
 * A *member URL* is the URL of a proxy with zeros before its port: `:02379` for the first member of the list, `:002379`
 * for the second. Such a URL reaches the same port, and the `:authority` of a call then shows which member the call
 * means.
 */
import type { Int64 } from '#core/protobuf/index.js';
import type { Member } from '#proto/generated/messages.js';

/** Matches the colon before the port, and captures the port's leading zeros. */
const PORT_ZEROS = /:(0*)(?=[1-9]\d*$)/;

/** `serving` has the ids of the members that answer the proxy and know a leader. */
export function replaceClientUrls(
  members: readonly Member[],
  serving: ReadonlySet<Int64>,
  proxyUrls: readonly string[],
  usesMemberUrls: boolean,
): Member[] {
  // Programs ignore learners. They must find the proxies in the list also during an election.
  const hasServingVoter = members.some(
    (member) => hasStarted(member) && !member.isLearner && serving.has(member.ID),
  );
  const scheme = proxyUrls[0]?.startsWith('https:') === true ? 'https' : 'http';
  return members.map((member, position) => {
    if (!hasStarted(member)) return member;
    if (serving.has(member.ID) || !hasServingVoter) {
      const zeros = usesMemberUrls && members.length > 1 ? '0'.repeat(position + 1) : '';
      const clientURLs = proxyUrls.map((url) => url.replace(PORT_ZEROS, `:${zeros}`));
      return { ...member, clientURLs };
    }
    // No name below `invalid` resolves (RFC 6761, section 6.4).
    const host = `member-${BigInt.asUintN(64, BigInt(member.ID)).toString(16)}-is-down.invalid`;
    return { ...member, clientURLs: [`${scheme}://${host}:2379`] };
  });
}

/**
 * Returns the position in the list, from 0, that the `host:port` of a member URL names. Returns null for any other URL.
 */
export function findMemberPosition(authority = ''): number | null {
  const [, zeros = ''] = PORT_ZEROS.exec(authority) ?? [];
  return zeros === '' ? null : zeros.length - 1;
}

const hasStarted = ({ clientURLs }: Member): boolean => clientURLs.length > 0;
