/**
 * The cluster of the folder does not run, and another one answers at the usual address. No command may ask that one.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ExitCode } from './exit-code.js';
import { TestWorld } from './testing/test-world.js';

let world: TestWorld;

beforeEach(() => {
  world = new TestWorld();
  world.userDirectory = mkdtempSync(join(tmpdir(), 'relevo-stopped-'));
  world.cluster = { clusterId: 'another', servedBy: 'proxy', queued: 0, nodes: [] };
  const nodes = [{ id: 6787, port: 6787 }];
  mkdirSync(join(world.userDirectory, 'data'));
  writeFileSync(
    join(world.userDirectory, 'data/cluster.json'),
    JSON.stringify({ clusterName: 'relevo', host: '127.0.0.1', nodes }),
  );
});

afterEach(async () => {
  await world.close();
  rmSync(world.userDirectory, { recursive: true });
});

test.each([
  'get a',
  'set a 1',
  'ls',
  'watch',
  'lease list',
  'cluster',
  'doctor',
  'member list',
  'transfer',
  'user list',
  'backup file',
])('%s', async (line) => {
  const { exit, err } = await world.run(...line.split(' '));

  expect(err).toMatch(/the cluster of this directory .* is not running; start it with npm start/);
  expect(exit).toBe(ExitCode.unavailable);
  expect(world.dialled).toEqual([]);
});
