import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MethodName } from '#core/api/methods.js';
import { NO_BYTES } from '#core/envelope/frames.js';
import type { CutOffReason } from '../../types.js';
import { serveWith } from '../../testing/endpoints.js';
import { CutOffCalls, RefusedCall } from './cut-off-calls.js';
import { toApiFailure } from './errors.js';
import { OpenCall } from './open-call.js';

const NO_LEADER = '14 leader-required etcdserver: no leader';
const CUT_OFF = '14 cut-off there is no connection available';
const RESPONSES = { write: () => true, drained: () => Promise.resolve() };

/** A proxy that has had a leader. Its puts succeed at once, and its other calls never end. */
class Calls {
  readonly guard = new CutOffCalls(() => (this.watchesEnded += 1));
  /** How each call has ended. */
  readonly ends: Record<string, string> = {};
  readonly notBegun: string[] = [];
  watchesEnded = 0;
  puts = 0;
  readonly #endpoint = serveWith(
    (name) => () =>
      name === 'Put' ? Promise.resolve(Uint8Array.of(++this.puts)) : new Promise(() => undefined),
    { cutOff: this.guard },
  );

  constructor() {
    this.elect();
  }

  elect(): void {
    this.guard.follow({ type: 'leader', node: 1, term: 1 });
    this.guard.follow({ type: 'cut-off', reason: null });
  }

  lose(): void {
    this.guard.follow({ type: 'no-leader' });
  }

  async cut(reason: CutOffReason): Promise<void> {
    this.guard.follow({ type: 'cut-off', reason });
    await nextTurn();
  }

  /** Resolves at the end of the call. */
  begin(name: string, of: MethodName, hasLeader = '', goVersion?: string): Promise<unknown> {
    const call = new OpenCall({ address: 'here' }, Infinity, [], hasLeader, goVersion);
    const ended = this.#endpoint(of)(NO_BYTES, call, RESPONSES).then(
      () => (this.ends[name] = 'ok'),
      (error: unknown) => {
        const { status, code, message } = toApiFailure(error);
        this.ends[name] = `${status} ${code} ${message}`;
        if (error instanceof RefusedCall) this.notBegun.push(name);
      },
    );
    if (name === 'cancelled') call.end();
    return ended;
  }
}

test('an election fails no call', async () => {
  const calls = new Calls();
  void calls.begin('watch', 'Watch', 'true');
  void calls.begin('keep-alive', 'LeaseKeepAlive');
  calls.lose();
  void calls.begin('put', 'Put', 'true');
  await calls.begin('cancelled', 'Put', 'true');
  expect(calls.puts).toBe(0);
  calls.elect();
  await nextTurn();
  expect(calls.ends).toEqual({ put: 'ok', cancelled: '1 cancelled cancelled' });
  expect(calls.puts).toBe(1);
});

test('without a leader, the calls that require one fail, and are not sent', async () => {
  const calls = new Calls();
  void calls.begin('watch', 'Watch', 'true');
  void calls.begin('other watch', 'Watch');
  await nextTurn();
  calls.lose();
  void calls.begin('put', 'Put', 'true');
  await calls.cut('no-leader');
  await calls.begin('late put', 'Put', 'true');
  await calls.begin('late watch', 'Watch', 'true');
  await calls.begin('other put', 'Put');
  calls.elect();
  await calls.begin('next put', 'Put', 'true');
  expect(calls.ends).toEqual({
    watch: NO_LEADER,
    put: NO_LEADER,
    'late put': NO_LEADER,
    'late watch': NO_LEADER,
    'other put': 'ok',
    'next put': 'ok',
  });
  expect([calls.puts, calls.watchesEnded, calls.notBegun]).toEqual([2, 0, ['late watch']]);
});

test('keep-alives and the logins of the Go client do not wait at a proxy that is cut off', async () => {
  const calls = new Calls();
  void calls.begin('keep-alive', 'LeaseKeepAlive');
  void calls.begin('login', 'Authenticate', '', '3.6');
  void calls.begin('other login', 'Authenticate');
  await nextTurn();
  calls.lose();
  await calls.cut('no-leader');
  expect(calls.ends).toEqual({ 'keep-alive': CUT_OFF, login: CUT_OFF });
});

test('without any node, all watches end, and new ones are refused after a delay', async () => {
  const calls = new Calls();
  calls.lose();
  await calls.cut('no-node');
  expect(calls.watchesEnded).toBe(1);
  const ended = calls.begin('watch', 'Watch');
  await nextTurn();
  expect(calls.ends).toEqual({});
  await ended;
  expect([calls.ends, calls.notBegun]).toEqual([{ watch: CUT_OFF }, ['watch']]);
});
