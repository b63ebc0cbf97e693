/** The demo plays the built-in lessons in an endless loop, until the user takes over. */
import { effect } from '@preact/signals';
import { COURSE } from '../../../simulator/scenarios/index.js';
import { playStep, startLesson } from './commands.js';
import { lessons, loadLessons, type LessonSource } from './lessons.js';
import { cursor, hasStepEnded, isDemo, lesson, view } from './store.js';

/** The pause after each step of the demo, in which the user can read its result. */
const PAUSE_MS = 4_000;
const FIRST_LESSON = 'leader-off';

export async function startDemo(): Promise<void> {
  await loadLessons();
  const first = lessons.value.find(({ name }) => name === FIRST_LESSON);
  if (first !== undefined) playInDemo(first);
}

/** Opening a lesson always ends the demo, so that it never advances a lesson that the user has chosen. */
function playInDemo(next: LessonSource): void {
  startLesson(next);
  isDemo.value = true;
}

/** Schedules the next step whenever a step of the demo ends. Call it once, at startup. */
export function watchDemo(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  effect(() => {
    clearTimeout(timer);
    // The demo waits while the user looks at another view, or at the past.
    const isWatched = view.value === 'cluster' && cursor.value === null;
    if (isDemo.value && isWatched && hasStepEnded.value) timer = setTimeout(advanceDemo, PAUSE_MS);
  });
}

function advanceDemo(): void {
  const current = lesson.value;
  if (current === null || !isDemo.value) return;
  if (current.stepIndex + 1 < current.steps.length) {
    playStep(current.stepIndex + 1);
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
  if (next !== undefined) playInDemo(next);
}
