/**
 * The test in docs/clients.md and the programs in examples/, as a developer uses them: in a project that has
 * installed the package.
 */
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { ROOT, textOf } from '../../repository/tree.js';
import {
  afterTest,
  leaderOf,
  sharedCluster,
  spawnRelevo,
  until,
  type Fixture,
} from '../fixture.js';
import { npm } from './package.js';
import { INSTALL_MS_MAX, sharedProject } from './project.js';

/** These versions run on Node.js 20.12. Vitest takes long to install, so only the full run tries it. */
const PACKAGES = ['etcd3@1.1.2', ...(IS_FULL_SIZE ? ['vitest@3.2.4', 'vite@6.4.1'] : [])];

const page = textOf('docs/clients.md');
const failover = /^```js\n(.*?)^```/ms.exec(page)?.[1] ?? '';
const runners = [...page.matchAll(/^\| `(import .*)` \| `(.*)` \|$/gm)].map(
  ([, firstLine = '', command = '']) => ({ firstLine, command }),
);

/** A test for Jest with a client of etcd, and one cluster for the whole file. */
const ETCD3_TEST = `
const { Etcd3 } = require('etcd3');
const { startCluster } = require('relevo/testing');

let cluster, etcd;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3 });
  etcd = new Etcd3({ hosts: cluster.endpoint });
});

afterAll(async () => {
  etcd.close();
  await cluster.stop();
});

test('the client does not notice that the leader dies', async () => {
  await etcd.put('order').value('placed');
  await cluster.kill();
  await etcd.put('order').value('paid');
  expect(await etcd.get('order').string()).toBe('paid');
});
`;

/** A folder of the project. */
let folder: string;

async function expectPasses(command: string, count: number): Promise<void> {
  const TMPDIR = join(folder, 'tmp');
  const env = { PATH: process.env['PATH'], TMPDIR, NO_COLOR: '1', LOG_LEVEL: 'silly' };
  const options = {
    cwd: folder,
    env,
    extendEnv: false,
    shell: true,
    reject: false,
    timeout: 110_000,
  };
  const { exitCode, stdout } = await execa(`${command} 2>&1`, options);
  expect(stdout).toMatch(new RegExp(`Tests:? +${count} passed| pass ${count}\n`));
  expect(stdout).not.toMatch(/did not exit|failed to exit/);
  expect(exitCode).toBe(0);
  expect(readdirSync(TMPDIR).filter((name) => name.startsWith('relevo-'))).toEqual([]);
}

function runExample(file: string, { environment }: Fixture) {
  const ended = spawnRelevo([], { program: file, directory: folder, environment });
  afterTest(() => ended.child.kill('SIGKILL'));
  let output = '';
  let errors = '';
  ended.child.stdout?.on('data', (data: Buffer) => (output += data.toString()));
  ended.child.stderr?.on('data', (data: Buffer) => (errors += data.toString()));
  return {
    output: () => output,
    prints: (text: string) =>
      until(`${file} prints ${text}`, () => output.includes(text) || errors.includes(text)),
    interrupt: () => {
      ended.child.kill('SIGINT');
      return ended;
    },
  };
}

describe('the examples', () => {
  beforeAll(() => {
    const project = sharedProject();
    npm(project, 'install', '--prefer-offline', '--ignore-scripts', ...PACKAGES);
    symlinkSync(join(ROOT, 'node_modules/.bin/jest'), join(project, 'node_modules/.bin/jest'));
    folder = join(project, 'examples');
    cpSync(join(ROOT, 'examples'), folder, { recursive: true });
    writeFileSync(join(folder, '.env'), 'DATABASE_URL=postgres://db\nPORT=3000\nRELEVO_NODES=?\n');
    mkdirSync(join(folder, 'tmp'));
  }, INSTALL_MS_MAX);

  test('the page shows the example, for three runners', () => {
    expect(failover).toBe(textOf('examples/failover.test.mjs'));
    expect(runners).toHaveLength(3);
  });

  // The first runner is Node's own. Jest has the next test too.
  test.each(IS_FULL_SIZE ? runners : runners.slice(0, 1))(
    '$command',
    async ({ firstLine, command }) => {
      writeFileSync(join(folder, 'failover.test.mjs'), failover.replace(/.*/, firstLine));
      await expectPasses(command, 1);
    },
  );

  test('etcd3 and our library, with require, in parallel workers of Jest', async () => {
    const required = failover
      .replace(/.*/, '')
      .replaceAll(/import (.*) from (.*);/g, 'const $1 = require($2);');
    writeFileSync(join(folder, 'required.test.cjs'), required);
    writeFileSync(join(folder, 'etcd3.test.cjs'), ETCD3_TEST);
    const files = 'etcd3.test.cjs required.test.cjs';
    await expectPasses(`npx jest --testTimeout=60000 --maxWorkers=2 ${files}`, 2);
  });

  test('live-config.mjs shows the changes across a failover', async () => {
    const fixture = await sharedCluster();
    const relevo = await fixture.connect();
    await relevo.put('config/colour', 'red');
    const program = runExample('live-config.mjs', fixture);
    await program.prints('red');
    await fixture.cluster.kill(await leaderOf(fixture.cluster));
    await relevo.put('config/colour', 'blue');
    await program.prints('blue');
    await relevo.delete('config/colour');
    await program.prints('{}');
    expect(program.output()).toBe(
      "Mirror { 'colour' => 'red' }\nMirror { 'colour' => 'blue' }\nMirror {}\n",
    );
  });

  test('both examples say why they wait, and begin when the cluster answers', async () => {
    const fixture = await sharedCluster();
    const relevo = await fixture.connect();
    await fixture.cluster.kill('proxy');
    const config = runExample('live-config.mjs', fixture);
    const worker = runExample('worker.mjs', fixture);
    await config.prints('nothing listens');
    await worker.prints('nothing listens');

    await fixture.cluster.start('proxy');
    await config.prints('{}');
    await worker.prints('step 1');
    expect(await worker.interrupt()).toMatchObject({ status: 0 });
    await relevo.delete('job-step');
  });

  test('worker.mjs does each step once, on one worker at a time', async () => {
    const fixture = await sharedCluster();
    const relevo = await fixture.connect();
    const candidates = async (): Promise<number> =>
      (await relevo.range({ prefix: 'job-lock/' })).count;
    const first = runExample('worker.mjs', fixture);
    await first.prints('step 1');
    const second = runExample('worker.mjs', fixture);
    await until('both are candidates', async () => (await candidates()) === 2);
    await relevo.delete({ prefix: 'job-lock/' });
    await until('both are candidates again', async () => (await candidates()) === 2);
    expect(await first.interrupt()).toMatchObject({ status: 0 });
    expect(await candidates()).toBe(1);
    await second.prints('step');
    expect(await second.interrupt()).toMatchObject({ status: 0 });
    const steps = (first.output() + second.output()).match(/step \d+/g) ?? [];
    expect(steps).toEqual(steps.map((_, index) => `step ${index + 1}`));
  });
});
