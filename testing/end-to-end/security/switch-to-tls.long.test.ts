/** The way to TLS without a stop, with the commands and settings that docs/tls.md prints. */
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parse } from 'dotenv';
import { needs } from '../../jest/needs.js';
import { ROOT, textOf } from '../../repository/tree.js';
import { startCommand } from '../commands/programs.js';
import { afterTest, outputOf, spawnRelevo, temporaryDirectory, until } from '../fixture.js';
import { startService, type Environment, type Running } from '../service.js';

/** On Linux, all these addresses lead to this machine. */
const PAGE = textOf('docs/tls.md')
  .replaceAll('172.31.0.', '127.31.0.')
  .replaceAll(/\\\n */g, '');
const HOSTS = { ada: 11, bob: 12, cy: 13, proxy: 14, spare: 16 };
type Host = keyof typeof HOSTS;
const NODES = '127.31.0.11,127.31.0.12,127.31.0.13';

/** It counts under one lock until SIGTERM. Any failure ends it with an error. */
const PROGRAM = `
const relevo = require(${JSON.stringify(ROOT)}).Relevo.fromEnv();
let isStopped = false;
process.on('SIGTERM', () => (isStopped = true));
relevo.lock('job', async (lock) => {
  for (let count = 1; !isStopped; count++) {
    require('node:assert').equal(await relevo.increment('count', 1, { lock }), count);
    console.log(count);
    await require('node:timers/promises').setTimeout(100);
  }
}, { ttl: 30 }).then(() => relevo.close());
`;

needs('Linux', process.platform === 'linux')('docs/tls.md', () => {
  test('a program notices nothing while its cluster switches to TLS', async () => {
    const directory = temporaryDirectory();
    const commands = [...PAGE.matchAll(/^(?:relevo|npm run client --) (certs .*--proxies .*)$/gm)];
    expect(commands).toHaveLength(2);
    for (const [, line = ''] of commands)
      await outputOf(spawnRelevo(line.split(/ +/), { directory }));
    const [spare = {}, ofProgram = {}] = [...PAGE.matchAll(/^ +```dotenv\n(.*?)```/gms)].map(
      ([, text = '']) => parse(text),
    );

    const running = new Map<Host, Running>();
    afterTest(() => Promise.all([...running.values()].map((each) => each.kill())));
    const start = (host: Host, settings: Environment): void => {
      const isProxy = host === 'proxy' || host === 'spare';
      const own = isProxy
        ? { PROXY_HOST: `127.31.0.${HOSTS[host]}` }
        : { NODE_ID: `${HOSTS[host] - 10}` };
      const all = { NODES, ...(settings === spare ? {} : own), ...settings };
      running.set(host, startService(isProxy ? 'proxy' : 'follower', join(directory, host), all));
    };
    const files = readdirSync(join(directory, 'certificates'), {
      recursive: true,
      encoding: 'utf8',
    });
    for (const host of Object.keys(HOSTS) as Host[]) {
      const folder = files.find((file) => file.endsWith(`/${host}`)) ?? '';
      mkdirSync(join(directory, host));
      cpSync(join(directory, 'certificates', folder), join(directory, host, 'tls'), {
        recursive: true,
      });
      start(host, host === 'spare' ? spare : { PLAINTEXT: 'all' });
    }

    const place = { directory, environment: ofProgram };
    const isHealthy = async () => (await spawnRelevo(['cluster'], place)).status === 0;
    await until('the cluster is healthy', isHealthy);
    writeFileSync(join(directory, 'program.cjs'), PROGRAM);
    const program = startCommand(place, [], { program: 'program.cjs' });
    const countsOn = async (): Promise<void> => {
      const before = program.seen.out.split('\n').length;
      await until(
        'the program counts',
        () => program.seen.out.split('\n').length > before + 2 || program.seen.err !== '',
      );
      expect(program.seen.err).toBe('');
    };

    await countsOn();
    for (const host of ['proxy', 'cy', 'bob', 'ada'] as const) {
      await running.get(host)?.stop();
      start(host, { TLS_DIR: 'tls' });
      await until(`${host} listens`, () => /listen/i.test(running.get(host)?.output() ?? ''));
      await countsOn();
    }
    await running.get('spare')?.stop();
    await countsOn();
    await until('the cluster is healthy with TLS', isHealthy);
    expect(await program.stop()).toMatchObject({ status: 0, err: '' });
  }, 180_000);
});
