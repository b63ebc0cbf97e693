/** etcdserverpb.Cluster. Clients take the addresses of the proxies from the list of the members. */
import { METHODS } from '../../../core/api/methods.js';
import { NodeRole } from '../../../core/call/frames.js';
import type { Int64 } from '../../../core/protobuf/index.js';
import type { Member } from '../../../proto/generated/messages.js';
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
import { UINT32_MAX } from '../../../runtime/rpc/transport/wire.js';
import { decoding } from '../api/dispatch.js';
import { apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import type { AskLeader } from '../ask-leader.js';
import type { NodeCluster } from './cluster.js';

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

const LEARNERS_ONLY =
  'a new member must be a learner until it has the data; add it with --learner, and promote it then';

export function memberHandlers(
  cluster: NodeCluster,
  { nodes, endpoints, isSecure }: Addresses,
  askLeader: AskLeader,
) {
  const { facts } = cluster;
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
  const headed = (members: Member[]) => ({ header: cluster.header(0), members });
  const change = async (wanted: MemberChange, call: ApiCall): Promise<Member[]> => {
    const ask: AdminCall<MemberList> = (leader, ...others) =>
      leader.changeMember(wanted, ...others);
    const { members } = await askLeader('change', ask, call);
    return members.map(({ id, name, address, learner }) => {
      const { host = '', peerPort = 0 } = nodeAddressOf(address) ?? {};
      return memberOf({ id, name, peerAddress: endpointText(host, peerPort) }, learner);
    });
  };
  const changeKnown = async (type: MemberChangeType, id: Int64, address: string, call: ApiCall) => {
    // The leader checks them too, but etcd's clients need etcd's errors to log in again.
    await cluster.checkRights('change member', call);
    if (!isNodeId(id)) throw apiError('member-not-found');
    try {
      return headed(await change({ type, id, address }, call));
    } catch (error) {
      const isUnknown = error instanceof AdminFailed && error.message.includes('is not a member');
      throw isUnknown ? apiError('member-not-found') : error;
    }
  };
  return {
    MemberList: decoding(METHODS.MemberList, async (_request, call) => {
      await cluster.checkRights('list members', call);
      return headed(nodes().map((node) => memberOf(node, isLearner(node))));
    }),
    MemberAdd: decoding(METHODS.MemberAdd, async (request, call) => {
      await cluster.checkRights('change member', call);
      if (!request.isLearner) throw apiError('invalid', LEARNERS_ONLY);
      const address = addressOf(request.peerURLs);
      // This proxy may not know the member that was added last.
      const list: AdminCall<MemberList> = (leader, ...others) => leader.listMembers({}, ...others);
      const before = await askLeader('read', list, call);
      const id = Math.max(...before.members.map((member) => member.id)) + 1;
      const members = await change({ type: ADD, id, address }, call);
      return { ...headed(members), member: members.find(({ ID }) => ID === id) };
    }),
    MemberRemove: decoding(METHODS.MemberRemove, ({ ID }, call) =>
      changeKnown(REMOVE, ID, '', call),
    ),
    MemberPromote: decoding(METHODS.MemberPromote, ({ ID }, call) =>
      changeKnown(PROMOTE, ID, '', call),
    ),
    MemberUpdate: decoding(METHODS.MemberUpdate, ({ ID, peerURLs }, call) =>
      changeKnown(UPDATE, ID, addressOf(peerURLs), call),
    ),
  };
}

/** The id of a member has 64 bits in etcd's API, and that of a node 32. */
export function isNodeId(id: Int64): id is number {
  return id > 0 && id <= UINT32_MAX;
}

/** etcd names only the port for the other members. That for clients is the usual distance below it. */
function addressOf(peerUrls: readonly string[]): string {
  const [url = ''] = peerUrls;
  const { hostname = '', port = '' } = URL.canParse(url) ? new URL(url) : {};
  const peerPort = Number(port);
  if (hostname === '' || peerPort <= PEER_PORT_OFFSET) {
    const text =
      `the URL ${JSON.stringify(url.slice(0, 80))} needs the host of the node and its PEER_PORT, above 10000, as in ` +
      'http://10.0.0.7:16790; for other ports use `relevo member`';
    throw apiError('invalid', text);
  }
  const host = hostname.replace(/^\[|\]$/g, '');
  return nodeAddressText({ host, port: peerPort - PEER_PORT_OFFSET, peerPort });
}
