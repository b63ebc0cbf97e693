// The inputs of what is built or generated. A stamp has the hash of each, and tells whether the output is up to date.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const folders = [
  'core',
  'proto',
  'runtime',
  'library',
  'services',
  'dashboard/server',
  'deploy/aws/command',
  'simulator',
  'tools',
  'testing',
];

/** Other inputs of the page: its sources and the lessons. */
const dashboardInputs = ['dashboard', 'simulator/scenarios'];

/**
 * After a change to such a file, everything is built again. The bundles contain packages, so the lock file counts too.
 */
export function isBuildSetting(file) {
  return /^tools\/(build|package)\/|^dashboard\/build\.js$|(package|package-lock|tsconfig)\.json$/.test(
    file,
  );
}

/** All files below a folder, as paths with forward slashes. */
export function filesIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, path, name }) => `${parentPath ?? path}/${name}`.replaceAll('\\', '/'));
}

/** All TypeScript files to build, without tests, as paths with forward slashes. */
export function sources() {
  return folders
    .flatMap(filesIn)
    .filter((name) => name.endsWith('.ts') && !/\.(test|d)\.ts$/.test(name))
    .filter((name) => !name.startsWith('testing/generated/'))
    .sort();
}

export const BUILD = {
  stampFile: 'dist/.stamp',
  stamp() {
    const page = dashboardInputs
      .flatMap(filesIn)
      .filter((name) => !/(\.test\.ts|README\.md)$/.test(name));
    const scripts = ['tools/build', 'tools/package']
      .flatMap(filesIn)
      .filter((name) => /\.js(on)?$/.test(name));
    const settings = ['package.json', 'package-lock.json', 'tsconfig.json'];
    return stampOf([...sources(), ...page, ...scripts, ...settings]);
  },
};

/** The client of etcd's API that only tests use. */
export const TEST_CLIENT = {
  stampFile: 'testing/generated/.stamp',
  stamp() {
    const protos = filesIn('proto').filter((name) => name.endsWith('.proto'));
    // The output counts too, because git deletes it when it leaves a commit that still has it.
    const output = filesIn('testing/generated').filter((name) => name.endsWith('.ts'));
    return stampOf([...protos, ...output, 'testing/buf.gen.yaml', 'package-lock.json']);
  },
};

/** Returns { [path]: SHA-256 } as JSON. */
function stampOf(files) {
  const hashOf = (file) => createHash('sha256').update(readFileSync(file)).digest('hex');
  return JSON.stringify(Object.fromEntries(files.sort().map((file) => [file, hashOf(file)])));
}
