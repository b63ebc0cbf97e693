/** The commands of docs/over-etcd.md as printed, with real members of etcd. Only addresses and folders are replaced. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { execa, execaSync } from 'execa';
import { CertificateDirectory } from '#runtime/tls/authority/index.js';
import { TERMS } from '#runtime/tls/testing/certificates.js';
import type { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { chooseNodePorts, type NodePorts } from '#tools/cluster/ports.js';
import { EtcdMember } from '../../etcd/etcd-member.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { needs } from '../../jest/needs.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { NODE_COMPILE_CACHE } from '../compile-cache.js';
import { ETCD, ETCD_VERSION, sharedEtcd } from '../etcd-fixture.js';
import { afterTest, temporaryDirectory, until } from '../fixture.js';
import { portsOfCluster } from '../temporary.js';
import { PACKAGE_NAME, packageFile } from './package.js';
import { INSTALL_MS_MAX, sharedProject } from './project.js';

const isInstalled =
  ETCD_VERSION !== '' && !execaSync('etcdctl', ['version'], { reject: false }).failed;

const PAGE = readFileSync(join(REPOSITORY, 'docs', 'over-etcd.md'), 'utf8');
const RECORDS = String.raw`$'\xff\xff\xff\xffrelevo/'`;
const START = /^(npm run proxy|relevo-proxy)\b/;

/** The commands below a heading. */
function commandsOf(heading: string): string[] {
  const section = PAGE.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const commands = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].flatMap(([, text = '']) =>
    text.split('\n'),
  );
  if (commands.length === 0) throw new Error(`docs/over-etcd.md has no command below "${heading}"`);
  return commands;
}

let folder: string;
let etcd: EtcdCluster;
let replacements: (readonly [printed: string, here: string])[] = [];
/** Those of two proxies. */
let ports: readonly NodePorts[] = [];
/** The `export` lines so far. */
let exported: string[] = [];

const replaced = (line: string): string =>
  replacements.reduce((text, [from, to]) => text.replaceAll(from, to), line);

function shell(line: string, at = 0) {
  const folders = [join(folder, 'global', 'bin'), join(sharedProject(), 'node_modules', '.bin')];
  return execa('bash', ['-c', [...exported, replaced(line)].join('\n')], {
    cwd: REPOSITORY,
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

describe('docs/over-etcd.md', () =>
  needs('etcd-server and etcd-client', isInstalled)('its commands', () => {
    beforeAll(() => void sharedProject(), INSTALL_MS_MAX);

    beforeEach(async () => {
      [folder, etcd, exported] = [temporaryDirectory(), await sharedEtcd(), []];
      ports = await chooseNodePorts(2, portsOfCluster());
      const [first, second] = ports;
      replacements = [
        ['proxy-1:2379', `127.0.0.1:${first?.port}`],
        ['proxy-2:2379', `127.0.0.1:${second?.port}`],
        ['127.0.0.1:2379', `127.0.0.1:${first?.port}`],
        ['127.0.0.1:8080', `127.0.0.1:${first?.httpPort}`],
        ...etcd.addresses.map((address, at) => [`etcd-${at + 1}:2379`, address] as const),
      ];
    });

    test(
      'installs the proxy on a host, and it passes on locks and maintenance calls',
      async () => {
        const [pack, install = '', ...commands] = commandsOf('Install it on a host');
        // The shared project has installed the same file. Only the full run takes the time for a second installation.
        expect([pack, install]).toEqual([
          'npm run package',
          `npm install --global ./${PACKAGE_NAME}`,
        ]);
        if (IS_FULL_SIZE) await run(install.replace(`./${PACKAGE_NAME}`, `"${packageFile()}"`));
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
      const rows = (await run(cluster)).trim().split('\n');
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

    // It leaves authentication on, so it is the last one.
    test('works with users, and remembers the writes of those who have the role', async () => {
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
  }));
