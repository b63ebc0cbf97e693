/** The lab's own checks: leftovers, and that it runs every marked command of the pages. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, textOf } from '../repository/tree.js';
import { ingressOfPage, PAGE } from './lab/five-hosts/five-hosts.js';
import { blocksOf, PAGES } from './lab/five-hosts/pages.js';
import { namesOf } from './lab/machine/names.js';
import { leftovers } from './lab/machine/teardown.js';
import { files } from './checkers.js';

const textsIn = (folder: string): string[] =>
  files(join(ROOT, folder)).map((file) => readFileSync(file, 'utf8'));

const markedIn = (...texts: string[]): string[] =>
  texts
    .flatMap(blocksOf)
    .map(({ name }) => name)
    .sort();

/** The names of the blocks that the lab's code takes from the pages. */
function takenByLab(): string[] {
  const code = ['five-hosts', 'account', 'production']
    .flatMap((name) => textsIn(`testing/aws/lab/${name}`))
    .join('');
  const calls = code.matchAll(/pages\s*\.take\('([\w.-]+)'\)/g);
  return [...new Set([...calls].map(([, name = '']) => name))].sort();
}

test('a folder and a process that are left behind are named', async () => {
  const names = namesOf(`test${process.pid}`);
  expect(leftovers(names)).toEqual([]);
  mkdirSync(names.folder);
  const file = join(names.folder, 'console.log');
  writeFileSync(file, 'started\n');
  const left = spawn('tail', ['-f', file]);
  try {
    // At the `spawn` event, the kernel may not have set the command line of the new program yet.
    await once(left.stdout, 'data');
    expect(leftovers(names)).toEqual([`process ${left.pid}`, names.folder]);
  } finally {
    left.kill('SIGKILL');
    await once(left, 'close');
    rmSync(names.folder, { recursive: true });
  }
  expect(leftovers(names)).toEqual([]);
});

describe('the pages', () => {
  test('every marked block is used by a step, and every used block exists', () => {
    const marked = markedIn(...PAGES.map(textOf));
    assert.ok(marked.length > 0);
    expect(marked).toEqual(takenByLab());
  });

  test('a block within a list loses only its indent', () => {
    const text = '1. So:\n\n   ```sh lab=there\n   if a; then\n     b\n   fi\n   ```\n';
    expect(blocksOf(text)).toEqual([{ name: 'there', lines: 'if a; then\n  b\nfi' }]);
  });
});

describe('docs/ec2.md', () => {
  const page = readFileSync(PAGE, 'utf8');

  test('its first commands are those of the README', () => {
    const { lines } = blocksOf(page).find(({ name }) => name === 'command') ?? assert.fail();
    expect(textOf('README.md')).toContain(`sh\n${lines}\n\``);
  });

  test('every block of the steps by hand is marked', () => {
    const [, byHand = assert.fail('no such section')] = page.split('\n## By hand\n');
    assert.doesNotMatch(byHand, /^```(?:sh|dotenv|ssh-config)$/m);
  });

  test('the security group of the lab is the table of the page', () => {
    const rules = ingressOfPage(page).map(({ from, port }) => `${from} ${port}`);
    expect(rules).toEqual(['laptop 22', 'relevo 2379', 'relevo 6787', 'relevo 16787']);
  });
});
