import { WAITING_MAX } from '#core/admission/password-queue.js';
import { AuthenticateRequest, AuthenticateResponse } from '#proto/generated/messages.js';
import { RecordedCall } from '../testing/recorded-call.js';
import { LoginCall, LoginThrottle } from './logins.js';

const FAILED = 'etcdserver: authentication failed, invalid user ID or password';

function logins() {
  const proxy = { wakeAt: Infinity, wrong: [] as object[] };
  const turns = new LoginThrottle({
    wakeAt: (time) => (proxy.wakeAt = time),
    wrongPassword: (attempt) => void proxy.wrong.push(attempt),
  });
  const logIn = (name = 'root', address = '10.0.0.1'): RecordedCall => {
    const call = new RecordedCall((ports) => new LoginCall(ports, turns, { address }));
    call.request(AuthenticateRequest, { name });
    return call;
  };
  return { proxy, turns, logIn };
}

test('a guess counts although it is cancelled, and a login that is cancelled before its turn is not sent', () => {
  const { proxy, turns, logIn } = logins();
  const guess = logIn();
  guess.tell('cancelled');
  guess.fail(1, 'login-failed', FAILED);
  const [waiting, cancelled] = [logIn(), logIn()];
  cancelled.tell('cancelled');
  expect([waiting.sent, proxy.wakeAt]).toEqual([[], 50]);
  turns.tick(50);
  expect([waiting.sent.length, cancelled.sent.length]).toEqual([1, 0]);
});

test('only a wrong password is reported, and delays the next login of its address', () => {
  const { proxy, logIn } = logins();
  logIn('root', 'good').fail(1, 'no-leader', 'etcdserver: no leader');
  logIn('root', 'evil').fail(1, 'login-failed', FAILED);
  expect(['evil', 'good'].map((address) => logIn('root', address).sent.length)).toEqual([0, 1]);
  expect(proxy.wrong).toEqual([{ address: 'evil', user: 'root' }]);
});

test('long user names with the same beginning share the delay after a wrong password', () => {
  const { logIn } = logins();
  logIn('a'.repeat(300)).fail(1, 'login-failed', FAILED);
  expect(logIn('a'.repeat(301)).sent).toEqual([]);
});

test('if too many logins wait, one is refused', () => {
  const { logIn } = logins();
  const calls = Array.from({ length: 16 + WAITING_MAX + 1 }, () => logIn());
  expect(calls.flatMap(({ ended }) => ended?.code ?? [])).toEqual(['overloaded']);
});

test("a client that still waits gets etcd's answer, and the next login gets its turn", () => {
  const { logIn } = logins();
  const [served, cancelled] = [logIn('ada'), logIn('bob')];
  const others = Array.from({ length: 16 }, (_, at) => logIn('eve', `host ${at}`));
  cancelled.tell('cancelled');
  for (const call of [served, cancelled]) call.respond(AuthenticateResponse, { token: 't' });
  expect([served.responses(AuthenticateResponse), served.ended]).toMatchObject([
    [{ token: 't' }],
    null,
  ]);
  expect([cancelled.written, cancelled.ended?.code]).toEqual([[], 'cancelled']);
  expect(others.flatMap(({ sent }) => sent)).toHaveLength(16);
});
