/**
 * Computes when a node starts an election. These times are random, because nodes that campaign at the same
 * moment split the vote. A hint is a sign that the leader has failed, and starts a pre-vote before the election
 * timer expires. Times are in ms.
 */
import type { RunningState } from './running-state.js';
import { draw } from './random.js';

const DOUBLINGS_MAX = 4;
const FIRST_PAUSE_MS_MAX = 30;
const NEXT_PAUSE_MS_MIN = 20;

/**
 * A factor for the election timeouts, at least 1. With adaptive timers, a timeout is never shorter than the delay that
 * the failure detector tolerates. So the same settings work on a slow network.
 */
export function timeoutFactor({ detector, config }: RunningState): number {
  return detector === null ? 1 : Math.max(1, detector.marginMs / config.electionTimeoutMsMin);
}

/** Restarts the timer with a random timeout, so that usually one node wins before another starts (paper, 5.2). */
export function resetElectionTimer(raft: RunningState): void {
  const { electionTimeoutMsMin: min, electionTimeoutMsMax: max } = raft.config;
  raft.timers.electionDue =
    raft.now + draw(raft, min, max) * timeoutFactor(raft) * backoffFactor(raft);
}

/**
 * With adaptive timers, each further term that times out without a leader doubles the timeout.
 * Otherwise no election would end if votes take longer to reach the disks than the timeout.
 */
export function backoffFactor({ detector, leader, term, log }: RunningState): number {
  if (detector === null || leader !== null) return 1;
  return 1 << Math.min(DOUBLINGS_MAX, detector.timeouts, Math.max(0, term - log.lastTerm - 1));
}

/**
 * When the first pre-vote after a lost connection is due. All followers notice at once, so a random pause separates
 * them. Two followers need no pause: each needs the other's pre-vote, and if their requests cross, one follower
 * withdraws (`voter.ts`).
 */
export function firstHintDue(raft: RunningState): number {
  const followers = raft.log.membership.voters.length - 1;
  if (raft.detector !== null && followers <= 2) return raft.now;
  return raft.now + draw(raft, 0, FIRST_PAUSE_MS_MAX) * raft.config.hintPauses;
}

/** When the pre-vote is retried. The random pause is longer than a round trip, so that the replies can arrive first. */
export function nextHintDue(raft: RunningState): number {
  const { detector, config, now } = raft;
  const slowMs = detector === null ? 0 : detector.roundTripMs + detector.meanMs;
  const pauseMs = NEXT_PAUSE_MS_MIN + slowMs;
  return now + draw(raft, pauseMs, 3 * pauseMs) * config.hintPauses;
}
