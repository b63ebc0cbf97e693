/**
 * Gives each step of a lesson an address, such as `#lesson=figure-8&step=3&rule=on&lang=es`, so that reload, Back and a
 * shared link work. `lesson` is the name of a built-in lesson, or the encoded file of a user. `#lessons` is the list.
 */
import { LANGUAGES } from '#simulator/scenarios/index.js';
import { errorMessage } from '../sources/messages.js';
import { language, t } from '../texts/translations.js';
import { followAddress } from './address.js';
import { showLessons, startLesson } from './commands.js';
import {
  addLesson,
  findBuiltIn,
  lastStepIndex,
  lessons,
  loadLessons,
  type LessonSource,
} from './lessons.js';
import { decodeText, encodeText } from './link.js';
import { fileError } from './store.js';

export async function openLessonFile(name: string, content: string): Promise<void> {
  const added = tryToAdd(name, content, await encodeText(content));
  if (added !== undefined) startLesson(added);
}

/** Opens the step of an address. Without a valid lesson, it opens the list. */
export async function openLessonAddress(parameters: URLSearchParams): Promise<void> {
  const link = parameters.get('lesson');
  const definition = link === null ? undefined : await findLinked(link);
  followAddress(() => {
    language.value = LANGUAGES.find((each) => each === parameters.get('lang')) ?? language.value;
    if (definition === undefined) {
      showLessons();
      return;
    }
    const step = Math.max(1, Math.trunc(Number(parameters.get('step'))) || 1);
    const ruleOff = definition.rule !== null && parameters.get('rule') !== 'on';
    startLesson(definition, ruleOff, Math.min(step - 1, lastStepIndex(definition)));
  });
}

async function findLinked(link: string): Promise<LessonSource | undefined> {
  // A user's lesson opens without the built-in ones.
  const failure = await loadLessons().then(() => null, errorMessage);
  const known = findBuiltIn(link) ?? lessons.value.find((each) => each.link === link);
  if (known !== undefined) return known;
  const content = await decodeText(link).catch(() => null);
  if (content !== null) return tryToAdd('lesson', content, link);
  fileError.value = failure ?? t('this link contains no lesson');
  return undefined;
}

function tryToAdd(name: string, content: string, link: string): LessonSource | undefined {
  try {
    fileError.value = null;
    return addLesson(name, content, link);
  } catch (error) {
    fileError.value = errorMessage(error);
    return undefined;
  }
}
