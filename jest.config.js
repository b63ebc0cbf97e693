import { availableParallelism } from 'node:os';
import process from 'node:process';

/** Tests that are slow, or need more than Node, run only if an argument names them, as in `npm test -- .long.test.ts`. */
const isRequested = process.argv.slice(2).some((word) => /\.long\b/.test(word));

export default {
  roots: [
    'core',
    'dashboard',
    'deploy',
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
    '\\.ts$': [
      '@swc/jest',
      { jsc: { target: 'es2022' }, sourceMaps: true, inlineSourcesContent: false },
    ],
  },
  extensionsToTreatAsEsm: ['.ts'],
  resolver: './testing/jest/resolver.cjs',
  testEnvironment: './testing/jest/environment.js',
  testEnvironmentOptions: { globalsCleanup: 'off' },
  setupFilesAfterEnv: ['./testing/jest/setup.js'],
  // testing/end-to-end/temporary.ts has a range of ports for each of six workers.
  maxWorkers: Math.min(availableParallelism(), 6),
  // Node keeps the modules of every test file in memory, and collecting such a heap takes seconds. A new worker is cheaper.
  workerIdleMemoryLimit: '400MB',
  // The limit is high because the machine may be busy. It should catch tests that hang, not slow ones.
  testTimeout: 120_000,
  // A worker may need more than Jest's default of 500 ms to exit. One that a socket or an interval keeps alive is still reported.
  workerGracefulExitTimeout: 10_000,
};
