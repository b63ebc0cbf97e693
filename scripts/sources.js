// Lists the files to build, and computes a hash that changes with any of them.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const folders = [
  'core',
  'proto',
  'runtime',
  'services',
  'dashboard/server',
  'simulator',
  'tools',
  'testing',
];

/** Other inputs of the page: its sources and the lessons. */
const dashboardInputs = ['dashboard', 'simulator/scenarios'];

/** The bundles contain packages, so the lock file counts too. */
const ofTheBuild = [
  'scripts/build.js',
  'scripts/programs.js',
  'scripts/package/bundle.js',
  'package.json',
  'package-lock.json',
];

function filesIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, path, name }) => `${parentPath ?? path}/${name}`.replaceAll('\\', '/'));
}

/** All TypeScript files to build, without tests, as paths with forward slashes. */
export function sources() {
  return folders
    .flatMap(filesIn)
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts') && !name.endsWith('.d.ts'))
    .sort();
}

/** A hash of the names and contents of all inputs of the build, and of the build script. */
export function stampOfSources() {
  const page = dashboardInputs.flatMap(filesIn).filter((name) => !/\.(test\.ts|md)$/.test(name));
  const all = new Set([...sources(), ...page, ...ofTheBuild]);
  const hash = createHash('sha256');
  for (const file of [...all].sort()) {
    hash.update(file).update('\0').update(readFileSync(file)).update('\0');
  }
  return hash.digest('hex');
}
