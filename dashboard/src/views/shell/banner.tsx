/**
 * The warnings that appear above every view, so that the user cannot miss them: errors of the source, violated safety
 * properties, an unhealthy cluster, expiring certificates, injected faults, and a proxy that does not answer.
 */
import { RENEWAL_ADVICE, toMaker } from '#core/diagnostics/certificate-expiry.js';
import { phrase, type Phrase } from '#core/events/phrase.js';
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { describeCuts, named } from '#simulator/playground/index.js';
import { isStandalone } from '../../state/assets.js';
import { applyAction, dashboardUrl, openLive, openPlayground } from '../../state/commands.js';
import { hasFailed, isSimulated } from '../../state/consistent-view.js';
import {
  controlsNodes,
  cursor,
  fileError,
  frame,
  isDetailed,
  isDisconnected,
  isOverEtcd,
  isUnmeasured,
  lesson,
  sourceKind,
  allNames,
  rulesOff,
  STANDARD_START,
  showToast,
  silentMs,
  sourceError,
  toast,
  view,
} from '../../state/store.js';
import { language, t, translate } from '../../texts/translations.js';
import { summariseHealth, type Severity } from '../cluster/sentences.js';
import { formatMs } from '../formats.js';

export function Banner() {
  // A lesson tells of its faults and violations itself.
  const status = lesson.value === null ? frame.value?.status : undefined;
  const faults = listFaults(status);
  const broken = status?.broken;
  return (
    <div class="banners">
      {fileError.value !== null && (
        <p class="banner bad file-error" role="alert">
          <b>{t('This cannot be opened:')}</b>
          <span>{fileError.value}</span>
          <button type="button" onClick={() => (fileError.value = null)}>
            {t('close')}
          </button>
        </p>
      )}
      {sourceError.value !== null && (
        <p class="banner bad" role="alert">
          {sourceError.value}
        </p>
      )}
      {broken && (
        <p class="banner bad" role="alert">
          {translate(phrase('violated', { Violation: broken }))}
        </p>
      )}
      <HealthWarning />
      <DivergenceAlarm status={status} />
      {status?.health?.isReadOnly === true && (
        <p class="banner warning" role="status">
          <b>{t('The cluster is read-only.')}</b>
          <span>
            {t('Nothing is written, and nothing expires, until an operator runs:')}{' '}
            <code>relevo read-only off</code>
          </span>
        </p>
      )}
      <CertificateWarning status={status} />
      {faults.length > 0 && (
        <p class="banner warning" role="status">
          <b>{t('faults are active')}</b>
          <span>{faults.map((fault) => named(translate(fault), allNames.value)).join(' · ')}</span>
          {controlsNodes.value && <RestartNote status={status} />}
          {controlsNodes.value && (
            <button type="button" onClick={() => void applyAction({ type: 'heal' })}>
              {t('remove all faults')}
            </button>
          )}
        </p>
      )}
      <p class="toast" aria-live="polite">
        {toast.value === null ? '' : named(toast.value, allNames.value)}
      </p>
    </div>
  );
}

/** A real node that has stopped writing gets a new process when the faults are removed. */
function RestartNote({ status }: { status: ClusterStatus | undefined }) {
  const failed = sourceKind.value === 'live' ? (status?.members.filter(hasFailed) ?? []) : [];
  if (failed.length === 0) return null;
  const names = failed.map(({ name }) => name).join(', ');
  return <b>{t('Removing them restarts {names}.', { names })}</b>;
}

/** The cluster of a lesson stays after its end, also in a link or a recording. Its rule must stay in sight too. */
function RuleNotice() {
  return (
    <p class="banner bad rule-notice" role="status">
      <b>{t('A rule is off, so these nodes can lose data or give wrong answers.')}</b>
      <code>{rulesOff.value.join(', ')}</code>
      <button type="button" onClick={() => openPlayground({ start: STANDARD_START })}>
        {t('new playground with all rules')}
      </button>
    </p>
  );
}

/** What the user must know about the source in every view. It stays in sight while a phone scrolls. */
export function SourceNotices() {
  if (view.value === 'lessons') return null;
  return (
    <div class="source-notices">
      <SourceNotice />
      {rulesOff.value.length > 0 && <RuleNotice />}
    </div>
  );
}

/** A simulated or recorded cluster looks like the real one. This says which is shown, and leads back. */
function SourceNotice() {
  const kind = sourceKind.value;
  if (isStandalone || kind === null || kind === 'live') return null;
  return (
    <p class="banner source-notice" role="status">
      <b>{t(kind === 'playground' ? 'Simulated nodes and data' : 'A recording of the past')}</b>
      <button type="button" onClick={() => void returnToLive()}>
        {t('Open your cluster')}
      </button>
    </p>
  );
}

async function returnToLive(): Promise<void> {
  if (!(await openLive())) showToast(t('the live cluster is not available'));
  // With the link of a playground in the address, a reload would open that playground again.
  else if (location.hash.startsWith('#s=')) history.replaceState(history.state, '', dashboardUrl());
}

function DivergenceAlarm({ status }: { status: ClusterStatus | undefined }) {
  if (status?.health?.statesDiffer !== true) return null;
  const problems = status.members.filter(({ problem }) => problem !== '');
  return (
    <p class="banner bad" role="alert">
      <b>{t('The data differs between nodes.')}</b>
      <span>{problems.map(({ name, problem }) => `${name}: ${problem}`).join(' · ')}</span>
    </p>
  );
}

function CertificateWarning({ status }: { status: ClusterStatus | undefined }) {
  if (status?.certificateWarning === undefined) return null;
  const { holders, expiresAt, maker, lifetimeDays } = status.certificateWarning;
  const hasExpired = (status.clockMs ?? 0) > expiresAt;
  const date = new Date(expiresAt).toLocaleDateString(language.value, { dateStyle: 'long' });
  const summary = hasExpired
    ? 'Certificates expired on {date} ({names}):'
    : 'Certificates expire on {date} ({names}):';
  const advice = t(RENEWAL_ADVICE[toMaker(maker)], { days: String(lifetimeDays) });
  return (
    <p class={`banner ${hasExpired ? 'bad' : 'warning'}`} role="status">
      <b>{t(summary, { date, names: holders.join(', ') })}</b>
      <span>
        {advice
          .split('`')
          .map((part, at) => (at % 2 === 0 ? part : <code key={part}>{part}</code>))}
      </span>
    </p>
  );
}

function listFaults(status: ClusterStatus | undefined): readonly Phrase[] {
  if (status === undefined) return [];
  const nodes = status.members.map(({ node }) => node);
  const cuts = status.links.filter(({ cut }) => cut);
  return [...describeCuts(nodes, cuts), ...status.faults];
}

/** A warning over the whole cluster view: the data may be out of date. */
export function DisconnectedWarning() {
  if (!isDisconnected.value || cursor.value !== null) return null;
  return (
    <p class="lost notice bad" role="alert">
      {/* After a refusal, the banner above has the proxy's reason. */}
      {sourceError.value === null && <b>{t('The proxy does not answer.')}</b>}
      <span>
        {t('This page has had no update for {time}, so the state of the nodes is unknown.', {
          time: formatMs(Math.round((silentMs.value ?? 0) / 1_000) * 1_000),
        })}{' '}
        {sourceError.value === null &&
          !isOverEtcd.value &&
          t(
            'Relevo’s library and command go on at the nodes, if they can reach them. This page and clients of etcd need a proxy.',
          )}
      </span>
    </p>
  );
}

/** Warns of an unhealthy running cluster, unless the headline of the Cluster view already shows its health. */
function HealthWarning() {
  const status = frame.value?.status;
  if (sourceKind.value !== 'live' || status === undefined || isUnmeasured.value) return null;
  const { severity, summary, detail } = summariseHealth(status);
  if (severity === 'good' || view.value === 'cluster') return null;
  return (
    <p class={`banner ${severity}`} role="status">
      {`${summary}: ${detail}`}
    </p>
  );
}

/** The indicator in the header that shows whether Raft's safety properties hold. It is hidden until the first check. */
export function SafetyLight() {
  const status = frame.value?.status;
  if (status === undefined || status.examined === 0) return null;
  const isBroken = status.broken !== undefined || status.health?.statesDiffer === true;
  // A mutant can do harm that these properties do not cover, such as a stale read.
  if (!isBroken && rulesOff.value.length > 0) return null;
  // The checks of a running cluster are a detail, until one fails.
  if (!isBroken && !isSimulated(status) && !isDetailed.value) return null;
  const [severity, text] = isBroken ? ['bad', t('a property is broken')] : describeChecks(status);
  return (
    <span
      class={`lamp ${severity}`}
      role="status"
      title={t('checks: {count}', { count: status.examined })}
    >
      {text}
    </span>
  );
}

/** The simulator checks each step. A running cluster is checked only in the reports of the nodes that answer. */
function describeChecks(status: ClusterStatus): readonly [Severity, string] {
  const all = status.members.length;
  const up = status.members.filter(({ state }) => state === 'up').length;
  if (up === 0) return ['', t('no node answers')];
  if (isSimulated(status)) return ['good', t('votes and logs: all properties hold')];
  if (up === all && status.health?.serves === true) return ['good', t('no violation seen')];
  return ['', t('nodes checked: {up} of {all}', { up, all })];
}
