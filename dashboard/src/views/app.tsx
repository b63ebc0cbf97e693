/**
 * The root component of the dashboard. It arranges the header, the banners, the selected view and the time slider.
 * Presentation mode has a simpler layout. If the backend is etcd, the parts that etcd does not report are left out.
 */
import { useEffect } from 'preact/hooks';
import {
  cursor,
  isDisconnected,
  isOverEtcd,
  isPresenting,
  lesson,
  seesCluster,
} from '../state/store.js';
import { language, t } from '../texts/translations.js';
import { Actions } from './cluster/actions.js';
import { Feed, NewestEvents } from './cluster/feed.js';
import { Legend } from './cluster/legend.js';
import { Links } from './cluster/links.js';
import { Logs } from './cluster/logs.js';
import { NodeTable } from './cluster/node-table.js';
import { FailoverOverview, hasAdaptiveTimeouts, Overview } from './cluster/overview.js';
import { Ring } from './cluster/ring/ring.js';
import { DataView } from './data/index.js';
import { LessonStrip } from './lessons/lesson-strip.js';
import { Lessons } from './lessons/lessons.js';
import { Metrics } from './metrics/metrics.js';
import { Banner, DisconnectedWarning } from './shell/banner.js';
import { currentView, Header } from './shell/header.js';
import { Help } from './shell/help.js';
import { TimeSlider } from './shell/time-slider.js';

export function App() {
  useEffect(() => void (document.documentElement.lang = language.value), [language.value]);
  return (
    <>
      <Header />
      <div class="strips">
        <Banner />
        {currentView() !== 'lessons' && <LessonStrip />}
      </div>
      <main class={isDisconnected.value && cursor.value === null ? 'is-lost' : ''}>
        <DisconnectedWarning />
        {renderView()}
      </main>
      {seesCluster.value &&
        (currentView() === 'cluster' || currentView() === 'metrics' || cursor.value !== null) && (
          <TimeSlider />
        )}
      <Help />
    </>
  );
}

/** Lessons hide the overview to save space, but a lesson about timeouts needs its failover tiles. */
const isTimeoutLesson = (): boolean => lesson.value !== null && hasAdaptiveTimeouts();

function renderView() {
  const isRelevoBackend = !isOverEtcd.value;
  switch (currentView()) {
    case 'cluster':
      return isPresenting.value ? (
        <div class="cluster">
          <section class="picture" aria-label={t('the cluster')}>
            <Ring />
          </section>
          <section class="tables" aria-label={t('state')}>
            <NewestEvents />
            {isTimeoutLesson() ? <FailoverOverview /> : isRelevoBackend && <Logs />}
            {isRelevoBackend && lesson.value === null && <Actions />}
          </section>
        </div>
      ) : (
        <div class="cluster">
          {lesson.value === null && <Overview />}
          <section class="picture" aria-label={t('the cluster')}>
            <Ring />
            <Legend />
            {isRelevoBackend && (
              <div class="beside">
                <Actions />
                <Links />
              </div>
            )}
          </section>
          <section class="tables" aria-label={t('state')}>
            {isTimeoutLesson() && <FailoverOverview />}
            <NodeTable />
            {isRelevoBackend && <Logs />}
            <Feed />
          </section>
        </div>
      );
    case 'data':
      return <DataView />;
    case 'metrics':
      return <Metrics />;
    case 'lessons':
      return <Lessons />;
  }
}
