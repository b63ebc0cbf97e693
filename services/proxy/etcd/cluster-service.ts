/** etcdserverpb.Cluster. Clients take the addresses of the proxies from the list of the members. */
import { NodeRole } from '../../../core/call/frames.js';
import type { ClusterServer, Member } from '../../../proto/generated/etcd/rpc.js';
import {
  MemberChangeType,
  type MemberChange,
  type MemberList,
} from '../../../proto/generated/relevo/v1/admin.js';
import {
  endpointText,
  nodeAddressOf,
  nodeAddressText,
  PEER_PORT_OFFSET,
} from '../../../runtime/config/index.js';
import { AdminFailed, type AdminCall } from '../../../runtime/rpc/admin.js';
import type { AskLeader } from '../ask-leader.js';
import type { Ask, Call, UnaryCalls } from '../unary-calls.js';
import type { ClusterFacts } from './cluster-facts.js';
import { failureOf, invalidPeerUrl, learnersOnly, noSuchMember } from './errors.js';
import { checkRights } from './rights.js';

/** A node of the cluster, as this proxy knows it. */
export interface KnownNode {
  readonly id: number;
  /** Empty until the node was connected. */
  readonly name: string;
  /** For the other nodes: `host:port`. */
  readonly peerAddress: string;
}

export interface Addresses {
  readonly nodes: () => readonly KnownNode[];
  /** Those of the proxies: `host:port`. */
  readonly endpoints: () => readonly string[];
  /** Whether clients need TLS. */
  readonly isSecure: boolean;
}

const {
  MEMBER_CHANGE_TYPE_ADD: ADD,
  MEMBER_CHANGE_TYPE_PROMOTE: PROMOTE,
  MEMBER_CHANGE_TYPE_REMOVE: REMOVE,
  MEMBER_CHANGE_TYPE_UPDATE: UPDATE,
} = MemberChangeType;

export function clusterService(
  calls: UnaryCalls,
  facts: ClusterFacts,
  { nodes, endpoints, isSecure }: Addresses,
  askLeader: AskLeader,
): ClusterServer {
  const urlOf = (address: string): string => `${isSecure ? 'https' : 'http'}://${address}`;
  const memberOf = ({ id, name, peerAddress }: KnownNode, isLearner: boolean): Member => ({
    ID: id,
    name,
    isLearner,
    peerURLs: [urlOf(peerAddress)],
    clientURLs: endpoints().map(urlOf),
  });
  const isLearner = ({ id }: KnownNode): boolean =>
    facts.states.some(({ nodeId, role }) => nodeId === id && role === NodeRole.learner);
  // As in etcd, these headers have no revision.
  const headed = (members: Member[]) => {
    return { header: { ...facts.ownHeader(), revision: 0 }, members };
  };
  const change = async (wanted: MemberChange, call: Call): Promise<Member[]> => {
    const ask: AdminCall<MemberList> = (leader, ...others) =>
      leader.changeMember(wanted, ...others);
    const { members } = await askLeader('change', ask, call);
    return members.map(({ id, name, address, learner }) => {
      const { host = '', peerPort = 0 } = nodeAddressOf(address) ?? {};
      return memberOf({ id, name, peerAddress: endpointText(host, peerPort) }, learner);
    });
  };
  const changeKnown = async (wanted: MemberChange, ask: Ask, call: Call) => {
    // The leader checks them too, but etcd's clients need etcd's errors to log in again.
    await checkRights(ask, facts, 'change member');
    try {
      return headed(await change(wanted, call));
    } catch (error) {
      const isUnknown = error instanceof AdminFailed && error.message.includes('is not a member');
      throw isUnknown ? noSuchMember() : error;
    }
  };
  return {
    memberList: calls.handler(async (_request, ask) => {
      await checkRights(ask, facts, 'list members');
      return headed(nodes().map((node) => memberOf(node, isLearner(node))));
    }, failureOf),
    memberAdd: calls.handler(async ({ peerURLs, isLearner: asLearner }, ask, call) => {
      await checkRights(ask, facts, 'change member');
      if (!asLearner) throw learnersOnly();
      const address = addressOf(peerURLs);
      // This proxy may not know the member that was added last.
      const list: AdminCall<MemberList> = (leader, ...others) => leader.listMembers({}, ...others);
      const before = await askLeader('read', list, call);
      const id = Math.max(...before.members.map((member) => member.id)) + 1;
      const members = await change({ type: ADD, id, address }, call);
      return { ...headed(members), member: members.find(({ ID }) => ID === id) };
    }, failureOf),
    memberRemove: calls.handler(
      ({ ID: id }, ask, call) => changeKnown({ type: REMOVE, id, address: '' }, ask, call),
      failureOf,
    ),
    memberPromote: calls.handler(
      ({ ID: id }, ask, call) => changeKnown({ type: PROMOTE, id, address: '' }, ask, call),
      failureOf,
    ),
    memberUpdate: calls.handler(
      ({ ID: id, peerURLs }, ask, call) =>
        changeKnown({ type: UPDATE, id, address: addressOf(peerURLs) }, ask, call),
      failureOf,
    ),
  };
}

/** etcd names only the port for the other members. That for clients is the usual distance below it. */
function addressOf(peerUrls: readonly string[]): string {
  const [url = ''] = peerUrls;
  const { hostname = '', port = '' } = URL.canParse(url) ? new URL(url) : {};
  const peerPort = Number(port);
  if (hostname === '' || peerPort <= PEER_PORT_OFFSET) throw invalidPeerUrl(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  return nodeAddressText({ host, port: peerPort - PEER_PORT_OFFSET, peerPort });
}
