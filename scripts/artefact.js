// `npm run artefact [-- --out DIR]`: packs everything that a host needs besides Node into dist/artefact/
// relevo-VERSION.tgz, and puts its SHA-256 and install.sh beside it. Leader, follower, proxy and client use the same
// file; only their .env differs.
// `npm install --global FILE` also works, and gives the commands `relevo-node`, `relevo-proxy` and
// `relevo`. The build is reproducible: the same commit and the same Node give the same bytes. A ZIP lacks the commit's id.
import { copyFileSync, existsSync, readFileSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { program } from 'commander';
import { BUNDLED_PROTOS, bundledPrograms } from './artefact/bundle.js';
import { writeArchive } from './artefact/tar.js';

const options = program
  .name('npm run artefact --')
  .description(
    'Packs everything that a host needs besides Node. docs/ec2.md shows how to install it.',
  )
  .option('--out <folder>', 'where to write it (default: dist/artefact)')
  .parse()
  .opts();
const root = fileURLToPath(new URL('..', import.meta.url));
const out = resolve(options.out ?? join(root, 'dist/artefact'));
process.chdir(root);

const { version, license, engines } = JSON.parse(readFileSync('package.json', 'utf8'));
const manifest = {
  name: 'relevo-server',
  version,
  license,
  type: 'module',
  engines,
  bin: {
    'relevo-node': 'lib/bin/relevo-node.mjs',
    'relevo-proxy': 'lib/bin/relevo-proxy.mjs',
    relevo: 'lib/bin/client.mjs',
  },
};
writeArchive(out, `relevo-${version}`, `relevo-${version}`, [
  ...(await bundledPrograms()),
  file('scripts/artefact/relevo-node.js', 'lib/bin/relevo-node.mjs'),
  file('scripts/artefact/relevo-proxy.js', 'lib/bin/relevo-proxy.mjs'),
  file('scripts/artefact/launch.js', 'lib/bin/launch.js'),
  // The threads that check passwords load it by its name (services/leader/password-threads.ts).
  file('node_modules/bcryptjs/umd/index.js', 'lib/node_modules/bcryptjs/index.js'),
  file('node_modules/bcryptjs/LICENSE', 'lib/node_modules/bcryptjs/LICENSE'),
  // The programs read their version from this file, and Node reads the module type.
  { name: 'package.json', data: Buffer.from(`${JSON.stringify(manifest)}\n`) },
  file('.env.example'),
  ...tree('proto', 'proto', '.proto'),
  ...BUNDLED_PROTOS.flatMap(([from, to]) => tree(from, to, '.proto')),
  ...tree('deploy/aws/instance', 'instance', ''),
  // The proxy looks for the dashboard here, relative to `lib/bin/`.
  ...tree('dist/site', 'site', ''),
]);
copyFileSync('deploy/aws/instance/install.sh', join(out, 'install.sh'));

function file(path, named = path) {
  return { name: named, data: readFileSync(path) };
}

/** All files below `from` whose names end in `ending`, moved to `to`. */
function tree(from, to, ending) {
  if (!existsSync(from)) throw new Error(`${from} is missing; run node scripts/setup.js`);
  return readdirSync(from, { recursive: true })
    .map((path) => String(path).replaceAll('\\', '/'))
    .filter((path) => path.endsWith(ending) && statSync(join(from, path)).isFile())
    .map((path) => file(join(from, path), `${to}/${path}`));
}
