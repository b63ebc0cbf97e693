import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { needs } from '../../testing/jest/needs.js';

const MODULE = new URL('../../dist/runtime/lifecycle/heap-growth.js', import.meta.url);

/** What V8 says about its marking, during full collections of a heap of 600 MB. */
async function markingTrace(setUp: string): Promise<string> {
  const program = `
    import { setImmediate as turn } from 'node:timers/promises';
    import { setFlagsFromString } from 'node:v8';
    import { afterFullCollections, limitHeapGrowth } from '${MODULE.href}';
    const kept = Array.from({ length: 700_000 }, () => new Array(100).fill(0));
    ${setUp};
    gc();
    setFlagsFromString('--trace-incremental-marking');
    let collections = 0;
    afterFullCollections(() => (collections += 1));
    for (let n = 0; collections < 2; n += 1) {
      kept[n % kept.length] = new Array(100).fill(0);
      if (n % 100 === 0) await turn();
    }`;
  const words = [
    '--max-old-space-size=2048',
    '--expose-gc',
    '--input-type=module',
    '--eval',
    program,
  ];
  return (await promisify(execFile)(process.execPath, words, { maxBuffer: 1e8 })).stdout;
}

// Later releases of V8 use other words.
needs('Node 20', process.versions.node.startsWith('20.'))('the trace of V8', () => {
  test('a large heap is marked at the pace of allocation, and not by the clock', async () => {
    const usual = await markingTrace("setFlagsFromString('--heap-growing-percent=30')");
    // The task follows the clock. V8 says "based on time" only when it is late, which a fast host never is.
    expect(usual.includes('Step in task')).toBe(true);
    const ours = await markingTrace('limitHeapGrowth()');
    expect(ours.includes('based on allocation')).toBe(true);
    expect(ours.includes('Step in task')).toBe(false);
  }, 120_000);
});

test('a process near the end of its memory collects buffers long before V8 would', async () => {
  const program = `
    import { PerformanceObserver, constants } from 'node:perf_hooks';
    import { collectWhenScarce } from '${MODULE.href}';
    collectWhenScarce({ runtime: 20e6, clients: 0, data: 0, snapshots: 0, log: 0 });
    new PerformanceObserver((list) => {
      const flag = constants.NODE_PERFORMANCE_GC_FLAGS_FORCED;
      if (list.getEntries().some(({ detail }) => detail.flags & flag)) console.log('forced');
    }).observe({ entryTypes: ['gc'] });
    // Timers fire in their order, so a check runs between any two of these.
    const allocate = (left) => {
      (globalThis.kept ??= []).push(Buffer.alloc(4e6));
      if (left > 0) setTimeout(allocate, 330, left - 1);
    };
    allocate(3);`;
  const words = ['--input-type=module', '--eval', program];
  expect((await promisify(execFile)(process.execPath, words)).stdout).toContain('forced');
});

needs('Node 20 or 24', /^2[04]\./.test(process.versions.node))('buffers that die young', () => {
  test('need few full collections', async () => {
    const program = `
      import { setImmediate as turn } from 'node:timers/promises';
      import { afterFullCollections, limitHeapGrowth } from '${MODULE.href}';
      limitHeapGrowth();
      const kept = Buffer.alloc(200e6);
      afterFullCollections(() => console.log(kept.length));
      for (let n = 0; n < 3_000; n += 1) await turn(new Uint8Array(1e6));`;
    const words = ['--input-type=module', '--eval', program];
    const { stdout } = await promisify(execFile)(process.execPath, words);
    // Node 24 alone needs about 40.
    expect(stdout.split('\n').length).toBeLessThan(20);
  }, 60_000);
});
