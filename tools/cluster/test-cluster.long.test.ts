import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { jest } from '@jest/globals';
import { Relevo } from '#library/index.js';
import { posixTest } from '#testing/jest/needs.js';
import { isPortFree } from './ports.js';
import { startCluster, type TestCluster } from './test-cluster.js';
import { until } from './until.js';

const BUILT = new URL('../../dist/tools/cluster/test-cluster.js', import.meta.url).href;

const program = (body: string): string[] => [
  '--input-type=module',
  '--eval',
  `import { startCluster } from ${JSON.stringify(BUILT)}; ${body}`,
];

/** A cluster has a block of eight ports. Each of its processes holds one of them, even while it is frozen. */
async function countBusyPorts({ endpoint }: TestCluster): Promise<number> {
  const first = Math.floor(Number(endpoint.split(':')[1]) / 8) * 8;
  const free = await Promise.all(Array.from({ length: 8 }, (_, at) => isPortFree(first + at)));
  return free.filter((isFree) => !isFree).length;
}

posixTest('a test can kill, freeze and restart each process', async () => {
  const cluster = await startCluster({ nodes: 3 });
  const relevo = await Relevo.connect(cluster.endpoint);
  try {
    const killed = await cluster.kill();
    await relevo.put('a', '1');
    expect(await cluster.leader()).not.toBe(killed);
    await expect(cluster.freeze(killed)).rejects.toThrow(`call restart('${killed}') first`);
    await cluster.restart(killed);
    const frozen = await cluster.freeze();
    await relevo.put('a', '2');
    expect(await cluster.kill()).not.toBe(frozen);
    await expect(cluster.leader()).rejects.toThrow('most nodes are down');
    await cluster.resume(frozen);
    await cluster.restart('proxy');
    expect(await relevo.get('a')).toMatchObject({ text: '2', version: 2 });
    await expect(cluster.kill('eve')).rejects.toThrow('the processes are ada, bob, cy, proxy');
  } finally {
    await relevo.close();
    await cluster.stop();
  }
});

test('it starts, restarts and stops under fake timers', async () => {
  jest.useFakeTimers();
  try {
    const cluster = await startCluster();
    expect(await cluster.restart()).toBe('ada');
    await Promise.all([cluster.stop(), cluster[Symbol.asyncDispose]()]);
    expect(existsSync(cluster.directory)).toBe(false);
    await expect(cluster.leader()).rejects.toThrow('the cluster has stopped');
  } finally {
    jest.useRealTimers();
  }
});

test('it ignores the environment, and a program that forgets stop() ends', async () => {
  const body = `
    Object.assign(process.env, { NODE_OPTIONS: '--require=missing', RELEVO_NODES: '?', LOG_LEVEL: 'silly' });
    process.stdout.write((await startCluster()).directory);`;
  const result = spawnSync(process.execPath, program(body), { encoding: 'utf8', timeout: 100_000 });
  expect(result).toMatchObject({ status: 0, stderr: '' });
  expect(result.stdout).toContain('relevo-cluster-');
  await until('the directory is gone', () => !existsSync(result.stdout));
});

posixTest('nothing survives a killed runner, not even a frozen leader', async () => {
  const body = `
    const cluster = await startCluster();
    await cluster.freeze();
    console.log(JSON.stringify(cluster));
    process.stdin.resume();`;
  const runner = spawn(process.execPath, program(body), { detached: true });
  const cluster = JSON.parse(String(await once(runner.stdout, 'data'))) as TestCluster;
  expect([await countBusyPorts(cluster), existsSync(cluster.directory)]).toEqual([4, true]);
  process.kill(-Number(runner.pid), 'SIGKILL');
  await until('all ports are free', async () => (await countBusyPorts(cluster)) === 0);
  expect(existsSync(cluster.directory)).toBe(false);
});

test.each<[unknown, string]>([
  [3, 'options has to be an object'],
  [{ node: 3 }, 'did you mean nodes?'],
  [{ nodes: 2 }, 'options.nodes has to be 1, 3 or 5, not 2'],
  [{ settings: { MAX_TXN_OPS: 5 } }, 'whose values are all text'],
  [{ settings: { LOG_LEVL: 'warn' } }, 'did you mean LOG_LEVEL?'],
  [{ settings: { LOG_LEVEL: 'silly' } }, 'LOG_LEVEL is "silly"'],
  [{ settings: { TLS_DIR: 'certs' } }, 'chooses this setting itself'],
])('the options %j are refused', async (options, message) => {
  await expect(startCluster(options as object)).rejects.toThrow(message);
});
