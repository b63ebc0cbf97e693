/** The examples of the pages and of examples/, in a project that has installed the package. */
import { cpSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { execa, execaSync } from 'execa';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { TERMS } from '#runtime/tls/testing/certificates.js';
import { chooseNodePorts, type NodePorts } from '#tools/cluster/ports.js';
import type { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { EtcdMember } from '../../etcd/etcd-member.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { needs } from '../../jest/needs.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { ROOT, textOf } from '../../repository/tree.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { ETCD, ETCD_VERSION, ownEtcd, sharedEtcd } from '../etcd-fixture.js';
import {
  afterTest,
  emptyCluster,
  leaderOf,
  spawnRelevo,
  temporaryDirectory,
  until,
  type Fixture,
} from '../fixture.js';
import { portsOfCluster } from '../temporary.js';
import { npm, PACKAGE_NAME, packageFile } from './package.js';
import { INSTALL_MS_MAX, installedProject } from './project.js';

/** These versions run on Node.js 20.12. Vitest takes long to install, so only the full run tries it. */
const PACKAGES = ['etcd3@1.1.2', ...(IS_FULL_SIZE ? ['vitest@3.2.4', 'vite@6.4.1'] : [])];

const CLIENTS_PAGE = textOf('docs/clients.md');
const failover = /^```js\n(.*?)^```/ms.exec(CLIENTS_PAGE)?.[1] ?? '';
const runners = [...CLIENTS_PAGE.matchAll(/^\| `(import .*)` \| `(.*)` \|$/gm)].map(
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

/**
 * The test in docs/clients.md and the programs in examples/, as a developer uses them: in a project that has
 * installed the package.
 */
describe('the examples', () => {
  /** A folder of the project. */
  let folder: string;

  async function expectPasses(command: string, count: number): Promise<void> {
    const TMPDIR = temporaryDirectory();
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

  beforeAll(async () => {
    const project = await installedProject();
    npm(project, 'install', '--prefer-offline', '--ignore-scripts', ...PACKAGES);
    symlinkSync(join(ROOT, 'node_modules/.bin/jest'), join(project, 'node_modules/.bin/jest'));
    folder = join(project, 'examples');
    cpSync(join(ROOT, 'examples'), folder, { recursive: true });
    writeFileSync(join(folder, '.env'), 'DATABASE_URL=postgres://db\nPORT=3000\nRELEVO_NODES=?\n');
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
    const fixture = await emptyCluster();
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
    const fixture = await emptyCluster();
    await fixture.cluster.kill('proxy');
    const config = runExample('live-config.mjs', fixture);
    const worker = runExample('worker.mjs', fixture);
    await config.prints('nothing listens');
    await worker.prints('nothing listens');

    await fixture.cluster.start('proxy');
    await config.prints('{}');
    await worker.prints('step 1');
    expect(await worker.interrupt()).toMatchObject({ status: 0 });
  });

  test('worker.mjs does each step once, on one worker at a time', async () => {
    const fixture = await emptyCluster();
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

const hasEtcd = ETCD_VERSION !== '' && !execaSync('etcdctl', ['version'], { reject: false }).failed;

const ETCD_PAGE = textOf('docs/over-etcd.md');
const RECORDS = String.raw`$'\xff\xff\xff\xffrelevo/'`;
const START = /^(npm run proxy|relevo-proxy)\b/;

/** The commands below a heading. */
function commandsOf(heading: string): string[] {
  const section = ETCD_PAGE.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const commands = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].flatMap(([, text = '']) =>
    text.split('\n'),
  );
  if (commands.length === 0) throw new Error(`docs/over-etcd.md has no command below "${heading}"`);
  return commands;
}

/** The commands of docs/over-etcd.md as printed, with real members of etcd. Only addresses and folders are replaced. */
describe('docs/over-etcd.md', () => {
  let project: string;
  let folder: string;
  let etcd: EtcdCluster;
  let replacements: (readonly [printed: string, here: string])[] = [];
  /** Those of two proxies. */
  let ports: readonly NodePorts[] = [];
  /** The `export` lines so far. */
  let exported: string[] = [];

  const replaced = (line: string): string =>
    replacements.reduce((text, [from, to]) => text.replaceAll(from, to), line);

  /** The commands get the addresses of these members, and of the two proxies. */
  function pointCommandsAt(members: EtcdCluster): void {
    etcd = members;
    const [first, second] = ports;
    replacements = [
      ['proxy-1:2379', `127.0.0.1:${first?.port}`],
      ['proxy-2:2379', `127.0.0.1:${second?.port}`],
      ['127.0.0.1:2379', `127.0.0.1:${first?.port}`],
      ['127.0.0.1:8080', `127.0.0.1:${first?.httpPort}`],
      ...etcd.addresses.map((address, at) => [`etcd-${at + 1}:2379`, address] as const),
    ];
  }

  function shell(line: string, at = 0) {
    const folders = [join(folder, 'global', 'bin'), join(project, 'node_modules', '.bin')];
    return execa('bash', ['-c', [...exported, replaced(line)].join('\n')], {
      cwd: ROOT,
      detached: true,
      stdin: 'ignore',
      all: true,
      stripFinalNewline: false,
      extendEnv: false,
      env: {
        // An installation needs the registry, the cache and the certificates of this machine.
        ...(line.startsWith('npm install') ? process.env : { HOME: folder, NODE_COMPILE_CACHE }),
        PATH: [...folders, process.env['PATH']].join(':'),
        npm_config_prefix: join(folder, 'global'),
        npm_config_prefer_offline: 'true',
        PROXY_PORT: String(ports[at]?.port),
        PROXY_HTTP_PORT: String(ports[at]?.httpPort),
      },
    });
  }

  /** Returns what a command prints. Rejects if it fails. */
  const run = async (line: string): Promise<string> => (await shell(line)).all;

  /** Starts a proxy for this test. */
  async function start(line: string, at = 0): Promise<void> {
    const child = shell(line, at);
    const ended = child.then(({ all }) => all, String);
    afterTest(() => {
      if (child.exitCode === null) process.kill(-Number(child.pid), 'SIGTERM');
      return ended;
    });
    const isReady = async (): Promise<boolean> => {
      if (child.exitCode !== null) throw new Error(`${line}: ${await ended}`);
      const url = `http://127.0.0.1:${ports[at]?.httpPort ?? 0}/readyz`;
      return fetch(url).then(
        ({ ok }) => ok,
        () => false,
      );
    };
    await until(`the proxy serves: ${line}`, isReady);
  }

  /** Carries out commands in their order. Returns what the last one printed. */
  async function carryOut(commands: readonly string[]): Promise<string> {
    let output = '';
    for (const line of commands) {
      if (line.startsWith('export ')) exported.push(replaced(line));
      else if (START.test(line)) await start(line);
      else output = await run(line);
    }
    return output;
  }

  needs('etcd-server and etcd-client', hasEtcd)('its commands', () => {
    beforeAll(async () => {
      project = await installedProject();
    }, INSTALL_MS_MAX);

    beforeEach(async () => {
      [folder, exported] = [temporaryDirectory(), []];
      ports = await chooseNodePorts(2, portsOfCluster());
      pointCommandsAt(await sharedEtcd());
    });

    test(
      'installs the proxy on a host, and it passes on locks and maintenance calls',
      async () => {
        const [pack, install = '', ...commands] = commandsOf('Install it on a host');
        // The project has installed the same file. Only the full run takes the time for a second installation.
        expect([pack, install]).toEqual([
          'npm run package',
          `npm install --global ./${PACKAGE_NAME}`,
        ]);
        if (IS_FULL_SIZE)
          await run(install.replace(`./${PACKAGE_NAME}`, `"${await packageFile()}"`));
        await carryOut(commands);
        const etcdctl = 'etcdctl --endpoints 127.0.0.1:2379';
        expect(await run(`${etcdctl} endpoint health`)).toContain('is healthy');
        expect(await run(`${etcdctl} lock name echo locked`)).toBe('locked\n');
        expect(await run(`${etcdctl} snapshot save ${join(folder, 'snapshot')}`)).toContain(
          'saved',
        );
      },
      INSTALL_MS_MAX,
    );

    test('shows the state', async () => {
      await carryOut(commandsOf('Install it on a host').slice(-1));
      const [cluster = '', ready = '', metrics = ''] = commandsOf('See the state');
      const [, ...rows] = (await run(cluster)).trim().split('\n');
      expect(rows.map((row) => row.split('\t')[0])).toEqual(['m0', 'm1', 'm2']);
      expect(rows[0]).toContain(`etcd-${ETCD_VERSION}`);
      await run(ready);
      expect(await run(metrics)).toMatch(/^relevo_cluster_serves\{.*\} 1$/m);
    });

    test('starts two proxies, and clients see both', async () => {
      const [addresses = '', proxy = '', list = ''] = commandsOf('Two proxies');
      exported.push(replaced(addresses));
      await start(proxy, 0);
      await start(proxy, 1);
      const members = await run(list);
      for (const { port } of ports) expect(members).toContain(`http://127.0.0.1:0${port}`);
    });

    test('connects with TLS, and gives nobody the rights of its certificate', async () => {
      const certificates = join(folder, 'tls', 'proxies', 'p1');
      const folderOf = new CertificateDirectory(join(folder, 'tls'), TERMS);
      await folderOf.ensure([{ kind: 'proxy', name: 'p1', hosts: ['127.0.0.1'] }]);
      const member = await EtcdMember.start(ETCD, folder, certificates);
      afterTest(member.stop);
      const printed = 'etcds://etcd-1:2379,etcd-2:2379,etcd-3:2379';
      replacements = [
        [printed, `etcds://${member.address}`],
        ['/etc/etcd/ca.pem', join(certificates, 'client-ca.pem')],
        ['/etc/etcd', certificates],
        ...replacements,
      ];
      await carryOut(commandsOf('TLS'));
      const etcdctl = 'etcdctl --endpoints 127.0.0.1:2379';
      await run(`${etcdctl} put greeting hello`);
      for (const user of ['root', '"proxy p1"']) {
        await run(`${etcdctl} user add ${user} --new-user-password SECRET`);
        await run(`${etcdctl} user grant-role ${user} root`);
      }
      await run(`${etcdctl} auth enable`);
      await expect(run(`${etcdctl} get greeting`)).rejects.toThrow('user name is empty');
      expect(await run(`${etcdctl} --user root:SECRET get greeting`)).toContain('hello');
    });

    test('starts a proxy, and no write fails or happens twice when the leader dies', async () => {
      const commands = commandsOf('Start a proxy');
      const loop = commands.pop() ?? '';
      expect(await carryOut(commands)).toBe('greeting\nhello\n');
      const leader = etcd.member(await leaderAmong(etcd.addresses));
      const [output] = await Promise.all([run(loop), leader.kill()]);
      expect(output).toBe('OK\n'.repeat(100));
      const count = await run('etcdctl --endpoints 127.0.0.1:2379 get count --write-out fields');
      expect(count).toMatch(/^"Version" : 100$/m);
    });

    test('works with users, and remembers the writes of those who have the role', async () => {
      // The test turns authentication on.
      pointCommandsAt(await ownEtcd());
      const direct = `etcdctl --endpoints ${etcd.addresses.join(',')}`;
      await run(`${direct} user add root:SECRET-ROOT && ${direct} user grant-role root root`);
      for (const user of ['app', 'other']) await run(`${direct} user add ${user}:SECRET`);
      await run(
        `${direct} role add all && ${direct} role grant-permission all readwrite app/ --prefix`,
      );
      for (const user of ['app', 'other']) await run(`${direct} user grant-role ${user} all`);
      await run(`${direct} auth enable`);
      await carryOut(commandsOf('Users'));
      const root = exported.splice(0);
      const records = (): Promise<string> =>
        run(`${root.join('\n')}\netcdctl get ${RECORDS} --from-key`);
      const put = (user: string): Promise<string> =>
        run(`etcdctl --endpoints 127.0.0.1:2379 --user ${user}:SECRET put app/key 1`);
      // The first write makes the proxy create its record.
      expect(await put('other')).toBe('OK\n');
      const before = await records();
      expect(await put('other')).toBe('OK\n');
      expect(await records()).toBe(before);
      expect(await put('app')).toBe('OK\n');
      expect(await records()).not.toBe(before);
    });
  });
});
