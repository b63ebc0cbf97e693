/**
 * Computes the remaining time of a node's timers, for the ring and the table of nodes. A status is always a little old,
 * so the timers are counted down from it to the time that is being drawn.
 */
import type { MemberStatus, TimerStatus } from '#proto/generated/relevo/v1/status.js';
import { drawnMs } from '../../state/clock.js';
import { sourceKind } from '../../state/store.js';

/** A running node reports at least every second. Nothing is known about the timers of an older report. */
const REPORT_AGE_MS_MAX = 1_600;

/** Returns the remaining ms, or null if the node's report is too old. `atMs` is the time of the frame. */
export function leftMs(
  timer: TimerStatus,
  { seenMsAgo }: MemberStatus,
  atMs: number,
): number | null {
  if (seenMsAgo > REPORT_AGE_MS_MAX) return null;
  return Math.max(0, timer.leftMs - seenMsAgo - (drawnMs.value - atMs));
}

/**
 * In a running cluster, each heartbeat restarts these timers, about as often as a status arrives. Their remaining time
 * would look random, so the dashboard shows only their full duration.
 */
export function hidesCountdown({ name }: TimerStatus): boolean {
  return (name === 'heartbeat' || name === 'suspicion') && sourceKind.value !== 'playground';
}
