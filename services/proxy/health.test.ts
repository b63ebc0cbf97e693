import { emptyRequest, failure, NodeRole, Outcome, RequestKind } from '#core/envelope/frames.js';
import { CLIENT, nodeState, trackNodes, threeNodes, write, type Bench } from './testing/bench.js';

const ALL = [1, 2, 3];

function reasons({ reports }: Bench): unknown[] {
  return reports.flatMap((report) => (report.type === 'cut-off' ? [report.reason] : []));
}

function loseLeader(bench: Bench, electionTimeoutMs: number): void {
  bench.handle({ type: 'node-lost', node: 1 });
  for (const node of [2, 3]) bench.state(node, { problem: 'no-leader', electionTimeoutMs });
}

/** The code of the answer to a ping. */
function ping(bench: Bench): string[] {
  bench.request(CLIENT, emptyRequest(0, RequestKind.ping));
  return bench.takeAnswers(CLIENT).map(({ code }) => code);
}

test('a node is alive while it is connected and sends any message within its timeout', () => {
  const { health, node } = trackNodes();
  node(2).recordMessage(200);
  node(3).recordMessage(200);
  node(3).disconnect();
  health.checkNodes(300);
  expect(health.nodes.map(({ isAlive }) => isAlive)).toEqual([false, true, false]);
  expect(health.deadline()).toBe(500);
});

test('a suspected node is healthy again when it reports a state without a problem', () => {
  const follower = trackNodes().node(2);
  follower.isSuspected = true;
  expect(follower.isHealthyAs(NodeRole.follower)).toBe(false);
  follower.recordState(nodeState(2, { problem: 'disk-full' }), 1);
  expect(follower.isHealthyAs(NodeRole.follower)).toBe(false);
  follower.recordState(nodeState(2, {}), 2);
  expect(follower.isHealthyAs(NodeRole.follower)).toBe(true);
});

test('a proxy that hears no node is cut off within 2 s, and its requests still wait', () => {
  const bench = threeNodes();
  bench.pass(1_400);
  bench.request(CLIENT, write(1));
  expect([reasons(bench), ping(bench)]).toEqual([[], ['']]);
  bench.pass(600);
  expect([reasons(bench), ping(bench)]).toEqual([['no-node'], ['no-leader']]);
  bench.pass(5_000);
  bench.heartbeat();
  expect([reasons(bench), ping(bench)]).toEqual([['no-node', null], ['']]);
  expect(bench.takeSent(1)).toHaveLength(1);
});

test('a proxy stays cut off when its call to a member of etcd times out', () => {
  const bench = threeNodes({ pollsNodes: true });
  bench.request(CLIENT, write(1));
  const replies = bench.takeSent(1).map(({ id }) => failure(id, Outcome.unknown, 'timeout', ''));
  bench.pass(2_000);
  bench.handle({ type: 'node-replies', node: 1, replies });
  expect(reasons(bench)).toEqual(['no-node']);
});

test('a pause of the proxy does not make it cut off', () => {
  const bench = threeNodes();
  for (const pauseMs of [10_000, 10_000, 10_000]) {
    bench.now += pauseMs;
    bench.handle({ type: 'tick' });
  }
  bench.heartbeat();
  expect(reasons(bench)).toEqual([]);
});

test.each([
  [300, 3_000],
  [1_000, 3_000],
  [12_000, 36_000],
])('with an election timeout of %i ms, it waits %i ms for a leader', (timeoutMs, waitMs) => {
  const bench = threeNodes();
  loseLeader(bench, timeoutMs);
  bench.passWithHeartbeats(waitMs - 100);
  expect(reasons(bench)).toEqual([]);
  bench.passWithHeartbeats(100);
  expect(reasons(bench)).toEqual(['no-leader']);
  bench.elect(2, { term: 2 });
  expect(reasons(bench)).toEqual(['no-leader', null]);
});

test('a short silence of all nodes does not shorten a long election', () => {
  const bench = threeNodes();
  loseLeader(bench, 10_000);
  bench.passWithHeartbeats(8_000);
  bench.passWithHeartbeats(1_000, ALL);
  bench.passWithHeartbeats(8_000);
  expect(reasons(bench)).toEqual([]);
});

test('an old leader without a majority is no leader', () => {
  const bench = threeNodes();
  bench.state(1, { role: NodeRole.leader, leader: 1, problem: 'no-quorum' });
  bench.passWithHeartbeats(4_000, [2, 3]);
  expect(reasons(bench)).toEqual(['no-leader']);
});

test.each([
  ['follower', []],
  ['learner', ['no-leader']],
] as const)('a proxy reaches only a %s that is in touch with the leader', (role, expected) => {
  const bench = threeNodes({ unreachableFactor: 100 });
  bench.state(2, { role: NodeRole[role], leader: 1 });
  bench.passWithHeartbeats(10_000, [1, 3]);
  expect(reasons(bench)).toEqual(expected);
});

test.each([
  ['stopping', { type: 'refuse-streams' }],
  ['two-clusters', { type: 'two-clusters', refusal: 'the nodes belong to different clusters' }],
] as const)('a ping gets the code %s, like a request', (code, event) => {
  const bench = threeNodes();
  bench.handle(event);
  expect(ping(bench)).toEqual([code]);
});
