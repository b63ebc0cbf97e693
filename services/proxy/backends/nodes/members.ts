/**
 * The handlers of etcd's service Cluster in front of Relevo's nodes, which `etcdctl member` calls. Changes go to the
 * leader. Each member is listed with the addresses of the proxies, because clients take their endpoints from that list.
 */
import { errorRule, type ErrorCode } from '../../../../core/api/errors.js';
import { METHODS } from '../../../../core/api/methods.js';
import type { Int64 } from '../../../../core/protobuf/index.js';
import type { Member, MemberDescription } from '../../../../proto/generated/messages.js';
import {
  MemberChangeType,
  type MemberChange,
  type MemberList,
} from '../../../../proto/generated/relevo/v1/admin.js';
import { normalizePeerUrls, listPeerUrls } from '../../../../runtime/config/peer-urls.js';
import { AdminFailed, type AdminCall } from '../../../../runtime/rpc/admin/admin.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '../../../../runtime/rpc/errors.js';
import { UINT32_MAX } from '../../../../runtime/rpc/transport/generated-codecs.js';
import { hasCode } from '../../../client/index.js';
import { withDecoding } from '../../api/dispatch.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import type { ProxyContext } from '../backend.js';
import { ANY_FOLLOWER, transferTo, type CallLeader } from './leader-calls.js';
import type { Freshness, NodeCluster } from './cluster.js';

const {
  MEMBER_CHANGE_TYPE_ADD: ADD,
  MEMBER_CHANGE_TYPE_PROMOTE: PROMOTE,
  MEMBER_CHANGE_TYPE_REMOVE: REMOVE,
  MEMBER_CHANGE_TYPE_UPDATE: UPDATE,
} = MemberChangeType;

export function createMemberHandlers(
  cluster: NodeCluster,
  proxy: ProxyContext,
  callLeader: CallLeader,
) {
  const listMembers = async (freshness: Freshness, call: ApiCall) => {
    const { members } = await cluster.describe(freshness, call);
    // As in etcd, these headers have no revision.
    return {
      header: cluster.header(0),
      members: members.map((member) => toEtcdMember(member, proxy)),
    };
  };
  // The change has been applied, so its response must not fail if there is no leader now.
  const listAfterChange = (call: ApiCall) =>
    listMembers('linearizable', call).catch(() => listMembers('best-effort', call));
  const change = async (id: Int64, request: Pick<MemberChange, 'type' | 'etcd'>, call: ApiCall) => {
    // The leader checks permissions too. But only this check fails with etcd's error, which makes clients log in again.
    await cluster.checkRights('change member', call);
    if (!isNodeId(id)) throw apiError('member-not-found');
    await changeAtLeader(callLeader, { ...request, id, address: '' }, call);
    return listAfterChange(call);
  };
  return {
    MemberList: withDecoding(METHODS.MemberList, ({ linearizable }, call) =>
      listMembers(linearizable ? 'linearizable' : 'best-effort', call),
    ),
    MemberAdd: withDecoding(METHODS.MemberAdd, async ({ peerURLs, isLearner }, call) => {
      const peerUrls = normalizePeerUrls(peerURLs);
      if (peerUrls === null) throw apiError('bad-member-urls');
      await cluster.checkRights('change member', call);
      // The leader assigns the id, and returns it as `changed`.
      const request = { type: ADD, id: 0, address: '', etcd: { peerUrls, isLearner } };
      const { changed } = await changeAtLeader(callLeader, request, call);
      const member = { ID: changed, peerURLs: peerUrls, isLearner };
      return { ...(await listAfterChange(call)), member };
    }),
    MemberRemove: withDecoding(METHODS.MemberRemove, ({ ID }, call) =>
      change(ID, { type: REMOVE }, call),
    ),
    MemberPromote: withDecoding(METHODS.MemberPromote, ({ ID }, call) =>
      change(ID, { type: PROMOTE }, call),
    ),
    MemberUpdate: withDecoding(METHODS.MemberUpdate, ({ ID, peerURLs }, call) =>
      change(ID, { type: UPDATE, etcd: { peerUrls: peerURLs, isLearner: false } }, call),
    ),
  };
}

/** Whether a member id of etcd's API, which has 64 bits, can be the id of a node, which has 32. */
export function isNodeId(id: Int64): id is number {
  return id > 0 && id <= UINT32_MAX;
}

/** As in etcd, a member that has never started has no name and no client URLs. */
function toEtcdMember(member: MemberDescription, { clientUrls, scheme }: ProxyContext): Member {
  const { id, name, isLearner } = member;
  const clientURLs = name === '' ? [] : clientUrls();
  return { ID: id, name, isLearner, peerURLs: listPeerUrls(member, scheme), clientURLs };
}

/** Applies a change. Before it removes the leader, it transfers the leadership, so that writes continue. */
async function changeAtLeader(
  callLeader: CallLeader,
  change: MemberChange,
  call: ApiCall,
): Promise<MemberList> {
  const invoke: AdminCall<MemberList> = (leader, ...rest) => leader.changeMember(change, ...rest);
  const attempt = (): Promise<MemberList> =>
    callLeader('change', invoke, call).catch(throwAsEtcdError);
  try {
    return await attempt();
  } catch (error) {
    if (!hasCode(error, 'member-leads')) throw error;
  }
  await callLeader('change', transferTo(ANY_FOLLOWER), call);
  return attempt();
}

/** Rethrows the leader's refusal with etcd's status and text. Other errors pass unchanged. */
function throwAsEtcdError(error: unknown): never {
  if (!(error instanceof AdminFailed)) throw error;
  const code = String(error.metadata.get(CODE_TRAILER)[0]);
  const isOutcomeUnknown = error.metadata.get(OUTCOME_TRAILER)[0] === 'unknown';
  throw isOutcomeUnknown || errorRule(code) === undefined
    ? error
    : apiError(code as ErrorCode, error.message);
}
