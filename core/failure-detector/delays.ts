/**
 * Measures how late the messages of a peer have been recently, and computes the margin from these delays. The margin is
 * how late a message may be before `detector.ts` suspects the peer. Like TCP's retransmission timer (RFC 6298), the
 * margin is the round trip plus an amount for the average delay. Pauses of processes are rare and long, so the margin
 * also covers the longest recent delay.
 */
import type { DetectorRules } from './rules.js';

/** All times are in ms. Points in time are on the monotonic clock of this process. */
export interface Delays {
  marginMs: number;
  /** The round trip of the network alone, or 0 if unknown. The user of the detector sets this field. */
  roundTripMs: number;
  /** The moving average of the delays. */
  meanMs: number;
  /** The longest recent delay. It decays from the time `fadesAt` on. */
  peakMs: number;
  fadesAt: number;
  /** For how long a long delay postpones the decay of `peakMs`. Wrong suspicions raise this time. */
  memoryMs: number;
  /** When the last delay ended that was long enough for a suspicion. */
  longDelayAt: number;
  /** Delays before this time are ignored (`ignoreBurst`). */
  settledAt: number;
}

/** The margin is always longer than an ordinary garbage collection. */
export const MARGIN_MS_MIN = 80;
const MARGIN_MS_MAX = 5_000;
const NEW_SAMPLE_WEIGHT = 1 / 32;
/** Samples are capped, so that one long pause does not dominate the average. */
const MEAN_SAMPLE_MS_MAX = 200;
/** After this time without a long delay, the next wrong suspicion counts as the first. */
const FORGET_MS = 600_000;
const BURST_MS = 2_000;
const ROUND_TRIP_GROWTH_MAX = 1.25;

export function newDelays(): Delays {
  return {
    marginMs: MARGIN_MS_MIN,
    roundTripMs: 0,
    meanMs: 0,
    peakMs: 0,
    fadesAt: 0,
    memoryMs: 0,
    longDelayAt: 0,
    settledAt: 0,
  };
}

/** Records a late message or timer, and updates the margin. This process was paused for `excusedMs` of `delayMs`. */
export function observe(
  delays: Delays,
  delayMs: number,
  excusedMs: number,
  now: number,
  rules: DetectorRules,
): void {
  if (now > delays.fadesAt) {
    delays.peakMs = rules.faded(delays.peakMs, now - delays.fadesAt);
    delays.fadesAt = now;
  }
  const lateMs = delayMs - excusedMs;
  // `isDelay` is false for a silence so long that it counts as an outage.
  if (now >= delays.settledAt && rules.isDelay(lateMs)) {
    delays.meanMs += NEW_SAMPLE_WEIGHT * (Math.min(delayMs, MEAN_SAMPLE_MS_MAX) - delays.meanMs);
    // A delay of over half the peak shows that long pauses still happen.
    if (lateMs > Math.max(MARGIN_MS_MIN, delays.peakMs / 2)) postponeDecay(delays, now);
    delays.peakMs = Math.max(delays.peakMs, lateMs);
  }
  const peakMarginMs = Math.max(MARGIN_MS_MIN, rules.marginForPeak(delays.peakMs));
  const margin = delays.roundTripMs + peakMarginMs + rules.marginForMean(delays.meanMs);
  delays.marginMs = Math.min(MARGIN_MS_MAX, margin);
}

/** Records that a suspected peer was only late, by `lateMs`. Each such mistake keeps the margin high for longer. */
export function observeWrongSuspicion(
  delays: Delays,
  lateMs: number,
  now: number,
  rules: DetectorRules,
): void {
  if (!rules.isDelay(lateMs)) return;
  // This ends `ignoreBurst`, so that `observe` counts the delay.
  delays.settledAt = now;
  delays.memoryMs = rules.memoryMs(now > delays.longDelayAt + FORGET_MS ? 0 : delays.memoryMs);
  delays.longDelayAt = now;
  observe(delays, lateMs, 0, now, rules);
}

/** Ignores delays for a moment. After an election or an outage, all waiting messages arrive at once, and are late. */
export function ignoreBurst(delays: Delays, now: number): void {
  delays.settledAt = now + BURST_MS;
}

function postponeDecay(delays: Delays, now: number): void {
  if (now > delays.longDelayAt + FORGET_MS) delays.memoryMs = 0;
  delays.longDelayAt = now;
  delays.fadesAt = now + delays.memoryMs;
}

/**
 * Returns the next estimate of a round trip. `lastMs` is 0 if there is no estimate yet. The estimate falls at once and
 * rises slowly, so that it follows the network, and not the pauses of processes. The extra 1 ms lets a tiny estimate
 * grow.
 */
export function nextRoundTrip(lastMs: number, measuredMs: number): number {
  return lastMs === 0 ? measuredMs : Math.min(measuredMs, ROUND_TRIP_GROWTH_MAX * lastMs + 1);
}
