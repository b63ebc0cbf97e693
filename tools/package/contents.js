// The files of the npm package: library, types, command, servers, dashboard, and the scripts for hosts.
// The programs are bundles, so a host only unpacks them, and an application installs only what the library imports.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { BUNDLED_PROTOS, LAUNCHERS, LIBRARY_IMPORTS, bundlePackage } from './bundle.js';

/** Returns each file as { name, data }. It needs a current dist/site. `types` adds the library's types. */
export async function packageContents({ types }) {
  return [
    ...(types ? await declarations() : []),
    ...(await bundlePackage()),
    ...LAUNCHERS.map(([from, to]) => file(from, to)),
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
}

export function writeContents(files, folder) {
  for (const { name, data } of files) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, data);
    // npm archives the mode of a file. It must not depend on the umask, or on a ZIP, which keeps no modes.
    chmodSync(path, readFileSync(path, 'latin1').startsWith('#!') ? 0o755 : 0o644);
  }
}

/** The package's own package.json. That of the repository lists all that a clone needs to build and run. */
function manifest() {
  const root = JSON.parse(readFileSync('package.json', 'utf8'));
  const pick = (from, keys) => Object.fromEntries(keys.map((key) => [key, from[key]]));
  return {
    ...pick(root, ['name', 'version', 'description', 'license', 'type', 'sideEffects', 'engines']),
    ...JSON.parse(readFileSync('tools/package/manifest.json', 'utf8')),
    dependencies: pick(root.dependencies, LIBRARY_IMPORTS),
  };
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
