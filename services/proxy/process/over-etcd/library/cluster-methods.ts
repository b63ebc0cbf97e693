/**
 * Answers `relevo cluster`, `member` and `transfer` with etcd's API, and with the rights of the caller. etcd cannot
 * deduplicate a change, so each change is sent only once. A linearizable read comes first, to wait until etcd has a
 * leader.
 */
import { ERRORS } from '#core/api/errors.js';
import type { NewResponse } from '#core/api/methods.js';
import type { Member, MemberChange, TransferLeadershipRequest } from '#proto/generated/messages.js';
import type { AdminServer } from '#proto/generated/relevo/v1/admin.js';
import { unaryError } from '#runtime/rpc/errors.js';
import { RelevoError, transferLeadership } from '#library/index.js';
import { apiError } from '../../api/errors.js';
import { adaptUnaryHandler } from '../../api/grpc/server.js';
import type { ApiCall } from '../../api/handler.js';
import type { ProxyContext } from '../../backend.js';
import { findCode } from '#services/proxy/over-etcd/library/error-codes.js';
import { ONLY_ETCD } from '../failures.js';
import type { EtcdMembers } from '../members.js';
import { toFailure, type ApiClient } from './api-client.js';

export class ClusterMethods {
  readonly #api: ApiClient;
  readonly #etcd: EtcdMembers;

  constructor(api: ApiClient, etcd: EtcdMembers) {
    this.#api = api;
    this.#etcd = etcd;
  }

  createAdminService({ clusterView }: ProxyContext): AdminServer {
    return {
      cluster: (_call, respond) => respond(null, { ...clusterView(), overEtcd: true }),
      hashKeys: (_call, respond) => respond(unaryError(apiError('invalid', ONLY_ETCD))),
      listMembers: adaptUnaryHandler(
        async (_request, call) => {
          const list = await this.#api.call('MemberList', {}, call);
          const members = list.members.map((member) => {
            const { name, peerURLs, isLearner: learner } = member;
            return { id: shortId(member), name, address: peerURLs.join(), learner, matchIndex: 0 };
          });
          const { clusterId } = this.#etcd;
          return { clusterId, members, lastIndex: 0, firstVoters: [], nextId: 0, overEtcd: true };
        },
        (error) => unaryError(toRelevoError(error)),
      ),
    };
  }

  changeMember(change: MemberChange, call: ApiCall): Promise<NewResponse<'ChangeMember'>> {
    return this.#change(change, call).catch((error: unknown) =>
      Promise.reject(toRelevoError(error)),
    );
  }

  /**
   * Moves the leadership, unless `term` is over. The ids are node ids of this proxy.
   * With `to` 0, any voter but `from` may lead.
   */
  async transfer({ to, from, term }: TransferLeadershipRequest, call: ApiCall) {
    const isRequested = (id: number): boolean => (to === 0 ? id !== from : id === to);
    let current = await this.#readLeader(call);
    if (!isRequested(current.leader) && current.term === term) {
      const target = this.#etcd.connectedMembers.find(
        ({ id, status }) => status?.isLearner === false && isRequested(id),
      );
      if (target === undefined)
        throw apiError(
          'bad-transferee',
          'the new leader must be another voter that answers; see relevo cluster',
        );
      await this.#api.call('MoveLeader', { targetID: target.status?.header?.memberId }, call);
      current = await this.#readLeader(call);
    }
    if (isRequested(current.leader)) return current;
    throw apiError(
      'other-leader',
      `node ${current.leader} was elected in term ${current.term}; try again`,
    );
  }

  async #change({ action, id, address }: MemberChange, call: ApiCall) {
    const api = this.#api;
    const peerURLs = address.split(',');
    const { members, leader } = await this.#readLeader(call);
    if (action === 'add') {
      const { member } = await api.call('MemberAdd', { peerURLs, isLearner: true }, call);
      return { id: member && shortId(member) };
    }
    const [member, ...others] = members.filter((each) => shortId(each) === id);
    if (member === undefined) throw apiError('member-not-found');
    if (others.length > 0)
      throw apiError('invalid', `several members have the id ${id}; use etcdctl member`);
    const { ID } = member;
    if (action === 'promote') await api.call('MemberPromote', { ID }, call);
    else if (action === 'update') await api.call('MemberUpdate', { ID, peerURLs }, call);
    else if (action === 'remove') {
      // Without a transfer, all requests would wait for an election.
      if (this.#etcd.toNodeId(ID) === leader)
        await transferLeadership({ to: 0, from: leader }, (request) =>
          this.transfer(request, call),
        );
      await api.call('MemberRemove', { ID }, call);
    } else throw apiError('invalid', 'the action of the change is unknown');
    return { id };
  }

  /** Waits until etcd has a leader, and the router knows that leader. */
  async #readLeader(call: ApiCall) {
    const { members } = await this.#api.call('MemberList', { linearizable: true }, call);
    const status = await this.#api.call('Status', {}, call);
    // The library retries after this code.
    if (status.leader === 0) throw apiError('leader-changed', 'etcd has no leader; try again');
    const leader = this.#etcd.toNodeId(status.leader);
    await this.#etcd.awaitLeader(leader);
    return { members, leader, term: status.raftTerm };
  }
}

/** Our ids have 32 bits. Unlike a node id, the low bits of etcd's id are the same at every proxy. */
const shortId = ({ ID }: Member): number => Number(BigInt.asUintN(32, BigInt(ID)));

/** etcd gives some refusals a status that leaves the outcome open, but their text is clear. */
function toRelevoError(error: unknown): RelevoError {
  const failure = toFailure(error);
  const code = findCode(failure);
  const { outcome } = ERRORS[code];
  const isUnknown = failure.outcome === 'unknown' && outcome !== 'refused';
  return new RelevoError(code, isUnknown ? 'unknown' : outcome, failure.message);
}
