/** Opens a lesson from a user's file or from a shared link, and creates such links. */
import { errorMessage } from '../sources/messages.js';
import { t } from '../texts/translations.js';
import { dashboardUrl, startLesson } from './commands.js';
import { addLesson, lessons, loadLessons, type LessonSource } from './lessons.js';
import { decodeText, encodeText } from './link.js';
import { showToast } from './store.js';

export function openLessonFile(name: string, content: string): void {
  try {
    startLesson(addLesson(name, content));
  } catch (error) {
    showToast(errorMessage(error));
  }
}

/** Opens the value of `#lesson=` in a URL: the name of a built-in lesson, or the encoded text of another one. */
export async function openLessonLink(link: string): Promise<void> {
  await loadLessons();
  const builtIn = lessons.value.find(({ name }) => name === link);
  if (builtIn !== undefined) {
    startLesson(builtIn);
    return;
  }
  const content = await decodeText(link).catch(() => null);
  if (content === null) showToast(t('this link contains no lesson'));
  else openLessonFile('lesson', content);
}

export async function lessonUrl({ name, file }: LessonSource): Promise<string> {
  return `${dashboardUrl()}#lesson=${file === undefined ? name : await encodeText(file)}`;
}
