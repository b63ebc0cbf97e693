/**
 * Leadership transfer (dissertation, 3.10). It lets a leader stop for maintenance without the pause of an election
 * timeout.
 *
 * The leader refuses new proposals, and waits until the transferee, the chosen voter, has the whole log. Then it sends
 * `timeout-now`, and the transferee starts an election at once. No log is more up-to-date than its own, so it usually
 * wins.
 */
import { decide, type Core } from './core.js';
import { stretch } from './election-timers.js';
import { progressOf, type Leadership, type Progress, type Transfer } from './leadership.js';
import { isVoter } from './membership.js';
import { send } from './outbox.js';
import type { NodeId } from './types.js';
import { mark } from './descriptions.js';
import { phrase } from '../events/phrase.js';

/**
 * Starts a transfer. If `to` is null, the most advanced voter is the transferee. With `stepDown`, the leader steps down
 * even if the transfer times out.
 */
export function beginTransfer(core: Core, to: NodeId | null, stepDown: boolean): void {
  const { leadership } = core;
  if (leadership === null) {
    decide(core, phrase('transfer-failed', { detail: 'this node does not lead' }));
    core.effects.push({ type: 'transfer-ended', done: false });
    return;
  }
  const running = leadership.transfer;
  if (running !== null && (to === null || to === running.to)) {
    running.stepDown ||= stepDown;
    return;
  }
  if (running !== null) endTransfer(core, leadership, false);
  const target = to === null ? bestTransferee(core) : progressOf(leadership, to);
  if (target === null || !isVoter(core.log.membership, target.node)) {
    const whom = to === null ? 'no other voter answers' : `${mark(to)} is not another voter`;
    decide(core, phrase('transfer-failed', { detail: whom }));
    core.effects.push({ type: 'transfer-ended', done: false });
    return;
  }
  // Writes wait during a transfer, so it must end even if the transferee has failed.
  const due = core.now + core.config.electionTimeoutMsMin * stretch(core);
  leadership.transfer = { to: target.node, due, stepDown, asked: false };
  decide(core, phrase('transfer-started', { node: target.node }));
  askTransferee(core, target);
}

/** The reachable voter with the longest matching log, or null. */
export function bestTransferee(core: Core): Progress | null {
  let best: Progress | null = null;
  for (const peer of core.leadership?.peers ?? []) {
    const silent = core.now - peer.lastHeard >= core.config.electionTimeoutMsMin * stretch(core);
    if (silent || peer.gone || !isVoter(core.log.membership, peer.node)) continue;
    if (best === null || peer.matchIndex > best.matchIndex) best = peer;
  }
  return best;
}

/** Asks the transferee to campaign once it has the whole log, and again with each heartbeat. */
export function askTransferee(core: Core, peer: Progress): void {
  const transfer = core.leadership?.transfer;
  if (!transfer || transfer.to !== peer.node) return;
  if (peer.matchIndex < core.log.lastIndex) return;
  sendTimeoutNow(core, transfer);
}

export function sendTimeoutNow(core: Core, transfer: Transfer): void {
  transfer.asked = true;
  send(core, transfer.to, { type: 'timeout-now', term: core.term });
}

/** Ends the transfer, if there is one, and reports whether it succeeded. */
export function endTransfer(core: Core, leadership: Leadership, done: boolean): void {
  if (leadership.transfer === null) return;
  leadership.transfer = null;
  core.effects.push({ type: 'transfer-ended', done });
}
