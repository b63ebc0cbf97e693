// Which code may import which. Each rule says why, and that text is printed when the rule is broken.
// A main.ts stands above all layers. Tests may import anything. All paths are regular expressions.

const { isPure, isNotPure } = require('./tools/build/pure-files.cjs');

const TEST = '[.]test[.]ts$|^testing/|/testing/';
const MAIN = '(^|/)main[.]ts$';
const PURE = { path: isPure, pathNot: `${TEST}|${isNotPure}` };
const PACKAGES = ['core', 'npm', 'npm-dev', 'npm-optional', 'npm-peer', 'npm-no-pkg'];

/** Messages of the protocol. Pure code uses only `messages.ts`, `shapes.ts`, and the types of the others. */
const MESSAGES = 'proto/generated';
const API = `core/(api|protobuf)|${MESSAGES}`;
/** The envelope protocol, and the small modules that any program may use. */
const BASICS =
  'core/(admission|memory|envelope|identity|collections|text|diagnostics|events|failure-detector)';
/** The lowest layer of every service. */
const BASE = `core|runtime|${MESSAGES}`;

/** For the files below each folder: what they may import besides that folder and the assertions, and why. */
const LAYERS = {
  'core/invariants': ['', 'The assertions depend on nothing, because all other code may use them.'],
  'core/failure-detector': ['', 'The detector knows only times, and not whom it watches.'],
  'core/protobuf': ['', 'The codec does not depend on any message.'],
  'core/bbolt': ['', 'The file format of bbolt does not depend on what etcd keeps in it.'],
  'core/collections': ['', 'A collection does not depend on its items.'],
  'core/text': ['', 'Functions on text depend on nothing.'],
  'core/events': ['core/(collections|text)', 'An event does not depend on who reports it.'],
  'core/raft': ['core/(failure-detector|events)', 'Consensus can be read and tested alone.'],
  'core/api': [API, 'The tables of the API are shared by every program.'],
  'core/kv': [`${API}|core/(bbolt|collections|text)`, 'The state does not know the log.'],
  'core/diagnostics': [
    `${BASICS}|core/api|${MESSAGES}`,
    'Every program explains failures in the same way.',
  ],
  'core/envelope': [`${BASICS}|core/(api|protobuf)`, 'Frames do not depend on their payloads.'],
  'core/identity': ['core/envelope', 'Every program compares ids and versions in the same way.'],
  'core/storage': [`${BASICS}|core/(raft|protobuf)`, 'Entries are opaque to the storage.'],
  runtime: [`${BASICS}|${API}`, 'Code that all processes share does not depend on any service.'],

  // node -> leader, follower -> replica
  'services/node': [`${BASE}|services/(leader|follower|replica)`, 'A node knows no client.'],
  'services/leader': [`${BASE}|services/replica`, 'A role knows neither node nor other role.'],
  'services/follower': [`${BASE}|services/replica`, 'A role knows neither node nor other role.'],
  'services/replica': [`core|${MESSAGES}`, 'What both roles use knows neither of them.'],

  // the dashboard's server -> proxy -> library
  'dashboard/server': [`${BASE}|services/proxy|library`, 'This server runs inside the proxy.'],
  'services/proxy/process': [`${BASE}|services/proxy|library`, 'A proxy can run without nodes.'],
  'services/proxy(?!/process/)': [`${BASICS}|${API}|core/kv`, 'The router sees only messages.'],

  // command -> archiver -> backup -> library
  'services/client': [`${BASE}|services/(archiver|backup)|library`, 'The command is a client.'],
  'services/archiver': [`${BASE}|services/backup|library`, 'The command starts the archiver.'],
  'services/backup': [`${BASE}|library`, 'Both the command and the archiver make backups.'],
  library: [
    `${BASICS}|${API}|runtime/(config|folders|rpc|text|timers|tls)`,
    'The library is embedded in other programs: it brings only the protocol and its configuration.',
  ],

  simulator: [`core|library|services|${MESSAGES}`, 'Real I/O would make a seed irreproducible.'],
  'dashboard(?!/server/)': [
    `simulator|core/(api|diagnostics|events)|runtime/folders|${MESSAGES}`,
    'The dashboard gets live data over HTTP, and runs the simulator for everything else.',
  ],
  'tools(?!/(build|package)/)': [
    `${BASE}|tools|library|services/client|simulator`,
    'Tools are clients.',
  ],
  'tools/(build|package)': ['tools|dashboard', 'The build runs before any TypeScript is compiled.'],
  deploy: [
    `runtime|core/(diagnostics|events|identity|text)|${MESSAGES}`,
    'A deployment installs the package, and does not load the services.',
  ],
};

const rule = (name, comment, from, to) => ({ name, comment, severity: 'error', from, to });

/** The commands of the simulator, and its use of the real codecs, drive it from above. */
const ABOVE_LAYERS = `${TEST}|${MAIN}|^(?=simulator/)${isNotPure}`;

const layerRules = Object.entries(LAYERS).map(([folder, [allowed, comment]]) =>
  rule(
    `imports of ${folder}`,
    comment,
    { path: `^${folder}/`, pathNot: ABOVE_LAYERS },
    {
      pathNot: `^(${folder}|${allowed}|core/invariants|node_modules)/`,
      dependencyTypesNot: PACKAGES,
      couldNotResolve: false,
    },
  ),
);

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...layerRules,
    rule('pure-code-imports-no-package', 'The same input must give the same state.', PURE, {
      dependencyTypes: PACKAGES,
    }),
    rule('pure-code-imports-pure-code', 'A service decides, and its process/ does the I/O.', PURE, {
      path: `^(runtime|dashboard|library(?!/session/))/|${isNotPure}`,
    }),
    rule(
      'library-uses-grpc-js',
      'Our own HTTP/2 is only for nodes and proxies (docs/decisions.md#fast-http2).',
      { path: '^library/', pathNot: TEST },
      { path: '^runtime/rpc/http2/', reachable: true },
    ),
    rule(
      'aws-sdk-only-on-demand',
      'Only a request to S3 loads the AWS SDK, because it is large.',
      { pathNot: `/store/s3-client[.]ts$|${TEST}` },
      {
        path: 'node_modules/@aws-sdk/|/store/s3-client[.]ts$',
        dependencyTypesNot: ['type-only', 'dynamic-import'],
      },
    ),
    rule(
      'dashboard-server-through-its-entry',
      'A main.ts passes the server of the dashboard to the proxy, and knows nothing of its parts.',
      { path: '^services/', pathNot: TEST },
      { path: '^dashboard/server/(?!server[.]ts$)' },
    ),
    rule(
      'only-exercises-load-student-code',
      'No installed program may be able to run the rules of a student.',
      { pathNot: `^tools/exercises/|${TEST}` },
      { path: '^(tools/)?exercises/' },
    ),
    rule(
      'services-load-no-wrong-rule',
      'The simulator, the tools and the tests have mutants. No service may load them.',
      { path: '^services/[^/]+/main[.]ts$' },
      { path: '^(simulator|tools|testing)/', reachable: true },
    ),
    rule(
      'nothing-imports-main',
      'A main.ts starts a process when it is loaded.',
      {},
      { path: MAIN },
    ),
    rule('nothing-imports-tests', 'Only tests may use tests.', { pathNot: TEST }, { path: TEST }),
    rule('no-cycles', 'Files that import each other should be one file.', {}, { circular: true }),
    rule(
      'every-import-resolves',
      'No other rule checks an unresolved import. Only its test installs the package of the excluded file.',
      { pathNot: '^testing/etcd/clients/javascript/client[.]js$' },
      { couldNotResolve: true },
    ),
    rule(
      'no-development-package-in-production',
      '`npm start` installs only the `dependencies` of package.json.',
      {
        path: '^(core|runtime|library|services|tools|dashboard/(server|src)|deploy)/',
        pathNot: `${TEST}|^tools/(build|manual|package)/`,
      },
      { dependencyTypes: ['npm-dev'], dependencyTypesNot: ['type-only'] },
    ),
  ],
  options: {
    doNotFollow: { path: '(^|/)node_modules/' },
    exclude: { path: '^(dist|data|results|examples|exercises)/' },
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
