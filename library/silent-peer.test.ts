/** A proxy that is frozen, gone or cut off from the nodes answers no call, and breaks no connection. */
import { Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { Bench } from './testing/bench.js';

const CUT_OFF = { outcome: Outcome.notDone, code: 'no-leader' };
const isPing = ({ kind }: Request): boolean => kind === RequestKind.ping;

/** Time passes, while each endpoint accepts connections, and answers only pings (by `pongs`) and new watches. */
function passWithPongs(bench: Bench, ms: number, ...pongs: Partial<Reply>[]): void {
  const pongOfLink = () => pongs[Number(bench.session.search.link?.address.at(-1))];
  for (let passed = 0; passed < ms; passed += 50) {
    const dials = bench.dials.length;
    bench.pass(50);
    for (const request of bench.take()) {
      if (isPing(request)) bench.reply(request, pongOfLink());
      else if (request.kind === RequestKind.watch) bench.reply(request, { more: true });
    }
    for (let at = dials; at < bench.dials.length; at++)
      bench.connected({}, pongs[bench.dials[at] ?? 0]);
  }
}

function watching(): Bench {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.read(1, RequestKind.watch, true);
  bench.reply(bench.take()[0], { more: true });
  return bench;
}

test('a write goes to the next endpoint after 0.6 s, with the same numbers', () => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.write(1);
  const [sent] = bench.take();
  bench.pass(599);
  expect([bench.dials, bench.take().map(isPing)]).toEqual([[0], [true]]);
  bench.pass(1);
  expect([bench.hangUps, bench.dials]).toEqual([0, [0, 1]]);
  bench.connected();
  expect(bench.hangUps).toBe(1);
  const [again] = bench.take();
  expect([again?.session, again?.sequence]).toEqual([sent?.session, sent?.sequence]);
});

test('a watch goes to the next endpoint within a second', () => {
  const bench = watching();
  passWithPongs(bench, 5_000);
  expect(bench.dials).toEqual([0]);
  bench.pass(900);
  expect(bench.dials).toEqual([0, 1]);
});

test('a watch leaves a proxy that is cut off', () => {
  const bench = watching();
  passWithPongs(bench, 500, CUT_OFF);
  expect(bench.dials).toEqual([0, 1]);
});

test('a watch keeps its connection while all proxies are cut off, and tries them ever more slowly', () => {
  const bench = watching();
  passWithPongs(bench, 5_000, CUT_OFF, CUT_OFF);
  bench.dials = [];
  passWithPongs(bench, 3_000, CUT_OFF, CUT_OFF);
  expect([bench.session.search.link?.id, bench.dials]).toEqual([1, [1, 0, 1, 0]]);
});

test.each([
  ['calls that time out', RequestKind.read, { outcome: Outcome.notDone, code: 'timeout' }],
  ['stale reads', RequestKind.staleRead, {}],
])('%s do not hide that a proxy is cut off', (_, kind, reply) => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.write(1);
  for (let id = 2; id < 6; id += 1) {
    bench.read(id, kind);
    bench.reply(bench.sent.at(-1), reply);
    passWithPongs(bench, 50, CUT_OFF);
  }
  expect(bench.dials).toEqual([0, 1]);
});

test('a client sends no ping while it is idle, or gets answers', () => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.pass(5_000);
  for (let id = 1; id < 10; id += 1) {
    bench.read(id);
    bench.pass(150);
    bench.reply(bench.sent.at(-1));
  }
  expect(bench.take().filter(isPing)).toEqual([]);
});

test('a client does not fail over while a long answer is arriving', () => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.read(1);
  for (let ms = 0; ms < 5_000; ms += 100) {
    bench.pass(100);
    bench.handle({ type: 'receiving' });
  }
  expect(bench.dials).toEqual([0]);
});

test.each([2_000, 8_000])('a pause of the client of %i ms does not count', (ms) => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.write(1);
  bench.pass(200);
  bench.now += ms;
  bench.handle({ type: 'tick' });
  expect(bench.dials).toEqual([0]);
});

test('if no endpoint answers a call, the time between failovers grows', () => {
  const bench = new Bench({ endpoints: 2, timeoutMs: 60_000 }).open();
  bench.write(1);
  passWithPongs(bench, 50_000);
  expect(bench.dials.length).toBeGreaterThan(2);
  expect(bench.dials.length).toBeLessThanOrEqual(6);
});

test('on a slow link, the client learns the delay and then stays', () => {
  const bench = new Bench({ endpoints: 2 }).open();
  bench.read(1, RequestKind.watch, true);
  for (let round = 0; round < 40; round += 1) {
    const [dials, sent] = [bench.dials.length, bench.take()];
    for (let waited = 0; waited < 1_500 && bench.dials.length === dials; waited += 100)
      bench.pass(100);
    if (bench.dials.length > dials) {
      bench.take();
      bench.connected();
    } else {
      for (const request of [...sent, ...bench.take()])
        bench.reply(request, { more: request.kind === RequestKind.watch });
    }
  }
  expect(bench.dials).toEqual([0, 1, 0]);
});

test('a dial without an answer goes on to the next endpoint, and gets more time in each round', () => {
  const bench = new Bench({ endpoints: 2 });
  bench.handle({ type: 'connect' });
  bench.pass(500);
  expect(bench.dials).toEqual([0, 1]);
  bench.pass(1_500);
  expect(bench.dials).toEqual([0, 1, 0]);
});

test('a client with one endpoint keeps its connection and two attempts, while nothing answers', () => {
  const bench = new Bench().open();
  bench.write(1);
  bench.pass(20_000);
  expect(bench.session.search.openLinks).toEqual([1, 2, bench.dials.length]);
});

test('with TLS and a round trip of 600 ms, the first dial and the first ping succeed', () => {
  const bench = new Bench({ endpoints: 2 });
  bench.read(1);
  for (let step = 0; step < 3; step += 1) {
    bench.pass(600);
    bench.handle({ type: 'receiving' }, 1);
  }
  bench.pass(600);
  bench.connected({}, {}, 1);
  bench.pass(800);
  expect([bench.session.search.openLinks, bench.take().some(isPing)]).toEqual([[1], true]);
});

test('a frozen proxy, whose host still accepts connections, is left after 0.5 s', () => {
  const bench = new Bench({ endpoints: 2 });
  bench.read(1);
  bench.handle({ type: 'receiving' });
  bench.pass(500);
  expect(bench.dials).toEqual([0, 1]);
});

test('opening the session may take as long as the waiting write with the longest timeout', () => {
  const bench = new Bench({ timeoutMs: 1_000 });
  bench.write(1);
  bench.write(2, 60_000);
  bench.connected();
  expect(bench.take()).toMatchObject([{ kind: RequestKind.openSession, timeoutMs: 59_750 }]);
});
