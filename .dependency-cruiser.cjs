// Which code may import which. Each rule says why in its comment, which is printed when the rule is broken.
// Tests may import anything; nothing imports tests.

const { isPure, isNotPure } = require('./scripts/pure-files.cjs');

const TEST = '\\.test\\.ts$|^testing/|/testing/';
const MAIN = '(^|/)main\\.ts$';
/** The protocol's messages. Pure code uses them only as types. */
const MESSAGES = 'proto/generated';

/** What the files below each folder may import, besides the folder itself. The most specific folder counts. */
const ALLOWED = [
  ['core/raft', [], 'Consensus stands alone: to read or test it you need nothing else.'],
  ['core/kv', [], 'The replicated state stands alone: commands drive it, whoever orders them.'],
  ['core/call', [], 'Requests and replies know nothing of what they carry.'],
  [
    'core/storage',
    ['core/raft', 'core/call'],
    'The storage keeps entries and votes; their text is opaque to it.',
  ],
  ['services/leader/core', ['core'], 'What a leader does is decided without I/O.'],
  ['services/follower/core', ['core'], 'What a follower does is decided without I/O.'],
  [
    'services/node/core',
    ['core', 'services/leader/core', 'services/follower/core', MESSAGES],
    'A node composes the core modules into one state machine.',
  ],
  [
    'services/proxy/core',
    ['core/call', 'core/kv'],
    'The router sees nodes from outside, through requests and replies.',
  ],
  ['services/client/core', ['core/call'], 'The client session knows requests and replies alone.'],
  [
    'services/node',
    ['core', 'services/leader/core', 'services/follower/core', 'runtime', MESSAGES],
    'A node knows no proxy and no client.',
  ],
  [
    'services/proxy',
    ['core', 'runtime', 'services/client', MESSAGES],
    'A proxy reaches nodes over the network only, so that it can run on a host of its own.',
  ],
  [
    'services/client/cli',
    ['core', 'runtime', 'services/client', MESSAGES],
    'The command uses the client library as any other program does.',
  ],
  [
    'services/client',
    ['core/call', 'runtime/rpc', 'runtime/tls', MESSAGES],
    'The library is embedded in other programs: it brings the protocol and nothing else.',
  ],
  ['runtime', ['core/call', MESSAGES], 'What every process shares knows none of the services.'],
  [
    'simulator',
    ['core', 'services/[^/]+/core', MESSAGES],
    'Simulated worlds drive the pure code: a real disk or socket would spoil a seed.',
  ],
  [
    'dashboard',
    ['simulator', 'runtime/rpc', MESSAGES],
    'The page gets live data over HTTP, and runs the simulator for everything else.',
  ],
  [
    'tools',
    ['core', 'runtime', 'services/client', 'services/client/cli', 'simulator', MESSAGES],
    'Tools start processes and talk to them as a client does.',
  ],
];

const folders = ALLOWED.map(([folder]) => folder);

const layerRules = ALLOWED.map(([folder, allowed, comment]) => {
  const inner = folders.filter((other) => other.startsWith(`${folder}/`));
  return {
    name: `${folder.replaceAll('/', '-')}-imports`,
    comment,
    severity: 'error',
    from: {
      path: `^${folder}/`,
      pathNot: [TEST, MAIN, isNotPure, ...inner.map((one) => `^${one}/`)].join('|'),
    },
    to: {
      path: '^(?!node_modules/)',
      // The client's command line is not part of its library.
      pathNot: [folder, ...allowed].map((one) => `^${one}/(?!cli/)`).join('|'),
      dependencyTypesNot: ['core', 'npm', 'npm-dev', 'npm-optional', 'npm-peer', 'npm-no-pkg'],
      couldNotResolve: false,
    },
  };
});

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...layerRules,
    {
      name: 'pure-code-imports-no-package',
      comment:
        'No disk, socket, clock or random source reaches pure code: the same input gives the same state.',
      severity: 'error',
      from: { path: isPure, pathNot: `${TEST}|${isNotPure}` },
      to: { dependencyTypes: ['core', 'npm', 'npm-dev', 'npm-optional', 'npm-peer', 'npm-no-pkg'] },
    },
    {
      name: 'nothing-imports-main',
      comment:
        'A main.ts starts a process as soon as it is loaded; put what others need beside it.',
      severity: 'error',
      from: {},
      to: { path: MAIN },
    },
    {
      name: 'nothing-imports-tests',
      comment:
        'What tests share is in a testing/ folder, or in a file of testing/ that is no test.',
      severity: 'error',
      from: { pathNot: TEST },
      to: { path: TEST },
    },
    {
      name: 'no-cycles',
      comment: 'Two files that need each other are one thought in two places.',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
    {
      name: 'every-import-resolves',
      comment:
        'An import that leads nowhere is not checked by any rule above. The files left out import bundles, which are ' +
        'beside them only in the artefact, and a package that only its test installs.',
      severity: 'error',
      from: {
        pathNot: '^(scripts/artefact/relevo-node|testing/etcd/clients/javascript/client)[.]js$',
      },
      to: { couldNotResolve: true },
    },
    {
      name: 'no-development-package-in-production',
      comment: 'Hosts install only what is in `dependencies`.',
      severity: 'error',
      from: { path: '^(core|runtime|services)/', pathNot: TEST },
      to: { dependencyTypes: ['npm-dev'], dependencyTypesNot: ['type-only'] },
    },
  ],
  options: {
    doNotFollow: { path: '(^|/)node_modules/' },
    exclude: { path: '^(dist|data|results|deploy)/' },
    // Types count: code that uses another module's types depends on it.
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      extensions: ['.ts', '.tsx', '.js', '.cjs', '.d.ts'],
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'types', 'default'],
    },
  },
};
