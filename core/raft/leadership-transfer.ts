/**
 * Leadership transfer (dissertation, 3.10). It lets a leader stop for maintenance without the pause of an election
 * timeout.
 *
 * The leader refuses new proposals, and waits until the transferee, the chosen voter, has the whole log. Then the
 * leader sends `timeout-now`, and the transferee starts an election at once. No log is more up-to-date than the
 * transferee's, so the transferee usually wins.
 *
 * The log alone does not make a good successor: a node that has just started must apply its log before it can serve.
 * So followers say in their heartbeat replies whether they are ready. That changes only which node tries to lead, so
 * safety does not depend on it.
 */
import { explain, type RunningState } from './running-state.js';
import { timeoutFactor } from './election-timers.js';
import { findProgress, type Leadership, type Progress, type Transfer } from './leader-state.js';
import { isVoter } from './membership.js';
import { send } from './outbox.js';
import type { NodeId } from './types.js';
import { formatNodes, phrase } from '../events/phrase.js';

/**
 * Starts a transfer. If `to` is null, `bestTransferee` chooses. With `stepDown`, the leader steps down
 * even if the transfer times out.
 */
export function beginTransfer(raft: RunningState, to: NodeId | null, stepDown: boolean): void {
  const { leadership } = raft;
  if (leadership === null) {
    explain(raft, phrase('transfer-failed', { detail: 'this node does not lead' }));
    raft.effects.push({ type: 'transfer-ended', done: false });
    return;
  }
  const current = leadership.transfer;
  if (current !== null && (to === null || to === current.to)) {
    current.stepDown ||= stepDown;
    return;
  }
  if (current !== null) endTransfer(raft, leadership, false);
  const transferee = to === null ? bestTransferee(raft) : findProgress(leadership, to);
  if (transferee === null || !isVoter(raft.log.membership, transferee.node)) {
    const reason =
      to === null ? 'no other voter answers' : `${formatNodes([to])} is not another voter`;
    explain(raft, phrase('transfer-failed', { detail: reason }));
    raft.effects.push({ type: 'transfer-ended', done: false });
    return;
  }
  // Writes wait during a transfer, so the transfer must end even if the transferee has failed.
  const due = raft.now + raft.config.electionTimeoutMsMin * timeoutFactor(raft);
  leadership.transfer = { to: transferee.node, due, stepDown, asked: false };
  explain(raft, phrase('transfer-started', { node: transferee.node }));
  sendTimeoutNowIfCaughtUp(raft, transferee);
}

/**
 * The ready voter with the longest matching log. If no voter is ready, any reachable voter is better than a leader that
 * stops or has a slow disk. Returns null if there is no such voter either.
 */
export function bestTransferee(raft: RunningState): Progress | null {
  const ready = readyVoters(raft);
  let best: Progress | null = null;
  for (const peer of ready.length > 0 ? ready : reachableVoters(raft))
    if (best === null || peer.matchIndex > best.matchIndex) best = peer;
  return best;
}

/** The other voters that answer this leader, and could serve at once in its place. */
export function readyVoters(raft: RunningState): Progress[] {
  return reachableVoters(raft).filter(({ ready }) => ready);
}

function reachableVoters(raft: RunningState): Progress[] {
  const silenceMs = raft.config.electionTimeoutMsMin * timeoutFactor(raft);
  return (raft.leadership?.peers ?? []).filter(
    ({ node, gone, lastContactAt }) =>
      !gone && raft.now - lastContactAt < silenceMs && isVoter(raft.log.membership, node),
  );
}

/** Does nothing unless `peer` is the transferee and has the whole log. */
export function sendTimeoutNowIfCaughtUp(raft: RunningState, peer: Progress): void {
  const transfer = raft.leadership?.transfer;
  if (!transfer || transfer.to !== peer.node) return;
  if (peer.matchIndex < raft.log.lastIndex) return;
  sendTimeoutNow(raft, transfer);
}

export function sendTimeoutNow(raft: RunningState, transfer: Transfer): void {
  transfer.asked = true;
  send(raft, transfer.to, { type: 'timeout-now', term: raft.term });
}

/** Ends the transfer, if there is one, and reports whether it succeeded. */
export function endTransfer(raft: RunningState, leadership: Leadership, done: boolean): void {
  if (leadership.transfer === null) return;
  leadership.transfer = null;
  raft.effects.push({ type: 'transfer-ended', done });
}
