import { Outcome, RequestKind, type Request } from '#core/envelope/frames.js';
import { Bench } from '../testing/bench.js';

const watch = (bench: Bench, callId: number): Request | undefined => {
  bench.read(callId, RequestKind.watch, true);
  return bench.take()[0];
};

/** `position`: another proxy or node goes on with it. */
const message = (number: number, position: number) => ({
  number,
  more: true,
  payload: new Uint8Array([number]),
  position: new Uint8Array([position]),
});

describe('watches', () => {
  test('have no time limit, and each message is passed on', () => {
    const bench = new Bench().open();
    const sent = watch(bench, 1);
    expect(sent).toMatchObject({ timeoutMs: 0, credit: 8 });
    bench.reply(sent, message(0, 100));
    bench.reply(sent, message(1, 101));
    bench.reply(sent, message(1, 102));
    expect(bench.messages.map(([callId, number]) => [callId, number])).toEqual([
      [1, 0],
      [1, 1],
      [1, 1],
    ]);
    bench.pass(700_000);
    expect(bench.outcome(1)).toBe('pending');
  });

  test('resume after their last message on a new connection, with credit for the free window', () => {
    const bench = new Bench().open();
    const sent = watch(bench, 1);
    bench.reply(sent, message(0, 100));
    bench.reply(sent, message(1, 101));
    bench.handle({ type: 'taken', callIds: [1] });
    bench.lost();
    bench.pass(1_000);
    bench.connected();
    const resumed = bench.take().filter(({ kind }) => kind === RequestKind.watch);
    expect(resumed).toMatchObject([{ position: new Uint8Array([101]), credit: 7 }]);
  });

  test('that are sent again get more credit only after their first message', () => {
    const bench = new Bench().open();
    const sent = watch(bench, 1);
    for (let at = 0; at < 8; at += 1) bench.reply(sent, message(1, at));
    bench.lost();
    bench.pass(1_000);
    bench.connected();
    const [resumed] = bench.take().filter(({ kind }) => kind === RequestKind.watch);
    for (let at = 0; at < 8; at += 1) bench.handle({ type: 'taken', callIds: [1] });
    expect(bench.take()).toEqual([]);
    bench.reply(resumed, message(1, 7));
    expect(bench.take()).toMatchObject([{ id: resumed?.id, kind: RequestKind.grant, credit: 4 }]);
  });

  test('are retried if their node stops; a limit refuses only new ones', () => {
    const bench = new Bench().open();
    const first = watch(bench, 1);
    bench.reply(first, message(0, 100));
    const overloaded = { outcome: Outcome.notDone, code: 'overloaded' };
    bench.reply(first, overloaded);
    bench.pass(100);
    expect(bench.take()).toMatchObject([{ position: new Uint8Array([100]) }]);
    bench.reply(watch(bench, 2), overloaded);
    expect([bench.outcome(1), bench.outcome(2)]).toEqual(['pending', 'not-done overloaded']);
  });

  test('count as unanswered requests only until their first message', () => {
    const bench = new Bench({ endpoints: 2 });
    bench.handle({ type: 'connect' });
    bench.connected({ requestsMax: 1 });
    const first = watch(bench, 1);
    expect(watch(bench, 2)).toBeUndefined();
    bench.reply(first, message(0, 100));
    const [second] = bench.take();
    expect(second?.kind).toBe(RequestKind.watch);
    bench.reply(second, message(0, 100));
    bench.read(3);
    bench.read(4);
    expect(bench.take()).toHaveLength(1);
    // A silent proxy is left only if it owes an answer.
    const quiet = new Bench({ endpoints: 2 });
    quiet.handle({ type: 'connect' });
    quiet.connected();
    quiet.reply(watch(quiet, 1), message(0, 100));
    for (let passed = 0; passed < 100_000; passed += 100) {
      quiet.pass(100);
      for (const request of quiet.take()) quiet.reply(request);
    }
    expect(quiet.hangUps).toBe(0);
  });

  test('that are cancelled end on the server, at the latest after the first message', () => {
    const bench = new Bench().open();
    const begun = watch(bench, 1);
    bench.reply(begun, message(0, 100));
    bench.handle({ type: 'cancel', callId: 1 });
    expect(bench.take()).toMatchObject([{ id: begun?.id, kind: RequestKind.cancel }]);
    const early = watch(bench, 2);
    bench.handle({ type: 'cancel', callId: 2 });
    expect(bench.take()).toMatchObject([{ id: early?.id, kind: RequestKind.cancel }]);
    bench.reply(early, message(0, 100));
    expect(bench.take()).toMatchObject([{ id: early?.id, kind: RequestKind.cancel }]);
    expect([bench.outcome(1), bench.outcome(2)]).toEqual([
      'not-done cancelled',
      'not-done cancelled',
    ]);
    expect(bench.messages).toHaveLength(1);
  });

  test('end when the client is closed, and other calls are still answered', () => {
    const bench = new Bench().open();
    const sent = watch(bench, 1);
    bench.reply(sent, message(0, 100));
    bench.read(2);
    const [read] = bench.take();
    bench.handle({ type: 'close' });
    expect([bench.outcome(1), bench.outcome(2)]).toEqual(['not-done closed', 'pending']);
    expect(bench.take()).toMatchObject([{ id: sent?.id, kind: RequestKind.cancel }]);
    bench.reply(read);
    expect(bench.outcome(2)).toBe('ok');
    bench.reply(bench.take()[0]);
    expect(bench.closed).toBe(1);
  });
});

test('a long range that is cancelled during a failover ends at its next message', () => {
  const bench = new Bench().open();
  bench.read(1, RequestKind.read, true);
  bench.reply(bench.take()[0], message(0, 100));
  bench.lost();
  bench.pass(1_000);
  bench.connected();
  const [resumed] = bench.take().filter(({ kind }) => kind === RequestKind.read);
  bench.handle({ type: 'cancel', callId: 1 });
  bench.take();
  bench.reply(resumed, message(1, 101));
  expect(bench.take()).toMatchObject([{ id: resumed?.id, kind: RequestKind.cancel }]);
});
