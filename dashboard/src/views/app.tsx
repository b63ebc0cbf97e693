/** The whole dashboard. */
import { useEffect } from 'preact/hooks';
import {
  cursor,
  forkLive,
  hasLive,
  isDemo,
  isHelpOpen,
  isLost,
  isOverEtcd,
  isPresenting,
  kind,
  lesson,
  openLive,
  openPlayground,
  say,
  seesCluster,
  shareLink,
  source,
  STANDARD_START,
  view,
  type View,
} from '../state/store.js';
import { startDemo } from '../state/demo.js';
import { LiveSource } from '../sources/live-source.js';
import { Actions } from './actions.js';
import { Banner, Lamp, Lost } from './banner.js';
import { DataView } from './data/index.js';
import { LogOut } from './data/login.js';
import { Feed, NewestEvents } from './feed.js';
import { Metrics } from './metrics.js';
import { Help } from './help.js';
import { LessonStrip, Lessons } from './lessons.js';
import { Links } from './links.js';
import { Logs } from './logs.js';
import { FailoverOverview, hasAdaptiveTimeouts, Overview } from './overview.js';
import { Legend } from './legend.js';
import { Ring } from './ring.js';
import { Scrubber } from './scrubber.js';
import { StateTable } from './table.js';
import { language, t } from './translations.js';

const TITLES = {
  cluster: 'Cluster',
  data: 'Data',
  metrics: 'Metrics',
  lessons: 'Lessons',
} as const;
const VIEWS = Object.keys(TITLES) as readonly View[];
const VIEWS_PRESENTED: readonly View[] = ['cluster', 'lessons'];

export function App() {
  useEffect(() => void (document.documentElement.lang = language.value), [language.value]);
  return (
    <>
      <Header />
      <div class="strips">
        <Banner />
        <LessonStrip />
      </div>
      <main class={isLost.value && cursor.value === null ? 'is-lost' : ''}>
        <Lost />
        {main()}
      </main>
      {seesCluster.value &&
        (shownView() === 'cluster' || shownView() === 'metrics' || cursor.value !== null) && (
          <Scrubber />
        )}
      <Help />
    </>
  );
}

/** Without the role root, a user sees the data, and not the state of the nodes. */
const isOffered = (name: View): boolean =>
  seesCluster.value || name === 'data' || name === 'lessons';
const shownView = (): View => (isOffered(view.value) ? view.value : 'data');

/** A lesson needs the room of the overview. It shows the timeouts only if it is about them. */
const isAboutTimeouts = (): boolean => lesson.value !== null && hasAdaptiveTimeouts();

function main() {
  const hasDetails = !isOverEtcd.value;
  switch (shownView()) {
    case 'cluster':
      return isPresenting.value ? (
        <div class="cluster">
          <section class="picture" aria-label={t('the cluster')}>
            <Ring />
          </section>
          <section class="tables" aria-label={t('state')}>
            <NewestEvents />
            {isAboutTimeouts() ? <FailoverOverview /> : hasDetails && <Logs />}
            {hasDetails && lesson.value === null && <Actions />}
          </section>
        </div>
      ) : (
        <div class="cluster">
          {lesson.value === null && <Overview />}
          <section class="picture" aria-label={t('the cluster')}>
            <Ring />
            <Legend />
            {hasDetails && <Actions />}
          </section>
          <section class="tables" aria-label={t('state')}>
            {isAboutTimeouts() && <FailoverOverview />}
            <StateTable />
            {hasDetails && (
              <div class="beside">
                <Logs />
                <Links />
              </div>
            )}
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

function Header() {
  const live = source.value;
  const place =
    live instanceof LiveSource ? [live.about.cluster, live.about.proxy].join(' ') : undefined;
  return (
    <header>
      <h1 title={place}>
        Relevo{' '}
        <span class="quiet">
          {isOverEtcd.value ? t('in front of etcd') : kind.value && t(kind.value)}
        </span>
      </h1>
      <nav class="tabs" aria-label={t('views')}>
        {(isPresenting.value ? VIEWS_PRESENTED : VIEWS).filter(isOffered).map((name) => (
          <button
            key={name}
            type="button"
            aria-current={shownView() === name ? 'page' : undefined}
            onClick={() => (view.value = name)}
          >
            {t(TITLES[name])}
          </button>
        ))}
      </nav>
      {!isOverEtcd.value && <Lamp />}
      {!isPresenting.value && <Sources />}
      {!isPresenting.value && <LogOut />}
      <button
        type="button"
        class="present"
        title="p"
        aria-pressed={isPresenting.value}
        onClick={() => (isPresenting.value = !isPresenting.value)}
      >
        {isPresenting.value ? t('end presentation') : t('present')}
      </button>
      <button
        type="button"
        aria-label={t('help')}
        title="?"
        onClick={() => (isHelpOpen.value = !isHelpOpen.value)}
      >
        ?
      </button>
    </header>
  );
}

function Sources() {
  const now = kind.value;
  return (
    <div class="sources" role="group" aria-label={t('source')}>
      {now !== 'live' && (
        <button
          type="button"
          aria-pressed={isDemo.value}
          onClick={() => {
            if (isDemo.value) isDemo.value = false;
            else void startDemo();
          }}
        >
          {isDemo.value ? t('end demo') : t('demo')}
        </button>
      )}
      {hasLive.value && now !== 'live' && (
        <button
          type="button"
          onClick={() => void openLive().then((is) => is || say(t('the proxy does not answer')))}
        >
          {t('live cluster')}
        </button>
      )}
      {now === 'live' && !isOverEtcd.value && seesCluster.value && (
        <button
          type="button"
          onClick={() => void forkLive()}
          title={t('f: copy the current data of all nodes into the playground, and continue there')}
        >
          {t('copy into playground')}
        </button>
      )}
      {now !== 'playground' && (
        <button type="button" onClick={() => openPlayground({ start: STANDARD_START })}>
          {t('playground')}
        </button>
      )}
      {now === 'playground' && (
        <button
          type="button"
          onClick={() => void share()}
          title={t('create a link that opens the current state')}
        >
          {t('link')}
        </button>
      )}
    </div>
  );
}

async function share(): Promise<void> {
  const shared = await shareLink();
  if (shared === null) return;
  history.replaceState(null, '', shared.url);
  await (navigator as Partial<Navigator>).clipboard?.writeText(shared.url).catch(() => undefined);
  say(t('link copied, also in the address bar; state {hash}', { hash: shared.hash }));
}
