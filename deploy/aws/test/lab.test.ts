/** The lab's own checks: leftovers, lost or duplicate writes, and that every runbook is tested. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { STEPS } from '../lab/course.js';
import { ingressOfPage, PAGE } from '../lab/five-hosts/five-hosts.js';
import { judged } from '../lab/load/load.js';
import { namesOf } from '../lab/machine/names.js';
import { leftovers } from '../lab/machine/teardown.js';
import { MUTATIONS } from '../lab/template/mutations.js';
import { blocksOf } from '../lab/template/runbooks.js';

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const RUNBOOKS = here('../../../docs/runbooks');
const STEP_FILES = here('../lab/steps');

test('a folder and a process that are left behind are named', async () => {
  const names = namesOf(`test${process.pid}`);
  expect(await leftovers(names)).toEqual([]);
  mkdirSync(names.folder);
  const file = join(names.folder, 'console.log');
  writeFileSync(file, 'started\n');
  const left = spawn('tail', ['-f', file]);
  try {
    // At the `spawn` event, the kernel may not have set the command line of the new program yet.
    await once(left.stdout, 'data');
    expect(await leftovers(names)).toEqual([`process ${left.pid}`, names.folder]);
  } finally {
    left.kill('SIGKILL');
    await once(left, 'close');
    rmSync(names.folder, { recursive: true });
  }
  expect(await leftovers(names)).toEqual([]);
});

test('a missing write counts as lost, and one with a second version as doubled', () => {
  const said = { acknowledged: [2, 1], failed: 0, wrong: 0, longestMs: 1, firstError: '' };
  const pairs = [
    { key: 'run/0/0', value: '0', version: 1 },
    { key: 'run/1/0', value: '0', version: 2 },
  ];
  const { acknowledged, lost, doubled } = judged(said, pairs, 'run');
  expect({ acknowledged, lost, doubled }).toEqual({ acknowledged: 3, lost: 1, doubled: 1 });
});

describe('runbooks', () => {
  const texts = readdirSync(RUNBOOKS)
    .filter((name) => name.endsWith('.md'))
    .map((name) => readFileSync(join(RUNBOOKS, name), 'utf8'));

  test('every marked block is used by a step, and every used block exists', () => {
    const marked = texts.flatMap(blocksOf).map(({ name }) => name);
    const steps = [...readdirSync(STEP_FILES), '../five-hosts/backup-steps.ts'].map((name) =>
      readFileSync(join(STEP_FILES, name), 'utf8'),
    );
    const taken = steps.flatMap((step) =>
      [...step.matchAll(/(?<!page\.)take\('([\w.-]+)'\)/g)].map(([, name]) => name),
    );
    assert.ok(marked.length >= 14);
    expect([...new Set(marked)].sort()).toEqual([...new Set(taken)].sort());
    assert.equal(new Set(marked).size, marked.length);
  });

  test('a block within a list loses only its indent', () => {
    const text = '1. So:\n\n   ```sh lab=there\n   if a; then\n     b\n   fi\n   ```\n';
    expect(blocksOf(text)).toEqual([{ name: 'there', lines: 'if a; then\n  b\nfi' }]);
  });
});

describe('docs/ec2.md', () => {
  const page = readFileSync(PAGE, 'utf8');

  test('every block of commands or settings is marked, and taken by a step', () => {
    const code = ['steps.ts', 'five-hosts.ts'].map((name) =>
      readFileSync(here(`../lab/five-hosts/${name}`), 'utf8'),
    );
    const taken = [...code.join('').matchAll(/take\('([\w.-]+)'\)/g)].map(([, name]) => name);
    expect(
      blocksOf(page)
        .map(({ name }) => name)
        .sort(),
    ).toEqual([...new Set(taken)].sort());
    assert.doesNotMatch(page, /^```(?:sh|dotenv|ssh-config)$/m);
  });

  test('the security group of the lab is the table of the page', () => {
    const rules = ingressOfPage(page).map(({ from, port }) => `${from} ${port}`);
    expect(rules).toEqual(['laptop 22', 'relevo 2379', 'relevo 6787', 'relevo 16787']);
  });
});

test('every planted mistake names an existing step', () => {
  const names = new Set(STEPS.map(({ name }) => name));
  assert.ok(MUTATIONS.length >= 6);
  expect(MUTATIONS.filter(({ caughtBy }) => !names.has(caughtBy))).toEqual([]);
});
