/** Describes the four parts of the router for the dashboard. A running proxy and the playground both use this. */
import { Outcome } from '#core/envelope/frames.js';
import type { ProxyStatus } from '#proto/generated/relevo/v1/status.js';
import type { RouterView } from '../types.js';
import { failoverStatus } from './failover-meter.js';

/** `view` is undefined while the proxy is down. `now` is in milliseconds on the router's clock. */
export function proxyStatus(name: string, view: RouterView | undefined, now: number): ProxyStatus {
  const { nodes = [], readers = [], leader = 0, queued = 0, lastFailover, lastHold } = view ?? {};
  return {
    name,
    up: view !== undefined,
    leader,
    queued,
    reads: nodes.reduce((sum, { reads }) => sum + reads, 0),
    writes: nodes.reduce((sum, { writes }) => sum + writes, 0),
    failed: view && countFailed(view),
    routes: nodes.map(({ id, health, reads, writes, countsAtElection }) => ({
      node: id,
      health,
      getsReads: readers.includes(id),
      reads: reads - countsAtElection.reads,
      writes: writes - countsAtElection.writes,
    })),
    ...(lastFailover && { lastFailover: failoverStatus(lastFailover, now) }),
    ...(lastHold && {
      lastHold: {
        requests: lastHold.requests,
        durationMs: Math.round(lastHold.endedAt - lastHold.startedAt),
        agoMs: Math.round(now - lastHold.endedAt),
      },
    }),
  };
}

/** A refused request, such as one without the right, is the caller's mistake, and no failure of the cluster. */
function countFailed({ served: { write, read, stale } }: RouterView): number {
  return [write, read, stale].reduce(
    (sum, { outcomes }) =>
      sum + (outcomes[Outcome.notDone] ?? 0) + (outcomes[Outcome.unknown] ?? 0),
    0,
  );
}
