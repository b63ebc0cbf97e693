// Builds the files of the package before `npm pack` archives them: library, types, command, servers, dashboard, and the
// scripts for hosts. The programs are bundles, so a host only unpacks them, and needs no registry.
// The same commit, Node and npm give the same bytes. A ZIP lacks the commit's id.
import {
  chmodSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { BUNDLED_PROTOS, bundlePackage } from './bundle.js';

/** install.sh and the image unpack only this folder. */
const CONTENTS = 'dist/package';

const { version, bin } = JSON.parse(readFileSync('package.json', 'utf8'));
const files = [
  ...(await bundlePackage()),
  ...(process.argv.includes('--no-types') ? [] : await declarations()),
  file('scripts/package/relevo-node.js', 'lib/bin/relevo-node.mjs'),
  file('scripts/package/relevo-proxy.js', 'lib/bin/relevo-proxy.mjs'),
  file('scripts/package/launch.js', 'lib/bin/launch.js'),
  // The threads that check passwords load it by its name (services/leader/password-threads.ts).
  file('node_modules/bcryptjs/umd/index.js', 'lib/node_modules/bcryptjs/index.js'),
  // The programs read their version from this file, and Node reads the module type.
  { name: 'package.json', data: `${JSON.stringify({ version, type: 'module' })}\n` },
  file('.env.example'),
  ...tree('proto', 'proto', '.proto'),
  ...BUNDLED_PROTOS.flatMap(([from, to]) => tree(from, to, '.proto')),
  ...tree('deploy/aws/instance', 'instance', ''),
  // The proxy looks for the dashboard here, relative to `lib/bin/`.
  ...tree('dist/site', 'site', ''),
];

rmSync(CONTENTS, { recursive: true, force: true });
for (const { name, data } of files) {
  const path = join(CONTENTS, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, data);
  setMode(path);
}
for (const path of ['package.json', 'README.md', 'LICENSE', bin.relevo]) setMode(path);

/** npm archives the mode of a file. It must not depend on the umask, or on a ZIP, which keeps no modes. */
function setMode(path) {
  const mode = readFileSync(path, 'latin1').startsWith('#!') ? 0o755 : 0o644;
  if ((statSync(path).mode & 0o755) !== mode) chmodSync(path, mode);
}

/** The types of each module as one file, for `import` and for `require`. */
async function declarations() {
  const { bundleDeclarations } = await import('./declarations.js');
  return bundleDeclarations().flatMap(({ name, text }) =>
    ['mts', 'cts'].map((ending) => ({
      name: `lib/api/${name}.d.${ending}`,
      data: `/// <reference types="node" />\n/// <reference lib="esnext.disposable" />\n${text}`,
    })),
  );
}

function file(path, name = path) {
  return { name, data: readFileSync(path) };
}

/** All files below `from` whose names end in `ending`, moved to `to`. */
function tree(from, to, ending) {
  return readdirSync(from, { recursive: true })
    .filter((path) => path.endsWith(ending) && statSync(join(from, path)).isFile())
    .map((path) => file(join(from, path), join(to, path)));
}
