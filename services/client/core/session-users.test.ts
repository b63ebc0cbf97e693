import { Outcome } from '../../../core/session/frames.js';
import { Bench } from '../testing/bench.js';

test.each(['login-expired', 'too-large', 'too-many-operations'] as const)(
  'a write that was sent twice and gets %s is unknown',
  (code) => {
    const bench = new Bench().open();
    bench.write(1);
    bench.take();
    bench.lost();
    bench.connected();
    bench.reply(bench.take()[0], { outcome: Outcome.refused, code });
    expect(bench.outcome(1)).toBe(`unknown ${code} 70:2`);
  },
);

test('a proxy marks the writes of its own session, and lets no caller choose a number in it', () => {
  const bench = new Bench({ isProxy: true }).open();
  bench.write(1);
  bench.write(2, 100, { session: 33, sequence: 8 });
  bench.write(3, 100, { session: 70, sequence: 3 });
  expect(bench.take().map(({ session, inProxySession }) => [session, inProxySession])).toEqual([
    [70, true],
    [33, undefined],
  ]);
  expect(bench.outcome(3)).toBe('refused session-expired');
});
