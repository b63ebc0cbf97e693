// Runs before every command: checks the version of Node, installs packages if the lock file has changed, and builds if
// a source has changed. It needs no packages itself, and prints only what it does. Running Relevo needs few packages;
// `--dev` also installs those for tests and checks.
// Node 12, which Ubuntu 22.04 has, must be able to parse this file: it may use no `await` at the top level, `?.` or `??`.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const NODE_MAJOR_MIN = 20;

process.chdir(join(dirname(fileURLToPath(import.meta.url)), '..'));

const major = Number(process.versions.node.split('.')[0]);
if (major < NODE_MAJOR_MIN) {
  console.error(
    `Relevo needs Node.js ${NODE_MAJOR_MIN} or later; this is ${process.versions.node} (${process.execPath}).\n` +
      'The package of your Linux distribution may be too old. Install a current one from ' +
      'https://nodejs.org/en/download, and run the command again.',
  );
  process.exit(2);
}
installIfNeeded(process.argv.includes('--dev'));
// Code that uses a new message can't be built before that message is generated.
if (!process.argv.includes('--no-build')) void buildIfStale();

function installIfNeeded(needsDev) {
  const lock = createHash('sha256').update(readFileSync('package-lock.json')).digest('hex');
  const stamp = 'node_modules/.relevo-lock';
  const installed = existsSync(stamp) ? readFileSync(stamp, 'utf8') : null;
  // Packages for tests stay where they were installed before.
  const hasDev = existsSync('node_modules/jest');
  if (installed === lock && (hasDev || !needsDev)) return;
  const withDev = needsDev || hasDev;
  const what = withDev ? 'with those for tests, 350 MB' : '50 MB';
  console.error(`relevo: installing packages (${what}; only once) ...`);
  const begun = Date.now();
  // `npm ci` is stricter: it requires the packages of all platforms in the lock file, but a registry may offer only
  // some. `--no-save` also respects the lock file, and does not change it.
  // On Windows, npm is a script that only a shell can start.
  const result = spawnSync(
    'npm',
    [
      'install',
      withDev ? '--include=dev' : '--omit=dev',
      '--no-save',
      '--no-audit',
      '--no-fund',
      '--loglevel=error',
    ],
    {
      stdio: ['ignore', 'ignore', 'inherit'],
      shell: process.platform === 'win32',
    },
  );
  if (result.status !== 0) {
    console.error(
      'relevo: npm install failed (above); correct the problem, and run the command again.',
    );
    process.exit(1);
  }
  console.error(`relevo: installed in ${((Date.now() - begun) / 1000).toFixed(1)} s`);
  writeFileSync(stamp, lock);
}

async function buildIfStale() {
  const { stampOfSources } = await import('./sources.js');
  const stamp = 'dist/.stamp';
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === stampOfSources()) return;
  await import('./build.js');
}
