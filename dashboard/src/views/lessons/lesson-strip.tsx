/**
 * The strip above the cluster while a lesson is open. It says what happens in the current step and what that proves,
 * and has the buttons that move between the steps.
 */
import { useEffect } from 'preact/hooks';
import type { LessonPosition, LessonStep } from '../../sources/messages.js';
import { openLesson, showStep } from '../../state/commands.js';
import { lessonUrl } from '../../state/lesson-sharing.js';
import { lessons, loadLessons, type LessonSource } from '../../state/lessons.js';
import { frame, isDemo, lesson, showToast } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { copyLink } from '../sharing.js';

function leave(): void {
  isDemo.value = false;
  lesson.value = null;
}

async function share(shared: LessonSource): Promise<void> {
  const url = await lessonUrl(shared);
  await copyLink(url);
  showToast(t('the link to this lesson is copied'));
}

/** Several actions can have the same time, so the number of actions breaks a tie. */
const isReached = (current: LessonPosition, done: LessonPosition): boolean =>
  current.atMs > done.atMs || (current.atMs === done.atMs && current.actions >= done.actions);

const verdictClass = (held: boolean): string => (held ? 'held' : 'failed');

/** A dot for each statement (an action or a check) of the step. It is filled once the playback has reached it. */
function Progress({
  step: { statements },
  isUserLesson,
}: {
  step: LessonStep;
  isUserLesson: boolean;
}) {
  const current = frame.value?.moment;
  const reached = statements.filter(
    ({ done }) => current !== undefined && isReached(current, done),
  );
  const failed = reached.find(({ held }) => !held);
  const label = t('{done} of {all} done', { done: reached.length, all: statements.length });
  return (
    <p class="progress">
      <span role="img" aria-label={label} title={label}>
        {statements.map((each, index) => (
          <i key={index} class={reached.includes(each) ? verdictClass(each.held) : 'awaited'} />
        ))}
      </span>
      {failed && (
        <span class="ill">
          {/* The author of a lesson needs to know which line failed. */}
          {t('This step did not go as the lesson expects.')}{' '}
          {isUserLesson && `${failed.text}: ${failed.description}`}
        </span>
      )}
    </p>
  );
}

export function LessonStrip() {
  const active = lesson.value;
  useEffect(() => void loadLessons(), []);
  const definition = lessons.value.find(({ name }) => name === active?.name);
  if (active === null || definition === undefined) return null;
  const texts = definition.texts[language.value];
  const step = active.steps[active.stepIndex];
  const position = step === undefined ? '…' : `${active.stepIndex + 1}/${active.steps.length}`;
  const stepTexts = step === undefined ? undefined : texts.steps[step.id];
  return (
    <section class="lesson" aria-label={t('lesson')} lang={language.value}>
      <div class="lesson-words">
        <h2>
          <span class="quiet">{`${texts.title} · ${position}`}</span> {stepTexts?.title ?? step?.id}
        </h2>
        <p>{stepTexts?.happens}</p>
        <p class="proves">{stepTexts?.proves}</p>
        {step && <Progress step={step} isUserLesson={definition.file !== undefined} />}
      </div>
      <div class="lesson-buttons">
        {definition.rule !== null && (
          <span class="choice" role="group" aria-label={t('rule')}>
            <button
              type="button"
              aria-pressed={active.ruleOff}
              onClick={() => openLesson(definition.name, definition.text, true)}
            >
              {t('rule off')}
            </button>
            <button
              type="button"
              aria-pressed={!active.ruleOff}
              onClick={() => openLesson(definition.name, definition.text, false)}
            >
              {t('rule on')}
            </button>
          </span>
        )}
        <button
          type="button"
          disabled={active.stepIndex <= 0}
          onClick={() => showStep(active.stepIndex - 1)}
        >
          {t('previous')}
        </button>
        <button type="button" onClick={() => showStep(active.stepIndex)}>
          {t('again')}
        </button>
        <button
          type="button"
          class="accent"
          disabled={active.stepIndex + 1 >= active.steps.length}
          onClick={() => showStep(active.stepIndex + 1)}
        >
          {t('next step')}
        </button>
        <button
          type="button"
          aria-label={t('link to this lesson')}
          title={t('link to this lesson')}
          onClick={() => void share(definition)}
        >
          {t('link')}
        </button>
        <button
          type="button"
          aria-label={t('leave the lesson')}
          title={t('leave the lesson')}
          onClick={leave}
        >
          ✕
        </button>
      </div>
    </section>
  );
}
