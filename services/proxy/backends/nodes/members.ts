/** etcdserverpb.Cluster. Clients take the addresses of the proxies from the list of the members. */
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
import { RelevoError } from '../../../client/index.js';
import { decoding } from '../../api/dispatch.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import type { AskLeader } from './leader-calls.js';
import type { NodeCluster } from './cluster.js';

export interface Addresses {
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

export function memberHandlers(cluster: NodeCluster, addresses: Addresses, askLeader: AskLeader) {
  const list = async (isLinearizable: boolean, call: ApiCall) => {
    const { members } = await cluster.describe(
      isLinearizable ? 'linearizable' : 'best-effort',
      call,
    );
    // As in etcd, these headers have no revision.
    return { header: cluster.header(0), members: members.map((each) => memberOf(each, addresses)) };
  };
  // A change is done, so its response must not fail for lack of a leader.
  const listAfterChange = (call: ApiCall) => list(true, call).catch(() => list(false, call));
  const change = async (id: Int64, wanted: Pick<MemberChange, 'type' | 'etcd'>, call: ApiCall) => {
    // The leader checks them too, but etcd's clients need etcd's errors to log in again.
    await cluster.checkRights('change member', call);
    if (!isNodeId(id)) throw apiError('member-not-found');
    await changeAtLeader(askLeader, { ...wanted, id, address: '' }, call);
    return listAfterChange(call);
  };
  return {
    MemberList: decoding(METHODS.MemberList, ({ linearizable }, call) => list(linearizable, call)),
    MemberAdd: decoding(METHODS.MemberAdd, async ({ peerURLs, isLearner }, call) => {
      const peerUrls = normalizePeerUrls(peerURLs);
      if (peerUrls === null) throw apiError('bad-member-urls');
      await cluster.checkRights('change member', call);
      const wanted = { type: ADD, id: 0, address: '', etcd: { peerUrls, isLearner } };
      const { changed } = await changeAtLeader(askLeader, wanted, call);
      const member = { ID: changed, peerURLs: peerUrls, isLearner };
      return { ...(await listAfterChange(call)), member };
    }),
    MemberRemove: decoding(METHODS.MemberRemove, ({ ID }, call) =>
      change(ID, { type: REMOVE }, call),
    ),
    MemberPromote: decoding(METHODS.MemberPromote, ({ ID }, call) =>
      change(ID, { type: PROMOTE }, call),
    ),
    MemberUpdate: decoding(METHODS.MemberUpdate, ({ ID, peerURLs }, call) =>
      change(ID, { type: UPDATE, etcd: { peerUrls: peerURLs, isLearner: false } }, call),
    ),
  };
}

/** The id of a member has 64 bits in etcd's API, and that of a node 32. */
export function isNodeId(id: Int64): id is number {
  return id > 0 && id <= UINT32_MAX;
}

/** As in etcd, a member that has never started has no name and no client URLs. */
function memberOf(member: MemberDescription, { endpoints, isSecure }: Addresses): Member {
  const { id, name, isLearner } = member;
  const scheme = isSecure ? 'https' : 'http';
  const clientURLs = name === '' ? [] : endpoints().map((address) => `${scheme}://${address}`);
  return { ID: id, name, isLearner, peerURLs: listPeerUrls(member, scheme), clientURLs };
}

/** A leader that is to be removed hands over first, so that writes continue. */
async function changeAtLeader(
  askLeader: AskLeader,
  change: MemberChange,
  call: ApiCall,
): Promise<MemberList> {
  const ask: AdminCall<MemberList> = (leader, ...others) => leader.changeMember(change, ...others);
  const attempt = (): Promise<MemberList> => askLeader('change', ask, call).catch(asInEtcd);
  try {
    return await attempt();
  } catch (error) {
    if (!(error instanceof RelevoError) || error.code !== 'member-leads') throw error;
  }
  await askLeader(
    'change',
    (leader, ...others) => leader.transferLeadership({ to: 0 }, ...others),
    call,
  );
  return attempt();
}

/** Gives a refusal of the leader the status and the text of etcd. */
function asInEtcd(error: unknown): never {
  if (!(error instanceof AdminFailed)) throw error;
  const code = String(error.metadata.get(CODE_TRAILER)[0]);
  const isUnknown = error.metadata.get(OUTCOME_TRAILER)[0] === 'unknown';
  throw isUnknown || errorRule(code) === undefined
    ? error
    : apiError(code as ErrorCode, error.message);
}
