/** Tests stand beside their sources; ES modules are transformed by swc, types are checked by `npm run verify`. */
export default {
  testEnvironment: './scripts/test-environment.js',
  // Every core: the tests of processes mostly wait, so that the others fill the gaps.
  maxWorkers: '100%',
  // Generous, because a machine may be busy: a limit on what hangs, not on what is slow.
  testTimeout: 120_000,
  // Node keeps the modules of every test file in memory, and a worker with such a heap needs more than Jest's default of
  // 500 ms to exit. A worker that a socket or an interval keeps alive is still reported.
  workerGracefulExitTimeout: 10_000,
  // deploy/ holds a package of its own, with its own tests.
  testMatch: ['<rootDir>/**/*.test.ts', '!<rootDir>/deploy/**'],
  // Tests that take long have a command of their own: npm run test:long.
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
  // Imports name the built file.
  moduleNameMapper: { '^(\\.{1,2}/.*)\\.js$': '$1' },
};
