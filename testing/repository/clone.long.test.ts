/** A clone that is built again after a change, and that a project links to. */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeOldCode } from '#tools/cluster/old-code.js';
import { copyRepository, npm } from '../end-to-end/releases/package.js';
import { packageJson, repositoryFiles, ROOT, runNode, textOf } from './tree.js';
import { fullSizeTest } from '../jest/size.js';

const VOTER = 'core/raft/voter.ts';
const BUILT = {
  status: 0,
  // The clone shares node_modules, and so the lock of a build, with the copies of other tests.
  output: expect.stringMatching(
    /^(relevo: waiting for process .*\n)?relevo: building \.{3}\nrelevo: built in \S+ s\n$/,
  ) as string,
};
const TIMEOUT_MS = 600_000;

const clone = copyRepository(repositoryFiles());
const project = mkdtempSync(join(tmpdir(), 'relevo-linked-'));
const at = (file: string): string => join(clone, file);
const build = () => runNode(clone, 'tools/build/setup.js');
const chunks = () => readdirSync(at('dist/lib/bin')).map((name) => at(`dist/lib/bin/${name}`));

function hashesOfOutput(): string[] {
  const hashOf = (file: string) => createHash('sha256').update(readFileSync(file)).digest('hex');
  return readdirSync(at('dist'), { recursive: true, encoding: 'utf8' })
    .map((name) => at(`dist/${name}`))
    .filter((file) => statSync(file).isFile())
    .map((file) => `${file} ${hashOf(file)}`)
    .sort();
}

beforeAll(() => {
  writeFileSync(at('core/spare.ts'), 'export const spare = 1;\n');
  writeFileSync(join(project, 'package.json'), '{}');
  build();
}, TIMEOUT_MS);
afterAll(() => {
  for (const folder of [clone, project]) rmSync(folder, { recursive: true });
});

test('a build writes only what a change concerns, and keeps the chunks of running processes', () => {
  const times = () =>
    ['dist/core/raft/log.js', 'dist/lib/api/index.cjs'].map((file) => statSync(at(file)).mtimeMs);
  const before = { times: times(), chunks: chunks() };
  for (const chunk of before.chunks) utimesSync(chunk, 0, 0);
  expect(build()).toEqual({ status: 0, output: '' });

  appendFileSync(at(VOTER), "console.log('new voter');\n");
  expect(describeOldCode(at('dist'))).toContain(VOTER);
  expect(build()).toEqual(BUILT);
  expect(describeOldCode(at('dist'))).toBeNull();
  expect(runNode(clone, 'dist/services/leader/main.js', '--help').output).toContain('new voter');
  expect(times()).toEqual(before.times);
  expect(before.chunks.filter((chunk) => !existsSync(chunk))).toEqual([]);
});

test('after changes and a failed build, the output is that of a first build', () => {
  const voter = readFileSync(at(VOTER));
  // This build fails late, when it has already written the programs.
  appendFileSync(at(VOTER), "console.log('undone');\n");
  appendFileSync(at('dashboard/src/main.tsx'), '(');
  expect(build().status).toBe(2);
  writeFileSync(at(VOTER), voter);
  writeFileSync(at('dashboard/src/main.tsx'), textOf('dashboard/src/main.tsx'));
  rmSync(at('core/spare.ts'));
  expect(build()).toEqual(BUILT);

  for (const chunk of chunks()) utimesSync(chunk, 0, 0);
  appendFileSync(at('simulator/scenarios/texts/en/one-node.md'), 'One more sentence.\n');
  expect(build()).toEqual(BUILT);
  const updated = hashesOfOutput();
  rmSync(at('dist'), { recursive: true });
  expect(build()).toEqual(BUILT);
  expect(updated).toEqual(hashesOfOutput());
});

test('an installation of a built clone with --install-links fails, and names the right command', () => {
  // Without the dependencies, npm needs no registry.
  const cwd = join(project, 'repository');
  const { version, scripts } = packageJson();
  for (const path of ['tools/build', 'dist/.stamp'])
    cpSync(at(path), join(cwd, path), { recursive: true });
  writeFileSync(
    join(cwd, 'package.json'),
    JSON.stringify({ name: 'relevo', type: 'module', version, scripts }),
  );
  expect(() => npm(project, 'install', '--no-ignore-scripts', '--install-links', cwd)).toThrow(
    'run in the clone: npm run package',
  );
});

test('a link to a clone without a build gets the ordinary build, which is not repeated', () => {
  const [cwd, user] = [join(project, 'unbuilt'), join(project, 'user')];
  const { version, scripts } = packageJson();
  cpSync(at('tools/build'), join(cwd, 'tools/build'), { recursive: true });
  writeFileSync(
    join(cwd, 'package.json'),
    JSON.stringify({ name: 'relevo', type: 'module', version, scripts }),
  );
  // The first test shows that setup.js leaves a current build alone.
  writeFileSync(
    join(cwd, 'tools/build/setup.js'),
    "(await import('node:fs')).writeFileSync('flags', process.argv.slice(2).join(' '));",
  );
  mkdirSync(user);
  writeFileSync(join(user, 'package.json'), '{}');
  npm(user, 'install', '--offline', '--no-ignore-scripts', cwd);
  expect(readFileSync(join(cwd, 'flags'), 'utf8')).toBe('--types');
});

test('a project that installs the folder gets import, require and types, also of later changes', () => {
  npm(project, 'install', '--offline', '--no-ignore-scripts', clone);
  appendFileSync(at('library/package/index.ts'), 'export const later = 7;\n');
  expect(build().status).toBe(0);
  const program = `
    import { later, Relevo } from 'relevo';
    import { startCluster } from 'relevo/testing';
    console.log(later, typeof Relevo.connect, typeof startCluster);`;
  const sources = ['app.mts', 'app.cts'];
  for (const name of sources) writeFileSync(join(project, name), program);
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  expect(
    runNode(project, tsc, '--strict', '--skipLibCheck', '--module', 'node16', ...sources),
  ).toEqual({ status: 0, output: '' });
  for (const name of ['app.mjs', 'app.cjs'])
    expect(runNode(project, name).output).toBe('7 function function\n');
  for (const name of ['relevo-node', 'relevo-proxy'])
    expect(runNode(project, `node_modules/.bin/${name}`, '--help').output).toContain('--nodes');
});

test('the entries of the repository declare each name of the library', () => {
  for (const name of ['index', 'testing']) {
    const declared = textOf(`tools/package/entries/${name}.cjs`).match(/(?<=^exports\.)\w+/gm);
    const keys = `Object.keys(require('./dist/lib/api/${name}.cjs')).join()`;
    expect(runNode(ROOT, '--print', keys).output).toBe(`${declared?.join()}\n`);
  }
});

// In CI, installation.long builds a git URL.
fullSizeTest(
  'a clone without a build cannot be published, and npm pack builds it, as pnpm and Yarn need',
  () => {
    const fresh = copyRepository(repositoryFiles());
    try {
      const run = (command: string) =>
        npm(fresh, command, '--dry-run', '--no-ignore-scripts', '--json');
      npm(fresh, 'run', 'prepare');
      expect(existsSync(join(fresh, 'dist'))).toBe(false);
      expect(() => run('publish')).toThrow('Use this command instead: npm run package');
      const packed = run('pack');
      for (const file of ['lib/api/index.cjs', 'lib/api/index.d.cts', 'lib/bin/command.mjs'])
        expect(packed).toContain(`"dist/${file}"`);
    } finally {
      rmSync(fresh, { recursive: true });
    }
  },
  TIMEOUT_MS,
);
