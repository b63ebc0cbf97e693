/**
 * An open lesson fills the window, like a slide: a picture, one caption, and the buttons that move between the steps.
 * The caption says what happens. When the step has played, it adds what that proves.
 */
import { isRecording } from '#simulator/exercises/recording.js';
import { conclusionOf } from '#simulator/scenarios/index.js';
import { leaveLesson, playStep, startLesson } from '../../state/commands.js';
import { lessonUrl } from '../../state/lesson-sharing.js';
import { findTopics } from '../../state/lesson-topics.js';
import type { LessonSource } from '../../state/lessons.js';
import { togglePlay } from '../../state/playback.js';
import { frame, isPlaying, showToast, view, type OpenLesson } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { copyLink } from '../sharing.js';
import { IconButton } from '../widgets/icon.js';
import { Scene } from './scene.js';

async function share(shared: LessonSource): Promise<void> {
  await copyLink(await lessonUrl(shared));
  showToast(t('the link to this lesson is copied'));
}

function hasStepEnded({ steps, stepIndex }: OpenLesson): boolean {
  const [shown, end] = [frame.value?.moment, steps[stepIndex]?.ended];
  return end !== undefined && shown?.atMs === end.atMs && shown.actions === end.actions;
}

export function LessonView({ lesson }: { lesson: OpenLesson }) {
  const { definition, steps, stepIndex } = lesson;
  const { title, about } = definition.texts[language.value];
  const [step, status] = [steps[stepIndex], frame.value?.status];
  return (
    <main class="lesson">
      <div class="lesson-title">
        <IconButton name="list" label={t('Lessons')} onClick={() => (view.value = 'lessons')} />
        <h1>{title}</h1>
        <IconButton
          name="link"
          label={t('link to this lesson')}
          onClick={() => void share(definition)}
        />
        <IconButton name="close" label={t('leave the lesson')} onClick={leaveLesson} />
      </div>
      <p class={stepIndex <= 0 && definition.rule !== null ? 'about needed' : 'about'}>{about}</p>
      {step && status ? (
        <Scene status={status} step={step} topics={findTopics(definition, step.id)} />
      ) : (
        <p class="empty">{t('loading …')}</p>
      )}
      <Caption lesson={lesson} />
      <Controls lesson={lesson} />
    </main>
  );
}

function Caption({ lesson }: { lesson: OpenLesson }) {
  const { definition, steps, stepIndex, ruleOff } = lesson;
  const step = steps[stepIndex];
  if (step === undefined) return null;
  const texts = definition.texts[language.value].steps[step.id];
  return (
    <div class="caption" aria-live="polite">
      <h2>{`${stepIndex + 1}/${steps.length} · ${texts?.title ?? step.id}`}</h2>
      <p>
        {texts?.happens}{' '}
        <b class={hasStepEnded(lesson) ? '' : 'withheld'}>
          {step.passed ? (
            conclusionOf(texts, ruleOff)
          ) : (
            <span class="ill">{`${t('This step did not go as the lesson expects.')} ${step.failure}`}</span>
          )}
        </b>
      </p>
    </div>
  );
}

function Controls({ lesson }: { lesson: OpenLesson }) {
  const { definition, steps, stepIndex, ruleOff } = lesson;
  const ruleLabels = isRecording(definition.rule?.name ?? '')
    ? { off: t('your rule'), on: t('right rule') }
    : { off: t('rule off'), on: t('rule on') };
  return (
    <div class="lesson-buttons">
      <IconButton
        name="left"
        label={t('previous')}
        disabled={stepIndex <= 0}
        onClick={() => playStep(stepIndex - 1)}
      />
      {hasStepEnded(lesson) ? (
        <IconButton name="again" label={t('again')} onClick={() => playStep(stepIndex)} />
      ) : (
        <IconButton
          name={isPlaying.value ? 'pause' : 'play'}
          label={t(isPlaying.value ? 'pause playback' : 'play')}
          onClick={togglePlay}
        />
      )}
      {definition.rule !== null && (
        <span class="choice" role="group" aria-label={t('rule')}>
          <button
            type="button"
            aria-pressed={ruleOff}
            onClick={() => startLesson(definition, true)}
          >
            {ruleLabels.off}
          </button>
          <button
            type="button"
            aria-pressed={!ruleOff}
            onClick={() => startLesson(definition, false)}
          >
            {ruleLabels.on}
          </button>
        </span>
      )}
      <button
        type="button"
        class="accent"
        disabled={stepIndex + 1 >= steps.length}
        onClick={() => playStep(stepIndex + 1)}
      >
        {t('Next')}
      </button>
    </div>
  );
}
