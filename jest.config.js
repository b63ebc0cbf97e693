/** Tests are next to their sources. swc transforms the ES modules, and `npm run verify` checks the types. */
export default {
  testEnvironment: './scripts/test-environment.js',
  setupFilesAfterEnv: ['./scripts/test-equality.js'],
  // Use all cores. Tests of processes mostly wait, and other tests run meanwhile.
  maxWorkers: '100%',
  // The limit is high because the machine may be busy. It should catch tests that hang, not slow ones.
  testTimeout: 120_000,
  // Node keeps the modules of every test file in memory, and a worker with such a heap needs more than Jest's default of
  // 500 ms to exit. A worker that a socket or an interval keeps alive is still reported.
  workerGracefulExitTimeout: 10_000,
  // deploy/ is a separate package with its own tests.
  testMatch: ['<rootDir>/**/*.test.ts', '!<rootDir>/deploy/**'],
  // `npm run test:long` runs the long tests.
  testPathIgnorePatterns: ['/node_modules/', '/dist/', '\\.long\\.test\\.ts$'],
  modulePathIgnorePatterns: [
    '<rootDir>/dist/',
    '<rootDir>/data/',
    '<rootDir>/results/',
    '<rootDir>/deploy/',
  ],
  extensionsToTreatAsEsm: ['.ts'],
  transform: {
    '^.+\\.ts$': [
      '@swc/jest',
      { jsc: { parser: { syntax: 'typescript' }, target: 'es2022' }, module: { type: 'es6' } },
    ],
  },
  // Imports use the name of the built .js file.
  moduleNameMapper: { '^(\\.{1,2}/.*)\\.js$': '$1' },
};
