import { availableParallelism } from 'node:os';
import process from 'node:process';

/**
 * Tests that are slow, or need more than Node, run only if an argument names them, as in `npm test -- .long.test.ts`.
 */
const isRequested = process.argv.slice(2).some((word) => /\.long\b/.test(word));

/**
 * swc returns a separate source map as a string, which Jest's coverage ignores: it would report the lines of the
 * compiled code. Jest parses an inline map, but such maps slow down each test file. So only coverage uses them.
 */
const hasCoverage = process.argv.slice(2).some((word) => /^--(collect-?)?coverage/i.test(word));
const sourceMaps = hasCoverage ? 'inline' : true;

if (!isRequested) {
  // A quick run tries fewer inputs than CI. See testing/jest/size.ts.
  process.env.TEST_SIZE ??= '0.05';
  // The workers inherit these flags of V8.
  process.execArgv.push(
    // V8 optimises the code again for each test file. A short file ends before inlining pays off.
    '--no-turbo-inlining',
    // The workers already use the cores, so more threads only add work.
    '--single-threaded-gc',
    // Fewer collections of young objects. The unit is MiB.
    '--min-semi-space-size=32',
    '--max-semi-space-size=32',
  );
}

export default {
  roots: [
    'core',
    'dashboard',
    'deploy',
    'library',
    'proto',
    'runtime',
    'services',
    'simulator',
    'testing',
    'tools',
  ],
  testRegex: '\\.test\\.ts$',
  testPathIgnorePatterns: isRequested ? [] : ['\\.long\\.test\\.ts$'],
  transform: {
    '\\.ts$': ['@swc/jest', { jsc: { target: 'es2022' }, sourceMaps, inlineSourcesContent: false }],
  },
  extensionsToTreatAsEsm: ['.ts'],
  resolver: './testing/jest/resolver.cjs',
  testEnvironment: './testing/jest/environment.js',
  testEnvironmentOptions: { globalsCleanup: 'off' },
  setupFilesAfterEnv: ['./testing/jest/setup.js'],
  // testing/end-to-end/temporary.ts has a range of ports for each of six workers.
  maxWorkers: Math.min(availableParallelism(), 6),
  // Node keeps the modules of every test file in memory, and collecting such a heap takes seconds.
  // A new worker is cheaper.
  workerIdleMemoryLimit: '600MB',
  // The limit is high because the machine may be busy. It should catch tests that hang, not slow ones.
  testTimeout: 120_000,
  // A worker may need more than Jest's default of 500 ms to exit. One that a socket or an interval keeps
  // alive is still reported.
  workerGracefulExitTimeout: 10_000,
};
