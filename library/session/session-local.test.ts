/** Tests the failover between two proxies in front of etcd. Only the proxy that got a write can deduplicate it. */
import {
  emptyReply,
  failure,
  NO_BYTES,
  Outcome,
  RequestKind,
  type Request,
} from '#core/envelope/frames.js';
import { ClientSession, SESSION_DEFAULTS } from './session.js';

const WELCOME = {
  protocol: 1,
  clusterId: 'etcd',
  name: 'proxy',
  nodeId: 0,
  requestsMax: 0,
  bytesMax: 0,
  sessionTimeoutMs: 0,
  release: '',
  hasLocalSessions: true,
};
const STEP_MS = 50;
const FIRST_PROXY = 'first';
const SECOND_PROXY = 'second';
/** The values of `REDIALS_MAX` in dialer.ts and `BOUND_PEER_GRACE_MS` in failover.ts. */
const REDIALS_MAX = 5;
const GRACE_SECONDS = 5;

function withCallInFlight(kind: RequestKind) {
  const dialled: string[] = [];
  const sent: Request[] = [];
  const ignore = (): void => undefined;
  const session = new ClientSession(
    { ...SESSION_DEFAULTS, endpoints: [FIRST_PROXY, SECOND_PROXY] },
    {
      dial: (endpoint) => void dialled.push(endpoint),
      send: (requests) => void sent.push(...requests),
      hangUp: ignore,
      settle: ignore,
      closed: ignore,
    },
  );
  const call = {
    callId: 1,
    kind,
    method: 1,
    payload: NO_BYTES,
    timeoutMs: 0,
    minRevision: 0,
    requestId: null,
  };
  session.handle({ type: 'calls', calls: [call] }, 0);
  session.handle({ type: 'connected', welcome: WELCOME }, 0);
  const opens = sent.filter((request) => request.kind === RequestKind.openSession);
  session.handle(
    {
      type: 'replies',
      replies: opens.map(({ id }) => ({ ...emptyReply(id, Outcome.ok), session: 7 })),
    },
    0,
  );
  return { session, dialled, sent, call };
}

test('with a write in flight, the client redials the same proxy five times, and then fails over', () => {
  const { session, dialled } = withCallInFlight(RequestKind.write);
  for (let resets = 0; resets <= REDIALS_MAX; resets++) {
    session.handle({ type: 'lost', reason: 'reset', rejected: false }, 0);
    session.handle({ type: 'connected', welcome: WELCOME }, 0);
  }
  const redials = Array<string>(REDIALS_MAX).fill(FIRST_PROXY);
  expect(dialled).toEqual([FIRST_PROXY, ...redials, SECOND_PROXY]);
});

/** Answers each ping as an isolated proxy does, until the client dials again or `until` comes. Returns that time. */
function isolate(client: ReturnType<typeof withCallInFlight>, from: number, until: number): number {
  const { session, dialled, sent } = client;
  const dials = dialled.length;
  let now = from;
  for (; dialled.length === dials && now < until; now += STEP_MS) {
    session.handle({ type: 'tick' }, now);
    const pings = sent.splice(0).filter((request) => request.kind === RequestKind.ping);
    session.handle(
      {
        type: 'replies',
        replies: pings.map(({ id }) => failure(id, Outcome.notDone, 'no-leader', '')),
      },
      now,
    );
  }
  return now;
}

test.each([
  ['write', GRACE_SECONDS],
  ['leaderRead', 0],
] as const)('a %s fails over from an isolated proxy after %i s', (kind, seconds) => {
  const client = withCallInFlight(RequestKind[kind]);
  const now = isolate(client, 0, 20_000);
  expect(client.dialled).toEqual([FIRST_PROXY, SECOND_PROXY]);
  expect(Math.floor(now / 1_000)).toBe(seconds);
});

test('a new connection gets the whole grace period', () => {
  const client = withCallInFlight(RequestKind.write);
  const resetAt = isolate(client, 0, 3_000);
  client.session.handle({ type: 'lost', reason: 'reset', rejected: false }, resetAt);
  client.session.handle({ type: 'connected', welcome: WELCOME }, resetAt);

  const now = isolate(client, resetAt, 20_000);
  expect(Math.floor((now - resetAt) / 1_000)).toBe(GRACE_SECONDS);
});

describe.each(['stopping', 'not-leader'] as const)('if a read gets %s during a write', (code) => {
  function withRefusedRead(timeoutMs: number) {
    const { session, dialled, sent, call } = withCallInFlight(RequestKind.write);
    session.handle(
      { type: 'calls', calls: [{ ...call, callId: 2, kind: RequestKind.leaderRead, timeoutMs }] },
      0,
    );
    const [write, read] = sent.splice(0).slice(-2) as [Request, Request];
    session.handle({ type: 'replies', replies: [failure(read.id, Outcome.notDone, code, '')] }, 0);
    return { session, dialled, sent, call, write };
  }

  test('the client sends no more calls, and fails over when the write is answered', () => {
    const { session, dialled, sent, call, write } = withRefusedRead(SESSION_DEFAULTS.timeoutMs);
    session.handle({ type: 'calls', calls: [{ ...call, callId: 3 }] }, STEP_MS);
    expect(dialled).toEqual([FIRST_PROXY]);
    expect(sent).toEqual([]);
    session.handle({ type: 'replies', replies: [emptyReply(write.id, Outcome.ok)] }, STEP_MS);
    session.handle({ type: 'tick' }, 4 * STEP_MS);
    expect(dialled).toEqual([FIRST_PROXY, SECOND_PROXY]);
  });

  test.each([
    { limit: 'half of the timeout of the read', timeoutMs: 4_000, seconds: 2 },
    { limit: 'the grace period', timeoutMs: 60_000, seconds: GRACE_SECONDS },
  ])('the failover waits at most for $limit', ({ timeoutMs, seconds }) => {
    const { session, dialled, sent } = withRefusedRead(timeoutMs);
    let now = 0;
    for (let ticks = 0; dialled.length === 1 && ticks < 1_000; ticks++) {
      now = session.deadline();
      session.handle({ type: 'tick' }, now);
      session.handle(
        { type: 'replies', replies: sent.splice(0).map(({ id }) => emptyReply(id, Outcome.ok)) },
        now,
      );
    }
    expect(dialled).toEqual([FIRST_PROXY, SECOND_PROXY]);
    expect(Math.floor(now / 1_000)).toBe(seconds);
  });
});
