/**
 * The state of a running node. All roles share it, and each operation of the core is a function that takes it. The file
 * also has the few operations that all roles use.
 */
import { settings, type RaftConfig, type Settings } from './config.js';
import { RaftLog } from './log.js';
import { draw } from './random.js';
import type { Rules } from './rules.js';
import { copyOfScalars, type Outbox, type Scalars, type RaftState } from './state.js';
import type { Effect, Entry, LogIndex, NodeId, Term, Vote, VoteAnswer } from './types.js';
import type { Phrase } from '../events/phrase.js';

const DOUBLINGS_MAX = 4;
const FIRST_PAUSE_MS_MAX = 30;
const NEXT_PAUSE_MS_MIN = 20;

export interface Core extends Scalars {
  readonly id: NodeId;
  readonly config: Settings;
  readonly rules: Rules;
  readonly log: RaftLog;
  /** The newest term and vote, which may not be on disk yet. Only `setVote` and `setLost` replace it. */
  vote: Vote;
  /** The term of `vote`. */
  term: Term;
  readonly outbox: Outbox;
  /** The state of the random generator. */
  random: number;
  effects: Effect[];
  /** The lowest index that was truncated in this step; for the invariants. */
  truncatedFrom: LogIndex | null;
  membershipChanged: boolean;
  /** A snapshot replaced the log in this step; for the invariants. */
  installed: boolean;
}

export function coreOf(config: RaftConfig, state: RaftState): Core {
  const { outbox, log, memberships, random } = state;
  const { current, durable, writing, held } = outbox;
  const complete = settings(config);
  return {
    ...copyOfScalars(state),
    id: config.id,
    config: complete,
    rules: complete.rules,
    log: new RaftLog(log, memberships),
    vote: current,
    term: current.term,
    outbox: { durable, writing, held: held.slice() },
    random,
    effects: [],
    truncatedFrom: null,
    membershipChanged: false,
    installed: false,
  };
}

export function stateOf(core: Core): RaftState {
  const { vote, outbox, log, random } = core;
  const { durable, writing, held } = outbox;
  return {
    ...copyOfScalars(core),
    random,
    outbox: { current: vote, durable, writing, held: held.slice() },
    log: log.dump(),
    memberships: log.memberships.slice(),
  };
}

export function decide(core: Core, phrase: Phrase, vote?: VoteAnswer): void {
  core.effects.push(
    vote === undefined ? { type: 'decision', phrase } : { type: 'decision', phrase, vote },
  );
}

/** A factor for the election timeouts, at least 1. With adaptive timers, they are never shorter than the margin. */
export function stretch({ detector, config }: Core): number {
  return detector === null ? 1 : Math.max(1, detector.marginMs / config.electionTimeoutMsMin);
}

export function armElection(core: Core): void {
  const { electionTimeoutMsMin: min, electionTimeoutMsMax: max } = core.config;
  core.timers.electionDue = core.now + draw(core, min, max) * stretch(core) * backOff(core);
}

/**
 * With adaptive timers, each further term that times out without a leader doubles the timeout. Otherwise no election would end if
 * votes take longer to reach the disks than the timeout.
 */
export function backOff({ detector, leader, term, log }: Core): number {
  if (detector === null || leader !== null) return 1;
  return 1 << Math.min(DOUBLINGS_MAX, detector.timeouts, Math.max(0, term - log.lastTerm - 1));
}

/** When the first pre-vote after a hint is due: after a random pause. */
export function firstHintDue(core: Core): number {
  return core.now + draw(core, 0, FIRST_PAUSE_MS_MAX) * core.config.hintPauses;
}

/** When the next one is due: after a random pause that is longer than a round trip. */
export function nextHintDue(core: Core): number {
  const { detector, config, now } = core;
  const slowMs = detector === null ? 0 : detector.roundTripMs + detector.meanMs;
  const pauseMs = NEXT_PAUSE_MS_MIN + slowMs;
  return now + draw(core, pauseMs, 3 * pauseMs) * config.hintPauses;
}

/** Appends to the log in memory and on disk. A membership applies from here on (dissertation, 4.1). */
export function append(core: Core, entries: readonly Entry[]): void {
  if (core.log.append(entries)) core.membershipChanged = true;
  core.effects.push({ type: 'append-log', entries });
}
