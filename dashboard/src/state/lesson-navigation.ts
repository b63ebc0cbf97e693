/** Next, Previous and ✕. They lead through the steps, from "rule off" to "rule on", and from lesson to lesson. */
import { COURSE, LESSON_ORDER } from '#simulator/scenarios/index.js';
import { isStandalone } from './assets.js';
import {
  leaveLesson,
  openDefaultSource,
  playStep,
  showLessons,
  showPlayground,
  startLesson,
} from './commands.js';
import { findBuiltIn, lastStepIndex, type LessonSource } from './lessons.js';
import { discardExperiment } from './sessions.js';
import type { OpenLesson } from './store.js';

const KEEP_QUESTION = 'Keep the cluster of this lesson, and discard your earlier experiment?';

/** Whether this lesson belongs to the course, and the page has a real cluster at which the course can end. */
export const leadsToOwnCluster = ({ name, link }: LessonSource): boolean =>
  !isStandalone && link === undefined && COURSE.includes(name);

/** After other lessons the simulated cluster stays, so that the user can read its events, or try something else. */
export function closeLesson({ definition }: OpenLesson): void {
  if (leadsToOwnCluster(definition)) void openDefaultSource();
  else if (discardExperiment(KEEP_QUESTION)) leaveLesson();
  else showPlayground();
}

/** Without a real cluster, the course ends at the list of lessons. So does the last lesson. */
export function goForward(open: OpenLesson): void {
  if (stepForward(open)) return;
  if (leadsToOwnCluster(open.definition)) void openDefaultSource();
  else showLessons();
}

export function goBackward(open: OpenLesson): void {
  if (!stepBackward(open)) showLessons();
}

/** Returns false at the end of the course, or of the last lesson. */
export function stepForward({ definition, ruleOff, steps, stepIndex }: OpenLesson): boolean {
  // While the lesson loads, an impatient click would skip a step that nobody has seen.
  if (steps.length === 0) return true;
  const next = findNeighbour(definition, 1);
  if (stepIndex < lastStepIndex(definition)) playStep(stepIndex + 1);
  else if (ruleOff && playsTwice(definition)) startLesson(definition, false);
  else if (next !== undefined && definition.name !== COURSE.at(-1)) startLesson(next);
  else return false;
  return true;
}

/** Returns false at the first step of the first lesson. */
export function stepBackward({ definition, ruleOff, stepIndex }: OpenLesson): boolean {
  const previous = findNeighbour(definition, -1);
  if (stepIndex > 0) playStep(stepIndex - 1);
  else if (!ruleOff && playsTwice(definition))
    startLesson(definition, true, lastStepIndex(definition));
  else if (previous !== undefined) startLesson(previous, false, lastStepIndex(previous));
  else return false;
  return true;
}

const playsTwice = ({ rule }: LessonSource): boolean => rule?.thenOn === true;

function findNeighbour({ name, link }: LessonSource, by: -1 | 1): LessonSource | undefined {
  return link === undefined
    ? findBuiltIn(LESSON_ORDER[LESSON_ORDER.indexOf(name) + by])
    : undefined;
}
