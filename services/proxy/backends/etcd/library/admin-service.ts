/**
 * The gRPC service relevo.v1.Admin in front of etcd, for `relevo cluster`, `member` and `transfer`. Lists and changes
 * are calls of etcd's API, with the rights of the caller.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { handleUnaryCall } from '@grpc/grpc-js';
import { ERRORS } from '../../../../../core/api/errors.js';
import type { Member } from '../../../../../proto/generated/messages.js';
import {
  MemberChangeType,
  type AdminServer,
  type MemberChange,
  type MemberList,
  type TransferLeadershipResponse,
} from '../../../../../proto/generated/relevo/v1/admin.js';
import { unaryError } from '../../../../../runtime/rpc/errors.js';
import { apiError } from '../../../api/errors.js';
import { openCall } from '../../../api/grpc/server.js';
import type { ApiCall } from '../../../api/handler.js';
import type { ProxyContext } from '../../backend.js';
import { findCode } from '../core/library/error-codes.js';
import { ONLY_ETCD } from '../failures.js';
import type { EtcdMembers } from '../members.js';
import { toFailure, type ApiClient } from './api-client.js';

/** After a transfer, the proxy's next poll of the members shows the new leader. */
const LEADER_POLL_MS = 20;
const LEADER_POLLS_MAX = 100;

export function createAdminService(
  api: ApiClient,
  etcd: EtcdMembers,
  { router, clusterView }: ProxyContext,
): AdminServer {
  const toList = ({ members }: { members: Member[] }): MemberList => ({
    clusterId: etcd.clusterId,
    members: members.map((member) => ({
      id: shortId(member),
      name: member.name,
      address: member.peerURLs.join(),
      learner: member.isLearner,
      matchIndex: 0,
    })),
    lastIndex: 0,
    firstVoters: [],
    nextId: 0,
  });

  /** `to` is a node id of this proxy, or 0 for any follower. */
  async function transfer(to: number, call: ApiCall): Promise<TransferLeadershipResponse> {
    const startedAt = performance.now();
    const previous = router.view().leader;
    if (previous === 0) throw apiError('no-leader', 'etcd has no leader; try again');
    const target = etcd.connectedMembers.find(
      ({ id, status }) => status?.isLearner === false && (to === 0 ? id !== previous : id === to),
    );
    if (target === undefined) {
      throw apiError(
        'bad-transferee',
        'the new leader must be another voter that answers; see relevo cluster',
      );
    }
    await api.call('MoveLeader', { targetID: target.status?.header?.memberId }, call);
    const tookMs = Math.round(performance.now() - startedAt);
    for (let polls = 0; polls < LEADER_POLLS_MAX && router.view().leader !== target.id; polls++)
      await sleep(LEADER_POLL_MS);
    return { leader: target.id, previous, term: target.status?.raftTerm ?? 0, tookMs };
  }

  async function change({ type, id, address }: MemberChange, call: ApiCall): Promise<MemberList> {
    const peerURLs = address.split(',');
    if (type === MemberChangeType.MEMBER_CHANGE_TYPE_ADD) {
      const added = await api.call('MemberAdd', { peerURLs, isLearner: true }, call);
      return { ...toList(added), changed: added.member && shortId(added.member) };
    }
    const { members } = await api.call('MemberList', {}, call);
    const [member, ...others] = members.filter((each) => shortId(each) === id);
    if (member === undefined) throw apiError('member-not-found');
    if (others.length > 0)
      throw apiError('invalid', `several members have the id ${id}; use etcdctl member`);
    const { ID } = member;
    if (type === MemberChangeType.MEMBER_CHANGE_TYPE_PROMOTE)
      return toList(await api.call('MemberPromote', { ID }, call));
    if (type === MemberChangeType.MEMBER_CHANGE_TYPE_UPDATE)
      return toList(await api.call('MemberUpdate', { ID, peerURLs }, call));
    if (type !== MemberChangeType.MEMBER_CHANGE_TYPE_REMOVE)
      throw apiError('invalid', 'the type of the change is unknown');
    // Without a transfer, all requests would wait for an election.
    if (etcd.toNodeId(ID) === router.view().leader) await transfer(0, call);
    return toList(await api.call('MemberRemove', { ID }, call));
  }

  return {
    cluster: (_call, respond) => respond(null, clusterView()),
    transferLeadership: serve(({ to }, call) => transfer(to, call)),
    listMembers: serve(async (_request, call) => toList(await api.call('MemberList', {}, call))),
    changeMember: serve(change),
    hashKeys: serve(() => Promise.reject(apiError('invalid', ONLY_ETCD))),
  };
}

/** The service has ids of 32 bits. Unlike a node id, the low bits of etcd's id are the same at every proxy. */
const shortId = ({ ID }: Member): number => Number(BigInt.asUintN(32, BigInt(ID)));

function serve<Request, Response>(
  answer: (request: Request, call: ApiCall) => Promise<Response>,
): handleUnaryCall<Request, Response> {
  return (grpc, respond) => {
    // This is async, so that an error in the call's metadata becomes a rejection.
    const run = async () => answer(grpc.request, openCall(grpc));
    run().then(
      (response) => respond(null, response),
      (error: unknown) => {
        const failure = toFailure(error);
        const code = findCode(failure);
        // etcd gives some refusals a status that leaves the outcome open, but their text is clear.
        const isRefusal = code === 'no-quorum-left' || ERRORS[code].outcome === 'refused';
        const outcome =
          failure.outcome === 'unknown' && !isRefusal ? 'unknown' : ERRORS[code].outcome;
        respond(unaryError({ code, outcome, message: failure.message }));
      },
    );
  };
}
