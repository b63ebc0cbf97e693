/** The proxy's side of parallel reads. simulator/cluster/parallel-reads.test.ts has the scenarios with real nodes. */
import { NodeRole, RequestKind, type ReadEvidence, type Reply } from '#core/envelope/frames.js';
import { CLIENT, range, read, reply, threeNodes, write, type Bench } from '../testing/bench.js';
import { HELD_BYTES_MAX, HOLD_MS, WAITING_READS_MAX } from './parallel-reads.js';

const PARALLEL = { kind: RequestKind.read, takesEvidence: true };
const READ_INDEX = { kind: RequestKind.read, takesEvidence: undefined };

/** Node 2 has answered a read, and the leader has not. */
function withHeldReply(request = range(1)): Bench {
  const bench = threeNodes();
  bench.request(CLIENT, request);
  bench.answerWithEvidence(2);
  return bench;
}

test.each([
  [1, 2],
  [2, 1],
])('the client gets the value after the replies of the nodes %i and %i', (first, second) => {
  const bench = threeNodes();
  bench.request(CLIENT, range(7));
  bench.answerWithEvidence(first);
  expect(bench.takeAnswers(CLIENT)).toEqual([]);
  expect(bench.router.view().inFlight).toBe(1);
  bench.answerWithEvidence(second);
  const answers = bench.takeAnswers(CLIENT);
  expect(answers).toMatchObject([{ id: 7, servedBy: 2, linearizable: true }]);
  expect(answers[0]?.evidence).toBeUndefined();
  expect(bench.router.view()).toMatchObject({
    inFlight: 0,
    nodes: [{ reads: 0 }, { reads: 1 }, {}],
  });
});

test.each<Partial<ReadEvidence>>([
  { origin: 6 },
  { term: 0 },
  { term: 2 },
  { index: 11 },
  { node: 2 },
  { voters: [1, 3, 4] },
  { voters: [2, 3] },
  { voters: [1, 2, 3, 4] },
])('if the leader says %j, the same follower gets the read again', (evidence) => {
  const bench = withHeldReply();
  bench.answerWithEvidence(1, evidence);
  expect(bench.takeAnswers(CLIENT)).toEqual([]);
  expect(bench.takeSent(2)).toMatchObject([READ_INDEX]);
});

test.each<[string, (bench: Bench) => void]>([
  ['gives no evidence', (bench) => bench.answerAll(1)],
  ['is lost', (bench) => bench.handle({ type: 'node-lost', node: 1 })],
  ['is replaced', (bench) => bench.state(3, { role: NodeRole.leader, leader: 3, term: 2 })],
  ['is late', (bench) => bench.pass(HOLD_MS)],
])('if the leader %s, the read uses ReadIndex, even while the proxy stops', (_, fail) => {
  const bench = withHeldReply();
  bench.handle({ type: 'stop' });
  fail(bench);
  expect(bench.takeAnswers(CLIENT)).toEqual([]);
  expect(bench.takeSent(2)).toMatchObject([READ_INDEX]);
});

test('a late reply of another node with the id of the ping confirms nothing', () => {
  const bench = withHeldReply();
  bench.sent.set(3, bench.takeSent(1));
  bench.answerWithEvidence(3);
  expect(bench.takeAnswers(CLIENT)).toEqual([]);
});

test('the reply to a ping confirms only the reads of that ping', () => {
  const bench = withHeldReply();
  bench.takeSent(1);
  bench.request(CLIENT, range(2));
  bench.answerWithEvidence(3);
  bench.answerWithEvidence(1);
  expect(bench.takeAnswers(CLIENT)).toMatchObject([{ id: 2 }]);
});

test('a read with little time keeps half of it for ReadIndex', () => {
  const bench = withHeldReply({ ...range(1), timeoutMs: 20 });
  bench.pass(10);
  expect(bench.takeSent(2)).toMatchObject([{ ...READ_INDEX, timeoutMs: 10 }]);
});

test('the second attempt goes elsewhere if the follower is lost', () => {
  const bench = withHeldReply();
  bench.handle({ type: 'node-lost', node: 2 });
  bench.answerAll(1);
  expect(bench.takeSent(3)).toMatchObject([READ_INDEX]);
});

test('a watch with a position uses ReadIndex, after which its node compares the histories', () => {
  const bench = threeNodes();
  bench.request(CLIENT, read(1, { kind: RequestKind.watch, position: Uint8Array.of(8, 1) }));
  expect(bench.takeSent(2)).toMatchObject([{ kind: RequestKind.watch, takesEvidence: undefined }]);
});

describe('a watch whose first message is held', () => {
  const WATCH_AGAIN = { kind: RequestKind.watch, takesEvidence: undefined };

  function withHeldWatch() {
    const bench = threeNodes();
    bench.request(CLIENT, read(1, { kind: RequestKind.watch }));
    const id = bench.takeSent(2)[0]?.id ?? NaN;
    const answer = (fields: Partial<Reply>): void =>
      bench.handle({ type: 'node-replies', node: 2, replies: [reply(id, fields)] });
    answer({ more: true, evidence: { node: 2, origin: 5, term: 1, index: 10, voters: [] } });
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    return { bench, answer, cancellation: { id, kind: RequestKind.cancel } };
  }

  test('runs after the confirmation', () => {
    const { bench, answer } = withHeldWatch();
    bench.answerWithEvidence(1);
    answer({ more: true, number: 1 });
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ number: 0 }, { number: 1 }]);
  });

  test('is cancelled at its node and begins again, if the follower was behind', () => {
    const { bench, cancellation } = withHeldWatch();
    bench.answerWithEvidence(1, { index: 11 });
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    expect(bench.takeSent(2)).toMatchObject([cancellation, WATCH_AGAIN]);
  });

  test.each([true, false])('begins again after a further reply with more = %s', (more) => {
    const { bench, answer, cancellation } = withHeldWatch();
    answer({ more, number: 1 });
    bench.answerWithEvidence(1);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    expect(bench.takeSent(2)).toMatchObject(more ? [cancellation, WATCH_AGAIN] : [WATCH_AGAIN]);
    expect(bench.takeSent(3)).toEqual([]);
  });

  test('begins only once more if its node is lost', () => {
    const { bench } = withHeldWatch();
    bench.handle({ type: 'node-lost', node: 2 });
    bench.answerWithEvidence(1);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    expect(bench.takeSent(3)).toMatchObject([WATCH_AGAIN]);
  });

  test.each([10, 11])('ends at its node if the client cancels it (commit index %i)', (index) => {
    const { bench, cancellation } = withHeldWatch();
    bench.request(CLIENT, read(1, { kind: RequestKind.cancel }));
    bench.answerWithEvidence(1, { index });
    expect(bench.takeAnswers(CLIENT)).toMatchObject([{ code: 'cancelled' }]);
    expect([bench.takeSent(2), bench.takeSent(3)]).toMatchObject([[cancellation], []]);
  });
});

test('a cancelled read has no second attempt', () => {
  const bench = withHeldReply();
  bench.request(CLIENT, read(1, { kind: RequestKind.cancel }));
  bench.answerAll(1);
  expect(bench.takeAnswers(CLIENT)).toMatchObject([{ code: 'cancelled' }]);
  expect(bench.takeSent(2)).toEqual([]);
});

test.each([
  [0, []],
  [1, [READ_INDEX]],
])('if the held replies exceed their memory by %i bytes, a follower gets %j', (excess, again) => {
  const bench = threeNodes();
  const evidence = { node: 2, origin: 5, term: 1, index: 10, voters: [] };
  const payload = new Uint8Array(HELD_BYTES_MAX / 2);
  for (const node of [2, 3]) {
    bench.request(CLIENT, range(node));
    const fields = {
      evidence,
      payload: node === 2 ? payload : new Uint8Array(payload.length + excess),
    };
    const replies = bench.takeSent(node).map(({ id }) => reply(id, fields));
    bench.handle({ type: 'node-replies', node, replies });
  }
  expect(bench.takeSent(3)).toMatchObject(again);
});

test('no read waits for a late leader, until it has answered', () => {
  const bench = withHeldReply();
  bench.pass(HOLD_MS);
  bench.answerAll(2);
  bench.request(CLIENT, range(2));
  expect(bench.takeSent(3)).toMatchObject([READ_INDEX]);
  bench.answerWithEvidence(1);
  bench.request(CLIENT, range(3));
  expect(bench.takeSent(2)).toMatchObject([PARALLEL]);
});

/** Completes some reads, each with its own ping. The leader answers all pings after `ms`. */
function readWithDelay(bench: Bench, ms: number, reads = 1): void {
  for (let id = 1; id <= reads; id++) bench.request(CLIENT, range(id));
  bench.pass(ms);
  for (const node of [1, 2, 3]) bench.answerWithEvidence(node);
  expect(bench.takeAnswers(CLIENT)).toHaveLength(reads);
}

test.each([
  { leader: 'is near', firstMs: 20, thenMs: 20, reads: 1, waitMs: HOLD_MS },
  { leader: 'has just paused', firstMs: 1, thenMs: 90, reads: 31, waitMs: HOLD_MS },
  { leader: 'is near again', firstMs: 70, thenMs: 1, reads: 1, waitMs: HOLD_MS },
  { leader: 'is far', firstMs: 70, thenMs: 70, reads: 1, waitMs: 140 },
])('a read waits $waitMs ms for a leader that $leader', ({ firstMs, thenMs, reads, waitMs }) => {
  const bench = threeNodes();
  readWithDelay(bench, firstMs);
  readWithDelay(bench, thenMs, reads);

  bench.request(CLIENT, range(99));
  bench.answerWithEvidence(2);
  bench.pass(waitMs - 1);
  expect(bench.takeSent(2)).toEqual([]);
  bench.pass(1);
  expect(bench.takeSent(2)).toMatchObject([READ_INDEX]);
});

test('a ping that is lost with its connection does not end parallel reads', () => {
  const bench = withHeldReply();
  bench.handle({ type: 'node-lost', node: 1 });
  bench.elect(1);
  bench.request(CLIENT, range(2));
  expect(bench.takeSent(3)).toMatchObject([PARALLEL]);
});

test('300 reads that arrive together share one ping, up to a limit, and go to the followers in turn', () => {
  const bench = threeNodes();
  bench.request(CLIENT, ...Array.from({ length: 300 }, (_, at) => range(at + 1)));
  expect(bench.takeSent(1)).toMatchObject([{ kind: RequestKind.ping, takesEvidence: true }]);
  const sent = [bench.takeSent(2), bench.takeSent(3)];
  expect(sent.map(({ length }) => length)).toEqual([150, 150]);
  expect(sent.flat().filter(({ takesEvidence }) => takesEvidence)).toHaveLength(WAITING_READS_MAX);
});

test.each<[string, (bench: Bench) => void]>([
  ['five voters', (bench) => bench.state(1, { role: NodeRole.leader, leader: 1, voters: 5 })],
  ['a learner', (bench) => bench.state(2, { role: NodeRole.learner, leader: 1 })],
  ['a write in flight', (bench) => bench.request(CLIENT, write(9))],
])('with %s, the proxy does not try', (_, prepare) => {
  const bench = threeNodes();
  prepare(bench);
  bench.request(CLIENT, range(1));
  expect(bench.takeSent(2)).toMatchObject([READ_INDEX]);
});

test('the leader gets no ping in front of etcd, for a stale read, or for another method', () => {
  const overEtcd = threeNodes({ hasParallelReads: false });
  overEtcd.request(CLIENT, range(1));
  const bench = threeNodes();
  bench.request(CLIENT, { ...range(1), kind: RequestKind.staleRead }, read(2));
  expect([overEtcd.takeSent(1), bench.takeSent(1)]).toEqual([[], []]);
});
