import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { needs } from '#testing/jest/needs.js';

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

/** The full collections of a program that allocates 3 GB of buffers which die young. */
async function countFullCollections(setUp: string): Promise<number> {
  const program = `
    import { setImmediate as turn } from 'node:timers/promises';
    import { afterFullCollections, limitHeapGrowth } from '${MODULE.href}';
    ${setUp};
    const kept = Buffer.alloc(200e6);
    afterFullCollections(() => console.log(kept.length));
    for (let n = 0; n < 3_000; n += 1) await turn(new Uint8Array(1e6));`;
  const words = ['--input-type=module', '--eval', program];
  const { stdout } = await promisify(execFile)(process.execPath, words);
  return stdout.split('\n').length - 1;
}

const RELEASE = parseInt(process.versions.node);

// Each release has its own problem, so its test could not fail on the other one.
needs('Node 20 or 24', RELEASE === 20 || RELEASE === 24)('the flags of V8', () => {
  if (RELEASE === 20) {
    test('a large heap is marked at the pace of allocation, and not by the clock', async () => {
      const usual = await markingTrace("setFlagsFromString('--heap-growing-percent=30')");
      // The task follows the clock. V8 says "based on time" only when it is late, which a fast host never is.
      expect(usual.includes('Step in task')).toBe(true);
      const ours = await markingTrace('limitHeapGrowth()');
      expect(ours.includes('based on allocation')).toBe(true);
      expect(ours.includes('Step in task')).toBe(false);
    });
  } else {
    test('buffers that die young need less than half of the usual full collections', async () => {
      const usual = await countFullCollections('');
      expect(await countFullCollections('limitHeapGrowth()')).toBeLessThan(usual / 2);
    });
  }
});
