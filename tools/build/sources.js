// The inputs of what is built or generated. A stamp is a hash of them, which tells whether the output is up to date.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const folders = [
  'core',
  'proto',
  'runtime',
  'services',
  'dashboard/server',
  'deploy/aws/command',
  'simulator',
  'tools',
  'testing',
];

/** Other inputs of the page: its sources and the lessons. */
const dashboardInputs = ['dashboard', 'simulator/scenarios'];

/** The bundles contain packages, so the lock file counts too. */
const ofTheBuild = [
  'tools/build/build.js',
  'tools/package/bundle.js',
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
    .filter((name) => name.endsWith('.ts') && !/\.(test|topic|d)\.ts$/.test(name))
    .filter((name) => !name.startsWith('testing/generated/'))
    .sort();
}

export const BUILD = {
  stampFile: 'dist/.stamp',
  stamp() {
    const page = dashboardInputs.flatMap(filesIn).filter((name) => !/\.(test\.ts|md)$/.test(name));
    return hashOf([...sources(), ...page, ...ofTheBuild]);
  },
};

/** The client of etcd's API that only tests use. */
export const TEST_CLIENT = {
  stampFile: 'testing/generated/.stamp',
  stamp() {
    const protos = filesIn('proto').filter((name) => name.endsWith('.proto'));
    // The output counts too, because git deletes it when it leaves a commit that still has it.
    const output = filesIn('testing/generated').filter((name) => name.endsWith('.ts'));
    return hashOf([...protos, ...output, 'testing/buf.gen.yaml', 'package-lock.json']);
  },
};

function hashOf(files) {
  const hash = createHash('sha256');
  for (const file of [...new Set(files)].sort()) {
    hash.update(file).update('\0').update(readFileSync(file)).update('\0');
  }
  return hash.digest('hex');
}
