/** The health of a node: which problem it has, if any. This is the only definition of it. */
import { STATE_EVERY_MS } from '../../../../core/session/frames.js';
import { formatProblem, PROGRAM } from '../../../../core/session/versions.js';
import type { NodeId, Raft } from '../../../../core/raft/index.js';
import type { Completeness } from './completeness.js';
import { LeaderContact } from '../../../follower/core/leader-contact.js';
import { DiskStall } from './disk-stall.js';
import type { ReplicaConfig } from '../replica-config.js';

/**
 * All problems that a node can have, the most serious first. The proxy sends no linearizable reads to a node with a
 * problem, and sends the pending ones to other nodes.
 */
export type ProblemCode =
  /** The disk is full. The node answers only stale reads until there is room, and the process starts it again. */
  | 'disk-full'
  /** The disk failed, or the log needs a newer release. The effect is the same as for `disk-full`. */
  | 'failed'
  /** The node cannot read a committed entry. The process ends. */
  | 'unreadable-entry'
  /** The state of the node differs from that of the majority. It votes and stores the log, but serves no clients. */
  | 'diverged'
  /** The node is stopping, and finishes its pending work. */
  | 'stopping'
  /** The disk has not completed a write of the log for `DISK_STALL`. The problem ends when it does. */
  | 'disk-stalled'
  /** The peers reject this node because they know it with another data directory: its disk was wiped or swapped. */
  | 'refused'
  /** The disk lost entries that the node had acknowledged, and the leader has not sent all of them again yet. */
  | 'entries-lost'
  /** The node knows no leader. Every node has this problem for a moment during an election. */
  | 'no-leader'
  /** The node gets no messages or no ReadIndex replies from its leader, or has not had the first reply yet. */
  | 'leader-silent'
  /** The state of the node is incomplete, or it takes too long to apply what its leader has committed. */
  | 'behind'
  /** The leader gets no messages from a majority of the nodes. */
  | 'no-quorum';

/** A problem of a node: a stable code, and a message for people. */
export interface Problem {
  readonly code: ProblemCode;
  readonly message: string;
}

/** A problem after which the node can't write any more. */
export interface Failure extends Problem {
  readonly code: 'disk-full' | 'failed' | 'unreadable-entry';
}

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
  readonly #raft: Raft;
  /** Why each peer rejected this node's last connection; null if the peer accepted it. */
  readonly #admissions = new Map<NodeId, string | null>();
  #failure: Failure | null = null;
  #divergence: Problem | null = null;
  #isStopping = false;
  #hasHandedOver = false;
  #checkAt = 0;

  constructor(
    config: Pick<ReplicaConfig, 'nodeId' | 'heartbeatMs' | 'diskStallMs'>,
    raft: Raft,
    completeness: Completeness,
  ) {
    this.completeness = completeness;
    this.contact = new LeaderContact(config);
    this.#raft = raft;
    this.disk = new DiskStall(config.diskStallMs);
  }

  /** Only a new start ends a failure, because recovery has to find out what is on the disk. */
  get failure(): Failure | null {
    return this.#failure;
  }

  /** Set while a majority agrees on another state than that of this node. */
  get divergence(): Problem | null {
    return this.#divergence;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** While stopping: the attempt to hand over the leadership has ended, with or without success. */
  get hasHandedOver(): boolean {
    return this.#hasHandedOver;
  }

  /** When the health is checked next, ms. The node then publishes its state. */
  get checkAt(): number {
    return this.#checkAt;
  }

  /**
   * The most serious problem, as of the last check; null if the node is healthy. Causes come first: a node that its peers
   * refuse also has no leader, so `refused` precedes `no-leader`.
   */
  get problem(): Problem | null {
    const failure = this.#failure;
    if (failure?.code === 'disk-full') {
      return { ...failure, message: `its disk is full, free some space: ${failure.message}` };
    }
    if (failure !== null) return failure;
    if (this.#divergence !== null) return this.#divergence;
    const excluded = exclusionOf(this.#admissions, this.#raft.membership.voters.length);
    if (excluded !== null) return excluded;
    if (this.#isStopping) return STOPPING;
    if (this.disk.isStalled) return DISK_STALLED;
    const { reason, isReplaying } = this.completeness;
    const problem = this.contact.problem ?? lossOfEntries(this.#raft);
    const hasOtherCause = problem !== null && problem.code !== 'behind' && !isReplaying;
    return reason === null || hasOtherCause ? problem : { code: 'behind', message: reason };
  }

  /** Returns whether the state has become complete. `caughtUp`: the node has applied an entry of its term. */
  checkCompleteness(caughtUp: boolean, now: number): boolean {
    const { problem, isConfirmed } = this.contact;
    const isAnswered = this.#failure === null && (problem === null || problem.code === 'behind');
    const progress = isConfirmed && caughtUp ? 'current' : 'behind';
    return this.completeness.update(isAnswered ? progress : 'none', now);
  }

  /** Checks the disk and the contact to the leader. `oldestRequest`: the number of the oldest pending disk request. */
  check(oldestRequest: number | null, now: number): void {
    this.disk.check(oldestRequest, this.#raft, now);
    this.contact.check(this.#raft, now);
    this.#checkAt = now + STATE_EVERY_MS;
  }

  /** Makes the next check due at the end of this event, so that proxies learn of a change at once. */
  checkSoon(now: number): void {
    this.#checkAt = now;
  }

  fail(failure: Failure, now: number): void {
    this.#failure = failure;
    this.checkSoon(now);
  }

  /** `message`: how the state differs from that of the majority; null if it does not. */
  setDivergence(message: string | null): void {
    this.#divergence = message === null ? null : { code: 'diverged', message };
  }

  /** `refusal`: why the peer rejected this node's connection; null if it accepted it. */
  setAdmission(peer: NodeId, refusal: string | null): void {
    this.#admissions.set(peer, refusal);
  }

  beginStop(now: number): void {
    this.#isStopping = true;
    this.checkSoon(now);
  }

  /** No transfer of the leadership is in progress any more. A leader that no other node can replace stops all the same. */
  handOverEnded(): void {
    if (this.#isStopping) this.#hasHandedOver = true;
  }
}

/** The failure of a node whose release cannot read this format level; null if it can. */
export function formatFailure(
  { name, program = PROGRAM }: ReplicaConfig,
  level: number,
): Failure | null {
  if (level <= program.formatMax) return null;
  return { code: 'failed', message: formatProblem({ who: name, versions: program }, level) ?? '' };
}

/**
 * Returns the problem `refused` if peers reject this node, and it has no majority with those that accept it. `voters`:
 * their number.
 */
export function exclusionOf(
  admissions: ReadonlyMap<NodeId, string | null>,
  voters: number,
): Problem | null {
  const refusals = [...admissions].filter(([, refusal]) => refusal !== null);
  const [first] = refusals;
  const admitted = admissions.size - refusals.length;
  if (first === undefined || admitted + 1 > voters / 2) return null;
  const [peer, refusal] = first;
  return { code: 'refused', message: `node ${peer} refuses it: ${refusal}` };
}

/** The problem of a node that lost acknowledged entries, until the leader has sent all of them again. */
function lossOfEntries({ lost, lastIndex }: Raft): Problem | null {
  if (lost === null) return null;
  const message = `its disk lost entries up to ${lost.index}; the log ends at ${lastIndex}, and the leader sends the rest.`;
  return { code: 'entries-lost', message };
}
