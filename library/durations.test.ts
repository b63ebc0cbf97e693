import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo } from './index.js';

test.each([
  [[Infinity], 10],
  [[2 ** 31], 10],
  [[60_000, 100], 10],
  [[100, Infinity], 10],
  [[500, 100], 5],
  [[100, 500], 5],
])(
  'during a job of 1 s, each close of %p returns after %i tenths of a second',
  (timeouts, tenths) =>
    withSteppedClock(async () => {
      const relevo = await Relevo.over(new MemoryNode(), ['memory']);
      await new Promise<void>((onStart) => {
        const job = () => {
          onStart();
          return new Promise((resolve) => setTimeout(resolve, 1_000));
        };
        relevo.lock('job', job, { ttl: 600 }).catch(() => undefined);
      });
      const start = Date.now();
      const closes = timeouts.map((ms) =>
        relevo.close(ms).then(() => Math.round((Date.now() - start) / 100)),
      );
      expect(await Promise.all(closes)).toEqual(timeouts.map(() => tenths));
    }),
);

test('an invalid duration is refused, and the client stays open', async () => {
  const relevo = await Relevo.over(new MemoryNode(), ['memory']);
  for (const wrong of [NaN, -1, '5000' as never]) {
    await expect(relevo.close(wrong)).rejects.toThrow('timeoutMs has to be milliseconds');
    await expect(relevo.lease.list({ timeoutMs: wrong })).rejects.toThrow(
      'timeoutMs has to be milliseconds',
    );
  }
  expect(() => relevo.lease.keepAlive(1, NaN)).toThrow('leftMs has to be milliseconds');
  expect(await relevo.get('a')).toBeNull();
  await relevo.close();
});
