import { availableParallelism } from 'node:os';
import process from 'node:process';

// The workers inherit this. Each would warn that Jest's support for ES modules is experimental.
if (process.allowedNodeEnvironmentFlags.has('--disable-warning')) {
  process.execArgv.push('--disable-warning=ExperimentalWarning');
}

/** Tests are next to their sources. swc transforms the ES modules, and `npm run verify` checks the types. */
export default {
  testEnvironment: './testing/jest/environment.js',
  testEnvironmentOptions: { globalsCleanup: 'off' },
  setupFilesAfterEnv: ['./testing/jest/equality.js'],
  reporters: process.argv.includes('--verbose')
    ? ['default']
    : ['./testing/jest/reporter.js', ['summary', { summaryThreshold: 0 }]],
  // testing/end-to-end/temporary.ts has a range of ports for each of six workers.
  maxWorkers: Math.min(availableParallelism(), 6),
  // Node keeps the modules of every test file in memory, and collecting such a heap takes seconds. A new worker is cheaper.
  workerIdleMemoryLimit: '400MB',
  // The limit is high because the machine may be busy. It should catch tests that hang, not slow ones.
  testTimeout: 120_000,
  // A worker may need more than Jest's default of 500 ms to exit. One that a socket or an interval keeps alive is still reported.
  workerGracefulExitTimeout: 10_000,
  // deploy/ is a separate package with its own tests. No pattern here may depend on the path of the checkout.
  roots: ['core', 'dashboard', 'proto', 'runtime', 'services', 'simulator', 'testing', 'tools'],
  testRegex: '\\.test\\.ts$',
  // `npm run test:long` runs the long tests.
  testPathIgnorePatterns: ['\\.long\\.test\\.ts$'],
  extensionsToTreatAsEsm: ['.ts'],
  transform: {
    '^.+\\.ts$': [
      '@swc/jest',
      {
        jsc: { parser: { syntax: 'typescript' }, target: 'es2022' },
        module: { type: 'es6' },
        sourceMaps: true,
        inlineSourcesContent: false,
      },
    ],
  },
  // Imports use the name of the built .js file.
  moduleNameMapper: { '^(\\.{1,2}/.*)\\.js$': '$1' },
};
