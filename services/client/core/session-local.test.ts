/** A client with two proxies, of which only one knows its session, as in front of etcd. */
import {
  emptyReply,
  failure,
  NO_BYTES,
  Outcome,
  RequestKind,
  type Request,
} from '../../../core/session/frames.js';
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

function withCallInFlight(kind: RequestKind) {
  const dialled: number[] = [];
  const sent: Request[] = [];
  const ignore = (): void => undefined;
  const session = new ClientSession(
    { ...SESSION_DEFAULTS, endpoints: 2 },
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

test('it dials the proxy of its write again, but not for ever', () => {
  const { session, dialled } = withCallInFlight(RequestKind.write);
  for (let resets = 0; resets < 6; resets++) {
    session.handle({ type: 'lost', reason: 'reset', rejected: false }, 0);
    session.handle({ type: 'connected', welcome: WELCOME }, 0);
  }
  expect(dialled).toEqual([0, 0, 0, 0, 0, 0, 1]);
});

test.each([
  ['write', 5],
  ['leaderRead', 0],
] as const)('with a %s, it leaves a proxy that is cut off after %i s', (kind, seconds) => {
  const { session, dialled, sent } = withCallInFlight(RequestKind[kind]);
  let now = 0;
  for (; dialled.length === 1 && now < 20_000; now += STEP_MS) {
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
  expect([dialled, Math.floor(now / 1_000)]).toEqual([[0, 1], seconds]);
});

describe.each(['stopping', 'not-leader'] as const)('after the reply %s to another call', (code) => {
  function withRefusedCall(timeoutMs: number) {
    const { session, dialled, sent, call } = withCallInFlight(RequestKind.write);
    session.handle(
      { type: 'calls', calls: [{ ...call, callId: 2, kind: RequestKind.leaderRead, timeoutMs }] },
      0,
    );
    const [write = 0, refused = 0] = sent
      .splice(0)
      .slice(-2)
      .map(({ id }) => id);
    session.handle({ type: 'replies', replies: [failure(refused, Outcome.notDone, code, '')] }, 0);
    return { session, dialled, sent, call, write };
  }

  test('it sends no more calls, and leaves when its write is answered', () => {
    const { session, dialled, sent, call, write } = withRefusedCall(0);
    session.handle({ type: 'calls', calls: [{ ...call, callId: 3 }] }, STEP_MS);
    expect([dialled, sent]).toEqual([[0], []]);
    session.handle({ type: 'replies', replies: [emptyReply(write, Outcome.ok)] }, STEP_MS);
    session.handle({ type: 'tick' }, 4 * STEP_MS);
    expect(dialled).toEqual([0, 1]);
  });

  test.each([
    [4_000, 2],
    [60_000, 5],
  ])('if that call has %i ms, it leaves after %i s', (timeoutMs, seconds) => {
    const { session, dialled, sent } = withRefusedCall(timeoutMs);
    let now = 0;
    for (let ticks = 0; dialled.length === 1 && ticks < 1_000; ticks++) {
      now = session.deadline();
      session.handle({ type: 'tick' }, now);
      session.handle(
        { type: 'replies', replies: sent.splice(0).map(({ id }) => emptyReply(id, Outcome.ok)) },
        now,
      );
    }
    expect([dialled, Math.floor(now / 1_000)]).toEqual([[0, 1], seconds]);
  });
});
