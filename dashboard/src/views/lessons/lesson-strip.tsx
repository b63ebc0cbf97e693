/**
 * The strip above the cluster while a lesson is open. It says what happens in the step that the picture shows, and
 * afterwards what that proves. It has the buttons that move between the steps.
 */
import { useEffect } from 'preact/hooks';
import { isRecording } from '#simulator/exercises/recording.js';
import { conclusionOf } from '#simulator/scenarios/index.js';
import type { LessonStep } from '../../sources/messages.js';
import { leaveLesson, playStep, startLesson } from '../../state/commands.js';
import { findShownStep, isReached, showsConclusion } from '../../state/lesson-progress.js';
import { lessonUrl } from '../../state/lesson-sharing.js';
import { lessons, loadLessons, type LessonSource } from '../../state/lessons.js';
import { cursor, frame, lesson, showToast } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { copyLink } from '../sharing.js';

async function share(shared: LessonSource): Promise<void> {
  const url = await lessonUrl(shared);
  await copyLink(url);
  showToast(t('the link to this lesson is copied'));
}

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
  const shown = frame.value?.moment;
  const isPast = shown !== undefined && cursor.value !== null;
  const stepIndex = isPast
    ? findShownStep(active.steps, active.stepIndex, shown)
    : active.stepIndex;
  const step = active.steps[stepIndex];
  const isConcluded = step !== undefined && shown !== undefined && showsConclusion(step, shown);
  const position = step === undefined ? '…' : `${stepIndex + 1}/${active.steps.length}`;
  const isExercise = isRecording(definition.rule?.name ?? '');
  const stepTexts = step === undefined ? undefined : texts.steps[step.id];
  return (
    <section class="lesson" aria-label={t('lesson')} lang={language.value}>
      <div class="lesson-words">
        <h2>
          <span class="quiet">{`${texts.title} · ${position}`}</span> {stepTexts?.title ?? step?.id}
        </h2>
        {stepIndex === 0 && definition.rule !== null && <p>{texts.about}</p>}
        <p>{stepTexts?.happens}</p>
        <p class="proves" aria-live="polite">
          <span class={isConcluded ? '' : 'withheld'}>
            {conclusionOf(stepTexts, active.ruleOff)}
          </span>
        </p>
        {step && <Progress step={step} isUserLesson={definition.file !== undefined} />}
      </div>
      <div class="lesson-buttons">
        {definition.rule !== null && (
          <span class="choice" role="group" aria-label={t('rule')}>
            <button
              type="button"
              aria-pressed={active.ruleOff}
              onClick={() => startLesson(definition, true)}
            >
              {isExercise ? t('your rule') : t('rule off')}
            </button>
            <button
              type="button"
              aria-pressed={!active.ruleOff}
              onClick={() => startLesson(definition, false)}
            >
              {isExercise ? t('right rule') : t('rule on')}
            </button>
          </span>
        )}
        <button type="button" disabled={stepIndex <= 0} onClick={() => playStep(stepIndex - 1)}>
          {t('previous')}
        </button>
        <button type="button" onClick={() => playStep(stepIndex)}>
          {t('again')}
        </button>
        <button
          type="button"
          class="accent"
          disabled={stepIndex + 1 >= active.steps.length}
          onClick={() => playStep(stepIndex + 1)}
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
          onClick={leaveLesson}
        >
          ✕
        </button>
      </div>
    </section>
  );
}
