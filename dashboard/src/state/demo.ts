/** The demo, in which lessons play automatically, and lessons that the user opens from a file. */
import { effect } from '@preact/signals';
import { COURSE } from '../../../simulator/scenarios/index.js';
import { addLesson, lessons, loadLessons, type LessonSource } from './lessons.js';
import { packedText, unpackedText } from './link.js';
import { hasStepEnded, isDemo, lesson, openLesson, pageUrl, say, showStep } from './store.js';
import { t } from '../views/translations.js';

/** Long enough to read what the step has shown. */
const PAUSE_MS = 4_000;
const FIRST = 'leader-off';

const begin = ({ name, text, rule }: LessonSource): void => openLesson(name, text, rule !== null);

export async function startDemo(): Promise<void> {
  await loadLessons();
  const first = lessons.value.find(({ name }) => name === FIRST);
  if (first === undefined) return;
  isDemo.value = true;
  begin(first);
}

/** Continues the demo after each step. */
export function watchDemo(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  effect(() => {
    clearTimeout(timer);
    if (isDemo.value && hasStepEnded.value) timer = setTimeout(goOn, PAUSE_MS);
  });
}

function goOn(): void {
  const open = lesson.value;
  if (open === null || !isDemo.value) return;
  if (open.at + 1 < open.steps.length) {
    showStep(open.at + 1);
    return;
  }
  const withAllRules = COURSE.flatMap(({ names }) =>
    names.flatMap((name) =>
      lessons.value.filter((each) => each.name === name && each.rule === null),
    ),
  );
  const at = withAllRules.findIndex(({ name }) => name === open.name);
  const next = withAllRules[(at + 1) % withAllRules.length];
  if (next !== undefined) begin(next);
}

/** Opens a lesson that the user wrote. `file`: its text. */
export function openLessonFile(name: string, file: string): void {
  try {
    begin(addLesson(name, file));
  } catch (error) {
    say(error instanceof Error ? error.message : String(error));
  }
}

/** The value of `#lesson=`: the name of a built-in lesson, or the text of a whole lesson. */
export async function openLessonLink(link: string): Promise<void> {
  await loadLessons();
  const known = lessons.value.find(({ name }) => name === link);
  if (known !== undefined) {
    begin(known);
    return;
  }
  const file = await unpackedText(link).catch(() => null);
  if (file === null) say(t('this link contains no lesson'));
  else openLessonFile('lesson', file);
}

export async function lessonUrl({ name, file }: LessonSource): Promise<string> {
  return `${pageUrl()}#lesson=${file === undefined ? name : await packedText(file)}`;
}
