/**
 * Adds, promotes, removes and updates members for the admin service, one at a time (Raft dissertation, section
 * 4.1). Raft keeps each change safe. This file also validates the request, refuses a change after which too few
 * voters would answer, and waits until the change is applied.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode } from '../../core/api/errors.js';
import type { Store } from '../../core/kv/index.js';
import {
  isMember,
  isQuorum,
  nodeId,
  type MembershipChange,
  type NodeId,
  allMembers,
  type Raft,
  type Membership,
} from '../../core/raft/index.js';
import type { MemberDescription } from '../../proto/generated/messages.js';
import {
  MemberChangeType,
  type EtcdMemberChange,
  type MemberChange,
} from '../../proto/generated/relevo/v1/admin.js';
import { parseNodeAddress, nodeName } from '../../runtime/config/index.js';
import { addressFromUrls, hasAnyUrl } from '../../runtime/config/peer-urls.js';
import type { Failure } from '../../runtime/rpc/errors.js';
import type { ReplicaEvent } from '../node/core/ports.js';

/** The part of `Replica` that a change reads. */
interface ClusterView {
  readonly raft: Raft;
  readonly store: Store;
  readonly firstVoters: readonly NodeId[];
  readonly caughtUp: boolean;
  describeMembers(membership: Membership): MemberDescription[];
}

interface ChangeDependencies {
  readonly config: { readonly heartbeatMs: number };
  readonly replica: ClusterView;
  readonly peers: { connectedTo(peer: NodeId): boolean };
  readonly handle: (event: ReplicaEvent) => void;
}

/** The change was refused, or its outcome is unknown. */
export class ChangeFailed extends Error {
  constructor(readonly failure: Failure) {
    super(failure.message);
  }
}

type MemberRecord = Extract<ReplicaEvent, { type: 'record-member' }>['member'];

const { MEMBER_CHANGE_TYPE_ADD: ADD, MEMBER_CHANGE_TYPE_UPDATE: UPDATE } = MemberChangeType;

const RAFT_CHANGES: Readonly<Partial<Record<MemberChangeType, MembershipChange['type']>>> = {
  [MemberChangeType.MEMBER_CHANGE_TYPE_ADD]: 'add-learner',
  [MemberChangeType.MEMBER_CHANGE_TYPE_PROMOTE]: 'promote',
  [MemberChangeType.MEMBER_CHANGE_TYPE_REMOVE]: 'remove',
};

/** The code for a change that does not fit the membership. */
const REFUSAL_CODES = {
  'add-learner': 'not-changed',
  promote: 'not-a-learner',
  remove: 'only-voter',
} as const;

/** The URLs of a member are limited, because every list of the members contains them. */
const URL_BYTES_MAX = 8 * 1024;
const POLL_MS = 5;
/** A voter counts as silent after this many heartbeat intervals, or after `SILENCE_MS_MIN` if that is longer. */
const SILENCE_HEARTBEATS = 5;
const SILENCE_MS_MIN = 500;

/** Returns an id that no member ever had. Scripts, certificates and NODES may still name a member that was removed. */
export function nextMemberId({ raft, store, firstVoters }: ClusterView): number {
  return Math.max(store.highestMember, ...firstVoters, ...allMembers(raft.membership)) + 1;
}

/** Makes changes one after the other, so that each is checked against the result of the one before. */
export class MemberChanges {
  readonly #dependencies: ChangeDependencies;
  #previousChange: Promise<unknown> = Promise.resolve();

  constructor(dependencies: ChangeDependencies) {
    this.#dependencies = dependencies;
  }

  /** Resolves with the member's id once the change is applied, or rejects with `ChangeFailed`. Leader only. */
  change(request: MemberChange, timeoutMs: number): Promise<number> {
    const deadline = performance.now() + timeoutMs;
    const done = this.#previousChange.then(() =>
      changeMember(this.#dependencies, request, deadline),
    );
    this.#previousChange = done.catch(() => undefined);
    return done;
  }
}

/** `deadline` is a time of `performance.now()`. */
async function changeMember(
  dependencies: ChangeDependencies,
  request: MemberChange,
  deadline: number,
): Promise<number> {
  const { replica, handle } = dependencies;
  const { raft } = replica;
  if (performance.now() >= deadline)
    throw retryableError('timeout', 'an earlier change took too long');
  // In etcd's API the cluster chooses the id of a new member. In Relevo's API the operator does.
  const isNew = request.type === ADD && request.etcd !== undefined;
  const id = isNew ? nextMemberId(replica) : request.id;
  const change = toRaftChange({ ...request, id });
  const node = nodeId(id);
  assertLeaderReady(replica, node);
  if (request.type !== ADD && !isMember(raft.membership, node)) {
    throw refusalError('member-not-found', `node ${id} is not a member`);
  }
  const member = createRecord(dependencies, node, request);
  const { term, membership } = raft;
  if (change !== null) {
    assertChangeAllowed(dependencies, change);
    handle({ type: 'change-membership', change });
    // No change means that the event is still queued: after a pause, the process first verifies its directory lock.
    if (raft.membership === membership) throw unknownOutcomeError();
  }
  if (member !== null) handle({ type: 'record-member', node, member });
  const changeIndex = raft.lastIndex;
  while (replica.store.appliedIndex < changeIndex) {
    if (raft.term !== term || performance.now() >= deadline) throw unknownOutcomeError();
    await sleep(POLL_MS);
  }
  return id;
}

/** Throws `leader-changed`, which proxies retry, while the leader can make no change at all. */
function assertLeaderReady({ raft, caughtUp }: ClusterView, node: NodeId): void {
  // A removal serves as the test for any request, because it is blocked only by what blocks every change.
  const reason = raft.changeBlockedReason({ type: 'remove', node });
  if (reason === null && caughtUp) return;
  throw retryableError('leader-changed', reason ?? 'the new leader is still applying its log');
}

/** Returns what the cluster records about the member, or null if there is nothing to record. Throws if invalid. */
function createRecord(
  dependencies: ChangeDependencies,
  node: NodeId,
  { type, address, name = '', etcd }: MemberChange,
): MemberRecord | null {
  if (type !== ADD && type !== UPDATE) return null;
  if (etcd !== undefined) return createEtcdRecord(dependencies, node, type === ADD, etcd);
  if (type === ADD && name !== '' && nodeName.parse(name) === null) {
    throw invalidRequestError(`invalid name; ${nodeName.expected}`);
  }
  if (address === '' && type === ADD) return null;
  if (address === '') throw invalidRequestError('expected the new address of the node');
  if (parseNodeAddress(address) === null) {
    throw invalidRequestError(
      `${address.slice(0, 80)} is not an address; expected host:port, or host:port/peerPort`,
    );
  }
  // In an update, the empty name keeps the recorded name, and the empty list clears the old URLs.
  return type === ADD ? { name, address } : { name: '', address, peerUrls: [] };
}

/** Returns the record for a request of etcd's API, which has peer URLs instead of an address. */
function createEtcdRecord(
  { replica, peers }: ChangeDependencies,
  node: NodeId,
  isNew: boolean,
  { peerUrls, isLearner }: EtcdMemberChange,
): MemberRecord {
  const { raft } = replica;
  if (Buffer.byteLength(JSON.stringify(peerUrls)) > URL_BYTES_MAX) {
    throw refusalError('bad-member-urls', `the URLs have more than ${URL_BYTES_MAX} bytes`);
  }
  const members = replica.describeMembers(raft.membership);
  const others = members.filter(({ id }) => id !== node);
  if (others.some((other) => hasAnyUrl(other, peerUrls))) {
    throw refusalError('peer-url-exists', 'another member has one of these URLs');
  }
  if (isNew && isLearner && others.some((other) => other.isLearner)) {
    throw refusalError('too-many-learners', 'there is a learner; `relevo member add` adds another');
  }
  // An empty address keeps the recorded one. A connected node has reported its address itself.
  const isConnected = node === raft.leader || peers.connectedTo(node);
  const address = isConnected ? '' : addressFromUrls(peerUrls, others);
  return { name: '', address, peerUrls, ...(isNew && !isLearner && { becomesVoter: true }) };
}

/** Returns the change for Raft, or null if only the address changes. */
function toRaftChange({ type, id }: MemberChange): MembershipChange | null {
  if (id === 0) throw invalidRequestError('expected the id of a node');
  if (type === UPDATE) return null;
  const change = RAFT_CHANGES[type];
  if (change === undefined)
    throw invalidRequestError(`this release does not know a change of type ${type}`);
  return { type: change, node: nodeId(id) };
}

/** Throws if the change is not possible, or would stop the writes. */
function assertChangeAllowed(
  { replica, config, peers }: ChangeDependencies,
  change: MembershipChange,
): void {
  const { raft } = replica;
  const problem = raft.problemWith(change);
  if (problem !== null) throw refusalError(REFUSAL_CODES[change.type], problem);
  if (change.type === 'add-learner') return;
  const lagMessage = raft.changeBlockedReason(change);
  if (lagMessage !== null) throw retryableError('learner-not-ready', lagMessage);
  const { node } = change;
  const others = raft.membership.voters.filter((voter) => voter !== node);
  const voters = change.type === 'promote' ? [...others, node] : others;
  const contactCutoff =
    performance.now() - Math.max(SILENCE_MS_MIN, SILENCE_HEARTBEATS * config.heartbeatMs);
  const active = raft.progress().filter(({ lastContactAt }) => lastContactAt >= contactCutoff);
  const isAnswering = (voter: NodeId): boolean =>
    peers.connectedTo(voter) && active.some((peer) => peer.node === voter);
  const answering = voters.filter((voter) => voter === raft.leader || isAnswering(voter));
  if (!isQuorum(answering.length, voters.length)) {
    const silent = voters.filter((voter) => !answering.includes(voter));
    const names = silent.map((voter) => replica.store.memberOf(voter)?.name || `node ${voter}`);
    const message =
      `only ${answering.length} of the ${voters.length} voters would answer then, and writes would stop; ` +
      `first start or remove the ones that do not answer: ${names.join(', ')}`;
    throw refusalError('no-quorum-left', message);
  }
  if (change.type === 'remove' && node === raft.leader) {
    throw refusalError('member-leads', 'it is the leader; run `relevo transfer` first');
  }
}

const retryableError = (code: ErrorCode, message: string): ChangeFailed =>
  new ChangeFailed({ code, outcome: 'not-done', message });

const refusalError = (code: ErrorCode, message: string): ChangeFailed =>
  new ChangeFailed({ code, outcome: 'refused', message });

const invalidRequestError = (message: string): ChangeFailed => refusalError('invalid', message);

const unknownOutcomeError = (): ChangeFailed =>
  new ChangeFailed({
    code: 'timeout',
    outcome: 'unknown',
    message: 'the change was not committed in time; `relevo member list` shows whether it is',
  });
