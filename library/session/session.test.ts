import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { ONCE } from './session-types.js';
import { Bench } from '../testing/bench.js';
import { encodeRequest } from './encoded-request.js';

const numbers = (requests: Request[]) =>
  requests.map(({ session, sequence }) => [session, sequence]);
const kinds = (requests: Request[]) => requests.map(({ kind }) => kind);

describe('the session', () => {
  test('is opened by the first write, and writes are numbered from 1 in order', () => {
    const bench = new Bench();
    bench.read(1);
    expect(bench.dials).toEqual([0]);
    bench.connected();
    expect(kinds(bench.take())).toEqual([RequestKind.read]);
    bench.write(2);
    bench.write(3);
    const [opening, ...none] = bench.take();
    expect(opening).toMatchObject({ kind: RequestKind.openSession, session: 0, sequence: 0 });
    expect(none).toEqual([]);
    bench.reply(opening, { session: 70 });
    expect(numbers(bench.take())).toEqual([
      [70, 1],
      [70, 2],
    ]);
  });

  test('sends the lowest unanswered sequence number with each write', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.write(2);
    const [first, second] = bench.take();
    bench.reply(second);
    bench.write(3);
    bench.reply(first);
    bench.write(4);
    expect(bench.take().map(({ lowestAwaited }) => lowestAwaited)).toEqual([2, 4]);
  });

  test('is not needed by a write that is sent once, and that is never sent again', () => {
    const bench = new Bench();
    bench.write(1, 0, ONCE);
    bench.connected();
    expect(bench.take()).toMatchObject([{ kind: RequestKind.write, session: 0, sequence: 0 }]);
    bench.lost();
    expect(bench.settled.get(1)).toMatchObject({ outcome: 'unknown', requestId: null });
    bench.pass(5_000);
    bench.connected();
    expect(bench.take()).toEqual([]);

    bench.write(2, 0, ONCE);
    const code = 'no-leader';
    bench.reply(bench.take()[0], { outcome: Outcome.notDone, code });
    expect(bench.settled.get(2)).toMatchObject({ outcome: 'not-done', code });
  });

  test('gets a keep-alive after a third of its timeout without writes', () => {
    const bench = new Bench().open();
    bench.pass(19_999);
    expect(bench.take()).toEqual([]);
    bench.pass(2);
    const [keepAlive] = bench.take();
    expect(keepAlive).toMatchObject({ kind: RequestKind.keepAlive, session: 70 });
    bench.reply(keepAlive);
    bench.pass(15_000);
    bench.write(1);
    bench.reply(bench.take()[0]);
    bench.pass(10_000);
    expect(bench.take()).toEqual([]);
  });

  test('is replaced if it has expired, and the refused write is retried in the new one', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.reply(bench.take()[0], { outcome: Outcome.refused, code: 'session-expired' });
    const [opening] = bench.take();
    expect(opening?.kind).toBe(RequestKind.openSession);
    bench.reply(opening, { session: 90 });
    const [moved] = bench.take();
    expect(numbers(moved ? [moved] : [])).toEqual([[90, 1]]);
    bench.reply(moved);
    expect(bench.outcome(1)).toBe('ok');
  });

  test('if it expires, a retried write is unknown, and an unsent write gets a new session', () => {
    const bench = new Bench({ windowMax: 1 }).open();
    bench.write(1);
    bench.write(2);
    bench.take();
    bench.lost();
    bench.connected();
    const [again] = bench.take();
    expect(numbers(again ? [again] : [])).toEqual([[70, 2]]);
    bench.reply(again, { outcome: Outcome.refused, code: 'session-expired' });
    expect(bench.outcome(1)).toBe('unknown session-expired 70:2');
    bench.reply(bench.take()[0], { session: 90 });
    expect(numbers(bench.take())).toEqual([[90, 1]]);
  });

  test('if it cannot be opened, the waiting writes fail as not done', () => {
    const bench = new Bench();
    bench.write(1);
    bench.connected();
    const [opening] = bench.take();
    bench.write(2);
    bench.reply(opening, { outcome: Outcome.notDone, code: 'no-leader' });
    expect(bench.outcome(1)).toBe('not-done no-leader');
    expect(bench.outcome(2)).toBe('pending');
    expect(kinds(bench.take())).toEqual([RequestKind.openSession]);
  });

  test('if opening it has an unknown outcome, the waiting writes still fail as not done', () => {
    const bench = new Bench();
    bench.write(1);
    bench.connected();
    const [opening] = bench.take();
    const message = 'no leader in time; it may have happened';
    bench.reply(opening, { outcome: Outcome.unknown, code: 'no-leader', message });
    expect(bench.outcome(1)).toBe('not-done no-leader');
    expect(bench.settled.get(1)).toMatchObject({
      message: 'no session could be opened in time; nothing happened: try again',
    });
  });

  test.each([
    ['no-leader', Outcome.notDone, 'repeat it only under its request id'],
    ['too-large', Outcome.refused, 'repeat it only under its request id'],
    ['session-expired', Outcome.refused, 'read the keys before you write again'],
  ])('after a lost answer, %s does not say that nothing happened', (code, outcome, remedy) => {
    const bench = new Bench().open();
    bench.write(1);
    bench.take();
    bench.lost();
    bench.pass(bench.config.retryMsMax);
    bench.connected();
    bench.reply(bench.take()[0], { outcome, code, message: 'why; nothing happened: try again' });
    expect(bench.settled.get(1)).toMatchObject({
      outcome: 'unknown',
      message: `why; an earlier attempt may have happened: ${remedy}`,
    });
  });

  test('a write without a request id gets no advice to repeat it', () => {
    const bench = new Bench().open();
    bench.write(1, 100, ONCE);
    bench.handle({ type: 'cancel', callId: 1 });
    expect(bench.settled.get(1)).toHaveProperty(
      'message',
      expect.stringContaining('may have happened: read the keys first'),
    );
  });

  test('a write that a failover cuts off does not get the advice for another call', () => {
    const bench = new Bench({ endpoints: 2 }).open();
    bench.read(1);
    const [read] = bench.take();
    bench.write(2, 0, ONCE);
    bench.reply(read, { outcome: Outcome.notDone, code: 'stopping', message: 'why; try again' });
    bench.connected();
    bench.pass(500);
    const message = 'the client has changed to a new connection to endpoint-1';
    expect(bench.settled.get(2)).toMatchObject({ outcome: 'unknown', message });
  });

  test('if a node has no leader, opening it is retried after a backoff', () => {
    const bench = new Bench();
    bench.write(1);
    bench.connected({ nodeId: 3 });
    bench.reply(bench.take()[0], { outcome: Outcome.notDone, code: 'no-leader' });
    expect(bench.take()).toEqual([]);
    bench.pass(60);
    expect(kinds(bench.take())).toEqual([RequestKind.openSession]);
  });
});

describe('failover', () => {
  test('after a lost connection, unanswered writes are retried in order, with the same ids', () => {
    const bench = new Bench().open();
    for (const id of [1, 2, 3]) bench.write(id);
    const [first] = bench.take();
    bench.reply(first);
    bench.read(4);
    bench.lost();
    bench.write(5);
    expect(bench.dials).toEqual([0, 0]);
    bench.take();
    bench.connected();
    const again = bench.take();
    expect(numbers(again)).toEqual([
      [70, 3],
      [70, 4],
      [0, 0],
      [70, 5],
    ]);
    for (const request of again) bench.reply(request);
    expect([1, 2, 3, 4, 5].map((id) => bench.outcome(id))).toEqual(Array(5).fill('ok'));
  });

  test('endpoints are dialled in turn, with a backoff after the first round', () => {
    const bench = new Bench({ endpoints: 3 }).open();
    bench.dials = [];
    bench.lost();
    bench.lost();
    bench.lost();
    expect(bench.dials).toEqual([1, 2, 0]);
    bench.lost();
    expect(bench.dials).toEqual([1, 2, 0]);
    bench.pass(70);
    expect(bench.dials).toEqual([1, 2, 0, 1]);
    for (let attempt = 0; attempt < 40; attempt += 1) {
      const [dials, lostAt] = [bench.dials.length, bench.now];
      bench.lost();
      while (bench.dials.length === dials) bench.pass(1);
      expect(bench.now - lostAt).toBeLessThan(630);
    }
    expect(bench.now - 5_000).toBeGreaterThan(4_000);
  });

  test('late replies of a lost connection are ignored', () => {
    const bench = new Bench().open();
    bench.write(1);
    const [old] = bench.take();
    bench.lost();
    bench.connected();
    bench.reply(old);
    expect(bench.outcome(1)).toBe('pending');
  });

  test('the reply "stopping" causes an immediate failover', () => {
    const bench = new Bench({ endpoints: 2 }).open();
    bench.write(1);
    bench.reply(bench.take()[0], { outcome: Outcome.notDone, code: 'stopping' });
    bench.connected();
    expect([bench.hangUps, bench.dials]).toEqual([1, [0, 1]]);
    expect(numbers(bench.take())).toEqual([[70, 2]]);
  });

  test('a node’s "no leader" is tried again, a proxy’s is final', () => {
    for (const nodeId of [0, 6788]) {
      const bench = new Bench();
      bench.handle({ type: 'connect' });
      bench.connected({ nodeId });
      bench.read(1);
      bench.reply(bench.take()[0], { outcome: Outcome.notDone, code: 'no-leader' });
      expect(bench.outcome(1)).toBe(nodeId === 0 ? 'not-done no-leader' : 'pending');
      bench.pass(60);
      expect(bench.take()).toHaveLength(nodeId === 0 ? 0 : 1);
    }
  });

  test('a rejection by the only endpoint refuses what was never sent', () => {
    const bench = new Bench();
    bench.write(1);
    bench.lost(true);
    expect(bench.outcome(1)).toBe('refused wrong-cluster');
    expect(bench.dials).toEqual([0]);
    expect(bench.session.deadline()).toBeGreaterThan(bench.now + 20_000);
    bench.write(2);
    expect(bench.dials).toEqual([0, 0]);
  });
});

describe('outcomes', () => {
  test('a write that times out is not done if it was never sent, and otherwise unknown', () => {
    const bench = new Bench().open();
    bench.write(1, 100);
    bench.take();
    bench.lost();
    bench.write(2, 100);
    bench.pass(120);
    expect(bench.outcome(1)).toBe('unknown timeout 70:2');
    expect(bench.outcome(2)).toBe('not-done timeout');
    bench.connected();
    expect(bench.take()).toEqual([]);
  });

  test('a cancelled call has the same outcome as after a timeout', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.read(2);
    bench.handle({ type: 'cancel', callId: 1 });
    bench.handle({ type: 'cancel', callId: 2 });
    bench.handle({ type: 'cancel', callId: 2 });
    expect(bench.outcome(1)).toBe('unknown cancelled 70:2');
    expect(bench.outcome(2)).toBe('not-done cancelled');
  });

  test('a write stays unknown if an attempt got no reply, and its retry is not done', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.take();
    bench.lost();
    bench.connected();
    bench.reply(bench.take()[0], { outcome: Outcome.notDone, code: 'no-leader' });
    expect(bench.outcome(1)).toBe('unknown no-leader 70:2');
  });

  test('a write waits for an overloaded server within its timeout, and only later writes wait behind it', () => {
    const bench = new Bench().open();
    const overloaded = { outcome: Outcome.notDone, code: 'overloaded' };
    bench.write(1, 120);
    bench.reply(bench.take()[0], overloaded);
    bench.write(2);
    bench.read(3);
    expect(bench.take()).toMatchObject([{ kind: RequestKind.read }]);
    bench.pass(50);
    const sent = bench.take();
    expect(sent).toMatchObject([{ sequence: 2 }, { sequence: 3 }]);
    bench.reply(sent[0], overloaded);
    expect(bench.outcome(1)).toBe('not-done overloaded');
  });

  test('a write waits for a read-only cluster, also after a lost attempt, unless a retry could apply it twice', () => {
    const bench = new Bench().open();
    bench.write(1);
    for (const outcome of [Outcome.notDone, Outcome.unknown]) {
      bench.reply(bench.take()[0], { outcome, code: 'read-only' });
      bench.pass(100);
    }
    const sent = bench.take();
    expect([sent, bench.outcome(1)]).toMatchObject([[{ sequence: 2 }], 'pending']);

    bench.write(2, 0, ONCE);
    bench.reply(bench.take()[0], { outcome: Outcome.unknown, code: 'read-only' });
    expect(bench.outcome(2)).toMatch(/^unknown read-only/);
  });

  test('a write to a read-only cluster is not sent so late that its outcome would be unknown', () => {
    const bench = new Bench().open();
    bench.write(1, 60);
    bench.reply(bench.take()[0], { outcome: Outcome.notDone, code: 'read-only' });
    bench.pass(100);
    expect(bench.outcome(1)).toBe('not-done read-only');
  });

  test('refusals are passed on', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.reply(bench.take()[0], { outcome: Outcome.refused, code: 'duplicate-key' });
    expect(bench.outcome(1)).toBe('refused duplicate-key');
  });

  test('a write with a given request id is sent with it, and counts as possibly applied', () => {
    const bench = new Bench();
    bench.write(1, 100, { session: 33, sequence: 8 });
    bench.connected();
    const [repeated] = bench.take();
    expect(repeated).toMatchObject({ session: 33, sequence: 8, lowestAwaited: 1 });
    bench.reply(repeated, { outcome: Outcome.refused, code: 'session-expired' });
    expect(bench.outcome(1)).toBe('unknown session-expired 33:8');
    bench.write(2, 100, { session: 33, sequence: 8 });
    bench.reply(bench.take()[0]);
    expect(bench.outcome(2)).toBe('ok');
  });

  test('an abandoned number stays awaited until half the window is needed', () => {
    const bench = new Bench({ windowMax: 8 }).open();
    bench.write(1, 50);
    bench.take();
    bench.pass(60);
    const lowest: number[] = [];
    for (let id = 2; id < 8; id += 1) {
      bench.write(id);
      const [request] = bench.take();
      lowest.push(request?.lowestAwaited ?? 0);
      bench.reply(request);
    }
    expect(lowest.slice(0, 2)).toEqual([2, 2]);
    expect(lowest.at(-1)).toBeGreaterThan(5);
  });

  test('the result of a long answer contains all its messages', () => {
    const bench = new Bench().open();
    bench.read(1);
    const [request] = bench.take();
    bench.reply(request, { more: true, payload: new Uint8Array([1]) });
    bench.reply(request, { more: true, number: 1, payload: new Uint8Array([2]) });
    bench.reply(request, { number: 2, payload: new Uint8Array([3]) });
    expect(bench.settled.get(1)).toMatchObject({
      payload: new Uint8Array([3]),
      messages: [new Uint8Array([1]), new Uint8Array([2])],
    });
  });

  test('if an answer restarts at another node, its earlier messages are discarded', () => {
    const bench = new Bench().open();
    bench.read(1);
    bench.read(2);
    const [first, second] = bench.take();
    bench.reply(first, { more: true, payload: new Uint8Array([1]) });
    bench.reply(first, { more: true, number: 1, payload: new Uint8Array([2]) });
    bench.reply(first, { more: true, number: 0, payload: new Uint8Array([8]) });
    bench.reply(first, { number: 1, payload: new Uint8Array([9]) });
    expect(bench.settled.get(1)).toMatchObject({
      payload: new Uint8Array([9]),
      messages: [new Uint8Array([8])],
    });
    bench.reply(second, { more: true, payload: new Uint8Array([1]) });
    bench.reply(second, { payload: new Uint8Array([9]) });
    expect(bench.settled.get(2)).toMatchObject({ payload: new Uint8Array([9]), messages: [] });
  });

  test('streamed messages are not stored', () => {
    const bench = new Bench().open();
    bench.read(1, RequestKind.read, true);
    const [request] = bench.take();
    bench.reply(request, { more: true, payload: new Uint8Array([1]) });
    bench.reply(request, { more: true, number: 1, payload: new Uint8Array([2]) });
    expect(bench.messages).toEqual([
      [1, 0, new Uint8Array([1])],
      [1, 1, new Uint8Array([2])],
    ]);
    bench.reply(request, { number: 2, payload: new Uint8Array([3]) });
    const nothing = new Uint8Array(0);
    expect(bench.settled.get(1)).toMatchObject({
      payload: new Uint8Array([3]),
      messages: [nothing, nothing],
    });
  });

  test('a call fails as malformed if one of its messages is missing', () => {
    const bench = new Bench().open();
    bench.read(1);
    const [request] = bench.take();
    bench.reply(request, { more: true, payload: new Uint8Array([1]) });
    bench.reply(request, { number: 2, payload: new Uint8Array([3]) });
    expect(bench.settled.get(1)).toMatchObject({ outcome: 'not-done', code: 'malformed' });
  });
});

describe('bounds', () => {
  test('a write waits while the window of sequence numbers is full', () => {
    const bench = new Bench({ windowMax: 3 }).open();
    for (const id of [1, 2, 3, 4, 5]) bench.write(id);
    const [first, second, third] = bench.take();
    expect(bench.sent).toEqual([]);
    bench.reply(third);
    expect(bench.take()).toEqual([]);
    bench.reply(first);
    bench.reply(second);
    expect(bench.take()).toHaveLength(2);
  });

  test('a call waits while the peer’s limit of requests is reached', () => {
    const bench = new Bench();
    bench.handle({ type: 'connect' });
    bench.connected({ requestsMax: 2, bytesMax: 100 });
    for (const id of [1, 2, 3]) bench.read(id);
    const [first] = bench.take();
    bench.reply(first);
    expect(bench.take()).toHaveLength(1);
  });

  test('the renewal of a lease overtakes the waiting calls, also beyond `callsMax`', () => {
    const bench = new Bench({ callsMax: 3 });
    bench.handle({ type: 'connect' });
    bench.connected({ requestsMax: 1 });
    for (const id of [1, 2, 3]) bench.read(id);
    const renewal = encodeRequest('LeaseKeepAlive', { ID: 7 });
    bench.handle({
      type: 'calls',
      calls: [{ ...renewal, callId: 4, timeoutMs: 0, minRevision: 0, requestId: null }],
    });
    bench.reply(bench.take()[0]);
    expect(bench.take()).toMatchObject([{ method: renewal.method }]);
  });

  test('other calls leave room for a renewal', () => {
    const bench = new Bench();
    bench.handle({ type: 'connect' });
    bench.connected({ requestsMax: 128 });
    for (let id = 1; id <= 130; id += 1) bench.read(id);
    expect(bench.take()).toHaveLength(127);
    const renewal = encodeRequest('LeaseKeepAlive', { ID: 7 });
    bench.handle({
      type: 'calls',
      calls: [{ ...renewal, callId: 200, timeoutMs: 0, minRevision: 0, requestId: null }],
    });
    expect(bench.take()).toMatchObject([{ method: renewal.method }]);
  });

  test('a call beyond `callsMax` fails as overloaded', () => {
    const bench = new Bench({ callsMax: 1 });
    bench.read(1);
    bench.read(2);
    expect(bench.outcome(2)).toBe('not-done overloaded');
  });
});

describe('the end', () => {
  test('close waits for what is pending, ends the session and hangs up', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.handle({ type: 'close' });
    bench.write(2);
    expect(bench.outcome(2)).toBe('not-done closed');
    bench.reply(bench.take()[0]);
    const [ending] = bench.take();
    expect(ending).toMatchObject({ kind: RequestKind.closeSession, session: 70 });
    bench.reply(ending);
    expect([bench.hangUps, bench.closed]).toEqual([1, 1]);
  });

  test('a session with an unknown write is left to expire, so that it may be repeated', () => {
    const bench = new Bench().open();
    bench.write(1, 50);
    bench.pass(60);
    bench.take();
    bench.handle({ type: 'close' });
    expect(bench.take()).toEqual([]);
    expect(bench.closed).toBe(1);
  });

  test('abort fails a sent write as unknown, and an unsent one as not done', () => {
    const bench = new Bench().open();
    bench.write(1);
    bench.lost();
    bench.write(2);
    bench.handle({ type: 'abort' });
    expect([bench.outcome(1), bench.outcome(2), bench.closed]).toEqual([
      'unknown closed 70:2',
      'not-done closed',
      1,
    ]);
  });
});
