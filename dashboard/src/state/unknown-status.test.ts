import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { findLeadership } from './timeline.js';
import { unknownAt } from './unknown-status.js';

test('no node is shown as alive while the proxy is silent', () => {
  const member = {
    node: 1,
    name: 'ada',
    state: 'up',
    status: { node: 1, term: 3, role: 'leader' },
  };
  const status = {
    atMs: 5,
    members: [member],
    flights: [],
    examined: 9,
    faults: ['#1 is slow'],
    links: [{ from: 1, to: 2, cut: true, open: true, sent: [{ to: 2, kind: 'x', count: 1 }] }],
    proxies: [
      {
        name: 'proxy',
        up: true,
        leader: 1,
        queued: 0,
        reads: 1,
        writes: 1,
        lastHold: { agoMs: 10, durationMs: 30, requests: 4 },
        routes: [{ node: 1, health: 'healthy', getsReads: true, reads: 1, writes: 1 }],
      },
    ],
    health: { serves: true, voters: 3, votersCounted: 3, failuresTolerated: 1 },
  } as unknown as ClusterStatus;
  const shown = unknownAt(status, 9);
  expect(findLeadership({ status: shown }).leader).toBe(0);
  expect(shown).toMatchObject({ examined: 0, health: undefined, faults: [] });
  expect(shown.links[0]).toMatchObject({ cut: false, open: false, sent: [] });
  expect(shown.proxies[0]).toMatchObject({ up: false, leader: 0, routes: [] });
  expect(shown.proxies[0]?.lastHold).toBeUndefined();
});
