/** Jest, with our flags and reporter, on a small project with a planted gap. */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { packageJson, plantedTree } from '../repository/tree.js';

const PASSES = "test('passes', () => expect(1).toBe(1));";
const SKIPS = `${PASSES} describe['skip']('etcd', () => { ${PASSES} });`;
const SNAPSHOT =
  '// Jest Snapshot v1, https://jestjs.io/docs/snapshot-testing\nexports[`old 1`] = `1`;';

function runJest(files: Record<string, string>, isCi: boolean, ...flags: string[]) {
  const cwd = plantedTree(files);
  const reporters = [join(import.meta.dirname, 'reporter.js'), 'summary'];
  const config = JSON.stringify({ reporters, transform: {} });
  const words = /node_modules.*/.exec(packageJson().scripts['test'] ?? '')?.[0].split(' ') ?? [];
  const env = { ...process.env, CI: String(isCi) };
  const result = spawnSync(process.execPath, [...words, ...flags, '--config', config], {
    cwd,
    env,
    encoding: 'utf8',
  });
  rmSync(cwd, { recursive: true });
  return result;
}

test.each<[string, Record<string, string>, string, number]>([
  ['a complete run', {}, '1 passed', 0],
  ['a skipped test', { 'a.test.cjs': SKIPS }, 'NOT RUN: a.test.cjs: etcd', 1],
  [
    'a missing snapshot',
    { 'a.test.cjs': "test('new', () => expect(1).toMatchSnapshot());" },
    'FAIL a.test.cjs',
    1,
  ],
  ['an obsolete snapshot', { '__snapshots__/a.test.cjs.snap': SNAPSHOT }, '1 obsolete', 1],
  [
    'an obsolete file of snapshots',
    { '__snapshots__/b.test.cjs.snap': SNAPSHOT },
    '1 file obsolete',
    1,
  ],
])('the verdict of CI on %s', (_what, files, text, exit) => {
  const { status, stderr } = runJest({ 'a.test.cjs': PASSES, ...files }, true);
  expect(stderr).toContain(text);
  expect(status).toBe(exit);
});

test('in CI, a pattern that selects no test is a failure', () => {
  expect(runJest({ 'a.test.cjs': PASSES }, true, '-t', 'renamed').status).toBe(1);
});

test('outside CI, a skipped test is named, and is no failure', () => {
  const { status, stderr } = runJest({ 'a.test.cjs': SKIPS }, false);
  expect(stderr).toContain('NOT RUN: a.test.cjs: etcd');
  expect(status).toBe(0);
});
