/** The demo plays the built-in lessons in an endless loop, until the user takes over. */
import { effect } from '@preact/signals';
import { COURSE } from '../../../simulator/scenarios/index.js';
import { showStep, startLesson } from './commands.js';
import { lessons, loadLessons } from './lessons.js';
import { hasStepEnded, isDemo, lesson } from './store.js';

/** The pause after each step of the demo, in which the user can read its result. */
const PAUSE_MS = 4_000;
const FIRST_LESSON = 'leader-off';

export async function startDemo(): Promise<void> {
  await loadLessons();
  const first = lessons.value.find(({ name }) => name === FIRST_LESSON);
  if (first === undefined) return;
  isDemo.value = true;
  startLesson(first);
}

/** Schedules the next step whenever a step of the demo ends. Call it once, at startup. */
export function watchDemo(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  effect(() => {
    clearTimeout(timer);
    if (isDemo.value && hasStepEnded.value) timer = setTimeout(advanceDemo, PAUSE_MS);
  });
}

function advanceDemo(): void {
  const current = lesson.value;
  if (current === null || !isDemo.value) return;
  if (current.stepIndex + 1 < current.steps.length) {
    showStep(current.stepIndex + 1);
    return;
  }
  // Follow the order of the course, but skip the lessons that break a Raft rule on purpose.
  const playlist = COURSE.flatMap(({ names }) =>
    names.flatMap((name) =>
      lessons.value.filter((each) => each.name === name && each.rule === null),
    ),
  );
  const index = playlist.findIndex(({ name }) => name === current.name);
  const next = playlist[(index + 1) % playlist.length];
  if (next !== undefined) startLesson(next);
}
