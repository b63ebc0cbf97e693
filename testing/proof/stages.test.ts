import { packageJson, repositoryFiles, textOf } from '../form/tree.js';
import { PROGRAMS } from './programs.js';
import { STAGES } from './stages.js';

const shortForms = STAGES.map(({ short }) => short ?? '').join('\n');
const longForms = STAGES.map(({ long }) => long).join('\n');

/** The npm scripts and the test programs that a text names. */
const scriptsIn = (text: string): string[] =>
  [...text.matchAll(/npm run (?:-s )?(?:proof -- )?([\w:-]+)/g)].map(([, name = '']) => name);

test('the names of the stages differ', () => {
  expect(new Set(STAGES.map(({ name }) => name)).size).toBe(STAGES.length);
});

test('the scripts and the test files that the stages name exist', () => {
  const { scripts } = packageJson();
  const commands = `${shortForms}\n${longForms}`;
  const known = [...Object.keys(scripts), ...PROGRAMS.map(({ name }) => name)];
  expect(known).toEqual(expect.arrayContaining(scriptsIn(commands)));
  const files = commands.match(/\S+\.test\.ts/g) ?? ['some test file'];
  expect(repositoryFiles()).toEqual(expect.arrayContaining(files));
});

test('each test program of the documents has a stage, and nearly all have a short form', () => {
  const [, table = ''] = textOf('docs/testing.md').split(/^## .*$/m);
  const programs = new Set(table.split('\n').flatMap((row) => scriptsIn(row.split('|')[2] ?? '')));
  const missingIn = (commands: string): string[] =>
    [...programs].filter((name) => !scriptsIn(commands).includes(name)).sort();
  expect(missingIn(longForms)).toEqual([]);
  // The short form of the long tests names their files.
  expect(missingIn(shortForms)).toEqual([
    'etcd-applications',
    'etcd-behaviours',
    'etcd-calls',
    'etcd-crowd',
    'etcd-large',
    'kubernetes',
    'test:long',
  ]);
});

test('the long form of the simulator has new seeds in each run, and no short form has', () => {
  expect(STAGES.find(({ name }) => name === 'simulator')?.long).toContain('--start $SEED');
  expect(shortForms).not.toContain('$SEED');
});

test('the image has the release of Node on which the smoke and a fault series run', () => {
  const [, major] = /^FROM node:(\d+)/m.exec(textOf('deploy/docker/Dockerfile')) ?? [];
  expect(shortForms).toMatch(new RegExp(`on-node-${major}.sh .* --smoke`));
  expect(shortForms).toMatch(new RegExp(`on-node-${major}.sh .* series`));
});
