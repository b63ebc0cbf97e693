/**
 * An open lesson fills the window, like a slide: a picture, one caption, and the buttons that move between the steps.
 * The caption says what happens. When the step has played, it adds what that proves.
 */
import { isRecording } from '#simulator/exercises/recording.js';
import { conclusionOf, COURSE, type Part } from '#simulator/scenarios/index.js';
import { dashboardUrl, playStep, showLessons, startLesson } from '../../state/commands.js';
import {
  closeLesson,
  goBackward,
  goForward,
  leadsToOwnCluster,
} from '../../state/lesson-navigation.js';
import { lessonAddress } from '../../state/address.js';
import { togglePlay } from '../../state/playback.js';
import { frame, isPlaying, showToast, type OpenLesson } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { copyLink } from '../sharing.js';
import { IconButton } from '../widgets/icon.js';
import { DashboardPicture } from './dashboard-picture.js';
import { Diagram } from './diagram/diagram.js';
import { Experiments } from './experiments.js';
import { Scene } from './scene.js';
import { Summary } from './summary.js';

async function share(): Promise<void> {
  await copyLink(dashboardUrl() + lessonAddress.value);
  showToast(t('the link to this lesson is copied'));
}

function hasStepEnded({ steps, stepIndex }: OpenLesson): boolean {
  const [shown, end] = [frame.value?.moment, steps[stepIndex]?.ended];
  return end !== undefined && shown?.atMs === end.atMs && shown.actions === end.actions;
}

function choosePicture(parts: readonly Part[]) {
  if (parts.includes('summary')) return Summary;
  if (parts.includes('dashboard')) return DashboardPicture;
  return parts.includes('diagram') ? Diagram : Scene;
}

export function LessonView({ lesson }: { lesson: OpenLesson }) {
  const { definition, steps, stepIndex } = lesson;
  const { title, about } = definition.texts[language.value];
  const [step, status] = [steps[stepIndex], frame.value?.status];
  const parts = step?.picture.parts ?? [];
  const Picture = choosePicture(parts);
  const isForBeginners = Picture !== Scene;
  const number = definition.link === undefined ? COURSE.indexOf(definition.name) + 1 : 0;
  return (
    <main
      class={isForBeginners ? 'lesson for-beginners' : 'lesson'}
      data-ended={hasStepEnded(lesson)}
    >
      <div class="lesson-title">
        <IconButton name="list" label={t('Lessons')} onClick={showLessons} />
        <h1>
          {number > 0 && (
            <span class="quiet">
              {t('Lesson {number} of {count}', { number, count: COURSE.length })} ·{' '}
            </span>
          )}
          {title}
        </h1>
        <IconButton name="link" label={t('link to this lesson')} onClick={() => void share()} />
        <IconButton
          name="close"
          label={t('leave the lesson')}
          onClick={() => closeLesson(lesson)}
        />
      </div>
      {step && !isForBeginners && (
        <p class={stepIndex === 0 && definition.rule !== null ? 'about needed' : 'about'}>
          {about}
        </p>
      )}
      {step && status ? (
        <Picture status={status} step={step} />
      ) : (
        <p class="empty">{t('loading …')}</p>
      )}
      {status && parts.includes('controls') && <Experiments status={status} />}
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
      <h2>
        <span class="quiet">{`${stepIndex + 1}/${steps.length} · `}</span>
        {texts?.title ?? step.id}
      </h2>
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
  const { definition, stepIndex, ruleOff } = lesson;
  const isSummary = lesson.steps[stepIndex]?.picture.parts.includes('summary') === true;
  const lastLabel = leadsToOwnCluster(definition) ? 'Open your cluster' : 'More lessons';
  const ruleLabels = isRecording(definition.rule?.name ?? '')
    ? { off: t('your rule'), on: t('right rule') }
    : { off: t('rule off'), on: t('rule on') };
  return (
    <div class="lesson-buttons">
      <IconButton name="left" label={t('previous')} onClick={() => goBackward(lesson)} />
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
        aria-disabled={lesson.steps.length === 0}
        onClick={() => goForward(lesson)}
      >
        {t(isSummary ? lastLabel : 'Next')}
      </button>
    </div>
  );
}
