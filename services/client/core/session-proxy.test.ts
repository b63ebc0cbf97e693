import { Bench } from '../testing/bench.js';

test('a proxy does not keep the answers after a write that was given up', () => {
  const bench = new Bench({ isProxy: true }).open();
  bench.write(1, 50);
  bench.take();
  bench.pass(60);
  bench.write(2);
  const [next] = bench.take();
  expect([next?.sequence, next?.lowestAwaited]).toEqual([3, 3]);
});
