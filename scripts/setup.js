// Runs before every command: checks the version of Node, installs packages if the lock file has changed, and builds if
// a source has changed. It needs no packages itself, and prints only what it does. Running Relevo needs few packages;
// `--pack` also installs those that write the package's types, and `--dev` those for tests and checks.
// Node 12, which Ubuntu 22.04 has, must be able to parse this file: it may use no `await` at the top level, `?.` or `??`.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const INSTALLED = 'node_modules/.relevo-lock';
const UNFINISHED = 'unfinished';
const BUILT = 'dist/.stamp';
/**
 * Each set of packages contains those before it. Our package bundles its code and must install without a registry, so
 * package.json has only devDependencies. The workspace scripts/small-install selects the smaller sets from them.
 */
const SETS = [
  { name: 'production', size: '50 MB', flags: ['--omit=dev'] },
  { name: 'pack', size: '75 MB', flags: ['--include=dev', '--workspace=scripts/small-install'] },
  { name: 'dev', size: 'with those for tests, 400 MB', flags: ['--include=dev'] },
];

process.chdir(join(dirname(fileURLToPath(import.meta.url)), '..'));
refuseOldNode();
if (process.argv.includes('--help')) {
  console.log(
    'Usage: npm run build\n\nInstalls packages and builds dist/, if necessary. See CONTRIBUTING.md.',
  );
  process.exit(0);
}
setUp(SETS.find(({ name }) => process.argv.includes(`--${name}`)) || SETS[0]).catch((error) => {
  console.error(`relevo: ${error.message}`);
  process.exit(1);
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

async function setUp(needed) {
  const { stampOfSources } = await import('./sources.js');
  const { alone } = await import('./setup-lock.js');
  const hash = createHash('sha256').update(readFileSync('package-lock.json')).digest('hex');
  const stampOf = ({ name }) => `${hash} ${process.platform} ${process.arch} ${name}`;
  const isInstalled = () =>
    SETS.slice(SETS.indexOf(needed)).map(stampOf).includes(textOf(INSTALLED));
  // Code that uses a new message can't be built before that message is generated.
  const isBuilt = () => process.argv.includes('--no-build') || textOf(BUILT) === stampOfSources();
  if (isInstalled() && isBuilt()) return;
  await alone(async () => {
    if (!isInstalled()) {
      // Packages for tests stay where they were installed before.
      const set = existsSync('node_modules/jest') ? SETS[SETS.length - 1] : needed;
      install(set);
      writeFileSync(INSTALLED, stampOf(set));
    }
    if (!isBuilt()) await import('./build.js');
  });
}

function install({ size, flags }) {
  console.error(`relevo: installing packages (${size}; only once) ...`);
  const begun = Date.now();
  const before = textOf(INSTALLED) || UNFINISHED;
  // npm would take a package that is half unpacked for complete.
  if (textOf(INSTALLED) === UNFINISHED) removePackages();
  writeFileSync(INSTALLED, UNFINISHED);
  // After Ctrl+C, npm undoes its changes. This process must keep the lock until then.
  for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => process.exit(1));
  // `npm ci` is stricter: it requires the packages of all platforms in the lock file, but a registry may offer only
  // some. `--no-save` also respects the lock file, and does not change it. No package needs its install script, and only the
  // linters need a newer Node than Relevo does.
  const words = [
    'install',
    ...flags,
    // `npm pack --dry-run` passes its flag on.
    '--no-dry-run',
    '--no-save',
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
  if (status !== 0) {
    // Without a network, the packages that were there remain usable.
    if (status === 1) writeFileSync(INSTALLED, before);
    throw new Error(
      'npm install did not finish; correct any problem above, and run the command again.',
    );
  }
  console.error(`relevo: installed in ${((Date.now() - begun) / 1000).toFixed(1)} s`);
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
