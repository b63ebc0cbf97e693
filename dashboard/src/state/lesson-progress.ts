/**
 * Pairs the texts of a lesson with the picture. Everything here follows from the position that the picture shows, so
 * the texts stay true while a step plays, and when the user goes back in time.
 */
import type { LessonPosition, LessonStep } from '../sources/messages.js';

/** Several actions can have the same time, so the number of actions breaks a tie. */
export const isReached = (shown: LessonPosition, target: LessonPosition): boolean =>
  shown.atMs > target.atMs || (shown.atMs === target.atMs && shown.actions >= target.actions);

/** Returns the index of the step that the picture shows: the `chosen` one, unless the picture is of an earlier time. */
export function findShownStep(
  steps: readonly LessonStep[],
  chosen: number,
  shown: LessonPosition,
): number {
  if (isReached(shown, steps[chosen]?.began ?? shown)) return chosen;
  return steps.findIndex(({ ended }) => isReached(ended, shown));
}

/** A conclusion belongs to the last picture of its step, and only if the step went as the lesson expects. */
export const showsConclusion = ({ passed, ended }: LessonStep, shown: LessonPosition): boolean =>
  passed && shown.atMs === ended.atMs && shown.actions === ended.actions;
