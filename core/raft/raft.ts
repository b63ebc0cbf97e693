/**
 * The public class of the Raft module. Its driver, which is the code that does the I/O, passes events to `step` and
 * carries out the effects. Most other members only show the state. The algorithm begins in `step.ts`, and README.md is
 * the contract.
 */
import type { RaftConfig, RaftStart } from './config.js';
import { coreOf, stateOf, type Core } from './core.js';
import { backOff, stretch } from './election-timers.js';
import { leaderDeadline } from './leader.js';
import type { Progress } from './leadership.js';
import { changed } from './membership.js';
import { changeBlockedReason } from './proposal.js';
import { repeatDue } from './read-index.js';
import { snapshotsInUse } from './snapshot-transfer.js';
import { initialState, type RaftState } from './state.js';
import { hasHistory, step } from './step.js';
import { detectionOf, electionDue } from './suspicion.js';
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

/** What a leader knows about another member. The status of a node shows it. */
export type PeerProgress = Readonly<
  Pick<Progress, 'node' | 'matchIndex' | 'nextIndex' | 'state' | 'lastHeard'>
>;

/** A running timer, and when it expires, in milliseconds of the driver's clock. The status of a node shows it. */
export interface RunningTimer {
  readonly name: string;
  readonly due: number;
}

export class Raft {
  private readonly core: Core;

  /** `start` is the result of recovery, or of `dump()`. Throws a RangeError if it or `config` contradicts itself. */
  constructor(config: RaftConfig, start: RaftStart | RaftState) {
    this.core = coreOf(config, 'outbox' in start ? start : initialState(config, start));
  }

  /** A copy of the whole state. */
  dump(): RaftState {
    return stateOf(this.core);
  }

  /**
   * Handles one event and returns the effects, which the driver must carry out in order. `now` is in milliseconds of
   * any monotonic clock. Throws InvariantBroken: then stop the node, and restart it from its disk.
   */
  step(event: RaftEvent, now: number): Effect[] {
    return step(this.core, event, now);
  }

  /** When the next `tick` is due at the latest, in milliseconds of the driver's clock. */
  deadline(): number {
    const { core } = this;
    if (!core.started) return 0;
    if (core.leadership !== null) return leaderDeadline(core.leadership);
    const { electionDue, hintDue } = core.timers;
    return Math.min(core.detector?.checkAt ?? electionDue, hintDue ?? Infinity, repeatDue(core));
  }

  /** The measurements of the failure detector, or null if the timers are fixed. */
  get detection(): Detection | null {
    return detectionOf(this.core);
  }

  /** The longest time that the election timer runs now, in milliseconds. */
  get electionTimeoutMs(): number {
    return this.core.config.electionTimeoutMsMax * stretch(this.core) * backOff(this.core);
  }

  get role(): Role {
    return this.core.role;
  }

  get term(): Term {
    return this.core.term;
  }

  get votedFor(): NodeId | null {
    return this.core.vote.votedFor;
  }

  /** The leader of the current term, or null if it is not known. This node itself if it leads. */
  get leader(): NodeId | null {
    return this.core.leader;
  }

  get commitIndex(): LogIndex {
    return this.core.commitIndex;
  }

  get firstIndex(): LogIndex {
    return this.core.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.core.log.lastIndex;
  }

  get lastTerm(): Term {
    return this.core.log.lastTerm;
  }

  get durableIndex(): LogIndex {
    return this.core.log.durableIndex;
  }

  /** Up to here the log is known to be equal to the log of this term's leader. */
  get verifiedIndex(): LogIndex {
    return this.core.verifiedIndex;
  }

  /** The newest membership in the log, committed or not. */
  get membership(): Membership {
    return this.core.log.membership;
  }

  /** The membership in force at the entry `index`. A snapshot at that index must contain it. */
  membershipAt(index: LogIndex): Membership {
    return this.core.log.membershipAt(index).membership;
  }

  /** Why the change is not possible with this membership, or null if it is. */
  problemWith(change: MembershipChange): string | null {
    const after = changed(this.membership, change);
    return typeof after === 'string' ? after : null;
  }

  /** Why this node cannot make the change yet, although it may be able to in a moment, or null if it can. */
  changeBlockedReason(change: MembershipChange): string | null {
    const { leadership } = this.core;
    return leadership === null
      ? 'this node does not lead'
      : changeBlockedReason(this.core, leadership, change);
  }

  /** The newest snapshot on this node's disk. */
  get snapshot(): SnapshotMeta | null {
    return this.core.snapshot;
  }

  /** True if the log or a snapshot contains anything, or if the node has ever entered a term. */
  get hasHistory(): boolean {
    return hasHistory(this.core);
  }

  /** The last entry that this node confirmed to a leader and then lost. Null if nothing is missing. */
  get lost(): LogPosition | null {
    return this.core.vote.lost ?? null;
  }

  /**
   * The nodes that granted a vote or a pre-vote in the current election, including this node. Null without an election.
   */
  get election(): readonly NodeId[] | null {
    return this.core.election?.granted ?? null;
  }

  /** The node that leadership is being transferred to, or null. */
  get transferTarget(): NodeId | null {
    return this.core.leadership?.transfer?.to ?? null;
  }

  /** Returns the term of an entry, or null if the entry is not in memory. */
  entryTerm(index: LogIndex): Term | null {
    return this.core.log.termAt(index);
  }

  /** The entries after `after`, up to and including `upTo`. Throws a RangeError if they are not in memory. */
  entriesBetween(after: LogIndex, upTo: LogIndex): Entry[] {
    return this.core.log.between(after, upTo);
  }

  /** Keeps `source` instead of the entry, to save memory. The entry must be committed, and in memory. */
  releaseEntry(index: LogIndex, source: EntrySource): void {
    this.core.log.release(index, source);
  }

  /** Returns the progress of each other member. The list is empty unless this node leads. */
  progress(): readonly PeerProgress[] {
    return this.core.leadership?.peers ?? [];
  }

  /** The snapshots that are being sent. The driver must keep their files, and the log after them. */
  snapshotsInUse(): LogIndex[] {
    return snapshotsInUse(this.core);
  }

  /** Lists the timers that are running, for the dashboard. */
  timers(): RunningTimer[] {
    const { started, timers, leadership } = this.core;
    if (!started) return [];
    if (leadership !== null) {
      const { heartbeatDue, transfer } = leadership;
      const heartbeat = { name: 'heartbeat', due: heartbeatDue };
      return transfer === null ? [heartbeat] : [heartbeat, { name: 'transfer', due: transfer.due }];
    }
    const running: RunningTimer[] = [{ name: 'election', due: electionDue(this.core) }];
    if (timers.hintDue !== null) running.push({ name: 'lost-leader', due: timers.hintDue });
    const question = repeatDue(this.core);
    if (question !== Infinity) running.push({ name: 'read-index-retry', due: question });
    return running;
  }
}
