/**
 * The two messages of a leader that carry no entries: the heartbeat, and the update of the commit index.
 *
 * In the paper, a heartbeat is an empty AppendEntries. Here it is a message of its own, as in etcd/raft. This message
 * needs no log matching, so the leader can send it in any state of the replication.
 */
import type { RunningState } from './running-state.js';
import { send } from './outbox.js';
import type { Progress } from './leader-state.js';
import { logIndex, type HeartbeatTiming } from './types.js';

/** Sends a heartbeat, which keeps the follower from starting an election. Only periodic heartbeats have `timing`. */
export function sendHeartbeat(raft: RunningState, peer: Progress, timing?: HeartbeatTiming): void {
  send(raft, peer.node, {
    type: 'heartbeat-request',
    term: raft.term,
    // Beyond its match index, the follower may still have entries of an old leader. The follower must not commit them.
    commitIndex: raft.rules.heartbeatCommit(peer.matchIndex, raft.commitIndex),
    round: raft.leadership?.reads.newest ?? 0,
    ...(timing && { timing }),
  });
}

/**
 * Sends the commit index in an append-request without entries, unless that index was sent already. A follower needs the
 * index to answer reads and watches, and would otherwise wait for the next heartbeat.
 */
export function sendCommit(raft: RunningState, peer: Progress): void {
  if (peer.state !== 'replicate') return;
  const previous = logIndex(peer.nextIndex - 1);
  const commitIndex = previous < raft.commitIndex ? previous : raft.commitIndex;
  const previousTerm = raft.log.termAt(previous);
  if (commitIndex <= peer.commitSent || previousTerm === null) return;
  peer.commitSent = commitIndex;
  send(raft, peer.node, {
    type: 'append-request',
    term: raft.term,
    previous: { index: previous, term: previousTerm },
    entries: [],
    commitIndex,
  });
}
