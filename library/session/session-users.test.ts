import { Outcome } from '#core/envelope/frames.js';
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
