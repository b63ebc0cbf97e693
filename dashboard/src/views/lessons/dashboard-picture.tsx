/** The picture of the Cluster view inside a lesson, with its legend and the client's last request. */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import type { LessonStep } from '../../sources/messages.js';
import { calls } from '../../state/store.js';
import { Legend } from '../cluster/legend.js';
import { tallLayout, wideLayout } from '../cluster/ring/geometry.js';
import { Drawing } from '../cluster/ring/ring.js';
import { useSize } from '../widgets/hooks.js';
import { describeClient } from './diagram/contents.js';
import { WIDE_ASPECT_MIN } from './diagram/layout.js';

export function DashboardPicture({ status, step }: { status: ClusterStatus; step: LessonStep }) {
  const [stage, width, height] = useSize<HTMLDivElement>();
  const toLayout = width >= WIDE_ASPECT_MIN * height ? wideLayout : tallLayout;
  const call = calls.value.findLast(({ doneMs }) => (doneMs ?? Infinity) > step.began.atMs);
  return (
    <div class="dashboard-picture">
      <div class="stage" ref={stage}>
        <Drawing status={status} layout={toLayout(status.members, true)} />
      </div>
      <Legend hasLogs={false} />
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
