/**
 * Decides whether this node is healthy, or which of the problems in `problems.ts` it has. `Replica` runs the check
 * periodically and publishes the result. Proxies, readiness probes and metrics all use this one definition.
 *
 * It also tracks the way back of a node that has started, or that gets a snapshot. Each stage needs the one before it:
 *
 *   stage      in the code          means                                        allows
 *   complete   `completeness`       its state lacks no old keys or users         stale reads, checks of permissions
 *   caught up  not `isCatchingUp`   it has applied all that is committed         to count as healthy
 *   ready      `isReady`            its disk works, and it is not stopping       to get a handover
 *
 * Unlike health, a stage does not end when the node loses its leader or lags under load. `Replica.hasAppliedOwnTerm` is
 * no stage: it becomes false in each election, until the first entry of the new term is applied.
 */
import { type NodeId, type RaftView, isQuorum } from '#core/raft/index.js';
import { STATE_INTERVAL_MS } from '#core/envelope/frames.js';
import { LeaderContact } from '#services/follower/leader-contact.js';
import { check } from '#core/invariants/checks.js';
import type { Founding } from '../founding.js';
import { findRemoval } from '../removal.js';
import type { PeerRefusal } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { Completeness } from './completeness.js';
import { DiskStall } from './disk-stall.js';
import type { Failure, Problem } from '#services/replica/problems.js';

/** A peer counts as silent after this many heartbeat intervals, or after `SILENCE_MS_MIN` if that is longer. */
const SILENCE_HEARTBEATS = 2.5;
const SILENCE_MS_MIN = 200;

const NO_QUORUM: Problem = {
  code: 'no-quorum',
  message: 'it is the leader, but no majority answers it; check the other nodes, and the network.',
};

const CATCHING_UP: Problem = {
  code: 'behind',
  message: 'it has returned, and is applying the entries that it has missed.',
};

const STOPPING: Problem = { code: 'stopping', message: 'it is stopping.' };

const DISK_STALLED: Problem = {
  code: 'disk-stalled',
  message:
    'its disk has not answered for longer than DISK_STALL; check the disk, or move the node to another one.',
};

export class NodeHealth {
  readonly contact: LeaderContact;
  readonly completeness: Completeness;
  readonly disk: DiskStall;
  readonly #raft: RaftView;
  readonly #founding: Pick<Founding, 'wait'>;
  readonly #self: NodeId;
  readonly #silenceMs: number;
  /** Why each peer rejected this node's last connection, or null if the peer accepted it. */
  readonly #peerRefusals = new Map<NodeId, PeerRefusal | null>();
  #failure: Failure | null = null;
  #divergence: Problem | null = null;
  #hasLostQuorum = false;
  #isCatchingUp = true;
  #isStopping = false;
  #transferEndedInTerm: number | null = null;
  #checkAt = 0;

  constructor(
    config: Pick<ReplicaConfig, 'nodeId' | 'heartbeatMs' | 'diskStallMs'>,
    raft: RaftView,
    completeness: Completeness,
    founding: Pick<Founding, 'wait'>,
  ) {
    this.#founding = founding;
    this.completeness = completeness;
    this.contact = new LeaderContact(config.nodeId);
    this.#self = config.nodeId;
    this.#silenceMs = Math.max(SILENCE_MS_MIN, SILENCE_HEARTBEATS * config.heartbeatMs);
    this.#raft = raft;
    this.disk = new DiskStall(config.diskStallMs);
  }

  /**
   * Why the node can no longer write, or null. Only a restart clears the failure, because the disk's content is
   * uncertain.
   */
  get failure(): Failure | null {
    return this.#failure;
  }

  /** The problem of a node whose state differs from that of the majority, or null. */
  get divergence(): Problem | null {
    return this.#divergence;
  }

  /** Why this node cannot confirm linearizable reads, or null. A follower needs its leader, and a leader a majority. */
  get contactProblem(): Problem | null {
    return this.#hasLostQuorum ? NO_QUORUM : this.contact.problem;
  }

  /** The leader's message if this node was removed, or null. A node that still has a working leader was not removed. */
  get removal(): string | null {
    if (this.contactProblem === null) return null;
    const otherVoters = this.#raft.membership.voters.filter((voter) => voter !== this.#self);
    return findRemoval(this.#peerRefusals, otherVoters);
  }

  /**
   * Whether the node has not yet applied all committed entries since its start, or since the leader began to send a
   * snapshot. Entries that were committed during the replay count too.
   */
  get isCatchingUp(): boolean {
    return this.#isCatchingUp || this.completeness.reason !== null;
  }

  /** Whether this node could serve at once if it became the leader (docs/decisions.md#ready-leaders). */
  get isReady(): boolean {
    const isSound = this.#failure === null && this.#divergence === null && !this.disk.isSuspect;
    return isSound && !this.#isStopping && !this.isCatchingUp;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Whether the attempt of a stopping leader to hand over has ended in this term, with or without success. */
  get hasHandedOver(): boolean {
    return this.#transferEndedInTerm === this.#raft.term;
  }

  /** When the health is checked next, in ms. The node then publishes its state. */
  get checkAt(): number {
    return this.#checkAt;
  }

  /**
   * The most serious problem, as of the last check, or null if the node is healthy. Causes come first:
   * a node that its peers refuse also has no leader, so `refused` precedes `no-leader`.
   */
  get problem(): Problem | null {
    const failure = this.#failure;
    if (failure?.code === 'disk-full') {
      return { ...failure, message: `its disk is full, free some space: ${failure.message}` };
    }
    if (failure !== null) return failure;
    if (this.#divergence !== null) return this.#divergence;
    const refusal = checkPeerRefusals(this.#peerRefusals, this.#raft.membership.voters.length);
    if (refusal !== null) return refusal;
    if (this.#isStopping) return STOPPING;
    if (this.disk.isStalled) return DISK_STALLED;
    const { wait } = this.#founding;
    if (wait !== null) return { code: 'no-leader', message: `it ${wait}` };
    const { reason, isReplaying } = this.completeness;
    const problem = this.contactProblem ?? checkLostEntries(this.#raft);
    // An incomplete state is reported as `behind`, unless another problem explains it.
    const hasOtherCause = problem !== null && problem.code !== 'behind' && !isReplaying;
    if (reason !== null && !hasOtherCause) return { code: 'behind', message: reason };
    return problem ?? (this.#isCatchingUp ? CATCHING_UP : null);
  }

  /**
   * Updates `completeness` and `isCatchingUp`, and returns true if either has advanced. Call it after each event while
   * `isCatchingUp`. `hasAppliedOwnTerm`: an entry of this term is applied.
   */
  checkCatchUp(appliedIndex: number, hasAppliedOwnTerm: boolean, now: number): boolean {
    const hasBecomeComplete = this.#checkCompleteness(hasAppliedOwnTerm, now);
    // A leader that has applied the entries of earlier terms serves, even if its own writes leave it no pause.
    const isCurrent =
      this.#raft.role === 'leader' ? hasAppliedOwnTerm : appliedIndex >= this.#raft.commitIndex;
    this.#isCatchingUp = this.completeness.reason !== null || !isCurrent;
    return hasBecomeComplete || !this.#isCatchingUp;
  }

  #checkCompleteness(hasAppliedOwnTerm: boolean, now: number): boolean {
    const problem = this.contactProblem;
    const hasLeaderContact =
      this.#failure === null && (problem === null || problem.code === 'behind');
    const progress = this.contact.isConfirmed && hasAppliedOwnTerm ? 'current' : 'behind';
    return this.completeness.update(hasLeaderContact ? progress : 'none', now);
  }

  /** Checks the disk and the contact with other nodes. `oldestWriteId` is the id of the oldest pending disk write. */
  check(oldestWriteId: number | null, now: number): void {
    this.disk.check(oldestWriteId, this.#raft, now);
    // On a slow network, the times that Raft's failure detector has measured extend the limit.
    const { timeoutMs = 0, roundTripMs = 0 } = this.#raft.detection ?? {};
    const cutoff = now - Math.max(this.#silenceMs, timeoutMs + roundTripMs);
    this.contact.check(this.#raft.lastIndex, cutoff, now);
    // The signs of a slow transfer come less often than replies.
    this.#hasLostQuorum =
      this.contact.leader === this.#self &&
      !this.#hasQuorumSince(cutoff) &&
      !this.#raft.hasSlowTransfer;
    this.#checkAt = now + STATE_INTERVAL_MS;
    // An idle leader then wakes once, for its heartbeat and for this check.
    const heartbeatAt = this.#raft.idleHeartbeatAt;
    if (heartbeatAt !== null && heartbeatAt > now)
      this.#checkAt = Math.min(this.#checkAt, heartbeatAt);
  }

  /** Makes the next check due at the end of this event, so that proxies learn of a change at once. */
  checkSoon(now: number): void {
    this.#checkAt = now;
  }

  fail(failure: Failure, now: number): void {
    this.#failure = failure;
    this.checkSoon(now);
  }

  /** `message` says how the state differs from that of the majority. `message` is null if the state does not differ. */
  setDivergence(message: string | null): void {
    this.#divergence = message === null ? null : { code: 'diverged', message };
  }

  /** Records the peer's answer to this node's connection. `refusal` is null if the peer accepted the connection. */
  setPeerRefusal(peer: NodeId, refusal: PeerRefusal | null): void {
    // A node with an empty log was not removed: it is waiting to be added.
    const isWaiting = refusal !== null && this.#raft.lastIndex === 0;
    this.#peerRefusals.set(peer, isWaiting ? { ...refusal, isRemoval: false } : refusal);
  }

  beginStop(now: number): void {
    this.#isStopping = true;
    this.checkSoon(now);
  }

  /** Call it when a leadership transfer has ended. A stopping leader then stops, even without a successor. */
  onTransferEnded(): void {
    if (this.#isStopping) this.#transferEndedInTerm = this.#raft.term;
  }

  /** Whether this leader and the voters that have sent a message since the cutoff time are a majority. */
  #hasQuorumSince(cutoff: number): boolean {
    const { voters } = this.#raft.membership;
    const peers = this.#raft.progress().filter(({ lastContactAt }) => lastContactAt >= cutoff);
    const active = voters.filter(
      (id) => id === this.#self || peers.some(({ node }) => node === id),
    );
    return isQuorum(active.length, voters.length);
  }

  checkAtRest(): void {
    check('each probe of the leader ends', this.contact.isSettled);
    check('a node at rest can check permissions', this.completeness.knowsRights);
    check('a node at rest has caught up', !this.isCatchingUp);
  }
}

/** Returns `refused` if a peer rejects this node, and too few peers accept this node to form a majority. */
export function checkPeerRefusals(
  peerRefusals: ReadonlyMap<NodeId, PeerRefusal | null>,
  voters: number,
): Problem | null {
  const refusals = [...peerRefusals].filter(([, refusal]) => refusal !== null);
  const [first] = refusals;
  const admitted = peerRefusals.size - refusals.length;
  if (first === undefined || admitted + 1 > voters / 2) return null;
  const [peer, refusal] = first;
  return { code: 'refused', message: `node ${peer} refuses it: ${refusal?.message}` };
}

/** Returns a problem while the leader has not yet resent all acknowledged entries that the disk lost. */
function checkLostEntries({ lost, lastIndex }: RaftView): Problem | null {
  if (lost === null) return null;
  const message = `its disk lost entries up to ${lost.index}; the log ends at ${lastIndex}, and the leader sends the rest.`;
  return { code: 'entries-lost', message };
}
