/**
 * Holds messages back until the term and the vote are on disk (raft.ts, item 1). Every message that Raft creates passes
 * through `send`.
 *
 * A node that sent its vote and then crashed before the write would forget the vote. It could vote again in the same
 * term, and two leaders could win. Only messages of the current term wait. When the term changes, the waiting messages
 * are dropped, because they are of no use any more.
 */
import { InvariantBroken } from './invariants.js';
import type { RunningState } from './running-state.js';
import { logIndex, type LogPosition, type Message, type NodeId, type Vote } from './types.js';

/**
 * Changes the vote record (term and vote) in memory, and keeps the field `lost`. `persistVote` writes the record to
 * disk.
 */
export function setVote(raft: RunningState, vote: Omit<Vote, 'lost'>): void {
  const { lost } = raft.vote;
  if (vote.term !== raft.term) {
    raft.outbox.held = [];
    // The leader of another term may have another log.
    raft.verifiedIndex = raft.acknowledgedIndex = logIndex(0);
  }
  raft.vote = lost === undefined ? vote : { ...vote, lost };
  raft.term = vote.term;
}

/** Records the newest acknowledged entry that the disk has lost (`Vote.lost`). Null removes the record. */
export function setLost(raft: RunningState, lost: LogPosition | null): void {
  const { lost: _, ...vote } = raft.vote;
  raft.vote = lost === null ? vote : { ...vote, lost };
}

/** Removes the record of lost entries as soon as the durable log is as up-to-date as the last lost entry. */
export function clearLostIfRestored(raft: RunningState): void {
  const { log, rules, vote } = raft;
  const { durableIndex: index } = log;
  const term = log.termAt(index);
  if (vote.lost === undefined || term === null) return;
  if (rules.isUpToDate({ index, term }, vote.lost)) setLost(raft, null);
}

/** Sends the message as soon as the vote record that it needs is durable. */
export function send(raft: RunningState, to: NodeId, message: Message): void {
  const { outbox, rules, vote } = raft;
  if (rules.maySend(requiredRecord(message, vote), outbox.durable)) {
    raft.effects.push({ type: 'send', to, message });
    return;
  }
  // A newer message replaces a held message of the same type and receiver. So the list can't grow while the disk hangs.
  outbox.held = outbox.held.filter((held) => held.to !== to || held.message.type !== message.type);
  outbox.held.push({ to, message });
}

/** The record that must be durable before the message may be sent. */
function requiredRecord(message: Message, current: Vote): Vote {
  const carriesVote =
    message.type === 'vote-request' || (message.type === 'vote-reply' && message.granted);
  const vote = { term: message.term, votedFor: carriesVote ? current.votedFor : null };
  const reportsLoss = message.type === 'append-reply' && !message.success && message.lost === true;
  return reportsLoss && current.lost !== undefined ? { ...vote, lost: current.lost } : vote;
}

/** Drops waiting vote requests, so that they are not sent after the election is over. */
export function dropVoteRequests({ outbox }: RunningState): void {
  if (outbox.held.length === 0) return;
  outbox.held = outbox.held.filter(
    ({ message }) => message.type !== 'vote-request' && message.type !== 'pre-vote-request',
  );
}

/** Requests a write of the newest record, unless that record is on disk or a write is in progress. */
export function persistVote({ outbox, vote, effects }: RunningState): void {
  if (outbox.writing !== null || isSameRecord(vote, outbox.durable)) return;
  outbox.writing = vote;
  effects.push({ type: 'persist-vote', vote });
}

const isSameRecord = (left: Vote, right: Vote): boolean =>
  left.term === right.term &&
  left.votedFor === right.votedFor &&
  left.lost?.index === right.lost?.index &&
  left.lost?.term === right.lost?.term;

/** A record is on disk. Sends the messages that waited for it. */
export function voteBecameDurable(raft: RunningState, vote: Vote): void {
  const { outbox } = raft;
  const { writing, held } = outbox;
  if (writing?.term !== vote.term || writing.votedFor !== vote.votedFor) {
    throw new InvariantBroken(
      `a vote record of term ${vote.term} was reported durable, but it is not being ` +
        'written: report each record once',
    );
  }
  outbox.writing = null;
  outbox.durable = vote;
  outbox.held = [];
  for (const { to, message } of held) send(raft, to, message);
}
