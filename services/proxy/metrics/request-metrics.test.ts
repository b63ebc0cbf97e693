import { emptyRequest, Outcome, RequestKind } from '#core/envelope/frames.js';
import { CLIENT, read, reply, threeNodes, write } from '../testing/bench.js';
import { LATENCY_BOUNDS_MS } from './request-metrics.js';

const bucketOf = (ms: number): number => LATENCY_BOUNDS_MS.findIndex((bound) => ms <= bound);
const filled = (buckets: readonly number[]): (readonly [number, number])[] =>
  [...buckets.entries()].filter(([, count]) => count > 0);

describe('the metrics of requests', () => {
  test('latency is counted by kind, and includes the time in the queue', () => {
    const bench = threeNodes();
    bench.request(CLIENT, write(1), read(2));
    bench.pass(30);
    for (const node of [1, 2, 3]) bench.answerAll(node);
    bench.handle({ type: 'node-lost', node: 1 });
    bench.request(CLIENT, write(3));
    bench.passWithHeartbeats(500);
    bench.elect(1, { term: 2 });
    bench.answerAll(1);
    const { served } = bench.router.view();

    expect(filled(served.write.buckets)).toEqual([
      [bucketOf(30), 1],
      [bucketOf(500), 1],
    ]);
    expect(served.write.sumMs).toBe(530);
    expect(filled(served.read.buckets)).toEqual([[bucketOf(30), 1]]);
    expect(served.stale.buckets).toEqual(Array(LATENCY_BOUNDS_MS.length + 1).fill(0));
  });

  test('a latency above the last bound has its own bucket', () => {
    const bench = threeNodes();
    bench.handle({ type: 'node-lost', node: 1 });
    bench.request(CLIENT, write(1, 1, { timeoutMs: 60_000 }));
    bench.passWithHeartbeats(14_000);
    bench.elect(1, { term: 2 });
    bench.passWithHeartbeats(20_000);
    bench.answerAll(1);
    expect(filled(bench.router.view().served.write.buckets)).toEqual([
      [LATENCY_BOUNDS_MS.length, 1],
    ]);
  });

  test('a request that its caller cancels counts as cancelled, and not as a failure', () => {
    const bench = threeNodes();
    bench.request(CLIENT, read(1));
    bench.request(CLIENT, emptyRequest(1, RequestKind.cancel));
    const { served } = bench.router.view();
    expect(served.read).toMatchObject({ cancelled: 1, outcomes: [0, 0, 0, 0, 0] });
  });

  test('outcomes are counted by kind, also for requests that are rejected on arrival', () => {
    const bench = threeNodes({ requestBytesMax: 10 });
    bench.request(
      CLIENT,
      write(1),
      write(2),
      write(3, 3, { payload: new Uint8Array(11) }),
      read(4),
    );
    const [first, second] = bench.takeSent(1);
    const replies = [
      reply(first?.id ?? 0),
      reply(second?.id ?? 0, { outcome: Outcome.unknown, code: 'timeout' }),
    ];
    bench.handle({ type: 'node-replies', node: 1, replies });
    bench.answerAll(2);
    const { served } = bench.router.view();
    expect(served.write.outcomes).toEqual([0, 1, 0, 1, 1]);
    expect(served.read.outcomes).toEqual([0, 1, 0, 0, 0]);
    // What was not let in took no time.
    expect(served.write.buckets.reduce((sum, count) => sum + count)).toBe(2);
  });
});
