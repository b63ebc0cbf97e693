/** Tests the failover between two proxies in front of etcd. Only the proxy that got a write can deduplicate it. */
import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { Bench } from '../testing/bench.js';

const LOCAL = { hasLocalSessions: true };
const STEP_MS = 50;
/** The values of `REDIALS_MAX` in peer-search.ts and `BOUND_PEER_GRACE_MS` in link-health.ts. */
const REDIALS_MAX = 5;
const GRACE_SECONDS = 5;

function withCallInFlight(kind: RequestKind): Bench {
  const bench = new Bench({ endpoints: 2 });
  bench.read(1, kind);
  bench.connected(LOCAL);
  if (kind === RequestKind.write) bench.reply(bench.take()[0], { session: 7 });
  return bench;
}

const endpointOf = ({ session }: Bench): string | undefined => session.search.link?.address;

/** The first proxy answers each ping with `pong`, and the second serves. Returns the whole seconds until the change. */
function secondsUntilChange(bench: Bench, pong: object, msMax = 20_000): number {
  const beganAt = bench.now;
  for (let greeted = bench.dials.length; bench.now < beganAt + msMax;) {
    for (const request of bench.take())
      if (request.kind === RequestKind.ping) bench.reply(request, pong);
    for (; greeted < bench.dials.length; greeted++)
      bench.connected(LOCAL, bench.dials.at(-1) === 0 ? pong : {});
    if (endpointOf(bench) !== 'endpoint-0') break;
    bench.pass(STEP_MS);
  }
  return Math.floor((bench.now - beganAt) / 1_000);
}

const ISOLATED = { outcome: Outcome.notDone, code: 'no-leader' };

test('with a write in flight, the client redials the same proxy five times, and then fails over', () => {
  const bench = withCallInFlight(RequestKind.write);
  for (let resets = 0; resets <= REDIALS_MAX; resets++) {
    bench.pass(bench.config.retryMsMax);
    bench.lost();
    bench.connected(LOCAL);
  }
  expect(bench.dials).toEqual([0, ...Array<number>(REDIALS_MAX).fill(0), 1]);
});

test('with a write in flight, a silent connection is replaced by one to the same proxy, at once', () => {
  const bench = withCallInFlight(RequestKind.write);
  const [write] = bench.take();
  bench.pass(600);
  bench.take();
  bench.connected(LOCAL);
  expect([bench.dials, bench.take()]).toMatchObject([[0, 0], [{ sequence: write?.sequence }]]);
});

test.each([
  ['write', GRACE_SECONDS],
  ['leaderRead', 0],
] as const)('a %s fails over from an isolated proxy after %i s', (kind, seconds) => {
  const bench = withCallInFlight(RequestKind[kind]);
  expect([secondsUntilChange(bench, ISOLATED), endpointOf(bench)]).toEqual([seconds, 'endpoint-1']);
});

test('a client stays with a proxy that recovers within the grace period', () => {
  const bench = withCallInFlight(RequestKind.write);
  secondsUntilChange(bench, ISOLATED, 3_000);
  expect(secondsUntilChange(bench, {}, 4_000)).toBe(4);
  expect(bench.session.search.openLinks).toEqual([1]);
});

describe.each(['stopping', 'not-leader'] as const)('if a read gets %s during a write', (code) => {
  const refusal = { outcome: Outcome.notDone, code };

  function withRefusedRead(timeoutMs: number): { bench: Bench; write: Request | undefined } {
    const bench = withCallInFlight(RequestKind.write);
    const call = { callId: 2, kind: RequestKind.leaderRead, method: 1, payload: Uint8Array.of() };
    bench.handle({
      type: 'calls',
      calls: [{ ...call, timeoutMs, minRevision: 0, requestId: null }],
    });
    const [write, read] = bench.take();
    bench.reply(read, refusal);
    bench.connected(LOCAL, refusal);
    bench.connected(LOCAL);
    return { bench, write };
  }

  test('the client sends no more calls, until the write is answered', () => {
    const { bench, write } = withRefusedRead(30_000);
    bench.write(3);
    expect([endpointOf(bench), bench.take()]).toEqual(['endpoint-0', []]);
    bench.reply(write);
    // A successful write shows that the proxy has found its leader again.
    expect(endpointOf(bench)).toBe(code === 'stopping' ? 'endpoint-1' : 'endpoint-0');
  });

  test.each([
    { limit: 'half of the timeout of the read', timeoutMs: 4_000, seconds: 2 },
    { limit: 'the grace period', timeoutMs: 60_000, seconds: GRACE_SECONDS },
  ])('the failover waits at most for $limit', ({ timeoutMs, seconds }) => {
    const { bench } = withRefusedRead(timeoutMs);
    expect([secondsUntilChange(bench, refusal), endpointOf(bench)]).toEqual([
      seconds,
      'endpoint-1',
    ]);
  });
});
