/** examples/counter.py, run as its header says, while a proxy and the leader are killed. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { REPOSITORY } from '#testing/fault-injection/repository.js';
import { afterTest, emptyCluster, leaderOf, until } from '../../fixture.js';
import { needs } from '#testing/jest/needs.js';

/** Debian's packages are installed for this interpreter. */
const PYTHON = '/usr/bin/python3';
const hasGrpcTools = spawnSync(PYTHON, ['-c', 'import grpc_tools']).status === 0;

needs('python3-grpc-tools', hasGrpcTools)('in Python', () => {
  test('each write of the example happens once, whichever process dies', async () => {
    const { cluster, connect, directory } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const program = readFileSync(join(REPOSITORY, 'examples/counter.py'), 'utf8');
    for (const path of ['proto', 'examples/counter.py'])
      cpSync(join(REPOSITORY, path), join(directory, path), { recursive: true });
    const [compile = '', run = ''] = program.match(/(?<=^# {3}python3 ).*/gm) ?? [];

    await execa(PYTHON, compile.split(' '), { cwd: directory });
    const words = run.replace('127.0.0.1:2379', cluster.endpoints.join(' ')).split(' ');
    const counter = execa(PYTHON, words, {
      cwd: directory,
      reject: false,
    });
    afterTest(() => counter.kill());
    const relevo = await connect();
    const atLeast = (count: number) => async (): Promise<boolean> =>
      ((await relevo.get('counter'))?.version ?? 0) >= count;
    await until('the counter runs', atLeast(50));
    const [proxy] = cluster.proxies;
    await proxy?.process.kill();
    await until('it runs on', atLeast(150));
    await cluster.kill(await leaderOf(cluster));
    expect(await counter).toMatchObject({ exitCode: 0, stdout: '500', stderr: '' });
  });
});
