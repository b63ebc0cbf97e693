/** Messages of a leader without entries: heartbeats and the commit index. */
import type { Core } from './core.js';
import { send } from './outbox.js';
import type { Progress } from './leadership.js';
import { logIndex, type HeartbeatTiming } from './types.js';

export function sendHeartbeat(core: Core, peer: Progress, timing?: HeartbeatTiming): void {
  send(core, peer.node, {
    type: 'heartbeat-request',
    term: core.term,
    commitIndex: core.rules.heartbeatCommit(peer.matchIndex, core.commitIndex),
    round: core.leadership?.reads.newest ?? 0,
    ...(timing && { timing }),
  });
}

/** Sends an append-request without entries, if the follower does not know the newest commit index that it may know. */
export function sendCommit(core: Core, peer: Progress): void {
  if (peer.state !== 'replicate') return;
  const previous = logIndex(peer.nextIndex - 1);
  const commitIndex = previous < core.commitIndex ? previous : core.commitIndex;
  const previousTerm = core.log.termAt(previous);
  if (commitIndex <= peer.commitSent || previousTerm === null) return;
  peer.commitSent = commitIndex;
  send(core, peer.node, {
    type: 'append-request',
    term: core.term,
    previous: { index: previous, term: previousTerm },
    entries: [],
    commitIndex,
  });
}
