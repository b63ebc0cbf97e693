/** `npm run simulate` with a worker whose seeds go wrong: 2 fails, 3 throws, 4 exits, and 6 never ends. */
import { writeSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';
import type { Task } from '../worker.js';
import type { RunResult } from '../../run.js';

const STDOUT = 1;

function perform({ seed }: Task): RunResult {
  if (seed === 3) throw new Error('an injected error');
  if (seed === 4) process.exit(0);
  if (seed === 6) {
    writeSync(STDOUT, 'the worker hangs\n');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
  const failure = {
    property: 'injected',
    reason: 'injected',
    replay: '',
    lines: [],
    at: 0,
    calls: [],
  };
  return {
    seed,
    hash: '0'.repeat(16),
    counters: {
      events: 0,
      simulatedMs: 0,
      calls: 0,
      answered: 0,
      checked: 0,
      undecided: 0,
      counts: new Map(),
    },
    failure: seed === 2 ? failure : null,
  };
}

if (parentPort === null) {
  // Only the main thread needs to load the simulator.
  const { runMany } = await import('../many.js');
  const { readOptions } = await import('../options.js');
  process.exitCode = await runMany(readOptions(process.argv.slice(2)), new URL(import.meta.url));
} else {
  parentPort.on('message', (task: Task) => parentPort?.postMessage(perform(task)));
}
