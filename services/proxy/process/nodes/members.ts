/**
 * The handlers of etcd's service Cluster in front of Relevo's nodes, which `etcdctl member` calls. Each change is one
 * write. The members are listed with the addresses of proxies, because clients take their endpoints from that list.
 */
import { Status } from '#core/api/errors.js';
import { METHODS, type NewRequest } from '#core/api/methods.js';
import { decode, encode, type Int64 } from '#core/protobuf/index.js';
import type { ChangeMemberResponse, Member, MemberDescription } from '#proto/generated/messages.js';
import { normalizePeerUrls, listPeerUrls } from '#runtime/config/peer-urls.js';
import { UINT32_MAX } from '#runtime/rpc/transport/generated-codecs.js';
import { hasCode } from '#library/index.js';
import { withDecoding } from '../api/dispatch.js';
import { AdjustedError, apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import type { ProxyContext } from '../backend.js';
import type { NodeCluster } from './cluster.js';
import { listEndpointsOf, withRemovedNodes } from './member-proxies.js';

export function createMemberHandlers(cluster: NodeCluster, proxy: ProxyContext) {
  // As in etcd, these headers have no revision.
  const toList = ({ members }: { readonly members: readonly MemberDescription[] }) => ({
    header: cluster.header(0),
    members: members.map((member) => toEtcdMember(member, members, proxy)),
  });
  // An impossible id becomes 0, which no member has.
  const change = async (id: Int64, request: NewRequest<'ChangeMember'>, call: ApiCall) =>
    toList(await sendChange(cluster, { ...request, id: isNodeId(id) ? id : 0 }, call));
  return {
    MemberList: withDecoding(METHODS.MemberList, async ({ linearizable }, call) =>
      toList(await cluster.describe(linearizable ? 'linearizable' : 'best-effort', call)),
    ),
    MemberAdd: withDecoding(METHODS.MemberAdd, async ({ peerURLs, isLearner }, call) => {
      const peerUrls = normalizePeerUrls(peerURLs);
      if (peerUrls === null) throw apiError('bad-member-urls');
      const request = { action: 'add', etcd: { peerUrls, isLearner } };
      const added = await sendChange(cluster, request, call);
      const member = { ID: added.id, peerURLs: peerUrls, isLearner };
      return { ...toList(added), member };
    }),
    MemberRemove: withDecoding(METHODS.MemberRemove, ({ ID }, call) =>
      change(ID, { action: 'remove' }, call),
    ),
    MemberPromote: withDecoding(METHODS.MemberPromote, ({ ID }, call) =>
      change(ID, { action: 'promote' }, call),
    ),
    MemberUpdate: withDecoding(METHODS.MemberUpdate, ({ ID, peerURLs }, call) =>
      change(ID, { action: 'update', etcd: { peerUrls: peerURLs, isLearner: false } }, call),
    ),
  };
}

/** Whether a member id of etcd's API, which has 64 bits, can be the id of a node, which has 32 bits. */
export function isNodeId(id: Int64): id is number {
  return id > 0 && id <= UINT32_MAX;
}

function toEtcdMember(
  member: MemberDescription,
  members: readonly MemberDescription[],
  { advertised, configuredNodes, scheme }: ProxyContext,
): Member {
  const { id, name, isLearner } = member;
  const endpoints = listEndpointsOf(
    member,
    withRemovedNodes(members, configuredNodes),
    advertised(),
  );
  const clientURLs = endpoints.map((endpoint) => `${scheme}://${endpoint}`);
  return { ID: id, name, isLearner, peerURLs: listPeerUrls(member, scheme), clientURLs };
}

/** Resolves when the change is applied. */
async function sendChange(
  cluster: NodeCluster,
  change: NewRequest<'ChangeMember'>,
  call: ApiCall,
): Promise<ChangeMemberResponse> {
  const method = METHODS.ChangeMember;
  try {
    const response = await cluster.send(method, encode(method.request, change), call);
    return decode(method.response, response);
  } catch (error) {
    if (!hasCode(error, 'no-quorum-left')) throw error;
    // etcd gives this refusal a status that invites a retry.
    throw new AdjustedError(error, { status: Status.unavailable, outcome: 'not-done' });
  }
}
