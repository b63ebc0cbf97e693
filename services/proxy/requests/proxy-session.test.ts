import {
  Outcome,
  RequestKind,
  UNANSWERED_WRITES_MAX,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import {
  CLIENT,
  codes,
  reply,
  sequences,
  threeNodes,
  write,
  type Bench,
} from '../testing/bench.js';

const EXPIRED = { outcome: Outcome.refused, code: 'session-expired' };

let bench: Bench;
beforeEach(() => (bench = threeNodes()));

/** A write of a client of etcd, which has no session. */
const put = (id: number, fields: Partial<Request> = {}): Request =>
  write(id, 0, { session: 0, inProxySession: true, ...fields });

function answer(request: Request | undefined, fields: Partial<Reply> = {}, node = 1): void {
  bench.handle({ type: 'node-replies', node, replies: [reply(request?.id ?? 0, fields)] });
}

/** Lets the leader open the session that the proxy has asked for. Returns the requests that follow. */
function open(session: number): Request[] {
  const sent = bench.takeSent(1);
  expect(sent).toMatchObject([{ kind: RequestKind.openSession, inProxySession: true }]);
  answer(sent[0], { session });
  return bench.takeSent(1);
}

test('the first writes open one session, and keep their numbers through a failover', () => {
  bench.request(CLIENT, put(1), put(2), write(3, 9));
  const numbered = [
    { session: 70, sequence: 1, lowestAwaited: 1 },
    { session: 70, sequence: 2, lowestAwaited: 1 },
    { session: 7, sequence: 9 },
  ];
  expect(open(70)).toMatchObject(numbered);
  bench.handle({ type: 'node-lost', node: 1 });
  bench.elect(2, { term: 2 });
  expect(bench.sent.get(2)).toMatchObject(numbered);
  bench.answerAll(2);
  expect(bench.takeAnswers(CLIENT).map(({ id }) => id)).toEqual([1, 2, 3]);
  expect([...bench.answers.keys()]).toEqual([]);
});

test('the nodes must keep an answer until its write has a result, also an unknown one', () => {
  bench.request(CLIENT, put(1, { timeoutMs: 50 }), put(2));
  answer(open(70)[1]);
  bench.request(CLIENT, put(3));
  expect(bench.takeSent(1)).toMatchObject([{ sequence: 3, lowestAwaited: 1 }]);
  bench.pass(60);
  bench.request(CLIENT, put(4));
  expect(bench.takeSent(1)).toMatchObject([{ sequence: 4, lowestAwaited: 3 }]);
});

test('writes wait while the nodes could not keep their answers', () => {
  bench.request(CLIENT, put(1));
  const [oldest] = open(70);
  for (let id = 2; id <= UNANSWERED_WRITES_MAX + 1; id++) bench.request(CLIENT, put(id));
  expect(sequences(bench.takeSent(1)).at(-1)).toBe(UNANSWERED_WRITES_MAX);
  answer(oldest);
  expect(sequences(bench.takeSent(1))).toEqual([UNANSWERED_WRITES_MAX + 1]);
});

test('a write moves from an expired session to a new one only if no attempt can have been applied', () => {
  bench.request(CLIENT, put(1));
  open(70);
  bench.handle({ type: 'node-lost', node: 1 });
  bench.elect(1);
  bench.request(CLIENT, put(2));
  for (const attempt of bench.takeSent(1)) answer(attempt, EXPIRED);
  expect(codes(bench.takeAnswers(CLIENT))).toEqual([
    { id: 1, outcome: Outcome.unknown, code: 'session-expired' },
  ]);
  expect(open(71)).toMatchObject([{ session: 71, sequence: 1, payload: Uint8Array.of(2) }]);
});

test('if no session can be opened, the writes that waited are not done, and a later one tries again', () => {
  bench.request(CLIENT, put(1));
  answer(bench.takeSent(1)[0], { outcome: Outcome.refused, code: 'no-space' });
  expect(codes(bench.takeAnswers(CLIENT))).toEqual([
    { id: 1, outcome: Outcome.notDone, code: 'no-space' },
  ]);
  bench.request(CLIENT, put(2));
  expect(open(70)).toHaveLength(1);
});

test('an idle session is kept alive, and is not used again if that has failed for too long', () => {
  bench.request(CLIENT, put(1));
  answer(open(70)[0]);
  bench.passWithHeartbeats(20_000);
  const [keepAlive] = bench.takeSent(1);
  expect(keepAlive).toMatchObject({ kind: RequestKind.keepAlive, session: 70 });
  answer(keepAlive, { outcome: Outcome.notDone, code: 'overloaded' });
  bench.passWithHeartbeats(20_000);
  answer(bench.takeSent(1)[0], { outcome: Outcome.notDone, code: 'overloaded' });
  bench.passWithHeartbeats(100);
  bench.request(CLIENT, put(2));
  expect(open(71)).toMatchObject([{ session: 71 }]);
});

test('the session is not used in a cluster that was restored, where its id may belong to another proxy', () => {
  bench.request(CLIENT, put(1));
  answer(open(70)[0]);
  bench.handle({ type: 'cluster-replaced' });
  bench.request(CLIENT, put(2));
  expect(open(3)).toMatchObject([{ session: 3, sequence: 1 }]);
});

test('a proxy that stops closes its session after the last answer', () => {
  bench.request(CLIENT, put(1));
  const [inFlight] = open(70);
  bench.handle({ type: 'stop' });
  expect(bench.takeSent(1)).toEqual([]);
  answer(inFlight);
  expect(bench.takeSent(1)).toMatchObject([{ kind: RequestKind.closeSession, session: 70 }]);
});

test('a session that is in use stays, and needs no keep-alives', () => {
  bench.request(CLIENT, put(1));
  answer(open(70)[0]);
  for (let sequence = 2; sequence < 6; sequence++) {
    bench.passWithHeartbeats(15_000);
    bench.request(CLIENT, put(sequence));
    expect(bench.sent.get(1)).toMatchObject([{ session: 70, sequence }]);
    bench.answerAll(1);
  }
});

test('an answer in an old session frees no number of the new one', () => {
  bench.request(CLIENT, put(1), put(2));
  const [first, second] = open(70);
  answer(second);
  answer(first, EXPIRED);
  bench.request(CLIENT, put(3));
  answer(open(71)[0]);
  bench.request(CLIENT, put(4));
  expect(bench.takeSent(1)).toMatchObject([{ session: 71, sequence: 3, lowestAwaited: 2 }]);
});
