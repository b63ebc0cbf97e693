/** The words beside the picture: who leads, how healthy the cluster is, and what has just happened. */
import { useEffect, useRef } from 'preact/hooks';
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { findAftermath } from '../../state/aftermath.js';
import { findLeader } from '../../state/consistent-view.js';
import { replay } from '../../state/playback.js';
import { findScenes } from '../../state/replay-scenes.js';
import {
  controlsNodes,
  isLoading,
  isOverEtcd,
  isPresenting,
  nodeName,
  playback,
  scene,
  showsDetails,
  timeline,
} from '../../state/store.js';
import { counted, t } from '../../texts/translations.js';
import { formatTime } from '../formats.js';
import { displayRole, termClass } from '../labels.js';
import { Icon } from '../widgets/icon.js';
import { summariseHealth, tellStep, narrate } from './sentences.js';

export function Headline({ status }: { status: ClusterStatus }) {
  const leader = findLeader(status);
  const mayLead = status.members.some((each) => ['silent', 'unknown'].includes(displayRole(each)));
  const { severity, summary, detail } = summariseHealth(status);
  const absence = mayLead ? 'No leader is known' : 'There is no leader';
  return (
    <div class="headline" aria-live="polite">
      {leader === undefined ? (
        <h2>{t(isLoading.value ? 'loading …' : absence)}</h2>
      ) : (
        <h2 class={termClass(leader.status?.term ?? 0)}>
          <b>{leader.name}</b> {t('is the leader')}
        </h2>
      )}
      {!isPresenting.value && (
        <button
          type="button"
          title={t('timers, votes, indexes, links, members and recordings')}
          aria-pressed={showsDetails.value}
          onClick={() => (showsDetails.value = !showsDetails.value)}
        >
          {t('Details')}
        </button>
      )}
      <p class={isLoading.value ? '' : severity}>
        <b>{summary}</b> {isLoading.value ? t('waiting for the nodes') : detail}
      </p>
    </div>
  );
}

export function Narration({ status }: { status: ClusterStatus }) {
  const failover = status.proxies[0]?.lastFailover;
  const leader = findLeader(status);
  const isShown = failover?.term === leader?.status?.term;
  // Members of etcd report no votes.
  const scenes = isShown && !isOverEtcd.value ? findScenes(timeline, status) : [];
  const lackedMajority = scenes.some(({ step }) => step.kind === 'no-majority');
  const { failures, wasLeaderAway } = findAftermath(timeline, status);
  return (
    <section class="narration" aria-label={t('What happens')}>
      <ol>
        {failures.count > 0 && (
          <li class="bad">
            {t('Since {time}, {requests} failed in the proxy.', {
              time: formatTime(failures.sinceMs, 0),
              requests: counted(failures.count, 'requests'),
            })}
          </li>
        )}
        {narrate(status, nodeName, { lackedMajority, wasLeaderAway }).map(
          ({ text, tone }, index) => (
            <li key={index} class={tone}>
              {text}
            </li>
          ),
        )}
        {failover === undefined && leader !== undefined && controlsNodes.value && (
          <li class="invitation">
            {t('Switch on the traffic, and kill the leader. What will the others do?')}
          </li>
        )}
      </ol>
      {scenes.length > 0 && (
        <button type="button" class="text" onClick={() => replay(scenes)}>
          <Icon name="play" /> {t('Replay the election in slow motion')}
        </button>
      )}
    </section>
  );
}

/** The steps of a replay so far. The last one is the one that the picture shows. */
export function ReplayNarration() {
  const [state, current] = [playback.peek(), scene.value];
  const told = state.shows === 'replay' ? state.scenes.slice(0, state.sceneIndex + 1) : [];
  // On a phone, the sentence stands above the picture, and the button that starts the replay below it.
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <section ref={section} class="narration replayed" aria-label={t('What happens')}>
      <ol aria-live="polite">
        {told.map((each, index) => {
          const { text, tone } = tellStep(each.step, nodeName);
          return (
            <li key={index} class={tone} aria-current={each === current && 'step'}>
              {text}
            </li>
          );
        })}
      </ol>
    </section>
  );
}
