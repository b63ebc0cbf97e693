import { jest } from '@jest/globals';
import {
  emptyReply,
  failure,
  NO_BYTES,
  Outcome,
  RequestKind,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { AuthenticateResponse, PutResponse } from '#proto/generated/messages.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, type Transport } from './index.js';

const WELCOME = {
  protocol: 1,
  clusterId: 'test',
  name: 'proxy',
  nodeId: 0,
  requestsMax: 100,
  bytesMax: 100_000,
  sessionTimeoutMs: 60_000,
  release: '',
};

const header = { revision: 2 };

const ok = ({ id }: Request, payload: Uint8Array = NO_BYTES): Reply => ({
  ...emptyReply(id, Outcome.ok),
  session: 7,
  payload,
});

/** Selects the tokens that the proxy no longer accepts for a write. */
let isExpired: (token: string | undefined) => boolean;
beforeEach(() => {
  isExpired = (token) => token === 'token 1';
});

/** Connects to a proxy at which the first login has ended when a write arrives. It accepts `loginsMax` logins. */
async function connect(
  outcome: Outcome,
  loginsMax: number,
  loginOutcome: Outcome = Outcome.refused,
  onNewLogin?: () => void,
) {
  const writes: Request[] = [];
  let logins = 0;
  const answer = (request: Request): Reply => {
    if (request.kind === RequestKind.login) {
      if (logins > 0) onNewLogin?.();
      if (++logins > loginsMax) return failure(request.id, loginOutcome, 'login-failed', '');
      return ok(request, encode(AuthenticateResponse, { header, token: `token ${logins}` }));
    }
    // Each response begins with its header, so this is also an empty answer to any read.
    if (request.kind !== RequestKind.write) return ok(request, encode(PutResponse, { header }));
    writes.push(request);
    // Only an attempt with the first token can have been carried out.
    const token = request.caller?.token;
    if (isExpired(token))
      return failure(
        request.id,
        token === 'token 1' ? outcome : Outcome.refused,
        'login-expired',
        '',
      );
    return ok(request, encode(PutResponse, { header }));
  };
  const transport: Transport = {
    dial: (_, events) => {
      setImmediate(() => events.connected(WELCOME));
      return {
        send: (requests) => void setImmediate(() => events.replies(requests.map(answer))),
        close: () => undefined,
      };
    },
  };
  const relevo = await Relevo.over(transport, ['proxy'], { user: { name: 'ada', password: 'pw' } });
  return { relevo, writes };
}

test.each([
  ['may have happened keeps its number', Outcome.unknown, [1, 1]],
  ['was refused gets a new number', Outcome.refused, [1, 2]],
])('after a new login, a write that %s', async (_, outcome, sequences) => {
  const { relevo, writes } = await connect(outcome, 2);
  await relevo.put('a', '1');
  await relevo.close();
  expect(writes.map(({ sequence }) => sequence)).toEqual(sequences);
  expect(writes.map(({ caller }) => caller?.token)).toEqual(['token 1', 'token 2']);
});

test('a write that may have happened is not called refused if the new login fails', async () => {
  const { relevo } = await connect(Outcome.unknown, 1);
  await expect(relevo.put('a', '1')).rejects.toMatchObject({
    outcome: 'unknown',
    requestId: '7:1',
  });
  await relevo.close();
});

test.each([
  [Outcome.refused, { outcome: 'refused' }],
  [Outcome.unknown, { outcome: 'unknown', requestId: '7:1' }],
])(
  'a write whose logins all end gives up, with the outcome of its first attempt: %i',
  async (outcome, expected) => {
    isExpired = () => true;
    const { relevo, writes } = await connect(outcome, Infinity);
    await expect(relevo.put('a', '1')).rejects.toMatchObject({
      code: 'login-expired',
      ...expected,
    });
    expect(writes).toHaveLength(4);
    await relevo.close();
  },
);

test('a refused write does not become unknown because the new login is', async () => {
  const { relevo } = await connect(Outcome.refused, 1, Outcome.unknown);
  await expect(relevo.put('a', '1')).rejects.toMatchObject({ outcome: 'not-done' });
  await relevo.close();
});

test('a step of `auth.enable` that is not done leaves the outcome of the whole unknown', async () => {
  const { relevo } = await connect(Outcome.refused, 1, Outcome.notDone);
  await expect(relevo.auth.enable('pw')).rejects.toMatchObject({
    outcome: 'unknown',
    advice: 'some steps may have happened: enable authentication again',
  });
  await relevo.close();
});

test('the signal of a call ends its wait for a new login', async () => {
  const controller = new AbortController();
  const { relevo } = await connect(Outcome.refused, 1, Outcome.refused, () => controller.abort());
  const put = relevo.put('a', '1', { signal: controller.signal });
  await expect(put).rejects.toMatchObject({ code: 'cancelled', outcome: 'not-done' });
  await relevo.close();
});

test('the timeout of a call ends its wait for a new login', () =>
  withSteppedClock(async () => {
    const { relevo } = await connect(Outcome.unknown, 2, Outcome.refused, () =>
      jest.advanceTimersByTime(100),
    );
    const put = relevo.put('a', '1', { timeoutMs: 100 });
    await expect(put).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'unknown',
      requestId: '7:1',
    });
    await relevo.close();
  }));
