/**
 * Watches one peer that sends heartbeats. Each heartbeat says when the next one is due. The peer is suspected when it is late by
 * the margin (`delays.ts`), and no other message has come either.
 *
 * The margin is not one timer, but several checks in a row. After a pause of this process, only one of them is due. So the
 * messages that arrived during the pause are read before the last check.
 */
import { noDelays, observe, observeMistake, type Delays } from './delays.js';
import type { DetectorRules } from './rules.js';

/** Plain data. All times are in ms. */
export interface Detector extends Delays {
  /** The time between the last heartbeat and the next. */
  intervalMs: number;
  /** When the next heartbeat should arrive. */
  expectedAt: number;
  /** Since when the peer is late: `expectedAt`, or the time of a later message. */
  lateSince: number;
  /** For how much of that time this process did not run. */
  excusedMs: number;
  /** When `check` is due; null: no peer is watched. */
  checkAt: number | null;
  /** Since when the suspected peer is late; null: there is no suspicion. */
  suspectedSince: number | null;
}

const CHECKS = 4;

export function newDetector(intervalMs: number): Detector {
  return {
    ...noDelays(),
    intervalMs,
    expectedAt: 0,
    lateSince: 0,
    excusedMs: 0,
    checkAt: null,
    suspectedSince: null,
  };
}

/** A message of the peer has arrived; from now on it is watched. `nextInMs`: only for a heartbeat, the time until the next. */
export function hear(
  detector: Detector,
  nextInMs: number | null,
  now: number,
  rules: DetectorRules,
): void {
  if (detector.checkAt !== null && now > detector.lateSince) {
    excuse(detector, now - detector.checkAt, rules);
    observe(detector, now - detector.lateSince, detector.excusedMs, now, rules);
  }
  if (nextInMs !== null) {
    detector.intervalMs = nextInMs;
    detector.expectedAt = now + nextInMs;
  }
  detector.lateSince = Math.max(now, detector.expectedAt);
  detector.excusedMs = 0;
  detector.checkAt = detector.lateSince + detector.marginMs / CHECKS;
}

/** Returns true once, when the peer becomes suspected. It is then no longer watched. */
export function check(detector: Detector, now: number, rules: DetectorRules): boolean {
  const { checkAt, marginMs } = detector;
  if (checkAt === null || now < checkAt) return false;
  excuse(detector, now - checkAt, rules);
  const since = detector.lateSince + detector.excusedMs;
  const leftMs = since + marginMs - now;
  if (leftMs >= 1) {
    detector.checkAt = now + Math.min(leftMs, marginMs / CHECKS);
    return false;
  }
  detector.checkAt = null;
  detector.suspectedSince = since;
  return true;
}

/** The suspected peer, if there is one, has sent a message. If it was only late, the detector becomes more patient. */
export function acquit(detector: Detector, now: number, rules: DetectorRules): void {
  if (detector.suspectedSince === null) return;
  observeMistake(detector, now - detector.suspectedSince, now, rules);
  detector.suspectedSince = null;
}

/** No more heartbeats are expected from the peer. */
export function stopWatching(detector: Detector): void {
  detector.checkAt = null;
}

/** The process of the suspected peer has ended, so the suspicion was right, however soon another process answers there. */
export function forget(detector: Detector): void {
  detector.suspectedSince = null;
}

function excuse(detector: Detector, lateMs: number, rules: DetectorRules): void {
  if (lateMs > 0) detector.excusedMs += rules.excusedMs(lateMs);
}
