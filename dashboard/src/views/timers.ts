/** The remaining time of a node's timers at the displayed moment. */
import type { MemberStatus, TimerStatus } from '../../../proto/generated/relevo/v1/status.js';
import { drawnMs } from '../state/clock.js';
import { kind } from '../state/store.js';

/** A running node reports at least every second. Nothing is known about the timers of an older report. */
const KNOWN_MS = 1_600;

/** `atMs`: the time of the frame. The node's status may be a little older. Null: unknown. */
export function leftMs(
  timer: TimerStatus,
  { seenMsAgo }: MemberStatus,
  atMs: number,
): number | null {
  if (seenMsAgo > KNOWN_MS) return null;
  return Math.max(0, timer.leftMs - seenMsAgo - (drawnMs.value - atMs));
}

/**
 * In a running cluster, heartbeats are about as frequent as frames. Their remaining time would look random, so the
 * dashboard shows only the interval. The same holds for the short wait for the next heartbeat.
 */
export function isSteady({ name }: TimerStatus): boolean {
  return (name === 'heartbeat' || name === 'suspicion') && kind.value !== 'playground';
}
