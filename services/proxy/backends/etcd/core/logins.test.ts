import { WAITING_MAX } from '../../../../../core/session/password-queue.js';
import { AuthenticateRequest } from '../../../../../proto/generated/messages.js';
import { RecordedCall } from '../../../testing/recorded-call.js';
import { LoginCall, LoginTurns } from './logins.js';

const FAILED = 'etcdserver: authentication failed, invalid user ID or password';

function logins() {
  const proxy = { wakeAt: Infinity };
  const turns = new LoginTurns({
    wakeAt: (time) => (proxy.wakeAt = time),
    wrongPassword: () => undefined,
  });
  const logIn = (name = 'root'): RecordedCall => {
    const call = new RecordedCall((ports) => new LoginCall(ports, turns, { address: '10.0.0.1' }));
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

test('long names that begin alike share their pause', () => {
  const { logIn } = logins();
  logIn('a'.repeat(300)).fail(1, 'login-failed', FAILED);
  expect(logIn('a'.repeat(301)).sent).toEqual([]);
});

test('if too many wait, one is refused', () => {
  const { logIn } = logins();
  const calls = Array.from({ length: 16 + WAITING_MAX + 1 }, () => logIn());
  expect(calls.flatMap(({ ended }) => ended?.code ?? [])).toEqual(['overloaded']);
});
