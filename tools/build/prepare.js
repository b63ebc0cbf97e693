// The scripts `prepare` and `prepack`. For a git URL, each package manager runs one of them in a new copy of the
// repository, and then installs its dist/. The copy looks like a user's new clone, so one rule serves both: a folder
// without a build gets the files of `npm run package`. A build is never replaced, because a cluster may run from it.
// npm runs `prepare` of a linked clone at each installation in the project, so that clone gets an ordinary build.
// The weakness: in a new clone, `npm pack` makes a file that works in a project, but not for install.sh.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { isAbsolute, join, sep } from 'node:path';
import process from 'node:process';
import { BUILD } from './sources.js';

const NOT_BUILT = 'Relevo could not be built.';
const { env } = process;
const isPacking = process.argv.includes('--pack');
// Only npm sets this variable. It is an absolute path if npm will copy the folder.
const { npm_package_resolved: resolved = '' } = env;
const isLinkedByNpm = !isPacking && resolved !== '' && !isAbsolute(resolved);

if (isPacking || isForOtherProject()) {
  if (isInPackages('.')) buildElsewhere();
  else if (!isLinkedByNpm && !existsSync(BUILD.stampFile))
    await buildPackage().catch((error) => failWithAdvice(`${error.message}\n${NOT_BUILT}`));
  else if (isPacking) fail('Use this command instead: npm run package');
  else if (isAbsolute(resolved)) failWithAdvice('Relevo cannot be installed with --install-links.');
  else run('.', 'tools/build/setup.js', '--types');
}

/** `prepare` also runs after `npm ci` in a clone, which must stay quick. */
function isForOtherProject() {
  // All managers set INIT_CWD. npm's own variable is also right in a subfolder, and with --prefix.
  const project = env.npm_config_local_prefix ?? env.INIT_CWD ?? '.';
  return (
    realpathSync(project) !== realpathSync('.') ||
    env.npm_command === 'link' ||
    env.npm_config_global === 'true'
  );
}

async function buildPackage() {
  run('.', 'tools/build/setup.js', '--types', '--no-build');
  // These import the packages that were just installed.
  const { buildDashboard } = await import('../../dashboard/build.js');
  const { Output } = await import('./output.js');
  const { packageContents, writeContents } = await import('../package/contents.js');
  await buildDashboard(new Output());
  const files = await packageContents({ types: true });
  rmSync('dist', { recursive: true });
  writeContents(files, 'dist');
}

/** Bun builds in the project's node_modules. There, esbuild and TypeScript take our sources for a foreign package. */
function buildElsewhere() {
  if (isInPackages(tmpdir())) failWithAdvice(`Relevo cannot be built in ${tmpdir()}.`);
  const copy = mkdtempSync(join(tmpdir(), 'relevo-build-'));
  process.on('exit', () => rmSync(copy, { recursive: true, force: true }));
  cpSync('.', copy, { recursive: true, dereference: true, filter: isSource });
  run(copy, 'tools/build/prepare.js', '--pack');
  rmSync('dist', { recursive: true, force: true });
  cpSync(join(copy, 'dist'), 'dist', { recursive: true });
}

function isInPackages(folder) {
  return realpathSync(folder).split(sep).includes('node_modules');
}

function isSource(path) {
  return !/(^|[\\/])(node_modules|dist)$/.test(path);
}

function run(cwd, ...words) {
  if (spawnSync(process.execPath, words, { cwd, stdio: 'inherit' }).status !== 0)
    failWithAdvice(NOT_BUILT);
}

function failWithAdvice(problem) {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  fail(
    `${problem} To install it without a build, run in the clone: npm run package\n` +
      `Then add the file relevo-${version}.tgz to your project.`,
  );
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
