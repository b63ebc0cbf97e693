import type { ClusterStatus, Failover } from '#proto/generated/relevo/v1/status.js';
import { summariseHealth, tellAnswer, narrate, tellStep } from './sentences.js';

const NAMES = ['ada', 'bob', 'cy'];
const FAILOVER: Failover = {
  from: 1,
  to: 2,
  term: 2,
  cause: 'connection-closed',
  detectionMs: 10,
  electionMs: 200,
  agoMs: 1_000,
};
const SLOW = { ...FAILOVER, electionMs: 100_000 };

/** The roles are those of ada, bob and cy. */
function cluster(
  roles: readonly string[],
  lastFailover = FAILOVER,
  health = {},
  term = 2,
): ClusterStatus {
  const leader = roles.indexOf('leader') + 1;
  const members = roles.map((role, index) => ({
    node: index + 1,
    name: NAMES[index],
    problem: '',
    state: role === 'down' ? 'down' : 'up',
    status: role === 'down' ? undefined : { node: index + 1, role, term, leader },
  }));
  const proxies = [
    {
      lastFailover,
      lastHold: { requests: 1, agoMs: 1_000 },
      queued: 0,
      up: true,
      leader,
      routes: [],
    },
  ];
  return { atMs: 200_000, members, proxies, health, links: [] } as unknown as ClusterStatus;
}

const narration = (status: ClusterStatus): string =>
  narrate(status, (node) => NAMES[node - 1] ?? '')
    .map(({ text }) => text)
    .join(' ');

test('a failover tells the held requests, the term, and the return of the old leader', () => {
  const without = narration(cluster(['down', 'leader', 'follower']));
  expect(without).toMatch(/ada was lost.* elected bob.* held 1 request.* t2 means term 2/);
  expect(without).not.toMatch(/is back|no majority/);
  expect(narration(cluster(['follower', 'leader', 'follower']))).toContain('ada is back');
});

test('the narration never tells of another election than that of the leader shown', () => {
  const told = (term: number) =>
    narration(cluster(['leader', 'follower', 'follower'], { ...FAILOVER, term }));
  expect(told(1)).not.toMatch(/lost|elected|held/);
  expect(told(3)).toMatch(/^The leader ada was lost: its connections closed. t2 means/);
});

test('beside a leader that was just elected, an older health does not deny writes', () => {
  const detail = (bob: string, agoMs: number) =>
    summariseHealth(cluster(['down', bob, 'follower'], { ...FAILOVER, agoMs }, { serves: false }))
      .detail;
  expect(detail('leader', 50)).toBe('a majority is 2');
  expect(detail('candidate', 50)).toBe('no writes possible');
  expect(detail('leader', 5_000)).toBe('no writes possible');
});

test('a leader that handed over was never away', () => {
  const handover = { ...FAILOVER, cause: 'handover' };
  expect(narration(cluster(['follower', 'leader', 'follower'], handover))).not.toContain('is back');
});

test('a leader that lost its role while it ran is not back', () => {
  const told = narration(
    cluster(['follower', 'leader', 'follower'], { ...FAILOVER, cause: 'silence' }),
  );
  expect(told).toContain('ada is now a follower');
});

test('an outage counts the nodes that run, and tells what ends it', () => {
  const status = cluster(['down', 'down', 'pre-candidate'], FAILOVER, {
    serves: false,
    votersCounted: 0,
  });
  expect(summariseHealth(status)).toMatchObject({ severity: 'bad', summary: '1 of 3 running' });
  expect(narration(status)).toContain('Bring 1 back to end the outage.');
});

test('without a leader, the narration promises no election that cannot happen', () => {
  const status = cluster(['follower', 'follower', 'candidate']);
  const links = [
    [1, 2],
    [1, 3],
    [2, 3],
  ].map(([from, to]) => ({ from, to, cut: true }));
  expect(narration({ ...status, links } as ClusterStatus)).toContain('Restore a link');
  expect(narration({ ...status, links: links.slice(1) } as ClusterStatus)).toContain(
    'needs 2 of 3 votes',
  );
});

test('nodes that are only silent may still run', () => {
  const status = cluster(['down', 'down', 'down']);
  const members = status.members.map((each) => ({ ...each, state: 'silent' }));
  expect(narration({ ...status, members })).toContain('the proxy hears only 0');
});

test('a slow election alone proves neither an outage nor a failed request', () => {
  const status = cluster(['down', 'leader', 'follower'], SLOW);
  expect(narration(status)).not.toMatch(/too few|no majority|failed/);
  expect(narrate(status, String, { lackedMajority: true })[1]).toEqual(
    tellStep({ kind: 'no-majority' }, String),
  );
});

test('two full disks are no election', () => {
  const status = cluster(['follower', 'follower', 'pre-candidate']);
  const members = status.members.map((each) =>
    each.node === 3
      ? each
      : { ...each, status: each.status && { ...each.status, failure: 'full' } },
  );
  expect(narration({ ...status, members })).toMatch(
    /^A write needs 2 of 3 nodes, but ada and bob cannot/,
  );
});

test('the routes are told as the proxy reports them', () => {
  const old = { ...FAILOVER, term: 1 };
  expect(narration(cluster(['leader'], old))).toContain('writes and reads to the leader');
  expect(narration(cluster(['leader'], old, { serves: false }))).toContain('writes do not work');
});

test('the health never counts a node that is shown as down', () => {
  const health = { serves: true, voters: 3, votersCounted: 3, failuresTolerated: 1 };
  const summary = (ada: string) =>
    summariseHealth(cluster([ada, 'leader', 'follower'], FAILOVER, health)).summary;
  expect([summary('follower'), summary('down')]).toEqual(['3 of 3 healthy', '2 of 3 running']);
});

test.each([
  ['set', {}, 'good', 'Saved x = 1. The leader bob answered.'],
  ['get', { value: '7' }, 'good', 'x = 7. bob answered.'],
  ['get', { value: null }, '', 'There is no key x. bob answered.'],
  ['delete', { succeeded: true }, 'good', 'Deleted x. The leader bob answered.'],
  ['delete', { succeeded: false }, '', 'There is no key x. The leader bob answered.'],
  ['set', { ok: false, reason: 'not done' }, 'bad', 'not done'],
] as const)('the answer to %s with %j is a sentence', (type, answer, tone, text) => {
  const action = { type, key: 'x', value: '1', via: 'proxy' } as const;
  expect(tellAnswer(action, { ok: true, servedBy: 'bob', ...answer })).toEqual({ tone, text });
});
