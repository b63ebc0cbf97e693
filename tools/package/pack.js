// `npm run package`: makes the npm package, with library, types, command, servers, dashboard,
// and the scripts for hosts. The programs are bundles, so a host only unpacks them, and an application installs only
// what the library imports. The same commit, Node and npm give the same bytes. A ZIP lacks the commit's id.
import { execFileSync, execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { program } from 'commander';
import { BUNDLED_PROTOS, LIBRARY_IMPORTS, bundlePackage } from './bundle.js';

const { types, out } = program
  .name('npm run package --')
  .description('Makes the package, and a file with its SHA-256. See CONTRIBUTING.md.')
  .option('--no-types', "leave out the library's types, whose build installs TypeScript")
  .option('--out <folder>', 'where to write the two files', '.')
  .parse()
  .opts();

const root = JSON.parse(readFileSync('package.json', 'utf8'));
const files = [
  ...(types ? await declarations() : []),
  ...(await bundlePackage()),
  file('tools/package/relevo-node.js', 'lib/bin/relevo-node.mjs'),
  file('tools/package/relevo-proxy.js', 'lib/bin/relevo-proxy.mjs'),
  file('tools/package/launch.js', 'lib/bin/launch.js'),
  // The threads that check passwords load it by its name (services/leader/process/password-threads.ts).
  file('node_modules/bcryptjs/umd/index.js', 'lib/node_modules/bcryptjs/index.js'),
  { name: 'package.json', data: `${JSON.stringify(manifest(), null, 2)}\n` },
  file('tools/package/README.md', 'README.md'),
  file('LICENSE'),
  file('.env.example'),
  file('docs/commands.md'),
  file('docs/settings.md'),
  ...tree('proto', 'proto', '.proto'),
  ...BUNDLED_PROTOS.flatMap(([from, to]) => tree(from, to, '.proto')),
  ...tree('deploy/aws/instance', 'instance', ''),
  // The proxy looks for the dashboard here, relative to `lib/bin/`.
  ...tree('dist/site', 'site', ''),
];

const tarballName = `${root.name}-${root.version}.tgz`;
const tarball = pack();
const sum = createHash('sha256').update(tarball).digest('hex');
mkdirSync(out, { recursive: true });
writeFileSync(join(out, tarballName), tarball);
// For install.sh. It has the format of sha256sum, so that `sha256sum --check` accepts it.
writeFileSync(join(out, `${tarballName}.sha256`), `${sum}  ${tarballName}\n`);
console.log(join(out, tarballName));

/** The package's own package.json. That of the repository lists all that a clone needs to build and run. */
function manifest() {
  const pick = (from, keys) => Object.fromEntries(keys.map((key) => [key, from[key]]));
  return {
    ...pick(root, ['name', 'version', 'description', 'license', 'type', 'sideEffects', 'engines']),
    ...JSON.parse(readFileSync('tools/package/manifest.json', 'utf8')),
    dependencies: pick(root.dependencies, LIBRARY_IMPORTS),
  };
}

/** Lets npm archive the files in a temporary folder. Returns the bytes of the archive. */
function pack() {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-package-'));
  for (const { name, data } of files) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, data);
    // npm archives the mode of a file. It must not depend on the umask, or on a ZIP, which keeps no modes.
    chmodSync(path, readFileSync(path, 'latin1').startsWith('#!') ? 0o755 : 0o644);
  }
  execSync('npm pack --loglevel=error', { cwd: folder });
  const bytes = readFileSync(join(folder, tarballName));
  rmSync(folder, { recursive: true });
  return bytes;
}

/** The types of each module as one file, for `import` and for `require`. */
async function declarations() {
  execFileSync(process.execPath, ['tools/build/setup.js', '--types', '--no-build'], {
    stdio: 'inherit',
  });
  const { bundleDeclarations } = await import('./declarations.js');
  return bundleDeclarations().flatMap(({ name, text }) =>
    ['mts', 'cts'].map((ending) => ({
      name: `lib/api/${name}.d.${ending}`,
      data: text,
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
