// `prestart`, `pretest` and their like: makes a command work as the first one in a fresh download.
// It installs missing packages, and builds if a source has changed (unless `--no-build`).
// `--dev` adds the devDependencies, and the generated code that tests import. `--types` adds the library's types,
// and the packages that make them. `--repair` also builds files that are missing from dist/. Node 12,
// which Ubuntu 22.04 has, must be able to parse this file: it may use no `await` at the top level, `?.` or `??`.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/** This file exists while npm installs, and after it was killed. */
const UNFINISHED = 'node_modules/.relevo-unfinished';
const TYPE_PACKAGES = ['typescript', 'dts-bundle-generator'];
const isDev = process.argv.includes('--dev');

process.chdir(join(dirname(fileURLToPath(import.meta.url)), '../..'));
// If the types exist, a project links to this clone. Each build then keeps them up to date.
const hasTypes = () => existsSync('dist/lib/api/index.d.cts');
const withTypes = () => process.argv.includes('--types') || hasTypes();
refuseOldNode();
setUp().catch((error) => {
  console.error(`relevo: ${error.message}`);
  // Windows has these codes for a file that is in use.
  if (process.platform !== 'win32' && /\b(EACCES|EPERM)\b|permission denied/.test(error.message))
    console.error('If you have used sudo in this folder, run there: sudo chown -R "$USER" .');
  // The status 1 is left to the programs, where it means that a check has failed.
  process.exit(2);
});

function refuseOldNode() {
  const oldest = JSON.parse(textOf('package.json')).engines.node.replace('>=', '');
  const rank = (version) => Number(version.split('.')[0]) * 1000 + Number(version.split('.')[1]);
  if (rank(process.versions.node) >= rank(oldest)) return;
  console.error(
    `Relevo needs Node.js ${oldest} or later, but this is ${process.versions.node}: get a newer one from https://nodejs.org/en/download`,
  );
  process.exit(2);
}

async function setUp() {
  const { BUILD, TEST_CLIENT } = await import('./sources.js');
  const { alone } = await import('./setup-lock.js');
  const isCurrent = ({ stampFile, stamp }) => textOf(stampFile) === stamp();
  const isGenerated = () => !isDev || isCurrent(TEST_CLIENT);
  const isBuilt = () =>
    process.argv.includes('--no-build') ||
    (!process.argv.includes('--repair') && hasTypes() === withTypes() && isCurrent(BUILD));
  if (isInstalled() && isGenerated() && isBuilt()) return;
  await alone(async () => {
    if (!isInstalled()) install();
    if (!isGenerated()) generate(TEST_CLIENT);
    if (!isBuilt()) await build();
  });
}

async function build() {
  console.error(`relevo: building${withTypes() ? ", with the library's types" : ''} ...`);
  const { buildAll } = await import('./build.js');
  const begun = Date.now();
  await buildAll({ withTypes: withTypes() });
  console.error(`relevo: built in ${((Date.now() - begun) / 1000).toFixed(1)} s`);
}

/** Compares the lock file with npm's record of what it has installed. So `npm ci` and `npm install` count too. */
function isInstalled() {
  const packagesOf = (file) => JSON.parse(textOf(file) || '{}').packages || {};
  const installed = packagesOf('node_modules/.package-lock.json');
  // The folder may have been copied from another system.
  const bundler = `node_modules/@esbuild/${process.platform}-${process.arch}`;
  const named = [
    bundler,
    ...(withTypes() ? TYPE_PACKAGES : []).map((name) => `node_modules/${name}`),
  ];
  const isNeeded = ([path, { dev, optional, devOptional }]) =>
    named.includes(path) || (path !== '' && !optional && (isDev || !(dev || devOptional)));
  return (
    !existsSync(UNFINISHED) &&
    Object.entries(packagesOf('package-lock.json'))
      .filter(isNeeded)
      .every(([path, { version }]) => path in installed && installed[path].version === version)
  );
}

function generate({ stampFile, stamp }) {
  const buf = 'node_modules/@bufbuild/buf/bin/buf';
  execFileSync(process.execPath, [buf, 'generate', '--template', 'testing/buf.gen.yaml']);
  writeFileSync(stampFile, stamp());
}

function install() {
  // Packages for tests stay where they were installed before.
  const withDev = isDev || existsSync('node_modules/jest');
  const size = withDev ? 'with those for development, 400 MB' : `${withTypes() ? 100 : 75} MB`;
  console.error(`relevo: installing packages (${size}; only once) ...`);
  const begun = Date.now();
  // npm would take a package that is half unpacked for complete.
  if (existsSync(UNFINISHED)) removePackages();
  writeFileSync(UNFINISHED, '');
  // After Ctrl+C, npm undoes its changes. This process must keep the lock until then.
  for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => process.exit(1));
  // `npm ci` would first delete the packages under services that are running. `--no-save` also respects the lock file,
  // and does not change it. No package needs its install script, and only the linters need a newer
  // Node than Relevo does.
  const words = [
    'install',
    withDev ? '--include=dev' : '--omit=dev',
    ...(withTypes() && !withDev ? ['--save-prod', ...TYPE_PACKAGES.map(withVersion)] : []),
    '--no-save',
    // `npm install --global FOLDER` and `npm pack --dry-run` pass their flags on to this script.
    '--no-global',
    '--no-dry-run',
    '--ignore-scripts',
    '--no-engine-strict',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
  ];
  const stdio = ['ignore', 'ignore', 'inherit'];
  // On Windows, npm is a script that only a shell can start.
  const { status } =
    process.platform === 'win32'
      ? spawnSync(`npm ${words.join(' ')}`, { stdio, shell: true })
      : spawnSync('npm', words, { stdio });
  // After an ordinary error, such as a missing network, the packages that were there remain usable.
  if (status === 0 || status === 1) rmSync(UNFINISHED);
  if (status !== 0) {
    throw new Error(
      'npm install did not finish; correct any problem above, and run the command again.',
    );
  }
  console.error(`relevo: installed in ${((Date.now() - begun) / 1000).toFixed(1)} s`);
}

function withVersion(name) {
  return `${name}@${JSON.parse(textOf('package.json')).devDependencies[name]}`;
}

function removePackages() {
  for (const name of readdirSync('node_modules')) {
    if (!name.startsWith('.relevo'))
      rmSync(join('node_modules', name), { recursive: true, force: true });
  }
}

function textOf(file) {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}
