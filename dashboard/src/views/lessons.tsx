/** The lessons, step by step. They are the scenarios that also run as tests. */
import { useEffect } from 'preact/hooks';
import { COURSE } from '../../../simulator/scenarios/index.js';
import { lessons, loadLessons, type LessonSource } from '../state/lessons.js';
import { opened } from '../state/catalogue.js';
import { loadError } from '../state/files.js';
import { Catalogue, OpenTrace } from './catalogue.js';
import { LANGUAGES, language, t } from './translations.js';
import type { LessonStep, Place } from '../sources/messages.js';
import { lessonUrl } from '../state/demo.js';
import {
  frame,
  isDemo,
  lesson,
  openLesson,
  openPlayground,
  say,
  showStep,
  STANDARD_START,
  view,
} from '../state/store.js';

const LANGUAGE_NAMES = { en: 'English', es: 'Español', fr: 'Français' } as const;

export function Lessons() {
  useEffect(() => void loadLessons(), []);
  const begin = (nodes: number): void => {
    openPlayground({ start: { ...STANDARD_START, nodes } });
    view.value = 'cluster';
  };
  const own = lessons.value.filter(({ file }) => file !== undefined);
  if (opened.value !== null) return <OpenTrace />;
  return (
    <div class="lessons" lang={language.value}>
      {loadError.value !== null && (
        <p class="notice bad" role="alert">
          {loadError.value}
        </p>
      )}
      <p class="row">
        <Languages />
        <span class="quiet">{t('new playground:')}</span>
        {[1, 3, 4, 5, 7].map((nodes) => (
          <button key={nodes} type="button" onClick={() => begin(nodes)}>
            {nodes === 1 ? t('one node') : t('{count} nodes', { count: nodes })}
          </button>
        ))}
      </p>
      {COURSE.map(({ title, names }, at) => (
        <section key={title}>
          <h2>
            <span class="quiet">{at + 1}</span> {t(title)}
          </h2>
          <List
            of={names.flatMap((name) =>
              lessons.value.filter((each) => each.name === name && each.file === undefined),
            )}
          />
        </section>
      ))}
      <section>
        <h2>{t('Your own lessons')}</h2>
        <p class="note">{t('A lesson is a text file. Drop it on this page to open it.')}</p>
        <List of={own} />
      </section>
      <section>
        <h2>{t('Planted bugs, and how the tests find them')}</h2>
        {language.value === 'en' ? (
          <Catalogue />
        ) : (
          <p class="note">{t('These are only available in English.')}</p>
        )}
      </section>
    </div>
  );
}

function Languages() {
  return (
    <span class="choice" role="group" aria-label={t('language')}>
      {LANGUAGES.map((each) => (
        <button
          key={each}
          type="button"
          lang={each}
          aria-pressed={language.value === each}
          onClick={() => (language.value = each)}
        >
          {LANGUAGE_NAMES[each]}
        </button>
      ))}
    </span>
  );
}

function List({ of }: { of: readonly LessonSource[] }) {
  return (
    <ul class="lesson-list">
      {of.map(({ name, text, rule, texts }) => (
        <li key={name}>
          <button type="button" onClick={() => openLesson(name, text, rule !== null)}>
            <b>{texts[language.value].title}</b>
            <span>{texts[language.value].about}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}

function leave(): void {
  isDemo.value = false;
  lesson.value = null;
}

async function share(shared: LessonSource): Promise<void> {
  const url = await lessonUrl(shared);
  history.replaceState(null, '', url);
  await (navigator as Partial<Navigator>).clipboard?.writeText(url).catch(() => undefined);
  say(t('the link to this lesson is copied'));
}

/** Whether the picture shows what was observed at `done`. */
const isReached = (shown: Place, done: Place): boolean =>
  shown.atMs > done.atMs || (shown.atMs === done.atMs && shown.actions >= done.actions);

/** A dot for each thing that the step does or checks. It is filled when the picture shows it. */
function Progress({ step: { statements }, isOwn }: { step: LessonStep; isOwn: boolean }) {
  const shown = frame.value?.moment;
  const seen = statements.filter(({ done }) => shown !== undefined && isReached(shown, done));
  const failed = seen.find(({ held }) => !held);
  const label = t('{done} of {all} done', { done: seen.length, all: statements.length });
  return (
    <p class="progress">
      <span role="img" aria-label={label} title={label}>
        {statements.map((each, at) => (
          <i key={at} class={seen.includes(each) ? (each.held ? 'held' : 'failed') : 'awaited'} />
        ))}
      </span>
      {failed && (
        <span class="ill">
          {/* The author of a lesson needs to know which line failed. */}
          {t('This step did not go as the lesson expects.')}{' '}
          {isOwn && `${failed.text}: ${failed.description}`}
        </span>
      )}
    </p>
  );
}

/** The current step: what happens, and what it proves. */
export function LessonStrip() {
  const open = lesson.value;
  useEffect(() => void loadLessons(), []);
  const source = lessons.value.find(({ name }) => name === open?.name);
  if (open === null || source === undefined) return null;
  const texts = source.texts[language.value];
  const step = open.steps[open.at];
  const told = step === undefined ? undefined : texts.steps[step.id];
  return (
    <section class="lesson" aria-label={t('lesson')} lang={language.value}>
      <div class="lesson-words">
        <h2>
          <span class="quiet">{`${texts.title} · ${step === undefined ? '…' : `${String(open.at + 1)}/${String(open.steps.length)}`}`}</span>{' '}
          {told?.title ?? step?.id}
        </h2>
        <p>{told?.happens}</p>
        <p class="proves">{told?.proves}</p>
        {step && <Progress step={step} isOwn={source.file !== undefined} />}
      </div>
      <div class="lesson-buttons">
        {source.rule !== null && (
          <span class="choice" role="group" aria-label={t('rule')}>
            <button
              type="button"
              aria-pressed={open.ruleOff}
              onClick={() => openLesson(source.name, source.text, true)}
            >
              {t('rule off')}
            </button>
            <button
              type="button"
              aria-pressed={!open.ruleOff}
              onClick={() => openLesson(source.name, source.text, false)}
            >
              {t('rule on')}
            </button>
          </span>
        )}
        <button type="button" disabled={open.at <= 0} onClick={() => showStep(open.at - 1)}>
          {t('previous')}
        </button>
        <button type="button" onClick={() => showStep(open.at)}>
          {t('again')}
        </button>
        <button
          type="button"
          class="accent"
          disabled={open.at + 1 >= open.steps.length}
          onClick={() => showStep(open.at + 1)}
        >
          {t('next step')}
        </button>
        <button
          type="button"
          aria-label={t('link to this lesson')}
          title={t('link to this lesson')}
          onClick={() => void share(source)}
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
