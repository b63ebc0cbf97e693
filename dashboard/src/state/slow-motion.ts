/**
 * Slows the playground and its playback down while messages travel. Messages take milliseconds and timers take seconds,
 * so no constant speed would let the user follow both.
 */
import type { LessonStep } from '../sources/messages.js';

/** At normal speed, a message stays visible for at least this long. */
const VISIBLE_MS_MIN = 120;

/**
 * Returns a factor for the speed, from 0 to 1. `travelMs` is the travel time of the fastest message in flight, or
 * Infinity if there is none. A speed above real time is never reduced.
 */
export function slowMotionFactor(speed: number, travelMs: number): number {
  return speed > 1 ? 1 : Math.min(1, travelMs / VISIBLE_MS_MIN);
}

/** At speed 1, an arrow of a diagram grows for this long, and all else in its step takes at most `REST_MS`. */
const ARROW_MS = 350;
const REST_MS = 700;
/** Slow enough to see a request wait for an election. */
const CONTROLS_FACTOR = 0.3;

/** Returns the factor for the speed in a step with a diagram, so that each step takes a few seconds. */
export function diagramFactor({ picture, arrows, began, ended }: LessonStep, atMs: number): number {
  if (picture.parts.includes('controls')) return CONTROLS_FACTOR;
  const growing = arrows.find(({ sentMs, dueMs }) => sentMs <= atMs && atMs < dueMs);
  if (growing !== undefined) return (growing.dueMs - growing.sentMs) / ARROW_MS;
  return Math.max(1, (ended.atMs - began.atMs) / REST_MS);
}
