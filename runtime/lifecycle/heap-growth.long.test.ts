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
