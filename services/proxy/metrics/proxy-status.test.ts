import { RequestKind } from '#core/envelope/frames.js';
import { CLIENT, read, threeNodes, write, type Bench } from '../testing/bench.js';
import { proxyStatus } from './proxy-status.js';

const statusOf = ({ router, now }: Bench) => proxyStatus('proxy', router.view(), now);
const healthOf = (bench: Bench) => statusOf(bench).routes.map(({ health }) => health);

test('the status counts the writes of the leader and the reads of each follower', () => {
  const bench = threeNodes();
  bench.request(CLIENT, write(1), read(2), read(3), read(4));
  for (const node of [1, 2, 3]) bench.answerAll(node);
  expect(statusOf(bench).routes).toEqual([
    { node: 1, health: 'healthy', getsReads: false, reads: 0, writes: 1 },
    { node: 2, health: 'healthy', getsReads: true, reads: 2, writes: 0 },
    { node: 3, health: 'healthy', getsReads: true, reads: 1, writes: 0 },
  ]);
});

test('the counts of the routes begin with each leader, and the totals go on', () => {
  const bench = threeNodes();
  bench.request(CLIENT, write(1), write(2), read(3));
  for (const node of [1, 2, 3]) bench.answerAll(node);
  bench.elect(2, { term: 2 });
  bench.request(CLIENT, write(4));
  bench.answerAll(2);
  // Later reports of the same term change nothing.
  bench.elect(2, { term: 2 });
  const { routes, ...totals } = statusOf(bench);
  expect(routes.map(({ writes }) => writes)).toEqual([0, 1, 0]);
  expect(routes.map(({ reads }) => reads)).toEqual([0, 0, 0]);
  expect(totals).toMatchObject({ reads: 1, writes: 3 });
});

test('opening a session counts neither as a write nor as a read', () => {
  const bench = threeNodes();
  bench.request(CLIENT, read(1, { kind: RequestKind.openSession }), write(2));
  bench.answerAll(1);
  expect(bench.takeAnswers(CLIENT)).toHaveLength(2);
  expect(statusOf(bench).routes[0]).toMatchObject({ reads: 0, writes: 1 });
});

test('the status says why the proxy avoids a node', () => {
  const bench = threeNodes();
  bench.request(CLIENT, read(1));
  bench.passWithHeartbeats(bench.config.readStallMs + 50);
  expect(healthOf(bench)).toEqual(['healthy', 'stalled', 'healthy']);
  bench.handle({ type: 'node-lost', node: 1 });
  bench.state(3, { problem: 'disk-full' });
  bench.passWithHeartbeats(Number(bench.config.nodeSilenceMs) + 100, [2]);
  expect(healthOf(bench)).toEqual(['disconnected', 'silent', 'disk-full']);
});

test('after an election, the status has the greatest length of the queue', () => {
  const bench = threeNodes();
  bench.handle({ type: 'node-lost', node: 1 });
  for (const node of [2, 3]) bench.state(node, { leader: 0 });
  bench.request(CLIENT, write(1), write(2));
  bench.pass(60);
  bench.request(CLIENT, read(3));
  expect(statusOf(bench)).toMatchObject({ leader: 0, queued: 3 });
  bench.pass(30);
  bench.elect(2, { term: 2 });
  bench.pass(5);
  const lastHold = { requests: 3, durationMs: 90, agoMs: 5 };
  expect(statusOf(bench)).toMatchObject({ leader: 2, queued: 0, lastHold });
});

test('waiting for a busy leader is not a hold', () => {
  const bench = threeNodes();
  bench.connect(1, { requestsMax: 1 });
  bench.elect(1);
  bench.request(CLIENT, write(1), write(2));
  expect(statusOf(bench).queued).toBe(1);
  bench.answerAll(1);
  expect([statusOf(bench).queued, statusOf(bench).lastHold]).toEqual([0, undefined]);
});

test('the status counts the requests that time out', () => {
  const bench = threeNodes();
  bench.handle({ type: 'node-lost', node: 1 });
  for (const node of [2, 3]) bench.state(node, { leader: 0 });
  bench.request(CLIENT, write(1), read(2));
  expect(statusOf(bench).failed).toBe(0);
  bench.pass(60_000);
  expect(statusOf(bench).failed).toBe(2);
});
