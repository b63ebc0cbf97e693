// The lint rules. All are enforced: there is no list of exempt files, and comments in a file can't turn a rule off
// (`noInlineConfig`). Generated code is not linted.
import { defineConfig } from 'eslint/config';
import jest from 'eslint-plugin-jest';
import tseslint from 'typescript-eslint';
import { files as pureFiles, ignores as notPure } from './tools/build/pure-files.cjs';

// Globals that would make pure code nondeterministic: clocks, random numbers, timers, promises, the process, and
// sorting that depends on the host's locale.
const BANNED_IN_PURE_CODE = {
  Date: 'Pure code has no clock: time comes in as `now`, in milliseconds.',
  performance: 'Pure code has no clock: time comes in as `now`, in milliseconds.',
  setTimeout: 'Pure code has no timers: return the next `deadline()` and wait for a tick.',
  setInterval: 'Pure code has no timers: return the next `deadline()` and wait for a tick.',
  setImmediate: 'Pure code has no timers: do it now, or return a `deadline()`.',
  queueMicrotask: 'Pure code is driven only by events: do it now, or return a `deadline()`.',
  Promise: 'Pure code is driven only by events: report completion as an event.',
  process: 'Pure code does not know the process it runs in: pass the value in.',
  Buffer: 'Pure code uses only Uint8Array, so that it runs in a browser.',
  console: 'Pure code reports through its ports.',
  crypto: 'Pure code draws numbers from the seeded generator in its state.',
  fetch: 'Pure code does no I/O: use its ports.',
  Intl: 'Depends on the language of the host; replicas would differ.',
  WeakRef: 'Depends on the garbage collector; replicas would differ.',
  FinalizationRegistry: 'Depends on the garbage collector; replicas would differ.',
  globalThis: 'A way around every other rule of pure code.',
};

const banned = (selector, message) => ({ selector, message });

const BANNED_EVERYWHERE = [
  banned('TSEnumDeclaration', 'Use a union of string literals.'),
  banned(
    'ObjectExpression > SpreadElement > ObjectExpression',
    'Write the properties directly: the compiler does not check the names in a spread.',
  ),
];

// These limits only catch what has clearly outgrown its concept. Most files are below 300 lines.
const SIZE_LIMITS = {
  'max-lines': ['error', { max: 600, skipBlankLines: true, skipComments: true }],
  'max-lines-per-function': ['error', { max: 120, skipBlankLines: true, skipComments: true }],
};

const OURS = {
  '@typescript-eslint/consistent-type-imports': 'error',
  '@typescript-eslint/no-floating-promises': 'error',
  '@typescript-eslint/switch-exhaustiveness-check': [
    'error',
    { considerDefaultExhaustiveForUnions: true, requireDefaultForNonUnion: false },
  ],
  // Numbers read well in messages, and there is only one way to print them.
  '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
  // `() => port.send(x)` is clearer than a block around one call.
  '@typescript-eslint/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
  // `while (true)` is how a reader loop is written.
  '@typescript-eslint/no-unnecessary-condition': [
    'error',
    { allowConstantLoopConditions: 'only-allowed-literals' },
  ],
  '@typescript-eslint/no-unused-vars': [
    'error',
    { argsIgnorePattern: '^_', varsIgnorePattern: '^_', ignoreRestSiblings: true },
  ],
  '@typescript-eslint/ban-ts-comment': ['error', { 'ts-expect-error': true }],
  'no-restricted-imports': [
    'error',
    {
      patterns: [
        { regex: '^(\\.\\./){3}', message: 'Use a subpath import, such as #core/raft/index.js.' },
      ],
    },
  ],
  'no-debugger': 'error',
  'no-warning-comments': 'error',
  eqeqeq: 'error',
  'no-console': 'off',
  'prefer-const': 'error',
  'no-var': 'error',
  'no-restricted-syntax': ['error', ...BANNED_EVERYWHERE],
  ...SIZE_LIMITS,
};

export default defineConfig(
  {
    ignores: [
      'dist/',
      'exercises/',
      'node_modules/',
      'data/',
      'results/',
      'coverage/',
      'proto/generated/',
      'testing/generated/',
    ],
  },
  { linterOptions: { noInlineConfig: true, reportUnusedDisableDirectives: 'error' } },
  {
    files: ['**/*.ts'],
    // Ambient declarations for pure code. There is nothing to lint in them.
    ignores: ['pure.d.ts', 'dashboard/src/**'],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: {
      parserOptions: { project: './tsconfig.json', tsconfigRootDir: import.meta.dirname },
    },
    rules: OURS,
  },
  {
    // The dashboard runs in a browser, and has its own types.
    files: ['dashboard/src/**/*.{ts,tsx}'],
    extends: [tseslint.configs.strictTypeChecked],
    languageOptions: {
      parserOptions: { project: './dashboard/tsconfig.json', tsconfigRootDir: import.meta.dirname },
    },
    rules: OURS,
  },
  {
    files: ['**/*.{test,topic}.ts'],
    plugins: { jest },
    rules: {
      // A `describe` may hold all tests of a file, and a test is easier to read in one piece.
      'max-lines-per-function': 'off',
      'jest/expect-expect': [
        'error',
        {
          assertFunctionNames: ['expect*', 'assert*', 'fc.assert'],
          additionalTestBlockFunctions: ['posixTest'],
        },
      ],
      // A test may show that the compiler rejects something.
      '@typescript-eslint/ban-ts-comment': [
        'error',
        { 'ts-expect-error': 'allow-with-description' },
      ],
      'jest/valid-expect': 'error',
      'jest/no-focused-tests': 'error',
      'jest/no-disabled-tests': 'error',
    },
  },
  {
    files: ['**/*.topic.ts'],
    rules: {
      'no-restricted-syntax': [
        'error',
        ...BANNED_EVERYWHERE,
        banned(
          'Program > ExpressionStatement > CallExpression[callee.name=/^(before|after)(All|Each)$/]',
          'The topics of a suite share one Jest file, so this hook would run for all of them. Put it in a describe.',
        ),
      ],
    },
  },
  {
    files: pureFiles,
    ignores: notPure,
    rules: {
      'no-restricted-globals': [
        'error',
        ...Object.entries(BANNED_IN_PURE_CODE).map(([name, message]) => ({ name, message })),
      ],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: BANNED_IN_PURE_CODE.crypto },
        { property: 'localeCompare', message: `${BANNED_IN_PURE_CODE.Intl} Compare with <.` },
        { property: 'toLocaleString', message: BANNED_IN_PURE_CODE.Intl },
      ],
      'no-restricted-syntax': [
        'error',
        ...BANNED_EVERYWHERE,
        banned(':function[async=true]', BANNED_IN_PURE_CODE.Promise),
        banned('AwaitExpression', BANNED_IN_PURE_CODE.Promise),
        banned('ForOfStatement[await=true]', BANNED_IN_PURE_CODE.Promise),
        banned('ImportExpression', 'Pure code is loaded whole: import at the top.'),
        banned('ImportDeclaration[source.value=/^node:/]', 'Pure code does no I/O: use its ports.'),
        banned(
          'TSTypeReference[typeName.name=/^(Promise|PromiseLike|Buffer|Date)$/]',
          'Pure code may not even use its type.',
        ),
      ],
    },
  },
  {
    // Commands write only through the modules that handle a full disk, a short write and a second run.
    files: ['services/client/cli/**/*.ts', 'runtime/tls/authority/**/*.ts'],
    ignores: [
      '**/*.test.ts',
      // Pure code has stricter rules.
      ...pureFiles,
      // These are such modules, or write only temporary files.
      '**/cli/{output/standard-stream,files/disk-operations,undo/saved-plan,backup/plain-file,doctor/disk}.ts',
    ],
    rules: {
      'no-console': 'error',
      'no-restricted-syntax': [
        'error',
        ...BANNED_EVERYWHERE,
        banned(
          'Identifier[name=/^(writeSync|(write|append|copy)File(Sync)?|createWriteStream)$/]',
          'Write a file with `AtomicFile`.',
        ),
        banned(
          'MemberExpression[object.object.name="process"][property.name="write"]',
          'Print with `Printer`.',
        ),
      ],
    },
  },
  {
    files: ['**/*.js', '**/*.cjs'],
    rules: {
      eqeqeq: 'error',
      'prefer-const': 'error',
      'no-var': 'error',
      'no-unused-vars': 'error',
      'no-restricted-syntax': ['error', ...BANNED_EVERYWHERE],
      ...SIZE_LIMITS,
    },
  },
);
