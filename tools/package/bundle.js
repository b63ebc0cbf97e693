// Bundles the programs with all their imports, and the library. Code that programs share goes into separate chunks.
import { spawnSync } from 'node:child_process';
import { isBuiltin } from 'node:module';
import { basename } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { licences } from './licences.js';

/** The folders whose main.ts is a program of the package. tools/cluster/programs.ts finds them there. */
const SERVICES = [
  ...['leader', 'follower', 'proxy'].map((name) => `services/${name}`),
  ...['leader', 'follower'].map((name) => `services/node/process/faults/${name}`),
];
/** These are bundled by themselves. In a shared chunk, each command would also load what only the services use. */
const COMMANDS = [
  'services/client',
  ...['command', 'cluster', 'cluster/test-supervisor'].map((name) => `tools/${name}`),
];

/** The sources of `relevo` and `relevo/testing`. */
export const MODULES = {
  index: 'library/package/index.ts',
  testing: 'tools/cluster/test-cluster.ts',
};

// CommonJS packages use `require` and `__dirname`, which ES modules do not have. Two packages look for their files in
// `__dirname/../../proto`. From `lib/bin/`, this is the package's `proto/`.
const COMMONJS = [
  '#!/usr/bin/env node',
  "import { createRequire as relevoRequire } from 'node:module';",
  "import { fileURLToPath as relevoPath } from 'node:url';",
  'const require = relevoRequire(import.meta.url);',
  "const __dirname = relevoPath(new URL('.', import.meta.url));",
].join('\n');

const OPTIONS = {
  // The caller may be in another folder.
  absWorkingDir: fileURLToPath(new URL('../..', import.meta.url)),
  write: false,
  bundle: true,
  // A bundle names its sources. These names must be the same if node_modules is a link.
  preserveSymlinks: true,
  // The main file of this package hides its imports from a bundler.
  alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' },
  platform: 'node',
  target: 'node20',
  metafile: true,
  logLevel: 'error',
};

/**
 * An `import` of node:http runs all its getters, which load Node's WebSocket client.
 * `require` does not, and saves 6 MiB.
 */
const REQUIRE_HTTP = {
  name: 'require-http',
  setup({ onResolve, onLoad }) {
    // A dynamic import, as in the AWS SDK, would get a chunk without the named exports.
    onResolve({ filter: /^node:http$/, namespace: 'file' }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'required' } : undefined,
    );
    onLoad({ filter: /^/, namespace: 'required' }, () => ({
      contents: "module.exports = require('http');",
    }));
  },
};

/**
 * A process keeps its source in memory, with two bytes for each character if one comment is not Latin-1.
 * The names stay, for stacks.
 */
const COMPACT = { minifyWhitespace: true, lineLimit: 120 };

export const PROGRAM_OPTIONS = {
  ...OPTIONS,
  splitting: true,
  format: 'esm',
  banner: { js: COMMONJS },
  ...COMPACT,
  plugins: [REQUIRE_HTTP],
};

/**
 * Entry points beside the services that nothing starts. Each gives its module a chunk of its own. A node compiles each
 * chunk at once, and the memory for that stays with the process: 10 MiB more with three large chunks.
 */
export const PARTS = [
  '@grpc/grpc-js',
  '@grpc/proto-loader',
  'protobufjs',
  'winston',
  'prom-client',
  './core/kv/index.ts',
  './core/raft/index.ts',
  './core/storage/index.ts',
  './services/node/replica.ts',
].map((module, at) => ({ in: module, out: `part-${at}` }));

/** The .proto files of these two packages, and where a bundle needs them. */
export const BUNDLED_PROTOS = [
  ['node_modules/grpc-health-check/proto', 'proto'],
  ['node_modules/@grpc/reflection/build/proto/grpc', 'proto/grpc'],
];

/** The scripts that start the bundles, and where the package has them. */
export const LAUNCHERS = [
  ['tools/package/relevo.js', 'lib/bin/relevo.mjs'],
  ['tools/package/relevo-node.js', 'lib/bin/relevo-node.mjs'],
  ['tools/package/relevo-proxy.js', 'lib/bin/relevo-proxy.mjs'],
  ['tools/package/launch.js', 'lib/bin/launch.js'],
  ['tools/package/plug-and-play.js', 'lib/bin/plug-and-play.js'],
];

/**
 * The dependencies of the package. The library shares grpc-js with its application.
 * It has copies of the few other files that it needs.
 */
export const LIBRARY_IMPORTS = ['@grpc/grpc-js'];

const LIBRARY_OPTIONS = {
  ...OPTIONS,
  entryPoints: MODULES,
  external: LIBRARY_IMPORTS,
  outdir: 'lib/api',
};

/**
 * dotenv requires modules of Node, and an ES module has no `require`. One from `import.meta.url` would break when an
 * application bundles the library as CommonJS.
 */
const IMPORT_BUILTINS = {
  name: 'import-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[\w:]+$/ }, ({ path, kind }) =>
      kind === 'require-call' && isBuiltin(path) ? { path, namespace: 'imported' } : undefined,
    );
    onLoad({ filter: /^/, namespace: 'imported' }, ({ path }) => ({
      contents: `export * from '${path}';`,
    }));
  },
};

/** The library, for `require`. */
export const COMMONJS_OPTIONS = {
  ...LIBRARY_OPTIONS,
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  inject: ['tools/package/module-url.js'],
};

/** The command `relevo`, as one script. services/client/cli/code-cache.ts says why. */
export const COMMAND_OPTIONS = {
  ...OPTIONS,
  entryPoints: { program: 'services/client/cli/program.ts' },
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  inject: ['tools/package/module-url.js'],
  // Such a script has only `require`.
  supported: { 'dynamic-import': false },
  ...COMPACT,
};

/** Few commands need these, and no service. They are slow to bundle, and would double the size of the command. */
export const LARGE_PACKAGES = ['@aws-sdk/client-s3', '@peculiar/x509', 'reflect-metadata'];

/** In the package, each of them is a bundle of its own, beside the programs. */
const REQUIRE_LARGE_PACKAGES = {
  name: 'require-large-packages',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[@\w]/ }, ({ path }) =>
      LARGE_PACKAGES.includes(path) ? { path, namespace: 'beside' } : undefined,
    );
    onLoad({ filter: /^/, namespace: 'beside' }, ({ path }) => ({
      contents: `module.exports = require('./${basename(path)}.cjs');`,
    }));
    onResolve({ filter: /^/, namespace: 'beside' }, () => ({ external: true }));
  },
};

/** Returns all bundles of the package, and the licences of the packages in them, each as { name, data }. */
export async function bundlePackage() {
  const define = {
    'process.env.RELEVO_PACKAGED': '"true"',
    // For the metric relevo_build_info.
    'process.env.RELEVO_COMMIT': JSON.stringify(commit()),
  };
  const entryOf = (folder) => ({
    in: `${folder}/main.ts`,
    out: folder.split('/').slice(1).join('-'),
  });
  const bundlePrograms = (entryPoints, chunkNames) =>
    build({
      ...PROGRAM_OPTIONS,
      plugins: [REQUIRE_HTTP, REQUIRE_LARGE_PACKAGES],
      define,
      entryPoints,
      outdir: 'lib/bin',
      outExtension: { '.js': '.mjs' },
      chunkNames,
    });
  const services = await bundlePrograms([...SERVICES.map(entryOf), ...PARTS], 'shared-[hash]');
  const commands = await bundlePrograms(COMMANDS.map(entryOf), 'command-[hash]');
  const command = await build({
    ...COMMAND_OPTIONS,
    plugins: [REQUIRE_LARGE_PACKAGES],
    define,
    outdir: 'lib/bin',
  });
  const packages = await build({
    ...COMMAND_OPTIONS,
    entryPoints: LARGE_PACKAGES.map((name) => ({ in: name, out: basename(name) })),
    outdir: 'lib/bin',
  });
  const modules = await build({
    ...LIBRARY_OPTIONS,
    define,
    format: 'esm',
    outExtension: { '.js': '.mjs' },
    plugins: [IMPORT_BUILTINS],
  });
  const common = await build({ ...COMMONJS_OPTIONS, define });
  // The dashboard is built already. This only finds the packages in it.
  const dashboard = await build({
    ...OPTIONS,
    entryPoints: ['main.tsx', 'sources/worker.ts', 'style.css'].map(
      (name) => `dashboard/src/${name}`,
    ),
    platform: 'browser',
    outdir: 'site',
    format: 'esm',
  });
  const programs = [services, commands, command, packages];
  const inputs = [...programs, modules, common, dashboard].flatMap(({ metafile }) =>
    Object.keys(metafile.inputs),
  );
  return [
    ...programs.flatMap((result) => filesOf(result, 'lib/bin')),
    ...filesOf(modules, 'lib/api'),
    ...filesOf(common, 'lib/api'),
    {
      name: 'LICENCES.txt',
      data: licences([...inputs, 'node_modules/bcryptjs', ...BUNDLED_PROTOS.map(([from]) => from)]),
    },
  ];
}

/**
 * The current commit, with a + if files were changed since; empty outside a repository, unless RELEVO_COMMIT names it.
 */
export function commit() {
  if (process.env.RELEVO_COMMIT !== undefined) return process.env.RELEVO_COMMIT;
  const git = (...words) => spawnSync('git', words, { encoding: 'utf8' });
  const { status, stdout } = git('rev-parse', '--short=12', 'HEAD');
  if (status !== 0) return '';
  return stdout.trim() + (git('status', '--porcelain').stdout === '' ? '' : '+');
}

function filesOf({ outputFiles }, folder) {
  return outputFiles.map(({ path, contents }) => ({
    name: `${folder}/${basename(path)}`,
    data: contents,
  }));
}
