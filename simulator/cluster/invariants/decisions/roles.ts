/** Judges when a node campaigns, gives up the leadership, sends a snapshot, or reports a problem. */
import { METHODS } from '#core/api/methods.js';
import { STATE_INTERVAL_MS, type Request } from '#core/envelope/frames.js';
import { MARGIN_MS_MIN } from '#core/failure-detector/index.js';
import type { Message, NodeId, Role } from '#core/raft/index.js';
import type { ReplicaEvent } from '#services/replica/ports.js';
import type { Replica, ReplicaConfig } from '../../state-machines.js';
import { hasReached, justify } from './justify.js';

export interface RoleOutput {
  readonly messages: Message[];
  /** The ids of the disk requests for the log and the vote. */
  readonly diskWrites: number[];
  /** The problem that the node has published in this event; empty: it is healthy; null: it has not published. */
  problem: string | null;
}

/** The shortest silence of a majority that a leader reports as a problem. */
const NO_QUORUM_MS = 200;

/** What the node has received in one term. */
class TermEvidence {
  leader: NodeId | null = null;
  heartbeatDueAt = -Infinity;
  /** The earliest times at which the election timer expires, and at which the leader may be suspected. */
  timeoutAt = -Infinity;
  suspectAt = -Infinity;
  /** When this node won the election. */
  electedAt = Infinity;
  /** Whether this node has led with entries left to apply, before it was healthy with its current state. */
  hasLedWhileCatchingUp = false;
  /** Whether this leader has found its wall clock wrong. */
  wasOutvoted = false;
  readonly answeredAt = new Map<NodeId, number>();
  /** The index that each follower has acknowledged in its last reply to entries; 0 after a refusal. */
  readonly acknowledged = new Map<NodeId, number>();
  /** The nodes that would vote for this node in the next term. */
  readonly preVotes = new Set<NodeId>();

  constructor(readonly number: number) {}
}

export class RoleDecisions {
  private term = new TermEvidence(0);
  private role: Role = 'follower';
  /** When each pending write was submitted, the oldest first. */
  private readonly diskWrites = new Map<number, number>();
  /** The last events at which a write was overdue, and at which this leader's majority was silent. */
  private diskStalledAt = -Infinity;
  private quorumSilentAt = -Infinity;
  private wasAskedToLeave = false;
  /** Whether the node has published that it is healthy, since its start or the last snapshot that it was sent. */
  private wasHealthy = false;

  constructor(
    private readonly config: ReplicaConfig,
    private readonly replica: Replica,
    private readonly mayBeOutvoted: boolean,
  ) {}

  after(event: ReplicaEvent, output: RoleOutput, now: number): void {
    const { raft, failure } = this.replica;
    if (failure !== null) return;

    const isNewTerm = raft.term !== this.term.number;
    if (isNewTerm && raft.role === 'candidate') this.judgeElection(event);
    if (isNewTerm) this.term = new TermEvidence(raft.term);

    this.record(event, now);
    this.recordDisk(event, output, now);
    this.wasHealthy =
      this.replica.completeness.reason === null && (this.wasHealthy || output.problem === '');
    if (raft.role === 'leader') {
      const hasEntries = this.replica.store.appliedIndex < raft.commitIndex;
      this.term.hasLedWhileCatchingUp ||= hasEntries && !this.wasHealthy;
      this.term.wasOutvoted ||= this.replica.clock.isOutvoted;
      this.term.electedAt = Math.min(this.term.electedAt, now);
      if (this.isMajoritySilent(NO_QUORUM_MS, now)) this.quorumSilentAt = now;
    }

    if (event.type === 'tick') this.judgePreVotes(output.messages, now);
    if (this.role === 'leader' && !isNewTerm) this.judgeLeader(now);
    if (output.messages.some(({ type }) => type === 'snapshot-chunk')) this.judgeSnapshots();
    this.judgeProblem(output.problem, now);
    this.role = raft.role;
  }

  private record(event: ReplicaEvent, now: number): void {
    if (event.type === 'stop' || event.type === 'transfer') this.wasAskedToLeave = true;
    if (event.type === 'requests') this.wasAskedToLeave ||= event.requests.some(mayMoveLeader);
    if (event.type === 'campaign') this.term.suspectAt = now;
    if (event.type === 'peer-lost' && event.peer === this.term.leader) this.term.suspectAt = now;
    if (event.type !== 'peer') return;

    for (const message of event.messages) {
      if (message.type === 'raft') this.recordMessage(event.from, message.message, now);
      if (message.type === 'forward-request')
        this.wasAskedToLeave ||= mayMoveLeader(message.request);
      if (message.type === 'leadership-request') this.wasAskedToLeave = true;
    }
  }

  private recordMessage(from: NodeId, message: Message, now: number): void {
    const { term, config } = this;
    if (grantsPreVote(message, term.number + 1)) term.preVotes.add(from);
    if (message.term !== term.number) return;

    const { type } = message;
    if (type === 'append-reply' || type === 'heartbeat-reply') term.answeredAt.set(from, now);
    if (type === 'append-reply')
      term.acknowledged.set(from, message.success ? message.matchIndex : 0);
    if (type === 'timeout-now') term.suspectAt = now;
    if (type !== 'append-request' && type !== 'heartbeat-request') return;

    if (type === 'heartbeat-request' && message.timing !== undefined)
      term.heartbeatDueAt = now + message.timing.intervalMs;
    const lateAt = Math.max(now, term.heartbeatDueAt) + MARGIN_MS_MIN;
    term.leader = from;
    term.timeoutAt = now + config.electionTimeoutMsMin;
    term.suspectAt = config.adaptive === true ? lateAt : term.timeoutAt;
  }

  private recordDisk(event: ReplicaEvent, output: RoleOutput, now: number): void {
    if (event.type === 'disk') for (const { id } of event.completions) this.diskWrites.delete(id);
    for (const id of output.diskWrites) this.diskWrites.set(id, now);

    const [oldest = Infinity] = this.diskWrites.values();
    if (hasReached(oldest + this.config.diskStallMs, now)) this.diskStalledAt = now;
  }

  private judgePreVotes(messages: readonly Message[], now: number): void {
    const request = messages.find((message) => message.type === 'pre-vote-request');
    if (request === undefined) return;
    const dueAt = request.hinted ? this.term.suspectAt : this.term.timeoutAt;
    this.justify('a node campaigns only if its leader is late or gone', hasReached(dueAt, now));
  }

  private judgeElection(event: ReplicaEvent): void {
    const { preVotes } = this.term;
    if (event.type === 'peer') {
      const messages = event.messages.flatMap((one) => (one.type === 'raft' ? one.message : []));
      if (messages.some(({ type }) => type === 'timeout-now')) return;
      if (messages.some((one) => grantsPreVote(one, this.replica.raft.term)))
        preVotes.add(event.from);
    }

    const hasWon = this.isMajority((voter) => preVotes.has(voter));
    this.justify('a node begins a term only after a pre-vote or a handover', hasWon);
  }

  private judgeLeader(now: number): void {
    const { role, transferTarget, membership } = this.replica.raft;
    if (this.diskStalledAt >= this.term.electedAt) return;

    const hasWrongClock = this.mayBeOutvoted && this.term.wasOutvoted;
    // So load alone never moves the leadership.
    if (transferTarget !== null)
      this.justify(
        'a leader that can serve hands over only on request',
        this.wasAskedToLeave || this.term.hasLedWhileCatchingUp || hasWrongClock,
      );
    if (role !== 'leader' && membership.voters.includes(this.config.nodeId)) {
      const isAlone = this.isMajoritySilent(this.config.electionTimeoutMsMax, now);
      this.justify('a leader with a working disk steps down only without a majority', isAlone);
    }
  }

  private judgeSnapshots(): void {
    const { raft } = this.replica;
    for (const { node, sending } of raft.progress()) {
      if (sending === null) continue;
      const isBehind = (this.term.acknowledged.get(node) ?? 0) + 1 < raft.firstIndex;
      this.justify('a follower gets a snapshot only if the log lacks its next entry', isBehind);
    }
  }

  /** A published problem may come from the previous check of the health. */
  private judgeProblem(problem: string | null, now: number): void {
    const checkedAt = now - STATE_INTERVAL_MS;
    if (problem === 'disk-stalled')
      this.justify(
        'a disk is stalled only while a write is overdue',
        this.diskStalledAt >= checkedAt,
      );
    if (problem === 'no-quorum')
      this.justify(
        'a leader lacks a quorum only while its majority is silent',
        this.quorumSilentAt >= checkedAt,
      );

    this.justify(
      'no node finds a difference between the states',
      this.replica.stateCheck.difference === null,
    );
  }

  private isMajoritySilent(ms: number, now: number): boolean {
    const { answeredAt, electedAt } = this.term;
    return !this.isMajority((voter) => !hasReached((answeredAt.get(voter) ?? electedAt) + ms, now));
  }

  /** Whether this node and the voters that pass the test are a majority. */
  private isMajority(passes: (voter: NodeId) => boolean): boolean {
    const { voters } = this.replica.raft.membership;
    const group = voters.filter((voter) => voter === this.config.nodeId || passes(voter));
    return 2 * group.length > voters.length;
  }

  private justify(rule: string, holds: boolean): void {
    justify(this.config.name, rule, holds);
  }
}

function grantsPreVote(message: Message, term: number): boolean {
  return message.type === 'pre-vote-reply' && message.granted && message.proposedTerm === term;
}

/** A leader also hands over before it is removed. */
function mayMoveLeader({ method }: Request): boolean {
  return method === METHODS.TransferLeadership.number || method === METHODS.ChangeMember.number;
}
