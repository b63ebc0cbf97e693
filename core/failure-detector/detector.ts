/**
 * The failure detector, with which a follower watches its leader, and a proxy watches a node. Each heartbeat says when
 * the next heartbeat is due. The peer is suspected if it then stays silent for the margin, an adaptive timeout
 * (`delays.ts`).
 *
 * The margin is split into several checks in a row, and the time by which a check runs late is not held against the
 * peer. So after a pause of this process, the process reads the waiting messages before the detector suspects the peer.
 */
import {
  MARGIN_MS_MIN,
  newDelays,
  observe,
  observeWrongSuspicion,
  ignoreBurst,
  type Delays,
} from './delays.js';
import type { DetectorRules } from './rules.js';

/** The state is plain data, so that Raft can copy the detector together with Raft's own state. All times are in ms. */
export interface Detector extends Delays {
  /** The time between the last heartbeat and the next. */
  intervalMs: number;
  /** When the next heartbeat should arrive. */
  expectedAt: number;
  /** Since when the peer is late: `expectedAt`, or the time of a later message. */
  lateSince: number;
  /** For how long this process itself was paused since `lateSince`. */
  excusedMs: number;
  /** True if another process suspects the peer too. */
  isConfirmed: boolean;
  /** When `check` is due, or null if no peer is watched. */
  checkAt: number | null;
  /** Since when the suspected peer is late, or null if there is no suspicion. */
  suspectedSince: number | null;
  /** How often a suspected peer was only late, since the start of this process. */
  wrongSuspicions: number;
}

const CHECKS_PER_MARGIN = 4;

export function newDetector(intervalMs: number): Detector {
  return {
    ...newDelays(),
    intervalMs,
    expectedAt: 0,
    lateSince: 0,
    excusedMs: 0,
    isConfirmed: false,
    checkAt: null,
    suspectedSince: null,
    wrongSuspicions: 0,
  };
}

/** Records a message and watches the peer. `nextInMs` is the interval in a heartbeat, or null for other messages. */
export function recordMessage(
  detector: Detector,
  nextInMs: number | null,
  now: number,
  rules: DetectorRules,
): void {
  if (detector.checkAt !== null && now > detector.lateSince) {
    excuseOwnPause(detector, now - detector.checkAt, rules);
    observe(detector, now - detector.lateSince, detector.excusedMs, now, rules);
  }
  if (nextInMs !== null) {
    detector.intervalMs = nextInMs;
    detector.expectedAt = now + nextInMs;
  }
  detector.lateSince = Math.max(now, detector.expectedAt);
  detector.excusedMs = 0;
  detector.isConfirmed = false;
  detector.checkAt = detector.lateSince + detector.marginMs / CHECKS_PER_MARGIN;
}

/**
 * Runs the check if it is due. If the margin is used up, the detector suspects the peer, stops watching, and returns
 * true.
 */
export function check(detector: Detector, now: number, rules: DetectorRules): boolean {
  const { checkAt } = detector;
  if (checkAt === null || now < checkAt) return false;
  const marginMs = currentMarginMs(detector);
  excuseOwnPause(detector, now - checkAt, rules);
  const since = detector.lateSince + detector.excusedMs;
  const remainingMs = since + marginMs - now;
  if (remainingMs >= 1) {
    detector.checkAt = now + Math.min(remainingMs, marginMs / CHECKS_PER_MARGIN);
    return false;
  }
  detector.checkAt = null;
  detector.suspectedSince = since;
  return true;
}

/**
 * Halves the margin until the peer's next message, because another process suspects the peer too (Lifeguard: Dadgar and
 * others, 2018). Otherwise a failover would always wait for the node with the longest timeout.
 */
export function confirmSuspicion(detector: Detector, now: number): void {
  if (detector.checkAt === null || detector.isConfirmed) return;
  detector.isConfirmed = true;
  detector.checkAt = Math.min(detector.checkAt, Math.max(now, detector.lateSince));
}

/**
 * Ends a suspicion, because the peer has sent a message. A mere delay raises the margin, but a long outage does not.
 */
export function clearSuspicion(detector: Detector, now: number, rules: DetectorRules): void {
  if (detector.suspectedSince === null) return;
  const lateMs = now - detector.suspectedSince;
  detector.suspectedSince = null;
  if (rules.isDelay(lateMs)) {
    detector.wrongSuspicions += 1;
    observeWrongSuspicion(detector, lateMs, now, rules);
  } else {
    ignoreBurst(detector, now);
  }
}

export function stopWatching(detector: Detector): void {
  detector.checkAt = null;
}

/** Ends a suspicion without raising the margin. The peer's process has ended, so the suspicion was right. */
export function forget(detector: Detector): void {
  detector.suspectedSince = null;
}

function currentMarginMs({ marginMs, isConfirmed }: Detector): number {
  return isConfirmed ? Math.max(MARGIN_MS_MIN, marginMs / 2) : marginMs;
}

function excuseOwnPause(detector: Detector, lateMs: number, rules: DetectorRules): void {
  if (lateMs > 0) detector.excusedMs += rules.excusedMs(lateMs);
}
