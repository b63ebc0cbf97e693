/**
 * The public class of the Raft module. Its *driver*, which is the code that does the I/O, passes events to `step` and
 * carries out the effects. Most other methods only read the state. The algorithm begins in `step.ts`.
 *
 * Raft holds each message back until it is safe to send:
 *
 * 1. A message of term T is sent only after a vote record of term T or later is durable. A vote request or a granted
 *    vote waits for the record with this vote.
 * 2. A follower acknowledges an entry only when it is durable, and was verified with the leader of this term.
 * 3. A leader sends entries while its own disk still writes them. The leader counts itself only for durable entries.
 *
 * The driver must:
 *
 * 4. Carry out the effects of a step in order, before the next step. The driver may combine writes and report them
 *    late, but never early or in another order.
 * 5. Use a new `config.seed` at each start, so that a late answer to an earlier process is not taken for a new answer.
 * 6. Leave removed entries out of `log-durable` if their write began before a `truncate-log`. The same entry may come
 *    back later.
 * 7. Decide which nodes may connect. Raft accepts messages from nodes that are not members (dissertation, 4.1).
 */
import type { RaftConfig, RaftStart } from './config.js';
import { loadState, dumpState, type RunningState } from './running-state.js';
import { backoffFactor, timeoutFactor } from './election-timers.js';
import { leaderDeadline } from './leader.js';
import type { Progress } from './leader-state.js';
import { readyVoters } from './leadership-transfer.js';
import { entryBytes } from './log.js';
import { applyChange } from './membership.js';
import { changeBlockedReason } from './proposal.js';
import { hasCommittedInTerm, readIndexRetryDue } from './read-index.js';
import { isInstalling } from './snapshot-transfer.js';
import { initialState, type RaftState } from './state.js';
import { step } from './step.js';
import { describeDetection, electionDue } from './suspicion.js';
import type {
  SnapshotMeta,
  Detection,
  Effect,
  Entry,
  EntrySource,
  LogIndex,
  LogPosition,
  Membership,
  MembershipChange,
  NodeId,
  RaftEvent,
  Role,
  Term,
} from './types.js';
import { isTransferring } from './replication.js';
import { check, checkEqual, sumOf } from '../invariants/checks.js';

/** What a leader knows about another member. The status of a node shows it. */
export type PeerProgress = Readonly<
  Pick<
    Progress,
    'node' | 'matchIndex' | 'nextIndex' | 'state' | 'lastContactAt' | 'gone' | 'ready' | 'sending'
  >
>;

/** A running timer, and when it expires, in milliseconds of the driver's clock. The status of a node shows it. */
export interface RunningTimer {
  readonly name: string;
  readonly due: number;
}

/** Raft for all code but its driver. */
export type RaftView = Omit<Raft, 'step'>;

export class Raft {
  private readonly state: RunningState;

  /** `start` is the result of recovery, or of `dump()`. Throws a RangeError if `start` or `config` is inconsistent. */
  constructor(config: RaftConfig, start: RaftStart | RaftState) {
    // Only a dumped state has an outbox.
    this.state = loadState(config, 'outbox' in start ? start : initialState(config, start));
  }

  /** A copy of the whole state. */
  dump(): RaftState {
    return dumpState(this.state);
  }

  /**
   * Handles one event and returns the effects, which the driver must carry out in order. `now` is in milliseconds of
   * any monotonic clock. Throws InvariantBroken: then stop the node, and restart it from its disk.
   */
  step(event: RaftEvent, now: number): Effect[] {
    return step(this.state, event, now);
  }

  /** When the next `tick` is due at the latest, in milliseconds of the driver's clock. */
  deadline(): number {
    const { state } = this;
    // The first tick is due at once, because it starts the timers.
    if (!state.started) return 0;
    if (state.leadership !== null) return leaderDeadline(state.leadership);
    const { electionDue, hintDue } = state.timers;
    return Math.min(
      state.detector?.checkAt ?? electionDue,
      hintDue ?? Infinity,
      readIndexRetryDue(state),
    );
  }

  /** The measurements of the failure detector, or null if the timers are fixed. */
  get detection(): Detection | null {
    return describeDetection(this.state);
  }

  /** When a leader without requests sends its next heartbeat. It is null in all other cases, and with fixed timers. */
  get idleHeartbeatAt(): number | null {
    const { leadership, detector, config } = this.state;
    const isIdle = detector !== null && detector.intervalMs >= config.heartbeatMs;
    return isIdle && leadership !== null ? leadership.heartbeatDue : null;
  }

  /** The current upper bound of the election timeout, which grows with measured delays and failed elections. */
  get electionTimeoutMs(): number {
    return (
      this.state.config.electionTimeoutMsMax * timeoutFactor(this.state) * backoffFactor(this.state)
    );
  }

  get role(): Role {
    return this.state.role;
  }

  get term(): Term {
    return this.state.term;
  }

  get votedFor(): NodeId | null {
    return this.state.vote.votedFor;
  }

  /** The leader of the current term, or null if it is not known. On the leader, this is the node's own id. */
  get leader(): NodeId | null {
    return this.state.leader;
  }

  get commitIndex(): LogIndex {
    return this.state.commitIndex;
  }

  /**
   * The commit index of a leader that has committed in its term, or else null. Before a read relies on it, the caller
   * must make sure that a majority is still in this term.
   */
  get readIndex(): LogIndex | null {
    return this.role === 'leader' && hasCommittedInTerm(this.state) ? this.commitIndex : null;
  }

  get firstIndex(): LogIndex {
    return this.state.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.state.log.lastIndex;
  }

  get lastTerm(): Term {
    return this.state.log.lastTerm;
  }

  get durableIndex(): LogIndex {
    return this.state.log.durableIndex;
  }

  /** Up to here the log is known to be equal to the log of this term's leader. */
  get verifiedIndex(): LogIndex {
    return this.state.verifiedIndex;
  }

  /** The newest membership in the log, committed or not. */
  get membership(): Membership {
    return this.state.log.membership;
  }

  /** The membership in force at the entry `index`. A snapshot at that index must contain this membership. */
  membershipAt(index: LogIndex): Membership {
    return this.state.log.membershipAt(index).membership;
  }

  /** Why the change is not possible with the current membership, or null if the change is possible. */
  problemWith(change: MembershipChange): string | null {
    const after = applyChange(this.membership, change);
    return typeof after === 'string' ? after : null;
  }

  /** The temporary reason why this node cannot make the change, or null if there is none. */
  changeBlockedReason(change: MembershipChange): string | null {
    const { leadership } = this.state;
    return leadership === null
      ? 'this node does not lead'
      : changeBlockedReason(this.state, leadership, change);
  }

  /** The newest snapshot on this node's disk. */
  get snapshot(): SnapshotMeta | null {
    return this.state.snapshot;
  }

  /** True from the last chunk of the leader's snapshot until that snapshot is installed or rejected. */
  get isInstallingSnapshot(): boolean {
    return isInstalling(this.state);
  }

  /** True while this node has no data, and therefore neither votes nor campaigns. */
  get isMuted(): boolean {
    return this.state.muted;
  }

  /** The last entry that this node acknowledged and that its disk then lost. Null if nothing is missing. */
  get lost(): LogPosition | null {
    return this.state.vote.lost ?? null;
  }

  /** The nodes whose vote or pre-vote this node has counted in the current election. Null without an election. */
  get election(): readonly NodeId[] | null {
    return this.state.election?.granted ?? null;
  }

  /** The node that leadership is being transferred to, or null. */
  get transferTarget(): NodeId | null {
    return this.state.leadership?.transfer?.to ?? null;
  }

  /** Returns the other voters that answer, and could serve at once as the leader. Only a leader knows any. */
  readyVoters(): NodeId[] {
    return readyVoters(this.state).map(({ node }) => node);
  }

  /** Returns the term of an entry, or null if the entry is not in memory. */
  entryTerm(index: LogIndex): Term | null {
    return this.state.log.termAt(index);
  }

  /** The entries after `after`, up to and including `upTo`. Throws a RangeError if they are not in memory. */
  entriesBetween(after: LogIndex, upTo: LogIndex): Entry[] {
    return this.state.log.between(after, upTo);
  }

  /** Keeps `source` instead of the entry, to save memory. The entry must be committed, and in memory. */
  releaseEntry(index: LogIndex, source: EntrySource): void {
    this.state.log.release(index, source);
  }

  /** Returns the progress of each other member. The list is empty unless this node leads. */
  progress(): readonly PeerProgress[] {
    return this.state.leadership?.peers ?? [];
  }

  /** Whether this node leads, and a slow transfer to or from a follower is advancing. Commits may wait for it. */
  get hasSlowTransfer(): boolean {
    const { state } = this;
    return state.leadership?.peers.some((peer) => isTransferring(state, peer)) ?? false;
  }

  /** Lists the timers that are running, for the dashboard. */
  timers(): RunningTimer[] {
    const { started, timers, leadership } = this.state;
    if (!started) return [];
    if (leadership !== null) {
      const { heartbeatDue, transfer } = leadership;
      const heartbeat = { name: 'heartbeat', due: heartbeatDue };
      return transfer === null ? [heartbeat] : [heartbeat, { name: 'transfer', due: transfer.due }];
    }
    const running: RunningTimer[] = [{ name: 'election', due: electionDue(this.state) }];
    if (timers.hintDue !== null) running.push({ name: 'lost-leader', due: timers.hintDue });
    const retryDue = readIndexRetryDue(this.state);
    if (retryDue !== Infinity) running.push({ name: 'read-index-retry', due: retryDue });
    return running;
  }

  /** The checks that cost too much for `invariants.ts`, which runs after each step. */
  checkInvariants(): void {
    const { log, leadership, commitIndex } = this.state;
    log.checkInvariants();
    if (leadership === null) return;

    const bytes = sumOf(log.between(commitIndex, log.lastIndex), entryBytes);
    checkEqual(
      'the uncommitted bytes are the sum of the uncommitted entries',
      leadership.uncommittedBytes,
      bytes,
    );

    for (const { state, inflight, sending, matchIndex, nextIndex } of leadership.peers) {
      const isInFlight = (last: LogIndex): boolean =>
        state === 'replicate' && matchIndex < last && last < nextIndex;
      check('a batch in flight is sent, and not acknowledged', inflight.every(isInFlight));
      checkEqual(
        'a follower gets a snapshot only in the state for it',
        sending !== null,
        state === 'snapshot',
      );
    }
  }
}
