/**
 * The two messages of a leader that carry no entries: the heartbeat, and the update of the commit index.
 *
 * In the paper, a heartbeat is an empty AppendEntries. Here it is a message of its own, as in etcd/raft. It needs no
 * log matching, so the leader can send it in any state of the replication.
 */
import type { Core } from './core.js';
import { send } from './outbox.js';
import type { Progress } from './leadership.js';
import { logIndex, type HeartbeatTiming } from './types.js';

/** Sends a heartbeat, which keeps the follower from starting an election. Only periodic heartbeats have `timing`. */
export function sendHeartbeat(core: Core, peer: Progress, timing?: HeartbeatTiming): void {
  send(core, peer.node, {
    type: 'heartbeat-request',
    term: core.term,
    // Beyond its match index, the follower may still have entries of an old leader. It must not commit those.
    commitIndex: core.rules.heartbeatCommit(peer.matchIndex, core.commitIndex),
    round: core.leadership?.reads.newest ?? 0,
    ...(timing && { timing }),
  });
}

/**
 * Sends the commit index in an append-request without entries, unless it was sent already. A follower needs it to
 * answer reads and watches, and would otherwise wait for the next heartbeat.
 */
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
