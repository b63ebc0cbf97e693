// Bundles the four programs with all their imports. Shared code goes into separate chunks.
import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const PROGRAMS = ['leader', 'follower', 'proxy', 'client'];

// CommonJS packages use `require` and `__dirname`, which ES modules do not have. Two packages look for their files in
// `__dirname/../../proto`. From `lib/bin/`, this is the artefact's `proto/`.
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
  platform: 'node',
  target: 'node20',
  metafile: true,
  logLevel: 'error',
};

export const PROGRAM_OPTIONS = {
  ...OPTIONS,
  splitting: true,
  format: 'esm',
  banner: { js: COMMONJS },
};

/** The .proto files of these two packages, and where a bundle needs them. */
export const BUNDLED_PROTOS = [
  ['node_modules/grpc-health-check/proto', 'proto'],
  ['node_modules/@grpc/reflection/build/proto/grpc', 'proto/grpc'],
];

/**
 * The client library as an ES module and as CommonJS, and the command `relevo`, below `lib/`; and the licences of all
 * packages in them. `external`: packages that are installed instead.
 */
export async function bundledClient(external) {
  const from = 'dist/services/client/package';
  const modules = await build({
    ...OPTIONS,
    external,
    outdir: 'lib',
    splitting: true,
    format: 'esm',
    chunkNames: 'shared-[hash]',
    entryPoints: { index: `${from}/index.js`, relevo: `${from}/main.js` },
    banner: { js: COMMONJS },
  });
  const common = await build({
    ...OPTIONS,
    external,
    outfile: 'lib/index.cjs',
    format: 'cjs',
    entryPoints: [`${from}/index.js`],
  });
  return [
    ...filesOf(modules, 'lib'),
    ...filesOf(common, 'lib'),
    { name: 'LICENCES.txt', data: Buffer.from(licences(modules.metafile)) },
  ];
}

/** Returns the bundled files in the form that `tarball` needs, below `lib/bin/`, and the licences of all packages. */
export async function bundledPrograms() {
  const result = await build({
    ...PROGRAM_OPTIONS,
    entryPoints: Object.fromEntries(PROGRAMS.map((name) => [name, `services/${name}/main.ts`])),
    outdir: 'lib/bin',
    outExtension: { '.js': '.mjs' },
    chunkNames: 'shared-[hash]',
    // For the metric relevo_build_info.
    define: { 'process.env.RELEVO_COMMIT': JSON.stringify(commit()) },
  });
  return [
    ...filesOf(result, 'lib/bin'),
    { name: 'LICENCES.txt', data: Buffer.from(licences(result.metafile)) },
  ];
}

/** The current commit, with a + if files were changed since; empty outside a repository. */
function commit() {
  const git = (...words) => spawnSync('git', words, { encoding: 'utf8' });
  const { status, stdout } = git('rev-parse', '--short=12', 'HEAD');
  if (status !== 0) return '';
  return stdout.trim() + (git('status', '--porcelain').stdout === '' ? '' : '+');
}

function filesOf({ outputFiles }, folder) {
  return outputFiles.map(({ path, contents }) => ({
    name: `${folder}/${basename(path)}`,
    data: Buffer.from(contents),
  }));
}

/** The licence texts of all bundled packages. Most licences require that their text is distributed with the code. */
function licences({ inputs }) {
  const packages = new Set(
    Object.keys(inputs)
      .map((path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0])
      .filter((folder) => folder !== undefined),
  );
  return [...packages].sort().map(licence).join('\n');
}

function licence(folder) {
  const { name, version, license } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  const file = readdirSync(folder).find((each) => /^(licen[cs]e|copying)/i.test(each));
  const text = file === undefined ? '' : readFileSync(`${folder}/${file}`, 'utf8').trim();
  return `=== ${name} ${version} (${license})\n\n${text}\n`;
}
