// `npm run release`: builds the package twice from the sources, and keeps it only if both have the same bytes.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { repositoryFiles } from '../../dist/testing/fault-injection/repository.js';
import { commit } from './bundle.js';

const OUTPUT = 'results/release';
const BUILDS = [
  { folder: 'relevo', umask: 0o022, time: new Date(), env: { TZ: 'UTC', LC_ALL: 'C' } },
  {
    folder: 'another folder/é',
    umask: 0o077,
    time: new Date('2001-02-03'),
    env: { TZ: 'Pacific/Kiritimati', LC_ALL: 'C.UTF-8' },
  },
];

if (process.argv.length > 2) {
  console.log(
    `Usage: npm run release\n\nBuilds the package twice, compares the bytes, and writes ${OUTPUT}/. It publishes nothing. See CONTRIBUTING.md.`,
  );
  process.exit(process.argv.includes('--help') ? 0 : 2);
}

const name = `relevo-${JSON.parse(readFileSync('package.json', 'utf8')).version}.tgz`;
const commitId = commit();
const scratch = mkdtempSync(join(tmpdir(), 'relevo-release-'));
rmSync(OUTPUT, { recursive: true, force: true });
const [first, second] = BUILDS.map(pack);
if (!readFileSync(first).equals(readFileSync(second))) {
  console.error(`The two builds differ. Unpack and compare them:\n${first}\n${second}`);
  process.exit(1);
}
mkdirSync(OUTPUT, { recursive: true });
for (const ending of ['', '.sha256']) copyFileSync(first + ending, join(OUTPUT, name + ending));
writeFileSync(
  join(OUTPUT, 'LICENCES.txt'),
  execFileSync('tar', ['-xzOf', first, 'package/LICENCES.txt']),
);
rmSync(scratch, { recursive: true });
console.log(
  `Both builds are equal (commit ${commitId || 'unknown'}, Node ${process.versions.node}). The files are in ${OUTPUT}/.`,
);
console.log(readFileSync(join(OUTPUT, `${name}.sha256`), 'utf8').trim());
if (commitId.endsWith('+'))
  console.log('Do not publish it: the clone has changes that are not committed.');

/** Builds a copy of the sources, which shares only the installed packages. Returns the path of its package. */
function pack({ folder, umask, time, env }) {
  const cwd = join(scratch, folder);
  const umaskBefore = process.umask(umask);
  for (const file of repositoryFiles()) {
    const copy = join(cwd, file);
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, readFileSync(file));
    utimesSync(copy, time, time);
  }
  symlinkSync(resolve('node_modules'), join(cwd, 'node_modules'), 'junction');
  execFileSync('npm', ['run', 'package'], {
    cwd,
    env: { ...process.env, ...env, RELEVO_COMMIT: commitId },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  process.umask(umaskBefore);
  return join(cwd, name);
}
