// `npm run package [-- --out DIR]`: packs the client for other projects into dist/packages/relevo-client-VERSION.tgz.
// `npm install FILE` then gives them the library `relevo` with its types, and the command `relevo`. The server is
// packed by `npm run artefact`.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { program } from 'commander';
import { bundledClient } from './artefact/bundle.js';
import { writeArchive } from './artefact/tar.js';

const options = program
  .name('npm run package --')
  .description('Packs the client for other projects. docs/clients.md shows how to install it.')
  .option('--out <folder>', 'where to write it (default: dist/packages)')
  .parse()
  .opts();
const root = fileURLToPath(new URL('..', import.meta.url));
const out = resolve(options.out ?? join(root, 'dist/packages'));
process.chdir(root);

const { version, license, engines, dependencies } = JSON.parse(
  readFileSync('package.json', 'utf8'),
);
const types = (ending) => ({
  types: `./lib/index.d${ending}`,
  default: `./lib/index${ending.slice(0, -2)}js`,
});
const manifest = {
  name: 'relevo',
  version,
  license,
  engines,
  type: 'module',
  description:
    'The client of Relevo, a replicated key-value store whose failover its clients do not notice',
  keywords: ['key-value', 'raft', 'consensus', 'distributed', 'grpc'],
  exports: {
    '.': { import: types('.ts'), require: types('.cts') },
    './package.json': './package.json',
  },
  // For tools that do not read `exports`.
  main: './lib/index.cjs',
  types: './lib/index.d.ts',
  bin: { relevo: 'lib/relevo.js' },
  // Everything else is in the bundle. This one is large, and other packages of a program may use it as well.
  dependencies: { '@grpc/grpc-js': `~${dependencies['@grpc/grpc-js']}` },
};
const declarations = Buffer.from(declarationsOf('services/client/package/index.ts'));
const text = (name, path = name) => ({ name, data: readFileSync(path) });
writeArchive(out, `relevo-client-${version}`, 'package', [
  ...(await bundledClient(['@grpc/grpc-js'])),
  { name: 'package.json', data: Buffer.from(`${JSON.stringify(manifest, null, 2)}\n`) },
  { name: 'lib/index.d.ts', data: declarations },
  { name: 'lib/index.d.cts', data: declarations },
  text('README.md', 'services/client/package/README.md'),
  text('LICENSE'),
]);

/** The types of a module and of everything that it exports, as one file. */
function declarationsOf(entry) {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-types-'));
  const file = join(folder, 'index.d.ts');
  const program = 'node_modules/dts-bundle-generator/dist/bin/dts-bundle-generator.js';
  const options = ['--silent', '--no-banner', '--no-check', '--export-referenced-types=false'];
  try {
    const project = ['--project', 'services/client/package/tsconfig.json'];
    execFileSync(process.execPath, [program, ...options, ...project, '-o', file, entry], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    return readFileSync(file, 'utf8');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
