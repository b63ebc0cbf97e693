import { NodeRole, Outcome } from '#core/envelope/frames.js';
import { DashboardTransport } from './process/dashboard-transport.js';
import type { ShutdownPorts } from './shutdown.js';
import { CLIENT, threeNodes, write } from './testing/bench.js';
import { idleShutdown } from './testing/endpoints.js';
import { API_CLIENT } from './types.js';

function withRouter() {
  const bench = threeNodes();
  bench.handle({ type: 'client-opened', connection: API_CLIENT });
  const shutdown = idleShutdown({
    toRouter: (event) => bench.handle(event),
    countStreamCalls: () => bench.router.countStreamCalls(),
    hasOpenRequests: () => bench.router.hasOpenRequests(),
  });
  return { bench, shutdown };
}

const STOPPING = { outcome: Outcome.notDone, code: 'stopping' };

test('a write that waits for an election is finished, and a new one is refused', () => {
  const { bench, shutdown } = withRouter();
  bench.state(1, { role: NodeRole.follower, leader: 0, term: 2 });
  bench.request(CLIENT, write(1));
  shutdown.begin(0);
  bench.request(CLIENT, write(2));
  expect(shutdown.isClosed).toBe(false);

  bench.state(1, { role: NodeRole.leader, leader: 1, term: 3 });
  bench.answerAll(1);
  shutdown.tick(1);
  expect(bench.takeAnswers(CLIENT)).toMatchObject([
    { id: 2, ...STOPPING },
    { id: 1, outcome: Outcome.ok },
  ]);
  expect(shutdown.isClosed).toBe(true);
});

test('the router serves the API until its last accepted call has ended', () => {
  const { bench, shutdown } = withRouter();
  shutdown.callAccepted();
  shutdown.begin(0);
  bench.request(API_CLIENT, write(1));
  bench.answerAll(1);

  shutdown.callEnded();
  shutdown.tick(1);
  bench.request(API_CLIENT, write(2));
  expect(bench.takeAnswers(API_CLIENT)).toMatchObject([{ outcome: Outcome.ok }, STOPPING]);
});

test('the write of a lock gets its retry, although its call is not counted', () => {
  const { bench, shutdown } = withRouter();
  bench.request(API_CLIENT, write(1));
  for (const node of [1, 2, 3]) bench.handle({ type: 'node-lost', node });
  shutdown.begin(0);
  expect(bench.router.view()).toMatchObject({ inFlight: 0, queued: 1 });
  expect(shutdown.isClosed).toBe(false);
});

test('if no leader comes in time, a write that was never sent is not done', () => {
  const { bench, shutdown } = withRouter();
  bench.state(1, { role: NodeRole.follower, leader: 0, term: 2 });
  bench.request(CLIENT, write(1));
  shutdown.begin(0);
  shutdown.tick(2_499);
  expect(bench.takeAnswers(CLIENT)).toEqual([]);
  shutdown.tick(2_500);
  expect(bench.takeAnswers(CLIENT)).toMatchObject([STOPPING]);
});

test.each<[string, number, Partial<ShutdownPorts>]>([
  ['a call', 3_000, { countStreamCalls: () => 1, hasLocalSessions: () => true }],
  ['a request', 3_000, { hasOpenRequests: () => true }],
  ['the fair queue', 3_000, { hasWaitingRequests: () => true }],
  ['an idle client', 500, { hasLocalSessions: () => true }],
])('it waits for %s for %d ms, also if it is begun twice', (_, limitMs, ports) => {
  const shutdown = idleShutdown(ports);
  shutdown.begin(0);
  shutdown.begin(100);
  shutdown.tick(limitMs - 1);
  expect(shutdown.isClosed).toBe(false);
  shutdown.tick(limitMs);
  expect(shutdown.isClosed).toBe(true);
});

test('it waits for an action of the dashboard', () => {
  const shutdown = idleShutdown();
  // The link closes before it has any event.
  const transport = new DashboardTransport(
    () => ({}) as never,
    () => undefined,
    shutdown,
  );
  const link = transport.dial('', {} as never);
  shutdown.begin(0);
  expect(shutdown.isClosed).toBe(false);

  link.close();
  link.close();
  shutdown.tick(1);
  expect(shutdown.isClosed).toBe(true);
});
