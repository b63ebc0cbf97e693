import type { ClusterStatus, FeedLine, ProxyStatus } from '#proto/generated/relevo/v1/status.js';
import { findCurrentHold, voteRepliesAt, statusAt } from './elections.js';

const [ADA, BOB, CY] = [1, 2, 3];

const member = (node: number, role: string, leader: number) => ({
  node,
  name: `n${String(node)}`,
  state: 'up',
  seenMsAgo: 4,
  status: { node, role, term: 1, leader, votedFor: ADA, peers: [] },
});

/** Ada led, and has just been killed. The next frame comes at 200 ms, when Bob leads already. */
const frame = {
  atMs: 100,
  proxies: [{ leader: ADA, routes: [ADA, BOB].map((node) => ({ node, health: 'healthy' })) }],
  members: [member(ADA, 'leader', ADA), member(BOB, 'follower', ADA), member(CY, 'follower', ADA)],
} as unknown as ClusterStatus;

const next = {
  atMs: 200,
  members: [{ ...member(ADA, 'leader', ADA), state: 'down', seenMsAgo: 95 }],
} as unknown as ClusterStatus;

const say = (atMs: number, node: number, more: Partial<FeedLine>): FeedLine => {
  return { atMs, node, kind: 'decision', text: '', ...more };
};
const vote = { candidate: BOB, term: 2, preVote: false, granted: true };
const lines = [
  say(90, BOB, { role: { role: 'candidate', term: 9, leader: 0 } }),
  say(110, BOB, { role: { role: 'pre-candidate', term: 1, leader: 0 } }),
  say(120, CY, { vote: { ...vote, preVote: true } }),
  say(130, BOB, { role: { role: 'candidate', term: 2, leader: 0 } }),
  say(140, CY, { vote }),
  say(150, BOB, { role: { role: 'leader', term: 2, leader: BOB } }),
];
const statusOf = (node: number, atMs: number) =>
  statusAt(frame, [next], lines, atMs).members.find((each) => each.node === node)?.status;

test('an election between two frames can be followed step by step', () => {
  expect(statusAt(frame, [next], lines, 100)).toBe(frame);
  expect(statusAt(frame, [next], lines, 110).members[0]?.state).toBe('down');
  expect(statusOf(BOB, 110)).toMatchObject({ role: 'pre-candidate', election: { granted: [BOB] } });
  expect(statusOf(BOB, 120)?.election).toEqual({ preVote: true, granted: [BOB, CY] });
  expect(statusOf(CY, 120)).toMatchObject({ term: 1, votedFor: ADA });
  expect(statusOf(BOB, 130)).toMatchObject({ role: 'candidate', term: 2, votedFor: BOB });
  expect(statusOf(BOB, 140)?.election).toEqual({ preVote: false, granted: [BOB, CY] });
  expect(statusOf(CY, 140)).toMatchObject({ term: 2, votedFor: BOB });
  expect(statusOf(BOB, 150)).toMatchObject({ role: 'leader', election: undefined });
});

test('the winner stays the leader when its report as a candidate arrives late', () => {
  const late = { ...statusAt(frame, [next], lines, 140), atMs: 170 };
  expect(statusAt(late, [], lines, 170).members[1]?.status?.role).toBe('leader');
});

test.each([
  ['candidate', { vote }],
  ['leader', { role: { role: 'follower', term: 2, leader: BOB } }],
])('the winner is %s as soon as another node shows the effect of that', (role, effect) => {
  const { members } = statusAt(frame, [next], lines.toSpliced(3, 0, say(125, CY, effect)), 125);
  expect(members[1]?.status).toMatchObject({ role, term: 2 });
});

test('a killed node stays down while the proxy knows only that it is silent', () => {
  const silent = { ...frame, members: frame.members.map((each) => ({ ...each, state: 'silent' })) };
  const states = statusAt(silent, [next], lines, 110).members.map(({ state }) => state);
  expect(states).toEqual(['down', 'silent', 'silent']);
});

test('the proxy does not call a node healthy that is shown as down', () => {
  expect(statusAt(frame, [next], lines, 110).proxies).toEqual([
    { leader: 0, routes: [{ node: BOB, health: 'healthy' }] },
  ]);
});

test('the newest answer of each voter to a candidate is shown for a while', () => {
  expect(voteRepliesAt(lines, 130, 50)).toEqual([lines[2]]);
  expect(voteRepliesAt(lines, 145, 50)).toEqual([lines[4]]);
  expect(voteRepliesAt(lines, 500, 50)).toEqual([]);
});

test('a hold of the proxy is shown only until an election in which nothing waited', () => {
  const lastFailover = { agoMs: 1_000, electionMs: 50, detectionMs: 100 };
  const holdOf = (agoMs: number, others: object = { lastFailover }) =>
    findCurrentHold({ lastHold: { agoMs }, ...others } as ProxyStatus);
  expect(holdOf(990)).toEqual({ agoMs: 990 });
  expect(holdOf(60_000)).toBeUndefined();
  expect(holdOf(60_000, {})).toEqual({ agoMs: 60_000 });
});
