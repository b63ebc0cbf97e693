/** What one status cannot tell about the last failover or outage, but the frames before it can. */
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { NO_NODE } from '../sources/source.js';
import { findLeader } from './consistent-view.js';
import { failedAtMs } from './elections.js';
import type { Timeline } from './timeline.js';

export interface Aftermath {
  /** The requests that have failed in the proxy since the last leader or its failover began, and from when on. */
  readonly failures: { readonly count: number; readonly sinceMs: number };
  /** Whether the old leader was seen to be down, paused or silent. */
  readonly wasLeaderAway: boolean;
}

export function findAftermath(timeline: Timeline, status: ClusterStatus): Aftermath {
  const first = timeline.frameIndexAt(findBeginningMs(timeline, status));
  const statuses = timeline.frames
    .slice(first, timeline.frameIndexAt(status.atMs) + 1)
    .map((frame) => frame.status);

  const failures = { count: 0, sinceMs: 0 };
  let before: { failed: number; atMs: number } | undefined;
  for (const { proxies, atMs } of statuses) {
    const failed = proxies[0]?.failed;
    if (failed === undefined) continue;
    if (failures.count === 0) failures.sinceMs = before?.atMs ?? atMs;
    // A restart of the proxy resets its counter.
    failures.count += Math.max(0, failed - (before?.failed ?? failed));
    before = { failed, atMs };
  }

  const from = status.proxies[0]?.lastFailover?.from;
  const wasLeaderAway = statuses.some(({ members }) =>
    members.some(({ node, state }) => node === from && state !== 'up' && state !== 'unknown'),
  );
  return { failures, wasLeaderAway };
}

function findBeginningMs({ periods }: Timeline, status: ClusterStatus): number {
  const failover = status.proxies[0]?.lastFailover;
  const term = findLeader(status)?.status?.term;
  if (failover !== undefined && failover.term === term) return failedAtMs(failover, status.atMs);
  // In an outage, requests may have failed while the last leader still took itself for one.
  const led = periods.filter(({ leader, fromMs }) => leader !== NO_NODE && fromMs <= status.atMs);
  return led.find((period) => period.term === led.at(-1)?.term)?.fromMs ?? 0;
}
