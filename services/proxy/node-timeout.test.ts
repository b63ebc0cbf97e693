/** NODE_SILENCE=auto, and the timeout for members of etcd. */
import { NodeRole } from '#core/envelope/frames.js';
import { CLIENT, read, threeNodes, write, type Bench } from './testing/bench.js';

const AUTO = { nodeSilenceMs: 'auto' } as const;
const count = (bench: Bench, node: number): number => bench.takeSent(node).length;

test('a silent follower gets no more reads after a fifth of a second', () => {
  const bench = threeNodes(AUTO);
  bench.passWithHeartbeats(170, [2]);
  expect(bench.router.view().readers).toEqual([2, 3]);
  bench.passWithHeartbeats(30, [2]);
  expect(bench.router.view().readers).toEqual([3]);
});

test('a follower that was only late gets more time', () => {
  const bench = threeNodes(AUTO);
  // The first moments of a connection teach nothing.
  bench.passWithHeartbeats(2_000, []);
  bench.passWithHeartbeats(400, [2]);
  bench.heartbeat();
  bench.passWithHeartbeats(400, [2]);
  expect(bench.router.view().readers).toEqual([2, 3]);
});

test('after a pause of the proxy, all nodes keep their requests', () => {
  const bench = threeNodes(AUTO);
  bench.request(CLIENT, write(1));
  bench.now += 1_000;
  bench.handle({ type: 'tick' });
  expect(bench.router.view()).toMatchObject({ leader: 1, readers: [2, 3], resends: 0 });
});

test('a busy proxy leaves reads at a polled node, until that node is really silent', () => {
  const bench = threeNodes({ nodeSilenceMs: 500, readStallMs: 3_000, pollsNodes: true });
  bench.request(CLIENT, read(1));
  for (let turn = 0; turn < 4; turn++) {
    bench.now += 600;
    bench.handle({ type: 'tick' });
    bench.heartbeat([2]);
  }
  bench.heartbeat();
  bench.passWithHeartbeats(450, [2]);
  expect(bench.router.view()).toMatchObject({ readers: [2, 3], resends: 0 });
  bench.passWithHeartbeats(50, [2]);
  expect(bench.router.view()).toMatchObject({ readers: [3], resends: 1 });
});

test('writes leave a silent leader as soon as there is a new one', () => {
  const bench = threeNodes(AUTO);
  bench.request(CLIENT, write(1));
  bench.passWithHeartbeats(120, [1]);
  bench.state(2, { role: NodeRole.leader, term: 2, leader: 2 });
  expect(count(bench, 2)).toBe(1);
});

test('writes go through a follower within a quarter of a second if only the proxy has lost the leader', () => {
  const bench = threeNodes(AUTO);
  bench.request(CLIENT, write(1));
  bench.passWithHeartbeats(250, [1]);
  expect(count(bench, 2)).toBe(1);
});

test('a node whose reads always take long gets more time for them', () => {
  const bench = threeNodes(AUTO);
  const readSlowly = (id: number): void => {
    bench.request(CLIENT, read(id), read(id + 1));
    bench.passWithHeartbeats(190);
    for (const node of [2, 3]) bench.answerAll(node);
  };
  readSlowly(1);
  bench.request(CLIENT, read(3), read(4));
  bench.passWithHeartbeats(400);
  expect(bench.router.view().resends).toBe(0);
});

test('a node keeps its read while the answer is arriving', () => {
  const bench = threeNodes(AUTO);
  bench.request(CLIENT, read(1));
  for (let ms = 0; ms < 3_000; ms += 50) {
    bench.passWithHeartbeats(50, [2]);
    bench.handle({ type: 'node-receiving', node: 2 });
  }
  expect(bench.router.view()).toMatchObject({ readers: [2, 3], resends: 0 });
});
