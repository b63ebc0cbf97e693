import { ERRORS } from '#core/api/errors.js';
import { METHODS } from '#core/api/methods.js';
import { decode, encode } from '#core/protobuf/index.js';
import { Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { Position, RangeRequest, RangeResponse, TxnRequest } from '#proto/generated/messages.js';
import { CLIENT, read, reply, threeNodes, write, type Bench } from '../testing/bench.js';

const KEY = { key: 'k', serializable: true };
const range = (revision = 0): Partial<Request> => ({
  method: METHODS.Range.number,
  payload: encode(RangeRequest, { ...KEY, revision }),
});
const txn = (revision = 0, compare: { key: string }[] = []): Partial<Request> => ({
  method: METHODS.Txn.number,
  payload: encode(TxnRequest, {
    compare,
    success: [{ requestTxn: { success: [{ requestRange: { ...KEY, revision } }] } }],
  }),
});
const stale = (id: number, request = range()): Request =>
  read(id, { kind: RequestKind.staleRead, ...request });
const at = (revision: number) => ({ payload: encode(RangeResponse, { header: { revision } }) });
const FUTURE = { outcome: Outcome.refused, code: 'revision-in-future' };

/** Answers the only request that was sent, and returns it with its node. */
function answer(bench: Bench, change: Partial<Reply>): Request & { node: number } {
  const sent = [1, 2, 3].flatMap((node) => bench.takeSent(node).map((one) => ({ ...one, node })));
  const [request, ...others] = sent.filter(
    ({ kind }) => kind !== RequestKind.cancel && kind !== RequestKind.ping,
  );
  if (request === undefined || others.length > 0) throw new Error(`${sent.length} were sent`);
  bench.handle({ type: 'node-replies', node: request.node, replies: [reply(request.id, change)] });
  return request;
}

const revisions = (bench: Bench): unknown[] =>
  bench.takeAnswers(CLIENT).map(({ payload }) => decode(RangeResponse, payload).header?.revision);

/** The proxy has acknowledged a write at revision 10. */
function afterWrite(): Bench {
  const bench = threeNodes();
  bench.request(CLIENT, write(1));
  answer(bench, at(10));
  bench.takeAnswers(CLIENT);
  return bench;
}

test('stale reads at followers that have the newest revision take one attempt, in turn', () => {
  const bench = afterWrite();
  const nodes = [2, 3, 4].map((id) => {
    bench.request(CLIENT, stale(id));
    return answer(bench, at(10)).node;
  });
  expect([nodes, revisions(bench)]).toEqual([
    [2, 3, 2],
    [10, 10, 10],
  ]);
});

test.each([
  ['a range', range()],
  ['a transaction', txn()],
  ['a transaction at a revision, with a comparison', txn(7, [{ key: 'k' }])],
])('%s that misses an acknowledged write is repeated as a linearizable read', (_, request) => {
  const bench = afterWrite();
  bench.request(CLIENT, stale(2, request));
  answer(bench, at(9));
  const { kind, method, payload, node } = answer(bench, at(10));
  const route =
    method === METHODS.Txn.number
      ? METHODS.Txn.route(decode(TxnRequest, payload))
      : METHODS.Range.route(decode(RangeRequest, payload));
  expect([kind, route, node, revisions(bench)]).toEqual([RequestKind.read, 'read', 2, [10]]);
  expect(bench.router.view()).toMatchObject({ resends: 0, inFlight: 0 });
});

test.each([
  ['a range at a revision', range(7)],
  ['a transaction at a revision', txn(7)],
  ['a health check', { method: METHODS.ListAlarms.number }],
  ['a range that continues', { ...range(), position: Uint8Array.of(1) }],
])('%s may come from a follower that is behind', (_, request) => {
  const bench = afterWrite();
  bench.request(CLIENT, stale(2, request));
  answer(bench, at(9));
  expect(revisions(bench)).toEqual([9]);
});

test('a stream is cancelled before the client gets its first message, if that is too old', () => {
  const bench = afterWrite();
  bench.request(CLIENT, stale(2));
  answer(bench, { ...at(9), more: true, position: Uint8Array.of(1) });
  expect(bench.sent.get(2)).toContainEqual(expect.objectContaining({ kind: RequestKind.cancel }));
  expect(answer(bench, at(10))).toMatchObject({ kind: RequestKind.read, position: undefined });
  expect(revisions(bench)).toEqual([10]);
});

test('an event of a watch counts as an answer, but not the future start of a watch', () => {
  const bench = threeNodes();
  bench.request(CLIENT, read(1, { kind: RequestKind.watch }));
  answer(bench, { ...at(999), more: true, position: encode(Position, { seenRevision: 10 }) });
  bench.request(CLIENT, stale(2));
  answer(bench, at(10));
  bench.request(CLIENT, stale(3));
  answer(bench, at(9));
  expect(revisions(bench)).toEqual([999, 10]);
});

test.each([
  ['a node', FUTURE],
  ['etcd', { ...FUTURE, code: 'status-11', message: ERRORS['revision-in-future'].etcdText ?? '' }],
])('"future revision" from %s counts only in a linearizable read', (_, refusal) => {
  const bench = afterWrite();
  bench.request(CLIENT, stale(2, txn(99)));
  answer(bench, refusal);
  expect(answer(bench, refusal).kind).toBe(RequestKind.read);
  expect(bench.takeAnswers(CLIENT)).toMatchObject([refusal]);
});

describe('without a leader', () => {
  function loseLeader(bench: Bench, forMs = 2_000): void {
    bench.handle({ type: 'node-lost', node: 1 });
    for (const node of [2, 3]) bench.state(node, { leader: 0 });
    wait(bench, forMs);
  }

  function wait(bench: Bench, ms: number): void {
    for (let left = ms; left > 0; left -= 100) {
      bench.pass(100);
      for (const node of [2, 3]) bench.state(node, { leader: 0 });
    }
  }

  test('a stale read does not go back during a failover', () => {
    const bench = afterWrite();
    loseLeader(bench, 100);
    bench.request(CLIENT, stale(2));
    answer(bench, at(9));
    wait(bench, 1_500);
    bench.elect(2, { term: 2 });
    expect([answer(bench, at(10)).kind, revisions(bench)]).toEqual([RequestKind.read, [10]]);
  });

  test('after two seconds, a stale read answers at once, from the newest node', () => {
    const bench = afterWrite();
    loseLeader(bench);
    bench.state(3, { leader: 0, revision: 9 });
    bench.request(CLIENT, stale(2));
    expect([answer(bench, at(9)).node, revisions(bench)]).toEqual([3, [9]]);
  });

  test('a read that was repeated waits only two seconds for the next leader', () => {
    const bench = afterWrite();
    bench.request(CLIENT, stale(2));
    answer(bench, at(9));
    expect(bench.takeSent(2)).toMatchObject([{ kind: RequestKind.read }]);
    loseLeader(bench);
    expect(answer(bench, at(9))).toMatchObject({ kind: RequestKind.staleRead, ...range() });
    expect(revisions(bench)).toEqual([9]);
  });

  test('a read at a revision that its node lacks waits for a leader, and lets others pass', () => {
    const bench = afterWrite();
    loseLeader(bench);
    bench.request(CLIENT, stale(2, txn(10)));
    answer(bench, FUTURE);
    bench.request(CLIENT, stale(3));
    answer(bench, at(9));
    bench.elect(2, { term: 2 });
    answer(bench, at(10));
    expect(revisions(bench)).toEqual([9, 10]);
  });
});

test('the proxy starts afresh when the cluster is replaced, and not when it loses all nodes', () => {
  const bench = afterWrite();
  for (const node of [1, 2, 3]) bench.handle({ type: 'node-lost', node });
  bench.elect(1);
  bench.request(CLIENT, stale(2));
  answer(bench, at(9));
  answer(bench, at(10));
  bench.handle({ type: 'cluster-replaced' });
  bench.request(CLIENT, stale(3));
  answer(bench, at(1));
  expect(revisions(bench)).toEqual([10, 1]);
});
