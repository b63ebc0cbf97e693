/**
 * The ways to start a lesson besides a click in the list: the demo, which plays the lessons one after another, a file
 * that the user has written, and a link.
 */
import { effect } from '@preact/signals';
import { COURSE } from '../../../simulator/scenarios/index.js';
import { errorMessage } from '../sources/messages.js';
import { t } from '../texts/translations.js';
import { dashboardUrl, openLesson, showStep } from './commands.js';
import { addLesson, lessons, loadLessons, type LessonSource } from './lessons.js';
import { decodeText, encodeText } from './link.js';
import { hasStepEnded, isDemo, lesson, showToast } from './store.js';

/** The pause after each step of the demo, in which the user can read its result. */
const PAUSE_MS = 4_000;
const FIRST_LESSON = 'leader-off';

/** A lesson about a Raft rule begins with that rule turned off, to show what goes wrong. */
const begin = ({ name, text, rule }: LessonSource): void => openLesson(name, text, rule !== null);

export async function startDemo(): Promise<void> {
  await loadLessons();
  const first = lessons.value.find(({ name }) => name === FIRST_LESSON);
  if (first === undefined) return;
  isDemo.value = true;
  begin(first);
}

/** Continues the demo after each step. */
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
  if (current.at + 1 < current.steps.length) {
    showStep(current.at + 1);
    return;
  }
  const withAllRules = COURSE.flatMap(({ names }) =>
    names.flatMap((name) =>
      lessons.value.filter((each) => each.name === name && each.rule === null),
    ),
  );
  const at = withAllRules.findIndex(({ name }) => name === current.name);
  const next = withAllRules[(at + 1) % withAllRules.length];
  if (next !== undefined) begin(next);
}

export function openLessonFile(name: string, content: string): void {
  try {
    begin(addLesson(name, content));
  } catch (error) {
    showToast(errorMessage(error));
  }
}

/** Opens the value of `#lesson=` in a URL: the name of a built-in lesson, or the encoded text of another one. */
export async function openLessonLink(link: string): Promise<void> {
  await loadLessons();
  const builtIn = lessons.value.find(({ name }) => name === link);
  if (builtIn !== undefined) {
    begin(builtIn);
    return;
  }
  const file = await decodeText(link).catch(() => null);
  if (file === null) showToast(t('this link contains no lesson'));
  else openLessonFile('lesson', file);
}

export async function lessonUrl({ name, file }: LessonSource): Promise<string> {
  return `${dashboardUrl()}#lesson=${file === undefined ? name : await encodeText(file)}`;
}
