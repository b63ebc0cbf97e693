/**
 * How a leader appends new entries to its log: commands, snapshot markers and membership changes. This is the first
 * step of every write. `replication.ts` then sends the entries and commits them.
 */
import { formatNodes } from '../events/phrase.js';
import { append, type RunningState } from './running-state.js';
import { findProgress, newProgress, type Leadership } from './leader-state.js';
import { entryBytes } from './log.js';
import { applyChange } from './membership.js';
import { replicateToAll } from './replication.js';
import type { Entry, EntryBody, MembershipChange } from './types.js';
import { logIndex } from './types.js';

/** A learner with more missing entries than this would delay commits if it became a voter (dissertation, 4.2.1). */
const PROMOTION_LAG_MAX = 1000;

/**
 * Gives each other member a `Progress`, after an election or a membership change. Members that remain keep their
 * progress.
 */
export function syncPeers(raft: RunningState, leadership: Leadership): void {
  const { voters, learners } = raft.log.membership;
  leadership.peers = [...voters, ...learners]
    .filter((node) => node !== raft.id)
    .map(
      (node) => findProgress(leadership, node) ?? newProgress(node, raft.log.lastIndex, raft.now),
    );
}

/** Appends the bodies, or emits `proposal-refused`. A change of leader may still discard uncommitted entries. */
export function propose(raft: RunningState, bodies: readonly EntryBody[]): void {
  const { leadership, leader, config } = raft;
  if (leadership === null) {
    raft.effects.push({ type: 'proposal-refused', reason: 'not-leader', leader });
    return;
  }
  // The target of a transfer must catch up with this log, so the log must not grow.
  if (!raft.rules.mayPropose(leadership.transfer !== null)) {
    raft.effects.push({ type: 'proposal-refused', reason: 'transferring', leader });
    return;
  }
  // Without a quorum nothing is committed, and the log would fill the memory.
  if (leadership.uncommittedBytes > config.maxUncommittedBytes) {
    raft.effects.push({ type: 'proposal-refused', reason: 'too-many-uncommitted', leader });
    return;
  }
  if (bodies.length > 0) appendBodies(raft, leadership, bodies);
}

/**
 * Appends entries, and sends them while this node's disk still writes them. So a commit waits for one disk write, and
 * not for two in a row (dissertation, 10.2.1).
 */
export function appendBodies(
  raft: RunningState,
  leadership: Leadership,
  bodies: readonly EntryBody[],
): void {
  const { term, log } = raft;
  let index: number = log.lastIndex;
  if (index + bodies.length >= Number.MAX_SAFE_INTEGER) {
    throw new RangeError('the log has reached index 2^53: start a new cluster from its data');
  }
  const entries: Entry[] = [];
  let bytes = 0;
  for (const body of bodies) {
    index += 1;
    const entry: Entry = { index: logIndex(index), term, body };
    bytes += entryBytes(entry);
    entries.push(entry);
  }
  leadership.uncommittedBytes += bytes;
  append(raft, entries);
  if (raft.membershipChanged) syncPeers(raft, leadership);
  // These entries carry the commit index, so the separate message that was planned for that index is not needed.
  leadership.announceDue = null;
  replicateToAll(raft, leadership);
}

/** Changes the membership by one server (dissertation, 4.1), or emits the reason why that is not possible. */
export function changeMembership(
  raft: RunningState,
  change: MembershipChange,
  text?: string,
): void {
  const { leadership } = raft;
  if (leadership === null) {
    raft.effects.push({ type: 'change-refused', reason: 'this node does not lead' });
    return;
  }
  const reason = changeBlockedReason(raft, leadership, change);
  const membership = reason ?? applyChange(raft.log.membership, change);
  // A string is the reason why the change is blocked or invalid.
  if (typeof membership === 'string') {
    raft.effects.push({ type: 'change-refused', reason: membership });
  } else {
    appendBodies(raft, leadership, [
      { kind: 'membership', membership, ...(text !== undefined && { text }) },
    ]);
  }
}

/** Returns the temporary reason why this leader cannot make the change, or null if there is none. */
export function changeBlockedReason(
  raft: RunningState,
  leadership: Leadership,
  change: MembershipChange,
): string | null {
  const { commitIndex, log, rules } = raft;
  if (leadership.transfer !== null)
    return 'the leadership is being transferred: ask the next leader';
  // Two uncommitted changes could have majorities that do not overlap. An earlier leader may have left such a change on
  // another node. That node can't win an election once this leader has committed an entry of its own term.
  const hasPendingChange = log.membershipIndex > commitIndex;
  if (!rules.mayChangeMembership(hasPendingChange, log.termAt(commitIndex) === raft.term)) {
    return hasPendingChange
      ? `the change at entry ${log.membershipIndex} is not committed yet`
      : 'the leader has not yet committed an entry of its own term';
  }
  const learner = change.type === 'promote' ? findProgress(leadership, change.node) : null;
  // A voter without a log would not vote. A quorum that needs its vote could not elect a leader.
  if (learner?.matchIndex === 0) return `${formatNodes([learner.node])} has no entries yet`;
  if (learner !== null && learner.matchIndex + PROMOTION_LAG_MAX < log.lastIndex) {
    return `${formatNodes([learner.node])} has ${learner.matchIndex} of ${log.lastIndex} entries`;
  }
  return null;
}
