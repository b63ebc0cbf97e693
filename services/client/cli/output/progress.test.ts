import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestWorld } from '../testing/test-world.js';

let world: TestWorld;
const at = (name: string): string => join(world.planDirectory, name);

/** Each reading of the clock takes this long. */
function slowDown(stepMs: number): void {
  let now = 0;
  world.now = () => (now += stepMs);
}

async function reportsOf(...words: string[]): Promise<string[]> {
  const { exit, err } = await world.run(...words);
  expect(exit).toBe(0);
  return err.split('\n').filter((line) => line.endsWith(' ...'));
}

const importFile = (...flags: string[]) =>
  reportsOf('import', at('a.env'), '--yes', '--batch', '2', ...flags);

beforeEach(() => {
  world = new TestWorld();
  world.isTerminal = true;
  mkdirSync(world.planDirectory, { recursive: true });
  writeFileSync(at('a.env'), 'A=1\nB=2\nC=3\n');
  slowDown(2_000);
});
afterEach(() => world.close());

test('a slow import says how far it is', async () => {
  expect(await importFile()).toEqual(
    expect.arrayContaining(['compared 2 of 3 keys ...', 'wrote 3 of 3 keys ...']),
  );
});

test('a quick import reports nothing', async () => {
  slowDown(0);
  expect(await importFile()).toEqual([]);
});

test('an import reports nothing into a pipe', async () => {
  world.isTerminal = false;
  expect(await importFile()).toEqual([]);
});

test('an import reports nothing with -o json', async () => {
  expect(await importFile('-o', 'json')).toEqual([]);
});

test('a slow backup, and the way back to it, say how far they are', async () => {
  await importFile();
  world.cluster = { clusterId: 'relevo', servedBy: 'proxy', queued: 0, nodes: [] };
  expect(await reportsOf('backup', at('backup'))).toContain('read 0 MiB ...');
  await world.run('set', 'A', 'wrong');
  const reports = await reportsOf('import', at('backup'), '--all', '--prune', '--yes');
  expect(reports).toEqual(expect.arrayContaining(['read 3 keys ...', 'wrote 1 of 1 keys ...']));
});

test('a slow export says how far it is, but not between its own lines', async () => {
  await importFile();
  expect(await reportsOf('export', '--format', 'env')).toEqual(['read 3 of 3 keys ...']);
  expect(await reportsOf('export')).toEqual([]);
});

test('slow certificates say how far they are', async () => {
  expect(await reportsOf('certs', at('certs'), '--clients', 'ann,ben')).toEqual([
    'prepared the certificates of 1 of 2 processes ...',
    'prepared the certificates of 2 of 2 processes ...',
  ]);
});
