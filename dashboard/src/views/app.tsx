/**
 * The root component of the dashboard. It arranges the header, the banners, the selected view and the time slider.
 */
import { useEffect } from 'preact/hooks';
import {
  cursor,
  isDetailed,
  isDisconnected,
  isPresenting,
  lesson,
  seesCluster,
  sourceKind,
} from '../state/store.js';
import { language } from '../texts/translations.js';
import { ClusterView } from './cluster/index.js';
import { DataView } from './data/index.js';
import { TokenNotice } from './data/token.js';
import { LessonView } from './lessons/lesson-view.js';
import { Lessons } from './lessons/lessons.js';
import { Metrics } from './metrics/metrics.js';
import { Banner, DisconnectedWarning, SourceNotices } from './shell/banner.js';
import { currentView, Header } from './shell/header.js';
import { Help } from './shell/help.js';
import { TimeSlider } from './shell/time-slider.js';

export function App() {
  useEffect(() => void (document.documentElement.lang = language.value), [language.value]);
  if (lesson.value !== null && currentView() === 'cluster') {
    return (
      <>
        <LessonView lesson={lesson.value} />
        <Banner />
        <Help />
      </>
    );
  }
  return (
    <>
      <Header />
      <SourceNotices />
      <TokenNotice />
      <Banner />
      <main class={isDisconnected.value && cursor.value === null ? 'is-lost' : ''}>
        <DisconnectedWarning />
        {renderView()}
      </main>
      {seesCluster.value && hasTimeSlider() && <TimeSlider />}
      <Help />
    </>
  );
}

/** The first view of a running cluster shows only the present. */
function hasTimeSlider(): boolean {
  if (cursor.value !== null || currentView() === 'metrics') return true;
  return (
    currentView() === 'cluster' &&
    (isDetailed.value || isPresenting.value || sourceKind.value !== 'live')
  );
}

function renderView() {
  switch (currentView()) {
    case 'cluster':
      return <ClusterView />;
    case 'data':
      return <DataView />;
    case 'metrics':
      return <Metrics />;
    case 'lessons':
      return <Lessons />;
  }
}
