import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const MODULE = new URL('../../dist/runtime/lifecycle/heap-growth.js', import.meta.url);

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
