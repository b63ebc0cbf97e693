/**
 * Removes time from the core's state. A step compares the clock with at most one deadline. So it is enough to take each
 * step at three moments: at once, after one heartbeat interval, and after a long time. Random numbers are left out too.
 * They choose election timeouts, and here a timer may expire at any time.
 */
import type { RaftConfig, RaftState } from '#core/raft/index.js';
import { nodeId, type Rules } from '#core/raft/index.js';

/** The time of every state between two steps, and of all timestamps in it. */
const NOW = 1_000_000;
const HEARTBEAT_MS = 100;
const ELECTION_MS = 1000;

/** The time since the last step. `heartbeat`: one heartbeat interval; `silence`: longer than any timeout. */
export type Moment = 'at-once' | 'heartbeat' | 'silence';

const PASSED: Readonly<Record<Moment, number>> = {
  'at-once': 0,
  heartbeat: HEARTBEAT_MS,
  silence: 1000 * ELECTION_MS,
};

export const momentTime = (moment: Moment): number => NOW + PASSED[moment];

/** The configuration of the core. Nothing in it is random: the search decides instead. */
export function configOf(node: number, rules: Rules, maxBatchBytes: number): RaftConfig {
  return {
    id: nodeId(node),
    electionTimeoutMsMin: ELECTION_MS,
    electionTimeoutMsMax: ELECTION_MS,
    heartbeatMs: HEARTBEAT_MS,
    seed: 1,
    hints: false,
    commitDelayMs: 0,
    maxBatchBytes,
    rules,
  };
}

const stamp = (time: number | null): number | null => (time === null ? null : NOW);

/** Returns the state after an election timeout in which the leader was heard but answered no ReadIndex request. */
export function unanswered(state: RaftState): RaftState {
  const since = NOW - ELECTION_MS;
  return {
    ...state,
    readIndexRequests: { ...state.readIndexRequests, sentAt: since, silentSince: since },
  };
}

/** Returns the state with all timestamps set to NOW, and the random generator reset. */
export function timeless(state: RaftState): RaftState {
  const { timers, readIndexRequests, leadership } = state;
  return {
    ...state,
    now: NOW,
    random: 0,
    timers: {
      ...timers,
      electionDue: NOW + ELECTION_MS,
      leaderContactAt: stamp(timers.leaderContactAt),
    },
    readIndexRequests: { ...readIndexRequests, sentAt: NOW, silentSince: NOW },
    leadership:
      leadership === null
        ? null
        : {
            ...leadership,
            heartbeatDue: NOW + HEARTBEAT_MS,
            peers: leadership.peers.map((peer) => ({
              ...peer,
              probedAt: stamp(peer.probedAt),
              movedAt: NOW,
              lastContactAt: NOW,
            })),
          },
  };
}
