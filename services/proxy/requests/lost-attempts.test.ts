/** A request that makes its nodes fail does not end them all, and one that only was in flight survives. */
import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { CLIENT, Bench, codes, read, reply, threeNodes, write } from '../testing/bench.js';

const REQUESTS: [string, Request, number][] = [
  ['a read', read(1), Outcome.refused],
  ['a stale read', read(1, { kind: RequestKind.staleRead }), Outcome.refused],
  ['a watch', read(1, { kind: RequestKind.watch, credit: 8 }), Outcome.refused],
  ['a write', write(1), Outcome.unknown],
];

function five(): Bench {
  const bench = new Bench([1, 2, 3, 4, 5]);
  bench.elect(1);
  bench.handle({ type: 'client-opened', connection: CLIENT });
  return bench;
}

/** Drives one request through nodes that fail. */
function follow(request: Request, bench = threeNodes()) {
  let term = 1;
  const incarnations = new Map(bench.config.nodes.map((node) => [node, 'i']));
  const connected = () => bench.router.view().nodes.filter((node) => node.connected);
  /** The first connected node leads, as far as the proxy knows. */
  const report = (): void => {
    term += 1;
    const ids = connected().map(({ id }) => id);
    for (const id of ids) {
      const [role, incarnation] = [id === ids[0] ? 4 : 1, incarnations.get(id) ?? ''];
      const voters = bench.config.nodes.length;
      bench.state(id, { role, term, leader: ids[0] ?? 0, incarnation, voters });
    }
  };
  const holder = () => connected().find(({ id }) => bench.counters(id).inFlight > 0)?.id;
  const loseHolder = (): number => {
    const node = holder();
    if (node === undefined) throw new Error('the request is at no node');
    bench.takeSent(node);
    bench.handle({ type: 'node-lost', node });
    report();
    return node;
  };
  const comeBack = (node: number, how: 'restarted' | 'reconnected'): void => {
    if (how === 'restarted') incarnations.set(node, `since term ${term}`);
    bench.connect(node);
    report();
  };
  report();
  bench.request(CLIENT, request);
  return { bench, holder, loseHolder, comeBack };
}

describe.each(REQUESTS)('%s', (_, request, outcome) => {
  const failed = [{ id: 1, outcome, code: 'nodes-failed' }];
  const answered = [{ id: 1, outcome: Outcome.ok, code: '' }];

  test('that was at two nodes as they died does not go to the last one', () => {
    const { bench, holder, loseHolder } = follow(request);
    loseHolder();
    loseHolder();
    bench.passWithHeartbeats(5_000);
    expect(holder()).toBeUndefined();
    expect(bench.router.view().queued).toBe(1);
  });

  test('is answered when one of the two is back, as after a power cut', () => {
    const { bench, holder, loseHolder, comeBack } = follow(request);
    loseHolder();
    comeBack(loseHolder(), 'restarted');
    bench.answerAll(holder() ?? 0);
    expect(codes(bench.takeAnswers(CLIENT))).toEqual(answered);
  });

  test('is answered if the proxy was only cut off from three of five nodes', () => {
    const { bench, holder, loseHolder, comeBack } = follow(request, five());
    loseHolder();
    loseHolder();
    comeBack(loseHolder(), 'reconnected');
    bench.answerAll(holder() ?? 0);
    expect(codes(bench.takeAnswers(CLIENT))).toEqual(answered);
  });

  test('is answered if two of five nodes are killed together', () => {
    const { bench, holder, loseHolder } = follow(request, five());
    loseHolder();
    loseHolder();
    bench.answerAll(holder() ?? 0);
    expect(codes(bench.takeAnswers(CLIENT))).toEqual(answered);
  });

  test.each([
    [request.kind === RequestKind.watch ? 8 : 3, 'restarted'],
    [8, 'reconnected'],
  ] as const)('fails for good after %d nodes that have %s', (count, how) => {
    const { bench, holder, loseHolder, comeBack } = follow(request);
    for (let lost = 1; lost < count; lost += 1) comeBack(loseHolder(), how);
    expect(bench.takeAnswers(CLIENT)).toEqual([]);
    comeBack(loseHolder(), how);
    expect(codes(bench.takeAnswers(CLIENT))).toEqual(failed);
    expect(holder()).toBeUndefined();
    expect(bench.router.view()).toMatchObject({ queued: 0, watches: 0 });
  });
});

test('a stale read that waits for a majority does not hold up other stale reads', () => {
  const { bench, loseHolder } = follow(read(1, { kind: RequestKind.staleRead }));
  loseHolder();
  loseHolder();
  bench.request(CLIENT, read(2, { kind: RequestKind.staleRead }));
  bench.answerAll(1);
  expect(codes(bench.takeAnswers(CLIENT))).toEqual([{ id: 2, outcome: Outcome.ok, code: '' }]);
});

test('a watch that its nodes serve moves any number of times', () => {
  const watch = read(1, { kind: RequestKind.watch, credit: 100 });
  const { bench, holder, comeBack } = follow(watch);
  for (let number = 0; number < 20; number += 1) {
    const node = holder() ?? 0;
    const id = bench.takeSent(node).find(({ kind }) => kind === RequestKind.watch)?.id ?? 0;
    bench.handle({ type: 'node-replies', node, replies: [reply(id, { number, more: true })] });
    bench.handle({ type: 'node-lost', node });
    comeBack(node, 'restarted');
  }
  expect(bench.takeAnswers(CLIENT).map(({ more }) => more)).toEqual(Array(20).fill(true));
});

test.each([RequestKind.watch, RequestKind.read])(
  'a call of kind %d that lasts does not keep the message that it came in',
  (kind) => {
    const payload = new Uint8Array(4_000_000).subarray(0, 10);
    const { bench, holder } = follow(read(1, { kind, credit: 8, payload }));
    const node = holder() ?? 0;
    const id = bench.takeSent(node)[0]?.id ?? 0;
    bench.handle({ type: 'node-replies', node, replies: [reply(id, { more: true })] });
    bench.handle({ type: 'node-lost', node });
    expect(bench.takeSent(holder() ?? 0)[0]?.payload.buffer.byteLength).toBe(10);
  },
);
