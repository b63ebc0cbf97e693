/** The lessons, step by step. They are the scenarios that also run as tests. */
import { useEffect } from 'preact/hooks';
import { LANGUAGES, language, lessons, loadLessons, type LessonSource } from '../state/lessons.js';
import { opened } from '../state/catalogue.js';
import { loadError } from '../state/files.js';
import { Catalogue, OpenTrace } from './catalogue.js';
import { uiTexts } from './ui-texts.js';
import type { Place } from '../sources/messages.js';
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
  const labels = uiTexts();
  const begin = (nodes: number): void => {
    openPlayground({ start: { ...STANDARD_START, nodes } });
    view.value = 'cluster';
  };
  const own = lessons.value.filter(({ file }) => file !== undefined);
  const ours = lessons.value.filter(({ file }) => file === undefined);
  const withAllRules = ours.filter(({ rule }) => rule === null);
  const wrong = ours.filter(({ rule }) => rule !== null);
  if (opened.value !== null) return <OpenTrace />;
  return (
    <div class="lessons" lang={language.value}>
      {loadError.value !== null && (
        <p class="banner trouble" role="alert">
          {loadError.value}
        </p>
      )}
      <p class="row">
        <Languages />
        <span class="quiet">{labels.newPlayground}</span>
        {[1, 3, 4, 5, 7].map((nodes) => (
          <button key={nodes} type="button" onClick={() => begin(nodes)}>
            {nodes === 1 ? labels.oneNode : `${String(nodes)} ${labels.nodes}`}
          </button>
        ))}
      </p>
      <h2>{labels.raft}</h2>
      <List of={withAllRules} />
      <h2>{labels.mistakes}</h2>
      <List of={wrong} />
      <h2>{labels.own}</h2>
      <p class="note">{labels.ownHint}</p>
      <List of={own} />
      <h2>{labels.bugs}</h2>
      <Catalogue />
    </div>
  );
}

function Languages() {
  return (
    <span class="buttons" role="group" aria-label="language">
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
  say(uiTexts().linkCopied);
}

/** Whether the picture shows what was observed at `done`. */
const isReached = (shown: Place, done: Place): boolean =>
  shown.atMs > done.atMs || (shown.atMs === done.atMs && shown.acts >= done.acts);

/** The current step: what happens, and what it proves. */
export function LessonStrip() {
  const open = lesson.value;
  useEffect(() => void loadLessons(), []);
  const source = lessons.value.find(({ name }) => name === open?.name);
  if (open === null || source === undefined) return null;
  const texts = source.texts[language.value];
  const step = open.steps[open.at];
  const told = step === undefined ? undefined : texts.steps[step.id];
  const labels = uiTexts();
  const shown = frame.value?.moment;
  return (
    <section class="lesson" aria-label="lesson" lang={language.value}>
      <div class="lesson-words">
        <h2>
          <span class="quiet">{`${texts.title} · ${step === undefined ? '…' : `${String(open.at + 1)}/${String(open.steps.length)}`}`}</span>{' '}
          {told?.title ?? step?.id}
        </h2>
        <p>{told?.happens}</p>
        <p class="proves">{told?.proves}</p>
        <p class="statements">
          {step?.statements.map(({ text, description: seen, held, done }, at) => {
            const isSeen = shown !== undefined && isReached(shown, done);
            const verdict = held ? 'held' : 'failed';
            return (
              <code key={at} class={isSeen ? verdict : 'awaited'} {...(isSeen && { title: seen })}>
                {text}
              </code>
            );
          })}
        </p>
      </div>
      <div class="lesson-buttons">
        {source.rule !== null && (
          <span class="buttons" role="group" aria-label={`${labels.rule} ${source.rule.name}`}>
            <button
              type="button"
              aria-pressed={open.ruleOff}
              onClick={() => openLesson(source.name, source.text, true)}
            >
              {labels.ruleOff}
            </button>
            <button
              type="button"
              aria-pressed={!open.ruleOff}
              onClick={() => openLesson(source.name, source.text, false)}
            >
              {labels.ruleOn}
            </button>
          </span>
        )}
        <button type="button" disabled={open.at <= 0} onClick={() => showStep(open.at - 1)}>
          {labels.previous}
        </button>
        <button type="button" onClick={() => showStep(open.at)}>
          {labels.again}
        </button>
        <button
          type="button"
          class="accent"
          disabled={open.at + 1 >= open.steps.length}
          onClick={() => showStep(open.at + 1)}
        >
          {labels.next}
        </button>
        <button
          type="button"
          aria-label={labels.link}
          title={labels.link}
          onClick={() => void share(source)}
        >
          {labels.linkShort}
        </button>
        <button type="button" aria-label={labels.leave} title={labels.leave} onClick={leave}>
          ✕
        </button>
      </div>
    </section>
  );
}
