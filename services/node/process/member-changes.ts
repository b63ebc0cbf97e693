/** Changes of the members that operators request from the leader. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeAddressOf, nodeName } from '../../../runtime/config/index.js';
import type { Failure } from '../../../runtime/rpc/errors.js';
import {
  MemberChangeType,
  type MemberChange,
  type MemberList,
} from '../../../proto/generated/relevo/v1/admin.js';
import {
  isMember,
  isQuorum,
  nodeId,
  type MembershipChange,
  type NodeId,
} from '../../../core/raft/index.js';
import { allMembers } from '../core/members.js';
import type { ReplicaEvent } from '../core/ports.js';
import type { Replica } from '../core/replica.js';
import type { Peers } from './peers.js';

export interface ChangeDependencies {
  readonly config: { readonly clusterId: string; readonly heartbeatMs: number };
  readonly replica: Replica;
  readonly peers: Pick<Peers, 'connectedTo'>;
  readonly handle: (event: ReplicaEvent) => void;
}

/** The change was refused, or its outcome is unknown. */
export class ChangeFailed extends Error {
  constructor(readonly failure: Failure) {
    super(failure.message);
  }
}

const LOOK_MS = 5;
/** A healthy peer answers every heartbeat. Processes have pauses. */
const HEARTBEATS = 5;
const ANSWERS_MS_MIN = 500;

/** The members as this node knows them. */
export function memberList({ config, replica }: ChangeDependencies): MemberList {
  const { raft, store, firstVoters } = replica;
  const matches = new Map(raft.progress().map(({ node, matchIndex }) => [node, matchIndex]));
  return {
    clusterId: config.clusterId,
    members: allMembers(raft.membership).map((node) => ({
      id: node,
      name: store.memberOf(node)?.name ?? '',
      address: replica.addressesOf(node)[0] ?? '',
      learner: raft.membership.learners.includes(node),
      matchIndex: matches.get(node) ?? 0,
    })),
    lastIndex: raft.lastIndex,
    firstVoters: [...firstVoters],
  };
}

/** Makes the change, and waits until it is committed. This node must lead. Rejects with a `ChangeFailed`. */
export async function changeMember(
  dependencies: ChangeDependencies,
  asked: MemberChange,
  timeoutMs: number,
): Promise<MemberList> {
  const { replica, handle } = dependencies;
  const { type, id, address } = asked;
  const name = type === MemberChangeType.MEMBER_CHANGE_TYPE_ADD ? (asked.name ?? '') : '';
  if (name !== '' && nodeName.parse(name) === null)
    throw invalid(`invalid name; ${nodeName.expected}`);
  if (address !== '' && nodeAddressOf(address) === null) {
    throw invalid(
      `${address.slice(0, 80)} is not an address; expected host:port, or host:port/peerPort`,
    );
  }
  const change = changeOf(asked);
  if (change !== null) {
    const reason = replica.raft.changeBlockedReason(change);
    const isLeaderChanging = !replica.caughtUp || replica.raft.transferTarget !== null;
    if (reason !== null) throw notDone(isLeaderChanging ? 'leader-changed' : 'not-changed', reason);
    const problem = problemOf(dependencies, change);
    if (problem !== null) throw refused(problem);
  }
  const { term, membership } = replica.raft;
  if (change !== null) {
    handle({ type: 'change-membership', change });
    // After a pause of the process, events wait until it is sure of its data directory.
    if (replica.raft.membership === membership) throw unknown();
  } else if (address === '') throw invalid('expected the new address of the node');
  else if (!isMember(membership, nodeId(id))) throw refused(`node ${id} is not a member`);
  const isRecorded = type !== MemberChangeType.MEMBER_CHANGE_TYPE_REMOVE && address !== '';
  if (isRecorded) handle({ type: 'record-address', node: nodeId(id), name, address });
  const last = replica.raft.lastIndex;
  const end = performance.now() + timeoutMs;
  while (replica.store.appliedIndex < last) {
    if (replica.raft.term !== term || performance.now() >= end) throw unknown();
    await sleep(LOOK_MS);
  }
  return memberList(dependencies);
}

/** Null: the change concerns only the address. */
function changeOf({ type, id }: MemberChange): MembershipChange | null {
  if (id === 0) throw invalid('expected the id of a node');
  const node = nodeId(id);
  switch (type) {
    case MemberChangeType.MEMBER_CHANGE_TYPE_ADD:
      return { type: 'add-learner', node };
    case MemberChangeType.MEMBER_CHANGE_TYPE_PROMOTE:
      return { type: 'promote', node };
    case MemberChangeType.MEMBER_CHANGE_TYPE_REMOVE:
      return { type: 'remove', node };
    case MemberChangeType.MEMBER_CHANGE_TYPE_UPDATE:
      return null;
    default:
      throw invalid(`this release does not know a change of type ${type}`);
  }
}

/** Why the change is not possible, or would stop the writes; null if it is fine. */
function problemOf(
  { replica, config, peers }: ChangeDependencies,
  change: MembershipChange,
): string | null {
  const { raft } = replica;
  const problem = raft.problemWith(change);
  if (problem !== null || change.type === 'add-learner') return problem;
  const { node } = change;
  const others = raft.membership.voters.filter((voter) => voter !== node);
  const voters = change.type === 'promote' ? [...others, node] : others;
  const since = performance.now() - Math.max(ANSWERS_MS_MIN, HEARTBEATS * config.heartbeatMs);
  const answers = (voter: NodeId): boolean =>
    peers.connectedTo(voter) &&
    raft.progress().some(({ node: peer, lastHeard }) => peer === voter && lastHeard >= since);
  const answering = voters.filter((voter) => voter === raft.leader || answers(voter));
  if (!isQuorum(answering.length, voters.length)) {
    const silent = voters.filter((voter) => !answering.includes(voter));
    const names = silent.map((voter) => replica.store.memberOf(voter)?.name || `node ${voter}`);
    return (
      `only ${answering.length} of the ${voters.length} voters would answer then, and writes would stop; ` +
      `first start or remove the ones that do not answer: ${names.join(', ')}`
    );
  }
  const isLeader = change.type === 'remove' && node === raft.leader;
  return isLeader ? 'it is the leader; run `relevo transfer` first' : null;
}

/** The same request may succeed in a moment. */
const notDone = (code: string, message: string): ChangeFailed =>
  new ChangeFailed({ code, outcome: 'not-done', message });

const refused = (message: string): ChangeFailed =>
  new ChangeFailed({ code: 'not-changed', outcome: 'refused', message });

const invalid = (message: string): ChangeFailed =>
  new ChangeFailed({ code: 'invalid', outcome: 'refused', message });

const unknown = (): ChangeFailed =>
  new ChangeFailed({
    code: 'timeout',
    outcome: 'unknown',
    message: 'the change was not committed in time; `relevo member list` shows whether it is',
  });
