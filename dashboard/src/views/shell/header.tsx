/**
 * The bar at the top of the dashboard. It has the tabs of the views, the light that shows whether Raft's properties
 * hold, and the buttons that lead into the playground.
 */
import { LiveSource } from '../../sources/live-source.js';
import { markEntry } from '../../state/address.js';
import { forkLive, shareLink, showPlayground } from '../../state/commands.js';
import { waitingExperiment } from '../../state/sessions.js';
import {
  isDisconnected,
  isHelpOpen,
  isOverEtcd,
  isPresenting,
  isReplay,
  sourceKind,
  lacksToken,
  seesCluster,
  showsDetails,
  showToast,
  source,
  view,
  type View,
} from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { LogOut } from '../data/login.js';
import { copyLink } from '../sharing.js';
import { SafetyLight } from './banner.js';

const TITLES = {
  cluster: 'Cluster',
  data: 'Data',
  metrics: 'Metrics',
  lessons: 'Lessons',
} as const;
const VIEWS = Object.keys(TITLES) as readonly View[];
const PRESENTATION_VIEWS: readonly View[] = ['cluster', 'lessons'];

/** Without the role root, a user sees the data, and not the state of the nodes. */
const isViewAllowed = (name: View): boolean =>
  seesCluster.value || name === 'data' || name === 'lessons';
export const currentView = (): View => (isViewAllowed(view.value) ? view.value : 'data');

export function Header() {
  const open = source.value;
  const tooltip =
    open instanceof LiveSource ? [open.about.cluster, open.about.proxy].join(' ') : undefined;
  const presentKind = isDisconnected.value ? 'disconnected' : sourceKind.value;
  const kind = isReplay.value ? 'replay' : presentKind;
  const hasSourceButtons =
    sourceKind.value !== 'live' || showsDetails.value || waitingExperiment.value !== null;
  return (
    <header>
      <h1 title={tooltip}>
        Relevo{' '}
        <span class="quiet">
          {kind && t(isOverEtcd.value && kind === 'live' ? 'in front of etcd' : kind)}
        </span>
      </h1>
      <nav class="tabs" aria-label={t('views')}>
        {(isPresenting.value ? PRESENTATION_VIEWS : VIEWS).filter(isViewAllowed).map((name) => (
          <button
            key={name}
            type="button"
            aria-current={currentView() === name ? 'page' : undefined}
            onClick={() => (view.value = name)}
          >
            {t(TITLES[name])}
          </button>
        ))}
      </nav>
      {!isOverEtcd.value && <SafetyLight />}
      {!isPresenting.value && hasSourceButtons && <SourceButtons />}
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

function SourceButtons() {
  const openKind = sourceKind.value;
  return (
    <div class="sources" role="group" aria-label={t('source')}>
      {openKind === 'live' && !isOverEtcd.value && seesCluster.value && !lacksToken.value && (
        <button
          type="button"
          onClick={() => void forkLive()}
          title={t('f: copy the current data of all nodes into the playground, and continue there')}
        >
          {t('copy into playground')}
        </button>
      )}
      {openKind !== 'playground' && (
        <button type="button" onClick={showPlayground}>
          {t('playground')}
        </button>
      )}
      {openKind === 'playground' && (
        <button
          type="button"
          onClick={() => void share()}
          title={t('create a link that opens the shown moment')}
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
  await copyLink(shared.url);
  markEntry();
  showToast(t('link copied, also in the address bar; state {hash}', { hash: shared.hash }));
}
