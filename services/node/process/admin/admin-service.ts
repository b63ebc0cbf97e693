/**
 * Implements the gRPC service relevo.v1.Admin, which the `relevo` command and the proxies call. Every node
 * describes the cluster as it sees it. Only the leader can change the members or transfer the leadership, so a
 * follower forwards these calls.
 */
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import { type NodeId, allMembers } from '../../../../core/raft/index.js';
import {
  MemberChangeType,
  type AdminServer,
  type ClusterResponse,
  type TransferLeadershipResponse,
  type MemberList,
} from '../../../../proto/generated/relevo/v1/admin.js';
import { NodeRole } from '../../../../proto/generated/relevo/v1/session.js';
import {
  endpointText,
  parseNodeAddress,
  type NodeConfig,
} from '../../../../runtime/config/index.js';
import {
  evaluateHealth,
  forwardToLeader,
  timeLeft,
  unknownNodeState,
  wasForwarded,
  type AdminCall,
  type ReportedNode,
} from '../../../../runtime/rpc/admin/admin.js';
import { forwardHashKeys } from '../../../../runtime/rpc/admin/hash-keys.js';
import { unaryError, type UnaryError } from '../../../../runtime/rpc/errors.js';
import { internalError } from '../../../../runtime/rpc/server/call-boundary.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import {
  ANY_FOLLOWER,
  type TransferOutcome,
  type LeadershipTransfers,
} from '../../../leader/leadership-transfers.js';
import { ChangeFailed, MemberChanges, nextMemberId } from '../../../leader/member-changes.js';
import type { ReplicaEvent } from '../../core/ports.js';
import type { Replica } from '../../core/replica.js';
import type { Peers } from '../peers/peers.js';
import { KeysHasher } from './keys-hasher.js';
import type { Operators } from './operators.js';

export interface AdminDependencies {
  readonly config: NodeConfig;
  readonly replica: Replica;
  readonly handle: (event: ReplicaEvent) => void;
  readonly transfers: LeadershipTransfers;
  readonly peers: Peers;
  readonly operators: Operators;
  /** The TLS identity for calls that are forwarded to another node, or null without TLS. */
  readonly identity: TlsIdentity | null;
}

type TransferCallback = (error: UnaryError | null, response?: TransferLeadershipResponse) => void;

/** These are the names of the actions in the audit log. */
const TRANSFER_ACTION = 'transfer leadership';
const HASH_KEYS_ACTION = 'hash keys';
const MEMBER_ACTIONS: Readonly<Partial<Record<MemberChangeType, string>>> = {
  [MemberChangeType.MEMBER_CHANGE_TYPE_ADD]: 'add member',
  [MemberChangeType.MEMBER_CHANGE_TYPE_PROMOTE]: 'promote member',
  [MemberChangeType.MEMBER_CHANGE_TYPE_REMOVE]: 'remove member',
  [MemberChangeType.MEMBER_CHANGE_TYPE_UPDATE]: 'update member',
};

export function adminService(dependencies: AdminDependencies): AdminServer {
  const { operators } = dependencies;
  const changes = new MemberChanges(dependencies);
  return {
    hashKeys: hashKeysHandler(dependencies),
    cluster: (_call, callback) => callback(null, describeCluster(dependencies)),
    transferLeadership: (call, callback) => {
      const { to } = call.request;
      const refusal =
        operators.checkRights(call, TRANSFER_ACTION) ?? checkTransferee(dependencies, to);
      if (refusal !== null) {
        callback(refusal);
        return;
      }
      const transfer = (timeoutMs: number): void =>
        handOver(dependencies, to, timeoutMs, (error, response) => {
          if (response) operators.auditSuccess(call, TRANSFER_ACTION, `to node ${response.leader}`);
          if (error) operators.auditFailure(call, TRANSFER_ACTION, `to node ${to}`, error);
          callback(error, response);
        });
      runOnLeader(dependencies, call, callback, transfer, (client, ...callArguments) =>
        client.transferLeadership({ to }, ...callArguments),
      );
    },
    listMembers: (_call, callback) => callback(null, memberList(dependencies)),
    changeMember: (call, callback) => {
      const action = MEMBER_ACTIONS[call.request.type] ?? 'change member';
      const refusal = operators.checkRights(call, action);
      if (refusal !== null) {
        callback(refusal);
        return;
      }
      const change = (timeoutMs: number): void => {
        changes
          .change(call.request, timeoutMs)
          .then(
            (changed) => {
              operators.auditSuccess(call, action, `node ${changed}`);
              callback(null, { ...memberList(dependencies), changed });
            },
            (error: unknown) => {
              if (!(error instanceof ChangeFailed)) throw error;
              const failure = unaryError(error.failure);
              operators.auditFailure(call, action, `node ${call.request.id}`, failure);
              callback(failure);
            },
          )
          .catch((error: unknown) => callback(internalError(action, error)));
      };
      runOnLeader(dependencies, call, callback, change, (client, ...callArguments) =>
        client.changeMember(call.request, ...callArguments),
      );
    },
  };
}

/** Hashes the keys of this node, or forwards the call to the node that it names. */
function hashKeysHandler(dependencies: AdminDependencies): AdminServer['hashKeys'] {
  const { config, replica, operators, identity } = dependencies;
  const hasher = new KeysHasher(replica);
  return (call, callback) => {
    const { node, revision } = call.request;
    if (node !== config.nodeId) {
      const member = allMembers(replica.raft.membership).find((id) => id === node);
      const mayForward = member !== undefined && !wasForwarded(call.metadata);
      // With an empty address, `forwardHashKeys` answers with an error.
      const address = mayForward ? clientAddress(replica, member) : '';
      forwardHashKeys(call, { address, identity }, callback);
      return;
    }
    const answer = async (): Promise<void> => {
      await operators.awaitLogin(call);
      const refusal = operators.checkRights(call, HASH_KEYS_ACTION);
      if (refusal !== null) callback(refusal);
      else callback(null, await hasher.hash(revision, () => call.cancelled));
    };
    answer().catch((error: unknown) => callback(internalError(HASH_KEYS_ACTION, error)));
  };
}

/** Runs the call here if this node leads, and otherwise forwards it. A call is never forwarded twice. */
function runOnLeader<Request, Response>(
  { replica, identity }: AdminDependencies,
  call: ServerUnaryCall<Request, Response>,
  callback: sendUnaryData<Response>,
  runLocally: (timeoutMs: number) => void,
  forward: AdminCall<Response>,
): void {
  const { leader, role } = replica.raft;
  if (role === 'leader') {
    runLocally(timeLeft(call.getDeadline()));
    return;
  }
  const cannotForward = leader === null || wasForwarded(call.metadata);
  // With an empty address, `forwardToLeader` answers with an error.
  const address = cannotForward ? '' : clientAddress(replica, leader);
  forwardToLeader(forward, call, { address, identity, lastHop: true }, callback);
}

/** Where a node answers clients, as `host:port`, or empty if that is unknown. */
function clientAddress(replica: Replica, node: NodeId): string {
  const address = parseNodeAddress(replica.addressesOf(node)[0] ?? '');
  return address === null ? '' : endpointText(address.host, address.port);
}

/** Returns the members as this node knows them. Only a leader knows their match indexes. */
function memberList({ config, replica }: AdminDependencies): MemberList {
  const { raft, store, firstVoters } = replica;
  const matchIndexes = new Map(raft.progress().map(({ node, matchIndex }) => [node, matchIndex]));
  return {
    clusterId: config.clusterId,
    members: allMembers(raft.membership).map((node) => ({
      id: node,
      name: store.memberOf(node)?.name ?? '',
      address: replica.addressesOf(node)[0] ?? '',
      learner: raft.membership.learners.includes(node),
      matchIndex: matchIndexes.get(node) ?? 0,
    })),
    lastIndex: raft.lastIndex,
    firstVoters: [...firstVoters],
    nextId: nextMemberId(replica),
  };
}

function describeCluster(dependencies: AdminDependencies): ClusterResponse {
  const { clusterId, name, nodeId: self } = dependencies.config;
  const nodes = allMembers(dependencies.replica.raft.membership).map((id) => {
    const view = id === self ? describeSelf(dependencies) : describePeer(dependencies, id);
    return { ...view, address: clientAddress(dependencies.replica, id) };
  });
  return {
    ...evaluateHealth(nodes),
    clusterId,
    queued: 0,
    clockMs: Date.now(),
    servedBy: name,
  };
}

type NodeView = Omit<ReportedNode, 'address'>;

function describeSelf({ replica, peers }: AdminDependencies): NodeView {
  const { readsServed, staleReadsServed, proposed } = replica.counters;
  const reads = readsServed + staleReadsServed;
  const state = peers.withProblems(replica.state());
  return { state, connected: true, silentMs: 0, reads, writes: proposed };
}

/**
 * The state of a peer as this node knows it. Every node knows the leader, but only the leader knows the progress of the
 * others. A connected peer is assumed to follow the same leader.
 */
function describePeer({ config, replica, peers }: AdminDependencies, id: NodeId): NodeView {
  const { raft, store } = replica;
  const state = unknownNodeState(id, store.memberOf(id)?.name ?? '');
  const refusal = peers.checkPeer(id);
  if (refusal !== null) {
    const refused = { ...state, problem: 'refused', problemText: refusal };
    return { state: refused, connected: true, silentMs: 0, reads: 0, writes: 0 };
  }
  const progress = raft.progress().find(({ node }) => node === id);
  // The silence of a peer starts when its next heartbeat reply is due.
  const replyDueAt =
    progress === undefined ? Infinity : progress.lastContactAt + config.heartbeatMs;
  const silentMs = Math.max(0, Math.round(performance.now() - replyDueAt));
  state.term = raft.term;
  state.leader = raft.leader ?? 0;
  if (raft.leader === id) state.role = NodeRole.NODE_ROLE_LEADER;
  else if (progress !== undefined) {
    const isLearner = raft.membership.learners.includes(id);
    state.role = isLearner ? NodeRole.NODE_ROLE_LEARNER : NodeRole.NODE_ROLE_FOLLOWER;
    state.lastIndex = progress.matchIndex;
  }
  return { state, connected: peers.connectedTo(id), silentMs, reads: 0, writes: 0 };
}

/** Why node `to` can't become leader, or null if it can. */
function checkTransferee({ replica }: AdminDependencies, to: number): UnaryError | null {
  const voters = replica.raft.membership.voters.map(Number);
  if (to === ANY_FOLLOWER || voters.includes(to)) return null;
  const message = `node ${to} is not a voter; the voters are ${voters.join(', ')}`;
  return unaryError({ code: 'invalid', outcome: 'refused', message });
}

function handOver(
  dependencies: AdminDependencies,
  to: number,
  timeoutMs: number,
  callback: TransferCallback,
): void {
  const { config, replica, transfers } = dependencies;
  const previous = config.nodeId;
  if (to === previous) {
    callback(null, { leader: to, previous, term: replica.raft.term, tookMs: 0 });
    return;
  }
  const startedAt = performance.now();
  transfers.begin(to, timeoutMs, (outcome) => {
    const tookMs = Math.round(performance.now() - startedAt);
    if (outcome.type === 'done')
      callback(null, { leader: outcome.leader, previous, term: outcome.term, tookMs });
    else callback(toTransferError(config.name, to, outcome));
  });
}

function toTransferError(
  name: string,
  to: number,
  outcome: Exclude<TransferOutcome, { readonly type: 'done' }>,
): UnaryError {
  if (outcome.type === 'lost') {
    const message = `${name} gave up the leadership, but no new leader appeared in time; check with \`relevo cluster\``;
    return unaryError({ code: 'timeout', outcome: 'unknown', message });
  }
  const transferee = to === ANY_FOLLOWER ? 'another voter is' : `node ${to} is`;
  const message =
    `${name} is still the leader: ${outcome.reason === '' ? 'no other node took over' : outcome.reason}; ` +
    `check that ${transferee} reachable and up to date, and try again`;
  return unaryError({ code: 'not-handed-over', outcome: 'refused', message });
}
