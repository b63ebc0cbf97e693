/** The picture of the Cluster view inside a lesson, with its legend and the client's last request. */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import type { LessonStep } from '../../sources/messages.js';
import { calls } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { Legend } from '../cluster/legend.js';
import { Logs } from '../cluster/logs.js';
import { lessonLayout, tallLayout, wideLayout } from '../cluster/ring/geometry.js';
import { Drawing } from '../cluster/ring/ring.js';
import { useSize } from '../widgets/hooks.js';
import { describeClient } from './diagram/contents.js';
import { WIDE_ASPECT_MIN } from './diagram/layout.js';

export function DashboardPicture({ status, step }: { status: ClusterStatus; step: LessonStep }) {
  const [stage, width, height] = useSize<HTMLDivElement>();
  const toLayout = width >= WIDE_ASPECT_MIN * height ? wideLayout : tallLayout;
  // A phone has no room for both the proxy and the table of logs.
  const hasLogs = step.picture.parts.includes('logs');
  const layout = hasLogs
    ? lessonLayout(status.members, false, height / (width || 1))
    : toLayout(status.members, true);
  const call = calls.value.findLast(({ doneMs }) => (doneMs ?? Infinity) > step.began.atMs);
  return (
    <div class={`dashboard-picture ${hasLogs ? 'with-logs' : ''}`}>
      <div class="stage" ref={stage}>
        <Drawing status={hasLogs ? { ...status, proxies: [] } : status} layout={layout} />
        <small class="simulated">{t('simulated')}</small>
      </div>
      {hasLogs ? <Logs /> : <Legend hasLogs={false} />}
      <p class="last-request">
        {call &&
          describeClient(call).rows.map(({ kind, text, tone = '' }) => (
            <span key={kind} class={`row-${kind} ${tone}`}>
              {text}
            </span>
          ))}
      </p>
    </div>
  );
}
