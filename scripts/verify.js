// `npm run verify`: all static checks. It does not change the tree; generated files go into a temporary directory. It
// prints the time of each check. For a failed check, it also prints the output and the command that fixes it. Names
// select single checks: npm run verify -- types lint
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import process from 'node:process';
import { performance } from 'node:perf_hooks';
import { fileURLToPath } from 'node:url';
import { bigFiles } from './verify/big-files.js';
import { envExample } from './verify/env-example.js';
import { generatedCode } from './verify/generated-code.js';
import { pureTypes } from './verify/pure-types.js';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

/** A command of an installed package, run with the current version of Node. */
const tool = (path, ...args) => ({ path: `node_modules/${path}`, args });

const FIXTURES = 'testing/compatibility/fixtures';
const releases = readdirSync(FIXTURES).filter((name) => !name.startsWith('.'));

// The native compiler checks the types, which is several times faster. Lint needs the older one, which has an API.
// The slowest checks come first, so that the last ones to finish are short.
const checks = [
  {
    name: 'lint',
    mend: 'npm run fix, and correct the rest by hand',
    run: tool('eslint/bin/eslint.js', '--max-warnings', '0', '.'),
  },
  { name: 'types', mend: 'by hand', run: tool('typescript-native/bin/tsc', '-p', 'tsconfig.json') },
  {
    name: 'types of pure code',
    mend: 'by hand: pure code must not use Node, clocks or I/O',
    run: pureTypes,
  },
  {
    name: 'types of the page',
    mend: 'by hand, in dashboard/',
    run: tool('typescript-native/bin/tsc', '-p', 'dashboard/tsconfig.json'),
  },
  {
    name: 'format',
    mend: 'npm run fix',
    run: tool('prettier/bin/prettier.cjs', '--check', '--log-level', 'warn', '.'),
  },
  {
    name: 'dependency rules',
    mend: 'by hand: .dependency-cruiser.cjs explains which imports are allowed',
    run: tool(
      'dependency-cruiser/bin/dependency-cruise.mjs',
      '--config',
      '.dependency-cruiser.cjs',
      '.',
    ),
  },
  {
    name: 'unused code',
    mend: 'remove it; knip.jsonc lists the programs that nothing imports',
    run: tool('knip/bin/knip.js', '--no-progress'),
  },
  {
    name: 'API of the library',
    mend: 'undo the change; or, if it breaks no program, node scripts/library-api.js --write',
    run: { path: 'scripts/library-api.js', args: [] },
  },
  {
    name: 'links',
    mend: 'by hand',
    run: tool(
      'remark-cli/cli.js',
      '.',
      '--use',
      'remark-validate-links=repository:false',
      '--ignore-path',
      '.gitignore',
      '--frail',
      '--quiet',
      '--no-stdout',
    ),
  },
  {
    name: 'protocol lint',
    mend: 'by hand, in proto/',
    run: tool('@bufbuild/buf/bin/buf', 'lint'),
  },
  ...releases.map((release) => ({
    name: `protocol of ${release}`,
    mend: 'by hand, in proto/: add fields and methods, but do not change or remove any',
    run: tool(
      '@bufbuild/buf/bin/buf',
      'breaking',
      '--against',
      `${FIXTURES}/${release}/protocol.binpb`,
    ),
  })),
  { name: 'generated code is up to date', mend: 'npm run generate', run: generatedCode },
  { name: '.env.example is up to date', mend: 'npm run fix', run: envExample },
  {
    name: 'list of requirements is up to date',
    mend: 'npm run fix',
    run: { path: 'scripts/requirements.js', args: ['--check'] },
  },
  { name: 'no big files', mend: 'remove the file from the repository', run: bigFiles },
];

// Two at a time: most machines that run this have two cores, and each check uses one.
const AT_ONCE = 2;

const failed = [];
const waiting = chosen(process.argv.slice(2));
const total = waiting.length;
const begun = performance.now();
await Promise.all(Array.from({ length: AT_ONCE }, worker));
report();

function chosen(names) {
  const known = checks.map(({ name }) => name);
  if (names.includes('--help')) {
    console.log(
      `Usage: npm run verify -- [checks...]\n\nRuns these checks, or the named ones. See CONTRIBUTING.md.\n  ${known.join('\n  ')}`,
    );
    process.exit(0);
  }
  const wrong = names.filter((name) => !known.includes(name));
  if (wrong.length > 0) {
    console.error(`Unknown check ${wrong.join(', ')}; the checks are ${known.join(', ')}.`);
    process.exit(2);
  }
  return checks.filter(({ name }) => names.length === 0 || names.includes(name));
}

async function worker() {
  for (let check = waiting.shift(); check !== undefined; check = waiting.shift()) {
    const start = performance.now();
    const problem = await problemOf(check.run);
    const seconds = ((performance.now() - start) / 1000).toFixed(1).padStart(5);
    console.log(`${problem === null ? 'ok  ' : 'FAIL'} ${seconds} s  ${check.name}`);
    if (problem !== null) failed.push({ ...check, problem });
  }
}

function report() {
  for (const { name, problem, mend } of failed) {
    console.error(`\n--- ${name}\n${problem.trim()}\n--- to correct it: ${mend}`);
  }
  const seconds = ((performance.now() - begun) / 1000).toFixed(1);
  console.log(`\n${total - failed.length} passed, ${failed.length} failed in ${seconds} s`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}

/** Returns what is wrong, as text, or null. */
async function problemOf(run) {
  if (typeof run !== 'function') return problemOfTool(run);
  try {
    return await run();
  } catch (error) {
    return `The check failed with an error: ${error.stack ?? error}`;
  }
}

function problemOfTool({ path, args }) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, [path, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    child.stdout.on('data', (data) => (output += data));
    child.stderr.on('data', (data) => (output += data));
    child.on('error', (error) => resolve(`${path} cannot be started: ${error.message}`));
    child.on('close', (code) =>
      resolve(code === 0 ? null : output || `${path} exited with ${code}.`),
    );
  });
}
