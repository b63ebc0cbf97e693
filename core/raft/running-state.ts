/**
 * The state of a running Raft node. The roles are modules of functions, and each of these functions takes this state as
 * its first argument. So a change of role only changes fields. `state.ts` describes the same state as plain data, which
 * can be copied.
 */
import { applyDefaults, type RaftConfig, type Settings } from './config.js';
import { RaftLog } from './log.js';
import type { Rules } from './rules.js';
import { copyCommonState, type Outbox, type CommonState, type RaftState } from './state.js';
import type { Effect, Entry, LogIndex, NodeId, Term, Vote, VoteAnswer } from './types.js';
import type { Phrase } from '../events/phrase.js';

export interface RunningState extends CommonState {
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
  /** What Raft's caller must do after this step (one event). Each step resets this field and the following ones. */
  effects: Effect[];
  /** The lowest index that was truncated in this step. `invariants.ts` checks this index. */
  truncatedFrom: LogIndex | null;
  membershipChanged: boolean;
  /** True if a snapshot replaced the log in this step. `invariants.ts` then allows a shorter log. */
  installed: boolean;
}

/** Builds the running state from plain data. Later steps do not change `state`. */
export function loadState(config: RaftConfig, state: RaftState): RunningState {
  const { outbox, log, memberships, random } = state;
  const { current, durable, writing, held } = outbox;
  const settings = applyDefaults(config);
  return {
    ...copyCommonState(state),
    id: config.id,
    config: settings,
    rules: settings.rules,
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

/** Returns a copy as plain data. The model checker uses it to try different events on the same state. */
export function dumpState(raft: RunningState): RaftState {
  const { vote, outbox, log, random } = raft;
  const { durable, writing, held } = outbox;
  return {
    ...copyCommonState(raft),
    random,
    outbox: { current: vote, durable, writing, held: held.slice() },
    log: log.dump(),
    memberships: log.memberships.slice(),
  };
}

/**
 * Reports why the node made a decision. The logs and the dashboard show the reason, and the algorithm never reads it.
 */
export function explain(raft: RunningState, phrase: Phrase, vote?: VoteAnswer): void {
  raft.effects.push(
    vote === undefined ? { type: 'decision', phrase } : { type: 'decision', phrase, vote },
  );
}

/** Appends to the log in memory and requests the disk write. A new membership applies at once (dissertation, 4.1). */
export function append(raft: RunningState, entries: readonly Entry[]): void {
  if (raft.log.append(entries)) raft.membershipChanged = true;
  raft.effects.push({ type: 'append-log', entries });
}
