import { METHODS } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import { emptyRequest, NodeRole, Outcome, RequestKind } from '#core/envelope/frames.js';
import { CLIENT, codes, read, reply, threeNodes, write } from '../testing/bench.js';
import { describeRouterReport } from './report-text.js';

const { Put, Range, DescribeCluster } = METHODS;
const payload = encode(Put.request, { key: 'city', value: 'secret' });
const put = (id: number) => write(id, id, { method: Put.number, payload });
const get = (id: number) => {
  return { ...read(id), method: Range.number, payload: encode(Range.request, { key: 'city' }) };
};

function start() {
  const bench = threeNodes();
  const takeTexts = () => bench.reports.splice(0).map((each) => describeRouterReport(each).text);
  takeTexts();
  return { bench, takeTexts };
}

test('each write and read names its node, and a request for the status has no line', () => {
  const { bench, takeTexts } = start();
  bench.request(CLIENT, put(1), get(2), get(3), { ...read(4), method: DescribeCluster.number });
  for (const node of [1, 2, 3]) bench.answerAll(node);
  expect(takeTexts()).toEqual([
    'put city → #1 (leader) · 0 ms',
    'get city → #2 (follower) · 0 ms',
    'get city → #3 (follower) · 0 ms',
  ]);
});

test.each([
  ['users are on', true, RequestKind.read],
  ['the node does not say whether users are on', undefined, RequestKind.read],
  ['the read is stale', false, RequestKind.staleRead],
])('the key is hidden if %s', (_why, authEnabled, kind) => {
  const { bench, takeTexts } = start();
  bench.request(CLIENT, { ...get(1), kind });
  bench.state(2, { leader: 1, authEnabled });
  bench.answerAll(2);
  expect(takeTexts()).toEqual([expect.stringContaining('get → #2 (follower)')]);
});

test('the key is hidden if a follower has forwarded the write, because the state of the leader is old', () => {
  const { bench, takeTexts } = start();
  bench.passWithHeartbeats(1_000, [1]);
  bench.request(CLIENT, put(1));
  const replies = bench.takeSent(2).map(({ id }) => reply(id, { servedBy: 1 }));
  bench.handle({ type: 'node-replies', node: 2, replies });
  expect(takeTexts().at(-1)).toBe('put → #1 (leader) · 0 ms');
});

test('the polling of a dashboard is routine, and hides no read of a person', () => {
  const { bench } = start();
  const count = encode(Range.request, { key: 'city', countOnly: true });
  for (let id = 1; id <= 100; id++) {
    bench.request(CLIENT, id < 100 ? { ...get(id), payload: count } : get(id));
    for (const node of [2, 3]) bench.answerAll(node);
  }
  expect(bench.reports.filter(({ type }) => type === 'request')).toEqual([bench.reports.at(-1)]);
});

test('a failover says which requests waited, and for how long', () => {
  const { bench, takeTexts } = start();
  bench.request(CLIENT, put(1));
  bench.handle({ type: 'node-lost', node: 1 });
  bench.pass(100);
  bench.request(CLIENT, put(2));
  bench.pass(18);
  bench.state(2, { role: NodeRole.leader, leader: 2, term: 2 });
  bench.answerAll(2);
  expect(takeTexts()).toMatchInlineSnapshot(`
   [
     "#1 is lost: the connection is closed",
     "takes 1 request back from #1: its connection is closed",
     "has no leader to send writes to · requests will wait",
     "holds 1 request until there is a leader",
     "#2 leads in term 2, and gets the writes",
     "reads go to #3",
     "releases 2 requests after 118 ms",
     "put city → #2 (leader) · 118 ms · attempt 2, sent after 118 ms",
     "put city → #2 (leader) · 18 ms · waited 18 ms in the queue",
   ]
  `);
});

test.each([
  [false, 'put city'],
  [true, 'put'],
])('under load, one write that waited has a line in each term (users: %s)', (authEnabled, what) => {
  const { bench, takeTexts } = start();
  const putMany = (first: number) =>
    bench.request(CLIENT, ...Array.from({ length: 100 }, (_, at) => put(first + at)));
  putMany(1);
  bench.answerAll(1);
  for (const next of [2, 3]) {
    takeTexts();
    putMany(100 * next);
    bench.handle({ type: 'node-lost', node: next - 1 });
    bench.pass(40);
    bench.state(next, { role: NodeRole.leader, leader: next, term: next, authEnabled });
    bench.answerAll(next);
    expect(takeTexts().filter((text) => text.startsWith('put'))).toEqual([
      `${what} → #${next} (leader) · 40 ms · attempt 2, sent after 40 ms`,
    ]);
  }
});

test('under load, a delete that waited has a line, although puts waited before it', () => {
  const { bench, takeTexts } = start();
  const puts = (first: number) => Array.from({ length: 100 }, (_, at) => put(first + at));
  bench.request(CLIENT, ...puts(1));
  bench.answerAll(1);
  bench.handle({ type: 'node-lost', node: 1 });
  const { number: method, request } = METHODS.DeleteRange;
  const deletion = write(300, 300, { method, payload: encode(request, { key: 'city' }) });
  bench.request(CLIENT, ...puts(200), deletion);
  bench.pass(40);
  bench.state(2, { role: NodeRole.leader, leader: 2, term: 2 });
  bench.answerAll(2);
  expect(takeTexts().at(-1)).toBe('delete city → #2 (leader) · 40 ms · waited 40 ms in the queue');
});

test('a follower that forwards writes and then wins an election is reported as the leader', () => {
  const { bench, takeTexts } = start();
  bench.passWithHeartbeats(1_000, [1]);
  expect(takeTexts().at(-1)).toContain('through #2');
  bench.state(2, { role: NodeRole.leader, leader: 2, term: 2 });
  expect(takeTexts()).toContain('#2 leads in term 2, and gets the writes');
});

test('a request that fails or is slow says so, also if its payload is malformed', () => {
  const { bench, takeTexts } = start();
  bench.request(CLIENT, put(1), { ...put(2), payload: Uint8Array.of(255) }, put(3));
  const results = [
    { outcome: Outcome.unknown, code: 'timeout' },
    { outcome: Outcome.refused, code: 'malformed' },
  ];
  const replies = bench.takeSent(1).map(({ id }, at) => reply(id, { ...results[at], servedBy: 1 }));
  bench.passWithHeartbeats(1_200);
  bench.handle({ type: 'node-replies', node: 1, replies });
  expect(takeTexts()).toMatchInlineSnapshot(`
   [
     "put has an unknown outcome after 1200 ms: timeout",
     "put is refused: malformed",
     "put city → #1 (leader) · 1200 ms, which is slow",
   ]
  `);
});

test('of thousands of failed writes, the first have lines, and a summary has the others', () => {
  const { bench, takeTexts } = start();
  bench.request(
    CLIENT,
    ...Array.from({ length: 3_000 }, (_, at) => ({ ...put(at + 1), session: 0 })),
  );
  bench.handle({ type: 'node-lost', node: 1 });
  expect(takeTexts().filter((text) => text.startsWith('put'))).toHaveLength(50);
  bench.passWithHeartbeats(2_100);
  expect(takeTexts()).toContain(
    'in the last 2 s, further failed requests: 2950 (connection-lost 2950)',
  );
});

test('a read that its caller cancels has no line, but one that times out has', () => {
  const { bench, takeTexts } = start();
  bench.request(CLIENT, { ...get(1), timeoutMs: 1_000 }, { ...get(2), timeoutMs: 1_000 });
  for (const node of [1, 2, 3]) bench.handle({ type: 'node-lost', node });
  bench.request(CLIENT, emptyRequest(1, RequestKind.cancel));
  bench.pass(1_000);
  expect(codes(bench.takeAnswers(CLIENT))).toMatchObject([
    { id: 1, code: 'cancelled' },
    { id: 2, code: 'no-leader' },
  ]);
  expect(takeTexts().filter((text) => text.startsWith('get'))).toEqual([
    'get has failed after 1000 ms, and changed nothing: no-leader',
  ]);
});
