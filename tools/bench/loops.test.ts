import { setTimeout as pause } from 'node:timers/promises';
import { runLoop } from './loops.js';

test('an open loop counts a stall of the whole process for all operations that were due in it', async () => {
  const stallOnce = (n: number): Promise<void> => {
    if (n === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    return Promise.resolve();
  };
  const result = await runLoop({ perSecond: 1_000, warmUpMs: 0, measureMs: 300 }, stallOnce);
  expect(result.p50).toBeGreaterThan(140);
});

test.each([{ callers: 3 }, { perSecond: 500 }])(
  'failed operations are counted apart: %j',
  async (load) => {
    let calls = 0;
    const result = await runLoop({ ...load, warmUpMs: 100, measureMs: 200 }, async (n) => {
      calls += 1;
      await pause(1);
      if (n % 2 === 0) throw new Error('refused');
    });
    expect([result.failed, result.operations]).toEqual([
      Math.ceil(calls / 2),
      Math.floor(calls / 2),
    ]);
  },
);
