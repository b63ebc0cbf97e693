/** The whole dashboard. */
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
  shareLink,
  source,
  STANDARD_START,
  view,
  type View,
} from '../state/store.js';
import { startDemo } from '../state/demo.js';
import { LiveSource } from '../sources/live-source.js';
import { Actions } from './actions.js';
import { Banner, Health, Lamp, Lost } from './banner.js';
import { DataView } from './data.js';
import { FailoverSummary, hasAdaptiveTimeouts } from './failover.js';
import { Feed, NewestEvents } from './feed.js';
import { Metrics } from './metrics.js';
import { Help } from './help.js';
import { LessonStrip, Lessons } from './lessons.js';
import { Links } from './links.js';
import { Logs } from './logs.js';
import { Ring } from './ring.js';
import { Scrubber } from './scrubber.js';
import { StateTable } from './table.js';
import { uiTexts } from './ui-texts.js';
import { translated } from './translations.js';

const VIEWS: readonly View[] = ['cluster', 'data', 'metrics', 'lessons'];
const VIEWS_PRESENTED: readonly View[] = ['cluster', 'lessons'];

export function App() {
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
      <Scrubber />
      <Help />
    </>
  );
}

/** The dashboard does not read the keys and files of etcd. */
const isOffered = (name: View): boolean => name !== 'data' || !isOverEtcd.value;
const shownView = (): View => (isOffered(view.value) ? view.value : 'cluster');

/** A presentation has room for the logs or for the timeouts. */
const isAboutTimeouts = (): boolean => lesson.value !== null && hasAdaptiveTimeouts();

function main() {
  const hasDetails = !isOverEtcd.value;
  switch (shownView()) {
    case 'cluster':
      return isPresenting.value ? (
        <div class="cluster">
          <section class="picture" aria-label="the cluster">
            <Ring />
          </section>
          <section class="tables" aria-label="state">
            <NewestEvents />
            {isAboutTimeouts() ? <FailoverSummary /> : hasDetails && <Logs />}
            {hasDetails && lesson.value === null && <Actions />}
          </section>
        </div>
      ) : (
        <div class="cluster">
          <section class="picture" aria-label="the cluster">
            <Ring />
            {hasDetails && <Actions />}
          </section>
          <section class="tables" aria-label="state">
            <StateTable />
            <FailoverSummary />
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
  const texts = uiTexts();
  const place =
    live instanceof LiveSource ? `${live.about.cluster}, through ${live.about.proxy}` : undefined;
  return (
    <header>
      <h1 title={place}>
        Relevo{' '}
        <span class="quiet">
          {kind.value ?? ''}
          {isOverEtcd.value && ', in front of etcd'}
        </span>
      </h1>
      <nav aria-label="views">
        {(isPresenting.value ? VIEWS_PRESENTED : VIEWS).filter(isOffered).map((name) => (
          <button
            key={name}
            type="button"
            aria-current={shownView() === name ? 'page' : undefined}
            onClick={() => (view.value = name)}
          >
            {texts.views[name]}
          </button>
        ))}
      </nav>
      <Health />
      {!isOverEtcd.value && <Lamp />}
      {!isPresenting.value && <Sources />}
      <button
        type="button"
        class="present"
        title="p"
        aria-pressed={isPresenting.value}
        onClick={() => (isPresenting.value = !isPresenting.value)}
      >
        {isPresenting.value ? texts.endPresentation : texts.present}
      </button>
      <button
        type="button"
        aria-label="help"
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
    <div class="sources" role="group" aria-label="source">
      {now !== 'live' && (
        <button
          type="button"
          aria-pressed={isDemo.value}
          onClick={() => {
            if (isDemo.value) isDemo.value = false;
            else void startDemo();
          }}
        >
          {isDemo.value ? uiTexts().endDemo : uiTexts().demo}
        </button>
      )}
      {hasLive.value && now !== 'live' && (
        <button
          type="button"
          onClick={() => void openLive().then((is) => is || say('the proxy does not answer'))}
        >
          {translated('live cluster')}
        </button>
      )}
      {now === 'live' && !isOverEtcd.value && (
        <button
          type="button"
          onClick={() => void forkLive()}
          title="f: copy the current data of all nodes into the playground, and continue there"
        >
          {translated('copy into playground')}
        </button>
      )}
      {now !== 'playground' && (
        <button type="button" onClick={() => openPlayground({ start: STANDARD_START })}>
          {translated('playground')}
        </button>
      )}
      {now === 'playground' && (
        <button
          type="button"
          onClick={() => void share()}
          title="create a link that opens the current state"
        >
          {translated('link')}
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
  say(`link copied, also in the address bar; state ${shared.hash}`);
}
