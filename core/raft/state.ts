/**
 * The state that Raft keeps between two steps, as plain data, and its initial value after a restart. It extends "State"
 * in figure 2 of the paper. Plain data can be copied and compared, which the model checker needs. Times are in ms of
 * the clock of the driver, which is the code that calls Raft and does its I/O.
 */
import { newDetector, type Detector } from '../failure-detector/index.js';
import type { RaftConfig, RaftStart } from './config.js';
import type { Leadership } from './leader-state.js';
import type { LogState, IndexedMembership } from './log.js';
import { draw } from './random.js';
import { RULES } from './rules.js';
import type { SnapshotMeta, LogIndex, Message, NodeId, Role, Term, Vote } from './types.js';
import { logIndex } from './types.js';

export interface Timers {
  /** When a node that does not lead starts a pre-vote, unless a leader contacts it. */
  electionDue: number;
  /**
   * When an early pre-vote starts, or null. Its cause is a hint: a lost connection to the leader, or a late heartbeat.
   */
  hintDue: number | null;
  /** How many pre-votes this hint has started. */
  hintAttempts: number;
  /** When the last message of a leader arrived. Null if no such message has arrived since this process started. */
  leaderContactAt: number | null;
  /** True if the connection to the current leader is lost, or the leader is suspected. */
  leaderLost: boolean;
}

/** The failure detector that watches the leader. Its measurements are kept when the leader changes. */
export interface LeaderDetector extends Detector {
  /** How often the election timer has expired since the last message of a leader. */
  timeouts: number;
  /**
   * The last term whose leader has announced a heartbeat. A leader with fixed timers announces no heartbeats, so the
   * detector cannot watch that leader.
   */
  announcedTerm: Term | null;
  /** The leader of `announcedTerm`, or null if its process has ended. */
  announcedBy: NodeId | null;
  /** The leader that was suspected last. */
  suspect: NodeId | null;
  /** The time until which a leader sends heartbeats more often, because it has just received a request. */
  busyUntil: number;
}

/** A pre-vote or an election in progress. */
export interface Election {
  /** True if a hint started the election, and not the election timer. */
  readonly hinted: boolean;
  /** True if the leader asked this node to take over. */
  readonly transfer: boolean;
  granted: readonly NodeId[];
}

/** A request for the leader's commit index, and the reads that arrived before it was sent. */
export interface ReadIndexRequest {
  readonly id: number;
  readonly reads: readonly number[];
}

/** The reads of a follower. */
export interface ReadIndexRequests {
  nextId: number;
  /** Requests without a reply, oldest first. The reply to a request also answers all earlier requests. */
  open: ReadIndexRequest[];
  /** Reads that wait for the next request. */
  waiting: number[];
  sentAt: number;
  /** The time since when the leader has not replied, while a request is open. */
  silentSince: number;
}

/** A snapshot that this node is receiving from a leader. */
export interface IncomingSnapshot {
  readonly snapshot: SnapshotMeta;
  /** How many bytes are stored. */
  stored: number;
  /** How many bytes the driver was asked to store. This number is at least `stored`. */
  received: number;
}

/** What was last reported to the driver. */
export interface ReportedState {
  role: Role;
  term: Term;
  leader: NodeId | null;
  commitIndex: LogIndex;
}

/** The term and vote on disk, and the messages that are `held` until a newer record is durable. */
export interface Outbox {
  /** The record on disk. Its term is at most the current term. */
  durable: Vote;
  /** The record that is being written. Only one record is written at a time. */
  writing: Vote | null;
  held: { readonly to: NodeId; readonly message: Message }[];
}

/** The fields that `RaftState` and `RunningState` have in common. */
export interface CommonState {
  now: number;
  /** False until the first step, which brings the first `now` and starts the timers. */
  started: boolean;
  role: Role;
  /** The leader of the current term, or null if it is not known. */
  leader: NodeId | null;
  /** The highest entry that is known to be committed. It only increases, and is at most `log.lastIndex`. */
  commitIndex: LogIndex;
  /** Up to here the log is known to be equal to that of this term's leader; 0 at first. */
  verifiedIndex: LogIndex;
  /** The last index that this node has acknowledged to the leader of this term. */
  acknowledgedIndex: LogIndex;
  /** The newest snapshot on this node's disk. */
  snapshot: SnapshotMeta | null;
  /**
   * True if this node has no data, but the cluster may have data. The node's disk may have been replaced, so that its
   * votes and acknowledged entries are lost. So the node neither votes nor campaigns until it gets entries, or all
   * nodes are empty.
   */
  muted: boolean;
  readonly timers: Timers;
  /** The failure detector, or null if the timers are fixed. */
  readonly detector: LeaderDetector | null;
  election: Election | null;
  /** The leader's state, or null in any other role. */
  leadership: Leadership | null;
  readonly readIndexRequests: ReadIndexRequests;
  incomingSnapshot: IncomingSnapshot | null;
  readonly reported: ReportedState;
}

/** The whole state. JSON can represent it, except for the bytes in messages that wait. */
export interface RaftState extends Readonly<CommonState> {
  readonly random: number;
  /** `current` is the newest term and vote, which may not be on disk yet. */
  readonly outbox: Readonly<Outbox> & { readonly current: Vote };
  readonly log: LogState;
  readonly memberships: readonly IndexedMembership[];
}

export function copyCommonState(source: Readonly<CommonState>): CommonState {
  return {
    now: source.now,
    started: source.started,
    role: source.role,
    leader: source.leader,
    commitIndex: source.commitIndex,
    verifiedIndex: source.verifiedIndex,
    acknowledgedIndex: source.acknowledgedIndex,
    snapshot: source.snapshot,
    muted: source.muted,
    timers: { ...source.timers },
    detector: deepCopy(source.detector),
    election: deepCopy(source.election),
    leadership: deepCopy(source.leadership),
    readIndexRequests: deepCopy(source.readIndexRequests),
    incomingSnapshot: deepCopy(source.incomingSnapshot),
    reported: { ...source.reported },
  };
}

function deepCopy<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(deepCopy) as T;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, deepCopy(inner)]),
  ) as T;
}

/** The state of a node after recovery. Throws a RangeError if `start` contradicts itself. */
export function initialState(config: RaftConfig, start: RaftStart): RaftState {
  checkStart(start);
  const { base, entries, snapshot, membership, commitIndex } = start;
  const last = entries.at(-1) ?? base;
  const generator = { random: config.seed >>> 0 };
  // If the log has an entry of a term, the node has entered that term, even if its vote record is older. The node has
  // not voted in that term, because the message with a vote waits for the vote record.
  const { voteAtStart, lastEntryForVoting } = config.rules ?? RULES;
  const vote = voteAtStart(start.vote);
  const { lost = null, ...voteWithoutLost } = vote;
  const termAndVote: Vote =
    last.term > vote.term ? { term: last.term, votedFor: null } : voteWithoutLost;
  // The record of entries that the disk has lost stays only while the log is still behind those entries.
  const isStillBehind = lost !== null && lastEntryForVoting(last, lost) === lost;
  const current = isStillBehind ? { ...termAndVote, lost } : termAndVote;
  const snapshotIndex = snapshot?.index ?? base.index;
  const memberships: IndexedMembership[] = [{ index: snapshotIndex, membership }];
  for (const { index, body } of entries) {
    if (body.kind !== 'membership' || index <= snapshotIndex) continue;
    memberships.push({ index, membership: body.membership });
  }
  return {
    now: 0,
    started: false,
    role: 'follower',
    leader: null,
    commitIndex,
    verifiedIndex: logIndex(0),
    acknowledgedIndex: logIndex(0),
    snapshot,
    muted: !start.mayCampaign,
    timers: {
      electionDue: 0,
      hintDue: null,
      hintAttempts: 0,
      leaderContactAt: null,
      leaderLost: false,
    },
    detector:
      config.adaptive === true
        ? {
            ...newDetector(config.heartbeatMs),
            timeouts: 0,
            announcedTerm: null,
            announcedBy: null,
            suspect: null,
            busyUntil: 0,
          }
        : null,
    election: null,
    leadership: null,
    incomingSnapshot: null,
    readIndexRequests: {
      // The ids begin at a random number, so that a late reply to an earlier process of this node matches no request.
      nextId: Math.floor(draw(generator, 0, 2 ** 32)) * 2 ** 16 + 1,
      open: [],
      waiting: [],
      sentAt: 0,
      silentSince: 0,
    },
    reported: { role: 'follower', term: current.term, leader: null, commitIndex },
    random: generator.random,
    outbox: { current, durable: vote, writing: null, held: [] },
    log: { base, entries, durableIndex: last.index },
    memberships,
  };
}

function checkStart({ base, entries, snapshot, commitIndex }: RaftStart): void {
  let { index, term: previousTerm } = base;
  for (const entry of entries) {
    const follows = entry.omittedBefore ? entry.index > index : entry.index === index + 1;
    if (!follows || entry.term < previousTerm) {
      throw new RangeError(
        `the log has entry ${entry.index} of term ${entry.term} after entry ` +
          `${index} of term ${previousTerm}: recover the log again`,
      );
    }
    index = entry.index;
    previousTerm = entry.term;
  }
  const snapshotIndex = snapshot?.index ?? base.index;
  if (base.index > snapshotIndex || snapshotIndex > commitIndex || commitIndex > index) {
    throw new RangeError(
      `base ${base.index}, snapshot ${snapshotIndex}, commit ${commitIndex} ` +
        `and last index ${index} must be in ascending order: recover the log again`,
    );
  }
}
