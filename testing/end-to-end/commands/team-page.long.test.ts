/** The files and commands of docs/settings-for-programs.md, as they are printed there. */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { execa } from 'execa';
import { chooseNodePorts } from '#tools/cluster/ports.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { ROOT, textOf } from '../../repository/tree.js';
import { RELEVO } from '../command.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import {
  afterTest,
  emptyCluster,
  leaderOf,
  ONE_NODE,
  outputOf,
  ownCluster,
  until,
  type Fixture,
} from '../fixture.js';
import { wipe } from '../processes.js';
import { portsOfCluster } from '../temporary.js';
import { fullSizeTest } from '../../jest/size.js';

const PAGE = textOf('docs/settings-for-programs.md');
const canRun = hasProgram('gunicorn') && 'typescript' in process.features;

function commandsOf(heading: string): string[] {
  const section = PAGE.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const blocks = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].map(([, text = '']) => text);
  if (blocks.length === 0) throw new Error(`the page has no command below "${heading}"`);
  return blocks;
}

/** Makes a project with the files of the page. Returns a function that starts a command there. */
function openProject({ directory, environment }: Fixture) {
  for (const [, name = '', text = ''] of PAGE.matchAll(/^```\w+ file=(\S+)\n(.*?)^```$/gms))
    writeFileSync(join(directory, name), text);
  const modules = join(directory, 'node_modules');
  mkdirSync(join(modules, '.bin'), { recursive: true });
  symlinkSync(ROOT, join(modules, 'relevo'));
  symlinkSync(join(ROOT, 'node_modules/zod'), join(modules, 'zod'));
  symlinkSync(RELEVO, join(modules, '.bin/relevo'));
  const PATH = `${modules}/.bin:${process.env['PATH']}`;
  const env = { ...environment, PATH, HOME: directory, NODE_COMPILE_CACHE };

  return (command: string) => {
    const options = { cwd: directory, env, extendEnv: false, reject: false, detached: true };
    const ended = execa('sh', ['-ec', command], { ...options, stdin: 'ignore' });
    const seen = { out: '', err: '' };
    ended.stdout.on('data', (data: Buffer) => (seen.out += data.toString()));
    ended.stderr.on('data', (data: Buffer) => (seen.err += data.toString()));
    const stop = () => {
      if (ended.exitCode === null && ended.signalCode === null) process.kill(-Number(ended.pid));
      return ended;
    };
    afterTest(stop);
    return { ended, seen, stop };
  };
}

async function restoreFrom(file: string, fixture: Fixture): Promise<void> {
  const { cluster } = fixture;
  for (const node of cluster.nodes) {
    if (node.process.state !== 'stopped') await cluster.kill(node.name);
    wipe(node);
  }
  const { id, dataDirectory } = cluster.node('ada');
  const nodes = cluster.nodes.map((node) => `${node.id}=${node.address}`).join();
  const whose = [`--nodes=${nodes}`, `--cluster-name=${cluster.name}`, `--node-id=${id}`];
  await outputOf(fixture.relevo('restore', file, ...whose, `--data-dir=${dataDirectory}`));
  for (const { name } of cluster.nodes) await cluster.start(name);
  await cluster.waitUntilReady();
}

needs('gunicorn, and a Node that runs TypeScript', canRun)('the page', () => {
  // In CI, run.long and rollout.long have these faults.
  fullSizeTest(
    'three services follow 100 changes through faults, and outlive a wrong value',
    async () => {
      const fixture = await ownCluster({});
      const { cluster } = fixture;
      const start = openProject(fixture);
      expect(await start(commandsOf('Staging and production').join('\n')).ended).toMatchObject({
        exitCode: 0,
      });
      const shop = start('node shop.mts');
      const mail = start(
        commandsOf('Environment variables for any program')
          .join()
          .replace(' -- ', ' --trial 2s -- '),
      );
      const services = [shop, mail, start(commandsOf('Files and shell scripts').join())];
      const allShow = (line: string) =>
        until(`all show ${line}`, () =>
          services.every(({ seen }) => seen.out.endsWith(`${line}\n`)),
        );
      await allShow('db.example 5432 false');

      const client = await fixture.connect();
      const backup = join(fixture.directory, 'backup');
      for (let n = 1; n <= 100; n++) {
        const values = Object.entries({ 'base/db/port': `${n}`, 'production/db/host': `h${n}` });
        await client.txn({ success: values.map(([key, value]) => ({ kind: 'put', key, value })) });
        if (n === 20) await cluster.kill(await leaderOf(cluster));
        if (n === 40) await cluster.kill('proxy');
        if (n === 60) {
          await allShow('h60 60 false');
          await cluster.start('proxy');
          await outputOf(fixture.relevo('backup', backup));
        }
        if (n === 80) {
          await restoreFrom(backup, fixture);
          await client.get('base/db/port');
        }
      }
      await allShow('h100 100 false');
      const lines = services.flatMap(({ seen }) => seen.out.trim().split('\n').slice(1));
      expect(lines.filter((line) => !/^h(\d+) \1 false$/.test(line))).toEqual([]);

      const cache = join(fixture.directory, 'mail.cache');
      await until(
        'they are good',
        () => existsSync(cache) && readFileSync(cache, 'utf8').includes('h100'),
      );
      await client.put('base/db/port', '');
      await until('the schema refuses it', () =>
        shop.seen.err.includes('"base/db/port" does not fit'),
      );
      await until('Python falls back', () =>
        mail.seen.out.endsWith('h100  false\nh100 100 false\n'),
      );
      expect(shop.seen.out).toMatch(/h100 100 false\n$/);
      expect(services.map(({ ended }) => ended.exitCode)).toEqual([null, null, null]);
    },
    180_000,
  );

  test('the shop is announced, and the pipeline waits for its settings', async () => {
    const fixture = await emptyCluster(ONE_NODE);
    const start = openProject(fixture);
    await start(commandsOf('Staging and production').join('\n')).ended;
    const [{ port } = { port: 0 }] = await chooseNodePorts(1, portsOfCluster());
    const [, pipeline = ''] = commandsOf('A rollout');
    // The lab runs the units themselves.
    const [, run = ''] = /^ExecStart=(relevo run .*\n.*)$/m.exec(PAGE) ?? [];
    const shop = start(
      `exec ${run.replace('/var/lib/shop/', '').replaceAll('%i', `127.0.0.1:${port}`)}`,
    );
    await until('it is announced', () => shop.seen.err.includes('is announced'));
    expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe('db.example:5432');

    const waiting = start(pipeline);
    await until('it lists the shop', () =>
      waiting.seen.out.includes(`"services/web/127.0.0.1:${port} at `),
    );
    expect((await shop.stop()).exitCode).toBe(0);
    await until('it sees the shop leave', () => waiting.seen.out.includes('has left'));
    expect((await waiting.ended).stderr).toContain('has 0 members, but --expect is 3');
  });

  test('undo, discovery, and a cron job on three workers', async () => {
    const fixture = await emptyCluster(ONE_NODE);
    const start = openProject(fixture);
    const client = await fixture.connect();
    const { revision } = await client.put('production/db/host', 'db');
    const undo = commandsOf('Undo a wrong change')
      .join()
      .replace('42', `${revision + 1}`);
    const undone = await start(undo).ended;
    expect([undone.exitCode, await client.get('production/db/port')]).toEqual([0, null]);

    const [{ port } = { port: 0 }] = await chooseNodePorts(1, portsOfCluster());
    const [register = '', list = ''] = commandsOf('Service discovery');
    const web = start(`exec ${register.replaceAll('8000', `${port}`)} --bind 127.0.0.1`);
    await until('it is announced', () => web.seen.err.includes('is announced'));
    expect((await start(list).ended).stdout).toContain(`10.0.0.7:${port}`);
    await web.stop();
    expect(await client.get('services/web/1')).toBeNull();

    writeFileSync(join(fixture.directory, 'report.sh'), 'echo ran >>reports');
    const [job = ''] = commandsOf('A cron job that runs once');
    await Promise.all([start(job).ended, start(job).ended]);
    await start(job).ended;
    expect(readFileSync(join(fixture.directory, 'reports'), 'utf8')).toBe('ran\n');
  });
});
