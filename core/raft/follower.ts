/**
 * How a follower handles the requests of its leader (paper, figure 2, "AppendEntries" and "Followers").
 * `replication.ts` is the other side.
 *
 * A follower accepts entries only if its log contains the entry before them.
 * By induction, the follower's log up to that entry then equals the leader's log (paper, 5.3, "Log Matching").
 * `verifiedIndex` records how far this is proved. The follower acknowledges and commits nothing beyond that index,
 * because later entries may be left from an old leader.
 */
import { InvariantBroken } from './invariants.js';
import { checkLeaderEntries, checkLeaderPosition } from './leader-completeness.js';
import { explain, append, type RunningState } from './running-state.js';
import { resetElectionTimer } from './election-timers.js';
import { setVote, setLost, send } from './outbox.js';
import { isInstalling, onSnapshotChunk } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { clearSuspicion, watchLeader } from './suspicion.js';
import type { LogIndex, LogPosition, Message, MessageOf, NodeId, Term } from './types.js';
import { logIndex } from './types.js';
import { describePosition } from './decision-text.js';
import { phrase } from '../events/phrase.js';

type AppendRequest = MessageOf<'append-request'>;

export type LeaderRequest = Message & {
  readonly type: 'append-request' | 'heartbeat-request' | 'snapshot-chunk';
};

/**
 * Handles a request that only a leader sends. In any role, a node follows the sender unless the sender's term is older.
 */
export function onLeaderRequest(raft: RunningState, from: NodeId, request: LeaderRequest): void {
  if (!raft.rules.acceptsLeader(request.term, raft.term)) {
    refuseOldLeader(raft, from, request);
    return;
  }
  followLeader(raft, from, request.term);
  watchLeader(raft, request.type === 'heartbeat-request' ? request.timing : undefined);
  switch (request.type) {
    case 'append-request':
      checkLeaderEntries(raft, request);
      onAppendRequest(raft, from, request);
      break;
    case 'heartbeat-request':
      commitUpTo(raft, request.commitIndex);
      send(raft, from, {
        type: 'heartbeat-reply',
        term: raft.term,
        round: request.round,
        matchIndex: durableMatchIndex(raft),
        ...(request.timing && { sentAtUs: request.timing.sentAtUs }),
      });
      break;
    case 'snapshot-chunk':
      checkLeaderPosition(raft, request.snapshot);
      onSnapshotChunk(raft, request);
      break;
  }
}

/** The reply carries the newer term, so the old leader steps down (paper, 5.1). */
function refuseOldLeader(raft: RunningState, to: NodeId, request: LeaderRequest): void {
  const { term } = raft;
  explain(raft, phrase('old-leader-refused', { node: to, term: request.term, ownTerm: term }));
  switch (request.type) {
    case 'append-request':
      refuseAppend(raft, to, request.previous.index);
      break;
    case 'heartbeat-request':
      send(raft, to, { type: 'heartbeat-reply', term, round: 0, matchIndex: logIndex(0) });
      break;
    case 'snapshot-chunk': {
      const { index } = request.snapshot;
      send(raft, to, { type: 'snapshot-reply', term, index, offset: 0, installed: false });
      break;
    }
  }
}

/**
 * A slow transfer to or from `peer` has advanced. If that is the leader, it is alive, and its heartbeats only wait.
 * One lost packet can start a pre-vote, so a pre-candidate returns to the leader of its term.
 */
export function onLeaderProgress(raft: RunningState, peer: NodeId): void {
  const { role, leader, term, timers, detector } = raft;
  const isLeader =
    role === 'pre-candidate'
      ? detector?.announcedTerm === term && detector.announcedBy === peer
      : leader === peer && !timers.leaderLost;
  if (!isLeader) return;
  clearSuspicion(raft, peer);
  followLeader(raft, peer, term);
  watchLeader(raft, undefined);
}

/** Accepts the leader: a candidate gives up, the election timer restarts, and a planned pre-vote is cancelled. */
function followLeader(raft: RunningState, leader: NodeId, term: Term): void {
  const { timers } = raft;
  if (raft.role !== 'follower') {
    explain(
      raft,
      phrase('role-ended', {
        Role: phrase(raft.role),
        Reason: phrase('term-has-leader', { node: leader, term }),
      }),
    );
  }
  if (term > raft.term || raft.role !== 'follower' || raft.leader !== leader) {
    becomeFollower(raft, term, leader);
  }
  timers.leaderContactAt = raft.now;
  timers.leaderLost = false;
  timers.hintDue = null;
  timers.hintAttempts = 0;
  resetElectionTimer(raft);
}

function onAppendRequest(raft: RunningState, from: NodeId, request: AppendRequest): void {
  const { previous, entries } = request;
  // The snapshot that is being installed will replace this log.
  if (isInstalling(raft)) return;
  if (!logMatchesAt(raft, previous.index, previous.term)) {
    const localTerm = raft.log.termAt(previous.index);
    const reason =
      localTerm === null
        ? phrase('log-ends', { index: raft.log.lastIndex })
        : phrase('term-differs', { term: localTerm });
    explain(
      raft,
      phrase('entries-refused', {
        node: from,
        Previous: describePosition(previous),
        Reason: reason,
      }),
    );
    // `confirmed` says that this node has acknowledged `previous` before, so its disk must have lost the entry.
    if (request.confirmed === true) recordLostEntries(raft, previous, from);
    refuseAppend(raft, from, previous.index, previous.term, request.confirmed);
    return;
  }
  appendNewEntries(raft, request);
  const requestLastIndex = logIndex(previous.index + entries.length);
  // Every later leader has all committed entries (paper, 5.4.3), so they need no comparison.
  raft.verifiedIndex = highest(raft.verifiedIndex, requestLastIndex, raft.commitIndex);
  const commitAdvanced = commitUpTo(raft, request.commitIndex);
  const match = durableMatchIndex(raft);
  // Only durable entries may be acknowledged. `acknowledgeDurable` replies after the write.
  if (match < requestLastIndex) return;
  // The leader only wanted to send the commit index, and already knows this match index.
  if (commitAdvanced && entries.length === 0 && requestLastIndex <= raft.acknowledgedIndex) return;
  acknowledge(raft, from, match);
}

/** The consistency check of AppendEntries. An entry that was compacted here is committed, so the leader has it too. */
function logMatchesAt({ log, rules }: RunningState, index: LogIndex, term: Term): boolean {
  return index < log.base.index || rules.logsMatch(log.termAt(index), term);
}

/**
 * Appends the entries that the log lacks, and truncates the log only where an entry has another term. Otherwise a
 * delayed or duplicated request would remove acknowledged entries (rule 14 in README.md).
 */
function appendNewEntries(raft: RunningState, { previous, entries }: AppendRequest): void {
  const { log, rules } = raft;
  if (previous.index > log.lastIndex) {
    throw new InvariantBroken(`the log would have a gap after entry ${log.lastIndex}`);
  }
  let firstNew = 0;
  if (previous.index < log.lastIndex) {
    firstNew = Math.max(0, log.base.index - previous.index);
    for (; firstNew < entries.length; firstNew++) {
      const entry = entries[firstNew];
      const localTerm = entry === undefined ? null : log.termAt(entry.index);
      if (entry === undefined || localTerm === null) break;
      if (!rules.conflicts(localTerm, entry.term)) continue;
      explain(
        raft,
        phrase('log-truncated', { index: entry.index, term: localTerm, leaderTerm: entry.term }),
      );
      truncateFrom(raft, entry.index);
      break;
    }
  }
  if (firstNew < entries.length) append(raft, firstNew === 0 ? entries : entries.slice(firstNew));
}

/** Truncates the log. If that removes a membership, the previous membership applies again (rule 37 in README.md). */
function truncateFrom(raft: RunningState, from: LogIndex): void {
  const { log, rules, commitIndex } = raft;
  if (from <= commitIndex) {
    throw new InvariantBroken(
      `entry ${from} would be truncated, but entries up to ${commitIndex} are ` +
        'committed: another leader committed something else, or this log is damaged',
    );
  }
  log.truncateFrom(from);
  if (rules.revertsTruncatedMembership() && log.undoMemberships(from))
    raft.membershipChanged = true;
  raft.truncatedFrom = from;
  raft.effects.push({ type: 'truncate-log', from });
}

/**
 * Records that this node lost the entry `confirmed`, which it had acknowledged to `leader`. The record also names
 * `leader` as this node's vote in this term, because an older copy of the disk may lack a vote that was given.
 */
function recordLostEntries(raft: RunningState, confirmed: LogPosition, leader: NodeId): void {
  const { log, rules, term } = raft;
  if (raft.vote.votedFor === null) setVote(raft, { term, votedFor: leader });
  const lost = raft.vote.lost ?? null;
  // The leader may ask again. Report the loss only once.
  if (lost === null) {
    raft.effects.push({
      type: 'entries-lost',
      last: log.lastIndex,
      confirmed: confirmed.index,
    });
  }
  // `lastEntryForVoting` returns the more up-to-date position. So the record changes only if `confirmed` is the newest.
  const newestKnown = rules.lastEntryForVoting(log.last, lost);
  if (rules.lastEntryForVoting(newestKnown, confirmed) === confirmed) setLost(raft, confirmed);
}

/** Follows the leader's commit index as far as the log is verified. Returns true if the commit index has increased. */
function commitUpTo(raft: RunningState, leaderCommit: LogIndex): boolean {
  const index = raft.rules.followerCommit(leaderCommit, raft.verifiedIndex);
  if (index <= raft.commitIndex) return false;
  raft.commitIndex = index;
  return true;
}

function durableMatchIndex({ rules, log, verifiedIndex }: RunningState): LogIndex {
  return rules.acknowledged(log.durableIndex, verifiedIndex);
}

function acknowledge(raft: RunningState, leader: NodeId, matchIndex: LogIndex): void {
  raft.acknowledgedIndex = highest(raft.acknowledgedIndex, matchIndex);
  send(raft, leader, { type: 'append-reply', term: raft.term, success: true, matchIndex });
}

/** Acknowledges all entries that have become durable since the last acknowledgement. */
export function acknowledgeDurable(raft: RunningState): void {
  const { leader, role } = raft;
  if (role !== 'follower' || leader === null) return;
  const match = durableMatchIndex(raft);
  if (match > raft.acknowledgedIndex) acknowledge(raft, leader, match);
}

/** Refuses a request, and names the newest position that may match, so the leader can skip whole terms (paper, 5.3). */
function refuseAppend(
  raft: RunningState,
  to: NodeId,
  refusedIndex: LogIndex,
  previousTerm?: Term,
  lost?: true,
): void {
  const { term, log } = raft;
  const hint = previousTerm === undefined ? log.last : log.newestAtMost(refusedIndex, previousTerm);
  const reply = { type: 'append-reply', term, success: false, refusedIndex, hint } as const;
  send(raft, to, lost === undefined ? reply : { ...reply, lost });
}

function highest(...indexes: LogIndex[]): LogIndex {
  return logIndex(Math.max(...indexes));
}
