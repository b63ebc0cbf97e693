/**
 * How a follower handles the requests of its leader (paper, figure 2, "AppendEntries" and "Followers").
 * `replication.ts` is the other side.
 *
 * A follower accepts entries only if its log contains the entry before them. By induction, its whole log up to there
 * then equals the leader's (paper, 5.3, "Log Matching"). `verifiedIndex` records how far this is proved. The follower
 * acknowledges and commits nothing beyond it, because later entries may be left from an old leader.
 */
import { InvariantBroken } from './invariants.js';
import { decide, append, type Core } from './core.js';
import { armElection } from './election-timers.js';
import { setVote, setLost, send } from './outbox.js';
import { isInstalling, onSnapshotChunk } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { watchLeader } from './suspicion.js';
import type { LogIndex, LogPosition, Message, MessageOf, NodeId, Term } from './types.js';
import { logIndex } from './types.js';
import { place } from './descriptions.js';
import { phrase } from '../events/phrase.js';

type AppendRequest = MessageOf<'append-request'>;

export type LeaderRequest = Message & {
  readonly type: 'append-request' | 'heartbeat-request' | 'snapshot-chunk';
};

/** Handles a request that only a leader sends. In any role, a node follows the sender unless the sender's term is older. */
export function onLeaderRequest(core: Core, from: NodeId, request: LeaderRequest): void {
  if (!core.rules.obeys(request.term, core.term)) {
    refuseOldLeader(core, from, request);
    return;
  }
  hearLeader(core, from, request.term);
  watchLeader(core, request.type === 'heartbeat-request' ? request.timing : undefined);
  switch (request.type) {
    case 'append-request':
      onAppendRequest(core, from, request);
      break;
    case 'heartbeat-request':
      commitUpTo(core, request.commitIndex);
      send(core, from, {
        type: 'heartbeat-reply',
        term: core.term,
        round: request.round,
        matchIndex: acknowledged(core),
        ...(request.timing && { sentAtUs: request.timing.sentAtUs }),
      });
      break;
    case 'snapshot-chunk':
      onSnapshotChunk(core, request);
      break;
  }
}

/** The reply carries the newer term, so the old leader steps down (paper, 5.1). */
function refuseOldLeader(core: Core, to: NodeId, request: LeaderRequest): void {
  const { term } = core;
  decide(core, phrase('old-leader-refused', { node: to, term: request.term, ownTerm: term }));
  switch (request.type) {
    case 'append-request':
      refuse(core, to, request.previous.index);
      break;
    case 'heartbeat-request':
      send(core, to, { type: 'heartbeat-reply', term, round: 0, matchIndex: logIndex(0) });
      break;
    case 'snapshot-chunk': {
      const { index } = request.snapshot;
      send(core, to, { type: 'snapshot-reply', term, index, offset: 0, installed: false });
      break;
    }
  }
}

/** There is a leader in this term: a candidate gives up, the election timer restarts, and any hint is dropped. */
function hearLeader(core: Core, leader: NodeId, term: Term): void {
  const { timers } = core;
  if (core.role !== 'follower') {
    decide(
      core,
      phrase('role-ended', {
        Role: phrase(core.role),
        Reason: phrase('term-has-leader', { node: leader, term }),
      }),
    );
  }
  if (term > core.term || core.role !== 'follower' || core.leader !== leader) {
    becomeFollower(core, term, leader);
  }
  timers.leaderHeardAt = core.now;
  timers.leaderLost = false;
  timers.hintDue = null;
  timers.hintAttempts = 0;
  armElection(core);
}

function onAppendRequest(core: Core, from: NodeId, request: AppendRequest): void {
  const { previous, entries } = request;
  // The snapshot that is being installed will replace this log.
  if (isInstalling(core)) return;
  if (!matches(core, previous.index, previous.term)) {
    const mine = core.log.termAt(previous.index);
    const why =
      mine === null
        ? phrase('log-ends', { index: core.log.lastIndex })
        : phrase('term-differs', { term: mine });
    decide(core, phrase('entries-refused', { node: from, Previous: place(previous), Reason: why }));
    if (request.confirmed === true) loseEntries(core, previous, from);
    refuse(core, from, previous.index, previous.term, request.confirmed);
    return;
  }
  takeEntries(core, request);
  const covered = logIndex(previous.index + entries.length);
  // Every later leader has all committed entries (paper, 5.4.3), so they need no comparison.
  core.verifiedIndex = highest(core.verifiedIndex, covered, core.commitIndex);
  const commitAdvanced = commitUpTo(core, request.commitIndex);
  const match = acknowledged(core);
  // The leader counts an acknowledgement towards a commit, so the entries must be on disk. `acknowledgeDurable` replies
  // then.
  if (match < covered) return;
  // The leader only wanted to send the commit index, and already knows this match index.
  if (commitAdvanced && entries.length === 0 && covered <= core.acknowledgedIndex) return;
  acknowledge(core, from, match);
}

/** The consistency check of AppendEntries. An entry that was compacted here is committed, so the leader has it too. */
function matches({ log, rules }: Core, index: LogIndex, term: Term): boolean {
  return index < log.base.index || rules.agrees(log.termAt(index), term);
}

/**
 * Appends the entries that the log does not have yet. The log is truncated only where an entry has another term.
 * Otherwise a delayed or duplicated request would remove entries that this node has already acknowledged (rule 14).
 */
function takeEntries(core: Core, { previous, entries }: AppendRequest): void {
  const { log, rules } = core;
  let fresh = 0;
  if (previous.index < log.lastIndex) {
    fresh = Math.max(0, log.base.index - previous.index);
    for (; fresh < entries.length; fresh++) {
      const entry = entries[fresh];
      const mine = entry === undefined ? null : log.termAt(entry.index);
      if (entry === undefined || mine === null) break;
      if (!rules.conflicts(mine, entry.term)) continue;
      decide(
        core,
        phrase('log-truncated', { index: entry.index, term: mine, leaderTerm: entry.term }),
      );
      truncateFrom(core, entry.index);
      break;
    }
  }
  if (fresh < entries.length) append(core, fresh === 0 ? entries : entries.slice(fresh));
}

/** Truncates the log. If a membership entry is removed, the membership before it applies again (rule 37). */
function truncateFrom(core: Core, from: LogIndex): void {
  const { log, rules, commitIndex } = core;
  if (from <= commitIndex) {
    throw new InvariantBroken(
      `entry ${from} would be truncated, but entries up to ${commitIndex} are ` +
        'committed: another leader committed something else, or this log is damaged',
    );
  }
  log.truncateFrom(from);
  if (rules.undoesCutMembership() && log.undoMemberships(from)) core.membershipChanged = true;
  core.truncatedFrom = from;
  core.effects.push({ type: 'truncate-log', from });
}

/**
 * Records that this node lost `confirmed`, which `leader` knows was on its disk. The record also names `leader` as this
 * node's vote in this term, because an older copy of the disk may lack a vote that was given.
 */
function loseEntries(core: Core, confirmed: LogPosition, leader: NodeId): void {
  const { log, rules, term } = core;
  if (core.vote.votedFor === null) setVote(core, { term, votedFor: leader });
  const lost = core.vote.lost ?? null;
  // The leader may ask again. Report the loss only once.
  if (lost === null) {
    core.effects.push({
      type: 'entries-lost',
      last: log.lastIndex,
      confirmed: confirmed.index,
    });
  }
  const known = rules.votesAs(log.last, lost);
  if (rules.votesAs(known, confirmed) === confirmed) setLost(core, confirmed);
}

/** Follows the leader's commit index as far as the log is verified. Returns true if the commit index has increased. */
function commitUpTo(core: Core, leaders: LogIndex): boolean {
  const index = core.rules.followerCommit(leaders, core.verifiedIndex);
  if (index <= core.commitIndex) return false;
  core.commitIndex = index;
  return true;
}

function acknowledged({ rules, log, verifiedIndex }: Core): LogIndex {
  return rules.acknowledged(log.durableIndex, verifiedIndex);
}

function acknowledge(core: Core, leader: NodeId, matchIndex: LogIndex): void {
  core.acknowledgedIndex = highest(core.acknowledgedIndex, matchIndex);
  send(core, leader, { type: 'append-reply', term: core.term, success: true, matchIndex });
}

/** More of the log is durable. One acknowledgement covers all of it. */
export function acknowledgeDurable(core: Core): void {
  const { leader, role } = core;
  if (role !== 'follower' || leader === null) return;
  const match = acknowledged(core);
  if (match > core.acknowledgedIndex) acknowledge(core, leader, match);
}

/**
 * Refuses a request, and names the newest position where the logs may match. So the leader can skip whole terms (5.3).
 */
function refuse(
  core: Core,
  to: NodeId,
  refusedIndex: LogIndex,
  previousTerm?: Term,
  lost?: true,
): void {
  const { term, log } = core;
  const hint = previousTerm === undefined ? log.last : log.newestAtMost(refusedIndex, previousTerm);
  const reply = { type: 'append-reply', term, success: false, refusedIndex, hint } as const;
  send(core, to, lost === undefined ? reply : { ...reply, lost });
}

function highest(...indexes: LogIndex[]): LogIndex {
  return logIndex(Math.max(...indexes));
}
