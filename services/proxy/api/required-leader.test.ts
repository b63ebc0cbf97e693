import { jest } from '@jest/globals';
import { METHODS } from '../../../core/api/methods.js';
import { NO_BYTES } from '../../../core/call/frames.js';
import { failureOf } from './errors.js';
import { OpenCall } from './open-call.js';
import { RequiredLeader } from './required-leader.js';

const NO_LEADER = '14 not-done etcdserver: no leader';
const RESPONSES = { write: () => true, drained: () => Promise.resolve() };

/** A proxy that has had a leader. Its puts succeed at once, and its streams never end. */
class Calls {
  readonly leader = new RequiredLeader();
  /** How each call has ended. */
  readonly ends: Record<string, string> = {};
  sent = 0;

  constructor() {
    this.elect();
  }

  elect(): void {
    this.leader.follow({ type: 'leader', node: 1, term: 1 });
  }

  lose(): void {
    this.leader.follow({ type: 'no-leader', previous: 1 });
  }

  begin(name: string, kind: 'unary' | 'serverStream', hasLeader = 'true'): OpenCall {
    const put = (): Promise<Uint8Array> => Promise.resolve(Uint8Array.of(++this.sent));
    const { handle } = this.leader.guard(
      kind === 'unary'
        ? { method: METHODS.Put, kind, handle: put }
        : { method: METHODS.Observe, kind, handle: () => new Promise(() => undefined) },
    );
    const call = new OpenCall({ address: 'here' }, Infinity, [], hasLeader);
    handle(NO_BYTES as never, call, RESPONSES).then(
      () => (this.ends[name] = 'ok'),
      (error: unknown) => {
        const { status, outcome, message } = failureOf(error);
        this.ends[name] = `${status} ${outcome} ${message}`;
      },
    );
    return call;
  }
}

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test('a short election fails no call', async () => {
  const calls = new Calls();
  calls.begin('stream', 'serverStream');
  calls.lose();
  calls.begin('put', 'unary');
  calls.begin('cancelled', 'unary').end();
  await jest.advanceTimersByTimeAsync(2_400);
  calls.elect();
  await jest.advanceTimersByTimeAsync(60_000);
  expect(calls.ends).toEqual({ put: 'ok', cancelled: '1 not-done cancelled' });
  expect(calls.sent).toBe(1);
});

test('without a leader, only the calls that require one fail, and are not sent', async () => {
  const calls = new Calls();
  calls.begin('stream', 'serverStream');
  calls.begin('other stream', 'serverStream', '');
  calls.lose();
  calls.begin('put', 'unary');
  await jest.advanceTimersByTimeAsync(2_500);
  calls.begin('late put', 'unary');
  calls.begin('late stream', 'serverStream');
  calls.begin('other put', 'unary', '');
  calls.elect();
  calls.begin('next put', 'unary');
  await jest.advanceTimersByTimeAsync(0);
  expect(calls.ends).toEqual({
    stream: NO_LEADER,
    put: NO_LEADER,
    'late put': NO_LEADER,
    'late stream': NO_LEADER,
    'other put': 'ok',
    'next put': 'ok',
  });
  expect(calls.sent).toBe(2);
});
