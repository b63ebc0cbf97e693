/**
 * The Cluster view. At first it shows only this: the picture, the user's writes, the button that kills the leader, and
 * what has happened. The button Details adds the rest. If the backend is etcd, what etcd does not report is left out.
 */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { findLeader } from '../../state/consistent-view.js';
import {
  cursor,
  frame,
  isDetailed,
  isLoading,
  isOverEtcd,
  isPresenting,
  isUnmeasured,
  periods,
  scene,
  sourceError,
} from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { Languages } from '../widgets/languages.js';
import { Actions, ClusterActions } from './actions.js';
import { Feed, NewestEvents } from './feed.js';
import { Legend } from './legend.js';
import { Links } from './links.js';
import { Logs } from './logs.js';
import { NodeTable } from './node-table.js';
import { Overview } from './overview.js';
import { Ring } from './ring/ring.js';
import { Headline, ReplayNarration, Narration } from './narration.js';

export function ClusterView() {
  const status = frame.value?.status;
  // Without a status, a banner tells of an error.
  if (status === undefined || (isLoading.value && periods.value.length === 1))
    return sourceError.value === null && <p class="empty">{t('loading …')}</p>;
  return (
    <div class={`cluster ${isDetailed.value ? 'detailed' : ''}`}>
      <section class="picture" aria-label={t('the cluster')}>
        <Ring status={status} />
        {isDetailed.value && <Legend />}
        {!isOverEtcd.value && <Logs />}
        {isDetailed.value && !isOverEtcd.value && (
          <div class="beside">
            <Links />
            <ClusterActions />
          </div>
        )}
        {isDetailed.value && <Overview status={status} />}
        {isDetailed.value && <Languages />}
      </section>
      <section class="panel" aria-label={t('state')}>
        <Headline status={status} />
        {!isOverEtcd.value && <Actions status={status} />}
        {!isDetailed.value && <WhatHappens status={status} />}
        {isDetailed.value && <NodeTable />}
        {isDetailed.value && <Feed />}
      </section>
    </div>
  );
}

function WhatHappens({ status }: { status: ClusterStatus }) {
  if (scene.value !== undefined) return <ReplayNarration />;
  if (isUnmeasured.value) return null;
  // Steps through a lecture or an election go vote by vote, so they show the events with their reasons.
  const isStepwise =
    cursor.value !== null && (isPresenting.value || findLeader(status) === undefined);
  return isStepwise ? <NewestEvents /> : <Narration status={status} />;
}
