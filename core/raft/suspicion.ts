/**
 * Adaptive timers (`RaftConfig.adaptive`). The leader says in each heartbeat when it sends the next one, and a follower
 * suspects a leader that is later than the measured delays explain. A suspicion is only a hint for a pre-vote, so safety does
 * not depend on it.
 */
import * as detection from '../failure-detector/index.js';
import type { Core } from './core.js';
import type { Leadership, Progress } from './leadership.js';
import type { Detection, HeartbeatTiming, NodeId } from './types.js';
import { phrase, type Phrase } from '../events/phrase.js';

/** While clients wait, heartbeats are this many times as frequent. An idle cluster has no reason to pay for that. */
const BUSY_FACTOR = 4;
/** More than around the Earth. A longer one was measured during a pause. */
const ROUND_TRIP_MS_MAX = 1_000;
const MICROSECONDS = 1_000;

/** True while the detector replaces the election timer. A leader with fixed timers is not watched: it promises nothing. */
export function isWatching({ detector }: Core): boolean {
  return detector !== null && detector.checkAt !== null;
}

/** By how much a message may be later than fixed timers expect, in ms. */
export function marginMs({ detector }: Core): number {
  return detector?.marginMs ?? 0;
}

/** A request of the current leader has arrived. `timing`: only in a periodic heartbeat. */
export function watchLeader(core: Core, timing: HeartbeatTiming | undefined): void {
  const { detector, now, config } = core;
  if (detector === null) return;
  detector.timeouts = 0;
  if (timing === undefined && detector.checkAt === null) return;
  detection.hear(detector, timing?.intervalMs ?? null, now, config.detectorRules);
  if (timing !== undefined)
    detector.roundTripMs = Math.min(ROUND_TRIP_MS_MAX, timing.roundTripUs / MICROSECONDS);
}

export function stopWatching({ detector }: Core): void {
  if (detector !== null) detection.stopWatching(detector);
}

/** A new term has begun. */
export function settle({ detector, now }: Core): void {
  if (detector !== null) detection.settle(detector, now);
}

/** Another node has lost the leader. */
export function confirm({ detector, now }: Core): void {
  if (detector !== null) detection.confirm(detector, now);
}

/** Returns true once, when the leader becomes suspected. */
export function suspectsLeader(core: Core): boolean {
  const { detector, now, config } = core;
  if (detector === null || !detection.check(detector, now, config.detectorRules)) return false;
  detector.suspect = core.leader;
  return true;
}

/** A message of this node has arrived. If it is the suspected leader, it may have been replaced meanwhile. */
export function acquit({ detector, now, config }: Core, node: NodeId): void {
  if (detector?.suspect === node) detection.acquit(detector, now, config.detectorRules);
}

/** The process of a peer has ended. */
export function forgetPeer({ detector, leader }: Core, peer: NodeId): void {
  if (detector === null) return;
  if (leader === peer) detection.stopWatching(detector);
  if (detector.suspect === peer) detection.forget(detector);
}

/** Measures how late the leader's own heartbeat is. That time does not count against its followers. */
export function observeOwnPause(core: Core, { heartbeatDue, peers }: Leadership): void {
  const { detector, now, config } = core;
  if (detector === null || now < heartbeatDue) return;
  const lateMs = now - heartbeatDue;
  // A new leader has measured nothing yet, and keeps what it knew as a follower.
  detector.roundTripMs =
    Math.max(0, ...peers.map(({ roundTripMs }) => roundTripMs)) || detector.roundTripMs;
  // The followers have learnt from such a pause. This node may be one of them next time.
  if (lateMs > detector.marginMs)
    detection.observeMistake(detector, lateMs, now, config.detectorRules);
  else detection.observe(detector, lateMs, 0, now, config.detectorRules);
  for (const peer of peers) {
    peer.excusedMs += config.detectorRules.excusedMs(Math.min(lateMs, now - peer.lastHeard));
  }
}

/** Sets the time of the next heartbeat. Returns what the present one says about it; undefined: the timers are fixed. */
export function planHeartbeat(core: Core, leadership: Leadership): HeartbeatTiming | undefined {
  const { detector, config, now } = core;
  if (detector === null) {
    leadership.heartbeatDue = now + config.heartbeatMs;
    return undefined;
  }
  const intervalMs = Math.ceil(config.heartbeatMs / (now < detector.busyUntil ? BUSY_FACTOR : 1));
  detector.intervalMs = intervalMs;
  leadership.heartbeatDue = now + intervalMs;
  return {
    intervalMs,
    sentAtUs: Math.floor(now * MICROSECONDS),
    roundTripUs: Math.round(detector.roundTripMs * MICROSECONDS),
  };
}

/** The leader has got a write or a read. */
export function noteRequest({ detector, config, now }: Core): void {
  if (detector !== null) detector.busyUntil = now + config.heartbeatMs / 2;
}

/** `sentAtUs`: from the reply to a heartbeat. */
export function measureRoundTrip({ now }: Core, peer: Progress, sentAtUs: number): void {
  const measuredMs = now - sentAtUs / MICROSECONDS;
  if (measuredMs <= 0 || measuredMs > ROUND_TRIP_MS_MAX) return;
  peer.roundTripMs = detection.nextRoundTrip(peer.roundTripMs, measuredMs);
}

/** Null: the timers of this node are fixed, or those of its leader. */
export function detectionOf(core: Core): Detection | null {
  const { detector, role, leader, timers } = core;
  const hasLeader = role === 'follower' && leader !== null && !timers.leaderLost;
  if (detector === null || (hasLeader && !isWatching(core))) return null;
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

/** Why this node campaigns; null: it suspects nobody. */
export function suspicionText({ detector, leader }: Core): Phrase | null {
  if (detector === null || detector.suspectedSince === null) return null;
  if (leader !== null && leader !== detector.suspect) return null;
  return phrase('heartbeat-late', { ms: Math.floor(detector.marginMs) });
}

/** When this node gives up its leader, unless it hears from it; for display. */
export function electionDue({ detector, timers }: Core): number {
  if (detector === null || detector.checkAt === null) return timers.electionDue;
  return detector.lateSince + detector.excusedMs + detector.marginMs;
}
