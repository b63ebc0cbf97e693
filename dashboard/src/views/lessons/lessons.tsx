/**
 * The Lessons view, in which the user chooses a language and a lesson, or starts an empty playground. The lessons are
 * the scenarios that also run as tests. lesson-view.tsx guides the user through the chosen one.
 */
import { COURSE, DEEPER_LESSONS } from '#simulator/scenarios/index.js';
import { openPlayground, startLesson } from '../../state/commands.js';
import { findBuiltIn, lessons, loadLessons, type LessonSource } from '../../state/lessons.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { STANDARD_START, view } from '../../state/store.js';
import { language, t } from '../../texts/translations.js';
import { Shown } from '../data/shown.js';
import { OpenButton } from '../shell/files.js';
import { Languages } from '../widgets/languages.js';

const CLUSTER_SIZES = [1, 3, 4, 5, 7];

export function Lessons() {
  const builtIn = useReading({ subject: [], everyMs: NO_REFRESH }, loadLessons);
  const startPlayground = (nodes: number): void => {
    if (openPlayground({ start: { ...STANDARD_START, nodes } })) view.value = 'cluster';
  };
  const userLessons = lessons.value.filter(({ link }) => link !== undefined);
  return (
    <div class="lessons" lang={language.value}>
      <p class="row">
        <Languages />
      </p>
      <Course />
      <p class="row">
        <span class="quiet">{t('new playground:')}</span>
        {CLUSTER_SIZES.map((nodes) => (
          <button key={nodes} type="button" onClick={() => startPlayground(nodes)}>
            {nodes === 1 ? t('one node') : t('{count} nodes', { count: nodes })}
          </button>
        ))}
      </p>
      <Shown reading={builtIn}>
        {() =>
          DEEPER_LESSONS.map(({ title, names }) => (
            <section key={title}>
              <h2>
                <span class="quiet">{t('Go deeper:')}</span> {t(title)}
              </h2>
              <LessonList items={names.flatMap((name) => findBuiltIn(name) ?? [])} />
            </section>
          ))
        }
      </Shown>
      <section>
        <h2>{t('Your own lessons')}</h2>
        <p class="row">
          <span class="note">{t('A lesson is a text file. Drop it on this page to open it.')}</span>
          <OpenButton />
        </p>
        <LessonList items={userLessons} />
      </section>
    </div>
  );
}

function Course() {
  const items = COURSE.flatMap((name) => findBuiltIn(name) ?? []);
  const [first] = items;
  return (
    <section class="course">
      <h2>{t('How do several servers keep your data safe?')}</h2>
      <p>{t('A course of 15 minutes. You only need to know what a client and a server are.')}</p>
      <button
        type="button"
        class="accent"
        disabled={!first}
        onClick={() => first && startLesson(first)}
      >
        {t('Start')}
      </button>
      <ol>
        {items.map((item) => (
          <li key={item.name}>
            <button type="button" onClick={() => startLesson(item)}>
              {item.texts[language.value].title}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

function LessonList({ items }: { items: readonly LessonSource[] }) {
  return (
    <ul class="lesson-list">
      {items.map((item) => (
        <li key={item.name}>
          <button type="button" onClick={() => startLesson(item)}>
            <b>{item.texts[language.value].title}</b>
            <span>{item.texts[language.value].about}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}
