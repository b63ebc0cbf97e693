/**
 * Connects Raft to the failure detector, for adaptive timers (`RaftConfig.adaptive`). A fixed election timeout must
 * suit the worst network, so such a timeout makes every failover slow.
 *
 * Instead, the leader says in each heartbeat when it sends the next heartbeat. A follower suspects a leader that is
 * late by more than a margin, which adapts to measured delays. A suspicion only starts a pre-vote, so safety does not
 * depend on the detector.
 */
import * as detection from '../failure-detector/index.js';
import type { RunningState } from './running-state.js';
import type { Leadership, Progress } from './leader-state.js';
import type { Detection, HeartbeatTiming, NodeId } from './types.js';
import { phrase, type Phrase } from '../events/phrase.js';

/** Under load, the heartbeat interval is divided by this, for a faster failover. An idle cluster saves the messages. */
const BUSY_FACTOR = 4;
/** No network has a longer round trip. A longer measurement includes the pause of a process. */
const ROUND_TRIP_MS_MAX = 1_000;
const US_PER_MS = 1_000;

/** True while the detector replaces the election timer. That needs a leader that announces its heartbeats. */
export function isWatching({ detector }: RunningState): boolean {
  return detector !== null && detector.checkAt !== null;
}

/** The detector's margin in ms, which callers add to their timeouts. It is 0 with fixed timers. */
export function marginMs({ detector }: RunningState): number {
  return detector?.marginMs ?? 0;
}

/**
 * Records a request of the current leader. Only a periodic heartbeat has `timing`.
 * Any request restarts a stopped detector, because the request may be the last message before the leader fails.
 */
export function watchLeader(raft: RunningState, timing: HeartbeatTiming | undefined): void {
  const { detector, now, config } = raft;
  if (detector === null) return;
  detector.timeouts = 0;
  if (timing !== undefined) {
    detector.announcedTerm = raft.term;
    detector.announcedBy = raft.leader;
  }
  if (detector.announcedTerm !== raft.term) return;
  detection.recordMessage(detector, timing?.intervalMs ?? null, now, config.detectorRules);
  if (timing !== undefined)
    detector.roundTripMs = Math.min(ROUND_TRIP_MS_MAX, timing.roundTripUs / US_PER_MS);
}

export function stopWatching({ detector }: RunningState): void {
  if (detector !== null) detection.stopWatching(detector);
}

/** Ignores delays for a moment after a new term has begun, because all waiting requests then arrive at once. */
export function ignoreBurst({ detector, now }: RunningState): void {
  if (detector !== null) detection.ignoreBurst(detector, now);
}

/** Shortens the margin, because another node has lost the leader too. */
export function confirmSuspicion({ detector, now }: RunningState): void {
  if (detector !== null) detection.confirmSuspicion(detector, now);
}

/** Runs the detector's check. Returns true only in the call in which the leader becomes suspected. */
export function checkLeader(raft: RunningState): boolean {
  const { detector, now, config } = raft;
  if (detector === null || !detection.check(detector, now, config.detectorRules)) return false;
  detector.suspect = raft.leader;
  return true;
}

/** Ends the suspicion of `node`, from which a message has arrived. That node may no longer be the leader. */
export function clearSuspicion({ detector, now, config }: RunningState, node: NodeId): void {
  if (detector?.suspect === node) detection.clearSuspicion(detector, now, config.detectorRules);
}

/**
 * Stops watching a peer whose process has ended. A suspicion of that peer was right, and must not lengthen the margin.
 */
export function forgetPeer({ detector, leader }: RunningState, peer: NodeId): void {
  if (detector === null) return;
  if (leader === peer) detection.stopWatching(detector);
  if (detector.suspect === peer) detection.forget(detector);
  if (detector.announcedBy === peer) detector.announcedBy = null;
}

/** Measures how late the leader's own heartbeat is. That time does not count against its followers. */
export function observeOwnPause(raft: RunningState, { heartbeatDue, peers }: Leadership): void {
  const { detector, now, config } = raft;
  if (detector === null || now < heartbeatDue) return;
  const lateMs = now - heartbeatDue;
  // A new leader has measured nothing yet, and keeps what it knew as a follower.
  detector.roundTripMs =
    Math.max(0, ...peers.map(({ roundTripMs }) => roundTripMs)) || detector.roundTripMs;
  // After such a pause, the followers raise their margins. This node does too, because it may follow later.
  if (lateMs > detector.marginMs)
    detection.observeWrongSuspicion(detector, lateMs, now, config.detectorRules);
  else detection.observe(detector, lateMs, 0, now, config.detectorRules);
  for (const peer of peers) {
    peer.excusedMs += config.detectorRules.excusedMs(Math.min(lateMs, now - peer.lastContactAt));
  }
}

/**
 * Schedules the next heartbeat. Returns the timing that the current heartbeat announces, or undefined if the timers are
 * fixed.
 */
export function planHeartbeat(
  raft: RunningState,
  leadership: Leadership,
): HeartbeatTiming | undefined {
  const { detector, config, now } = raft;
  if (detector === null) {
    leadership.heartbeatDue = now + config.heartbeatMs;
    return undefined;
  }
  const intervalMs = Math.ceil(config.heartbeatMs / (now < detector.busyUntil ? BUSY_FACTOR : 1));
  detector.intervalMs = intervalMs;
  leadership.heartbeatDue = now + intervalMs;
  return {
    intervalMs,
    sentAtUs: Math.floor(now * US_PER_MS),
    roundTripUs: Math.round(detector.roundTripMs * US_PER_MS),
  };
}

/** Makes heartbeats more frequent for a moment, because a write or a read has arrived. */
export function speedUpHeartbeats({ detector, config, now }: RunningState): void {
  if (detector !== null) detector.busyUntil = now + config.heartbeatMs / 2;
}

/** Whether the heartbeat whose reply has returned `sentAtUs` is older than `ms`. With fixed timers, that is unknown. */
export function wasSentBefore(sentAtUs: number | undefined, ms: number): boolean {
  return sentAtUs !== undefined && sentAtUs < Math.floor(ms * US_PER_MS);
}

/** Updates the round trip to a follower. `sentAtUs` is the time of the heartbeat, which the reply has returned. */
export function measureRoundTrip({ now }: RunningState, peer: Progress, sentAtUs: number): void {
  const measuredMs = now - sentAtUs / US_PER_MS;
  if (measuredMs <= 0 || measuredMs > ROUND_TRIP_MS_MAX) return;
  peer.roundTripMs = detection.nextRoundTrip(peer.roundTripMs, measuredMs);
}

/** Returns the measurements for the node's status, or null if this node or its leader has fixed timers. */
export function describeDetection(raft: RunningState): Detection | null {
  const { detector, role, leader, timers } = raft;
  const hasLeader = role === 'follower' && leader !== null && !timers.leaderLost;
  if (detector === null || (hasLeader && !isWatching(raft))) return null;
  const { intervalMs, marginMs, roundTripMs, peakMs, meanMs, wrongSuspicions } = detector;
  return {
    timeoutMs: intervalMs + marginMs,
    intervalMs,
    roundTripMs,
    longestDelayMs: peakMs,
    meanDelayMs: meanMs,
    wrongSuspicions,
  };
}

/** Explains the suspicion that starts a pre-vote. Returns null if the leader is not suspected. */
export function describeSuspicion({ detector, leader }: RunningState): Phrase | null {
  if (detector === null || detector.suspectedSince === null) return null;
  if (leader !== null && leader !== detector.suspect) return null;
  return phrase('heartbeat-late', { ms: Math.floor(detector.marginMs) });
}

/** When this node starts a pre-vote, unless a message of its leader arrives. The dashboard shows it. */
export function electionDue({ detector, timers }: RunningState): number {
  if (detector === null || detector.checkAt === null) return timers.electionDue;
  return detector.lateSince + detector.excusedMs + detector.marginMs;
}
