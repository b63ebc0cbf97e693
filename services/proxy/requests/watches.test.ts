import { divideMemory } from '#core/memory/budget.js';
import { Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import type { TrackedNode } from '../health.js';
import { CLIENT, OTHER_CLIENT, Bench, read, reply, threeNodes } from '../testing/bench.js';

const watch = (id: number, change: Partial<Request> = {}): Request =>
  read(id, { kind: RequestKind.watch, credit: 8, ...change });

/** Another node goes on after it with this position. */
const message = (id: number, number: number, position: number): Reply =>
  reply(id, { number, more: true, position: new Uint8Array([position]) });

function asked(bench: Bench, node = 2): Request {
  const [sent] = bench.takeSent(node);
  if (sent === undefined) throw new Error(`node ${node} got no request`);
  return sent;
}

/** Node 1 leads; each node allows so many unanswered requests. */
function limited(requestsMax: number): Bench {
  const bench = new Bench([1, 2, 3]);
  for (const node of [1, 2, 3]) bench.connect(node, { requestsMax });
  bench.elect(1);
  bench.handle({ type: 'client-opened', connection: CLIENT });
  return bench;
}

/** A client whose watch node 2 serves. */
function begun(bench: Bench): Request {
  bench.request(CLIENT, watch(1));
  const sent = asked(bench);
  bench.handle({ type: 'node-replies', node: 2, replies: [message(sent.id, 0, 100)] });
  expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 1, number: 0, more: true }]);
  return sent;
}

describe('watches', () => {
  test('have no time limit, and a node that has no changes to send is not late', () => {
    const bench = threeNodes();
    expect(begun(bench).timeoutMs).toBe(0);
    bench.passWithHeartbeats(700_000);
    expect([bench.takeSent(2), bench.takeSent(3), bench.takeAnswers(CLIENT)]).toEqual([[], [], []]);
  });

  test('stay at a member of etcd during a short silence, and leave it after 2 s', () => {
    const bench = threeNodes({ pollsNodes: true });
    begun(bench);
    bench.passWithHeartbeats(1_900, [2]);
    expect([bench.router.view().readers, bench.takeSent(3)]).toEqual([[3], []]);
    bench.passWithHeartbeats(100, [2]);
    expect(asked(bench, 3).kind).toBe(RequestKind.watch);
  });

  test('are taken back from a silent node, and go on at another after the last message', () => {
    const bench = threeNodes();
    const { id } = begun(bench);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(id, 1, 101)] });
    bench.passWithHeartbeats(500, [2]);
    expect(bench.takeSent(2)).toMatchObject([{ id, kind: RequestKind.cancel }]);
    const resumed = asked(bench, 3);
    expect(resumed).toMatchObject({ position: new Uint8Array([101]), credit: 6, timeoutMs: 0 });
    bench.takeAnswers(CLIENT);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(id, 1, 102)] });
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    bench.handle({ type: 'node-replies', node: 3, replies: [message(resumed.id, 1, 102)] });
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 1, number: 1, more: true }]);
  });

  test('that have moved get the credit of their client when the new node has begun them', () => {
    const bench = threeNodes();
    begun(bench);
    bench.handle({ type: 'node-lost', node: 2 });
    const { id } = asked(bench, 3);
    const grant = { ...watch(1), kind: RequestKind.grant, credit: 4 };
    bench.request(CLIENT, grant, grant);
    expect(bench.takeSent(3)).toEqual([]);
    bench.handle({ type: 'node-replies', node: 3, replies: [message(id, 1, 100)] });
    expect(bench.takeSent(3)).toMatchObject([{ id, kind: RequestKind.grant, credit: 8 }]);
  });

  test('are cancelled at a node that begins them after they have moved', () => {
    const bench = threeNodes();
    bench.request(CLIENT, watch(1));
    const { id } = asked(bench);
    bench.passWithHeartbeats(500);
    expect(asked(bench, 3)).toMatchObject({ kind: RequestKind.watch });
    expect(bench.takeSent(2)).toEqual([]);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(id, 0, 100)] });
    expect(bench.takeSent(2)).toMatchObject([{ id, kind: RequestKind.cancel }]);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
  });

  test('whose client has left before the first message end as soon as the node begins them', () => {
    const bench = threeNodes();
    bench.request(CLIENT, watch(1));
    const { id } = asked(bench);
    bench.handle({ type: 'client-closed', connection: CLIENT });
    expect(bench.takeSent(2)).toEqual([]);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(id, 0, 100)] });
    expect(bench.takeSent(2)).toMatchObject([{ id, kind: RequestKind.cancel }]);
  });

  test('that are cancelled before the first message end as soon as the node begins them', () => {
    const bench = threeNodes();
    bench.request(CLIENT, watch(1), { ...watch(1), kind: RequestKind.cancel });
    const { id } = asked(bench);
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 1, more: false, code: 'cancelled' }]);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(id, 0, 100)] });
    expect(bench.takeSent(2)).toMatchObject([{ id, kind: RequestKind.cancel }]);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
  });

  test('count as unanswered until their first message, so that a node gets no more at once than it takes', () => {
    const bench = limited(2);
    bench.request(CLIENT, ...[1, 2, 3, 4, 5, 6].map((id) => watch(id)));
    const sent = [2, 3].map((node) => bench.takeSent(node));
    expect(sent.map(({ length }) => length)).toEqual([2, 2]);
    const [first] = sent[0] ?? [];
    bench.handle({ type: 'node-replies', node: 2, replies: [message(first?.id ?? 0, 0, 100)] });
    expect(bench.takeSent(2)).toHaveLength(1);
  });

  test('that were taken back count until the node answers them', () => {
    const bench = limited(1);
    bench.request(CLIENT, watch(1));
    const { id } = asked(bench);
    bench.passWithHeartbeats(500);
    expect(asked(bench, 3)).toMatchObject({ kind: RequestKind.watch });
    bench.request(CLIENT, watch(2));
    expect([bench.takeSent(2), bench.takeSent(3)]).toEqual([[], []]);
    bench.handle({ type: 'node-replies', node: 2, replies: [reply(id)] });
    expect(bench.takeSent(2)).toMatchObject([{ kind: RequestKind.watch }]);
  });

  test('do not count as unanswered requests once they have begun', () => {
    const bench = threeNodes();
    begun(bench);
    expect(bench.counters(2).inFlight).toBe(0);
  });

  test('do not count as failed if their client cancels them', () => {
    const bench = threeNodes();
    begun(bench);
    bench.request(CLIENT, { ...watch(1), kind: RequestKind.cancel });
    const { outcomes } = bench.router.view().served.watch;
    expect([outcomes[Outcome.ok], outcomes[Outcome.notDone]]).toEqual([1, 0]);
    expect(bench.reports.filter(({ type }) => type === 'request')).toEqual([]);
  });

  test('with a known revision go to a node without a leader, but only in an outage', () => {
    const bench = threeNodes();
    for (const node of [1, 3]) bench.handle({ type: 'node-lost', node });
    bench.state(2, { leader: 0, problem: 'no-leader' });
    bench.handle({ type: 'client-opened', connection: OTHER_CLIENT });
    bench.request(OTHER_CLIENT, watch(1));
    bench.request(CLIENT, watch(1, { minRevision: 5 }));
    bench.passWithHeartbeats(2_900);
    expect(bench.takeSent(2)).toEqual([]);
    bench.passWithHeartbeats(100);
    const sent = bench.takeSent(2);
    expect(sent).toMatchObject([{ kind: RequestKind.watch, minRevision: 5 }]);
    bench.handle({ type: 'node-replies', node: 2, replies: [message(sent[0]?.id ?? 0, 0, 100)] });
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 1, more: true }]);

    // The others elect a leader, and node 2 stays cut off from them.
    for (const node of [1, 3]) bench.connect(node);
    bench.state(3, { term: 2, leader: 1 });
    expect(bench.takeSent(3)).toMatchObject([
      { minRevision: 0, position: new Uint8Array([100]) },
      { minRevision: 0, position: undefined },
    ]);
  });

  test('wait for a node as long as there is none', () => {
    const bench = threeNodes();
    begun(bench);
    for (const node of [1, 2, 3]) bench.handle({ type: 'node-lost', node });
    bench.pass(100_000);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    bench.sent.clear();
    bench.elect(3, { term: 2 });
    const sent = [1, 2, 3].flatMap((node) => bench.takeSent(node));
    expect(sent).toMatchObject([{ kind: RequestKind.watch, position: new Uint8Array([100]) }]);
  });
});

test('watches have a share of the memory, until they or their connection end', () => {
  const bench = threeNodes({ memoryBytes: 18 * 2 ** 20 });
  const long = (id: number): Request => watch(id, { payload: new Uint8Array(2 ** 20) });
  const many = [1, 2, 3, 4].map(long);
  bench.handle({ type: 'client-opened', connection: OTHER_CLIENT });
  bench.request(CLIENT, ...many);
  bench.request(OTHER_CLIENT, watch(9));
  expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 4, code: 'overloaded' }]);
  bench.request(CLIENT, watch(1, { kind: RequestKind.cancel }), long(5), long(6));
  expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 1 }, { id: 6, code: 'overloaded' }]);
  bench.handle({ type: 'client-closed', connection: CLIENT });
  bench.request(OTHER_CLIENT, ...many);
  expect(bench.takeAnswers(OTHER_CLIENT)).toMatchObject([{ id: 4, code: 'overloaded' }]);
});

test('a proxy with 800 MiB accepts 30,000 watches of one client', () => {
  const bench = threeNodes({ memoryBytes: divideMemory(800 * 2 ** 20, 'proxy').clients });
  const payload = new Uint8Array(60);
  bench.request(CLIENT, ...Array.from({ length: 30_000 }, (_, at) => watch(at + 1, { payload })));
  expect(bench.takeAnswers(CLIENT)).toHaveLength(0);
});

test('the long position of a watch counts toward the memory while the watch has no credit', () => {
  const bench = new Bench([1], { memoryBytes: 68 * 2 ** 20 });
  bench.elect(1);
  bench.handle({ type: 'client-opened', connection: CLIENT });
  const position = new Uint8Array(8 * 2 ** 20);
  for (const [at, credit] of [1, 1, 1, 1, 2, 1].entries()) {
    bench.request(CLIENT, watch(at + 1, { credit }));
    const first = reply(asked(bench, 1).id, { more: true, position });
    bench.handle({ type: 'node-replies', node: 1, replies: [first] });
  }
  const results = bench.takeAnswers(CLIENT).filter(({ more }) => !more);
  expect(results).toMatchObject([{ id: 6, code: 'overloaded' }]);
  expect(bench.takeSent(1)).toMatchObject([{ kind: RequestKind.cancel }]);
});

test('a node owes an answer to a new watch, but not to a running one', () => {
  const bench = threeNodes();
  const waitingSince = () => (bench.router.nodes[1] as TrackedNode).requests.readsWaitingSince;
  bench.handle({ type: 'node-lost', node: 3 });
  const { id } = begun(bench);
  expect(waitingSince()).toBe(Infinity);
  bench.request(CLIENT, watch(2));
  for (const next of [message(id, 1, 101), reply(id, { number: 2 })]) {
    bench.handle({ type: 'node-replies', node: 2, replies: [next] });
    expect(waitingSince()).toBe(bench.now);
  }
});
