/** Hosts on a bridge, with the short settings of the documentation and one mistake after another. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { cluster as makeCertificates } from '../../../runtime/tls/testing/certificates.js';
import {
  runRelevo,
  startService,
  writeDotEnv,
  type Environment,
  type Running,
} from '../service.js';
import { until } from '../temporary.js';
import { needs } from '../../jest/needs.js';

const HOSTS = ['ada', 'bob', 'cy', 'proxy', 'client', 'outsider'] as const;
type Host = (typeof HOSTS)[number];
const NODE_HOSTS = ['ada', 'bob', 'cy'] as const;
const NODE = { NODES: '172.31.0.11,172.31.0.12,172.31.0.13', PLAINTEXT: 'all' };
/** On a slow machine, the first message of a command and a restart of two nodes take longer than the default queue time. */
const PROXY = { ...NODE, PROXY_HOST: '172.31.0.14', QUEUE_TIMEOUT: '30s' };
const TEST_MS = 120_000;
/** Root without these capabilities cannot use the files of other users. */
const ORDINARY_USER = ['setpriv', '--bounding-set=-dac_override,-dac_read_search'];

const namespaceOf = (host: Host | 'bridge'): string => `relevo-${process.pid}-${host}`;
const on = (host: Host): string[] => ['ip', 'netns', 'exec', namespaceOf(host)];
const ip = (line: string): unknown => execFileSync('ip', line.split(' '));
const nft = (host: Host, rules: string): unknown =>
  execFileSync('ip', [...on(host).slice(1), 'nft', rules]);

const PROBE =
  'ip netns add $0 && ip netns exec $0 nft add table inet t; e=$?; ip netns del $0; exit $e';
const canRun = spawnSync('sh', ['-c', PROBE, namespaceOf('bridge')]).status === 0;

let folder = '';
const services: Running[] = [];
const running = new Map<string, Running>();

function buildNetwork(): void {
  const bridge = namespaceOf('bridge');
  ip(`netns add ${bridge}`);
  ip(`-n ${bridge} link add br0 up type bridge`);
  for (const [at, host] of HOSTS.entries()) {
    const own = namespaceOf(host);
    ip(`netns add ${own}`);
    ip(`-n ${bridge} link add ${host} up master br0 type veth peer name eth0 netns ${own}`);
    ip(`-n ${own} address add 172.31.0.${11 + at}/24 dev eth0`);
    for (const link of ['lo', 'eth0']) ip(`-n ${own} link set ${link} up`);
    nft(
      host,
      'add table inet group; add chain inet group input { type filter hook input priority 0; }',
    );
  }
}

/** Replaces the firewall rule of a host. It drops packets, as a security group does. */
function drop(host: Host, match: string): void {
  nft(host, `flush chain inet group input; add rule inet group input iifname eth0 ${match} drop`);
}

/** Only the outsider is blocked from the port for proxies. */
const allowPeers = (host: Host): void => drop(host, 'ip saddr 172.31.0.16 tcp dport 6787');

function start(name: string, launcher: string[], settings: Environment): void {
  mkdirSync(join(folder, name), { recursive: true });
  const role = name.includes('proxy') ? 'proxy' : name === 'ada' ? 'leader' : 'follower';
  const service = startService(role, join(folder, name), settings, launcher);
  services.push(service);
  running.set(name, service);
}

const logOf = (name: string): string => running.get(name)?.output() ?? '';

async function expectLogged(name: string, text: RegExp): Promise<void> {
  await until(`${name} logs ${text.source}`, () => text.test(logOf(name))).catch(() => undefined);
  expect(logOf(name)).toMatch(text);
}

const relevo = (host: Host, ...words: string[]) => runRelevo(words, folder, on(host)).answered;

async function expectSetToFail(host: Host, flags: string[], cause: RegExp): Promise<void> {
  const { status, err } = await relevo(host, ...flags, 'set', 'k', 'v');
  expect(err).toMatch(cause);
  expect(status).toBe(3);
}

async function causesInStatus(): Promise<string> {
  return (await relevo('client', 'doctor')).out;
}

needs('root on Linux, with ip and nft', canRun)('the usual mistakes on five hosts', () => {
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'relevo-mistakes-'));
    writeDotEnv(folder, { RELEVO_ENDPOINTS: '172.31.0.14:2379', PLAINTEXT: 'all' });
    buildNetwork();
    for (const host of NODE_HOSTS) drop(host, 'tcp dport 16787');
    drop('proxy', 'ip saddr 172.31.0.16 tcp dport 2379');
    start('proxy', on('proxy'), PROXY);
  }, TEST_MS);

  afterAll(async () => {
    await Promise.all(services.map(({ stop }) => stop()));
    for (const host of [...HOSTS, 'bridge'] as const)
      spawnSync('ip', ['netns', 'del', namespaceOf(host)]);
    rmSync(folder, { recursive: true, force: true });
  }, TEST_MS);

  test(
    'nodes that have not started yet cause no warning',
    async () => {
      await expectLogged('proxy', /waits-for-a-node.*nothing listens at 172.31.0.13:6787/);
      expect(logOf('proxy')).not.toContain('"warn"');
    },
    TEST_MS,
  );

  test(
    'the port for peers is dropped on all nodes',
    async () => {
      for (const host of NODE_HOSTS) start(host, on(host), NODE);
      const dropped = /172.31.0.12:16787 does not answer, but port 6787 .* drops TCP port 16787/;
      await expectLogged('ada', dropped);
      await expectSetToFail('client', [], dropped);
    },
    TEST_MS,
  );

  test(
    'it is dropped on one node: set works, and the logs and doctor name the port until it is open',
    async () => {
      for (const host of ['ada', 'cy'] as const) allowPeers(host);
      await expectLogged('proxy', /"leader-known"/);
      expect(await relevo('client', 'set', 'k', 'v')).toMatchObject({ status: 0 });
      expect(await causesInStatus()).toContain(
        'ada and cy cannot connect to bob: 172.31.0.12:16787',
      );
      await expectLogged('bob', /ada does not reach 172.31.0.12:16787/);
      allowPeers('bob');
      await expectLogged('ada', /(?:connection problem is over[^]*){2}/);
      expect(logOf('ada').match(/"no-connection".*172.31.0.12:16787 does not/g)).toHaveLength(1);
    },
    TEST_MS,
  );

  test(
    'mistakes of proxies and clients',
    async () => {
      await makeCertificates(join(folder, 'tls'));
      const proxy = async (
        host: Host,
        port: number,
        settings: Environment,
        cause: RegExp,
        flags: string[] = [],
      ) => {
        const ports = { PROXY_PORT: `${port}`, PROXY_HTTP_PORT: `${port + 100}` };
        start(`proxy-${port}`, on(host), { ...NODE, ...ports, ...settings });
        await expectLogged(`proxy-${port}`, cause);
        await expectSetToFail(host, [`--endpoints=127.0.0.1:${port}`, ...flags], cause);
      };
      const rotated = '172.31.0.12,172.31.0.13,172.31.0.11';
      const tls = { TLS_DIR: join(folder, 'tls/proxies/p1') };
      const withTls = ['--tls-dir=tls/clients/me'];
      await Promise.all([
        proxy('outsider', 2001, {}, /172.31.0.11:6787 does not answer.* drops TCP port 6787/),
        proxy(
          'client',
          2002,
          { NODES: '3.80.1.1,3.80.1.2' },
          /3.80.1.1 is a public address.* NODES/,
        ),
        proxy(
          'client',
          2003,
          { NODES: rotated },
          new RegExp(`${rotated} on the proxy, but ${NODE.NODES}`),
        ),
        proxy('client', 2004, tls, /172.31.0.11:6787: it does not speak TLS/, withTls),
        expectSetToFail('client', withTls, /172.31.0.14:2379: it does not speak TLS/),
        expectSetToFail('outsider', ['--timeout=9s'], /still waiting: .*2379[^]*within 9000 ms/),
        expectSetToFail('outsider', [], /172.31.0.14:2379 does not answer.* drops TCP port 2379/),
        expectSetToFail(
          'client',
          ['--endpoints=3.80.1.4:2379'],
          /public address.* RELEVO_ENDPOINTS/,
        ),
      ]);
    },
    TEST_MS,
  );

  test.each([[['bob', 'cy']], [['proxy']]] as const)(
    'set names the cause, and outlasts a restart of %j',
    async (hosts) => {
      await Promise.all(hosts.map(async (host) => running.get(host)?.stop()));
      const { child, answered } = runRelevo(['set', 'k', 'v'], folder, on('client'));
      await Promise.race([answered, child.stderr && once(child.stderr, 'data')]);
      for (const host of hosts) start(host, on(host), host === 'proxy' ? PROXY : NODE);
      const { status, err } = await answered;
      expect(err).toMatch(/still waiting: [^]*nothing listens at/);
      expect(status).toBe(0);
    },
    TEST_MS,
  );

  test(
    'one node has another PORT, and one has files of another user',
    async () => {
      await Promise.all(['bob', 'cy'].map(async (name) => running.get(name)?.stop()));
      chownSync(join(folder, 'cy/data/cy/vote.json'), 65_534, 65_534);
      start('cy', [...on('cy'), ...ORDINARY_USER], NODE);
      const owner =
        /vote.json belongs to nobody, but this process runs as root.* sudo chown -R root /;
      await expectLogged('cy', owner);
      await expectSetToFail('client', [], owner);
      start('bob', on('bob'), { ...NODE, PORT: '3000' });
      await expectLogged('bob', /PORT is 3000, but proxies look for this node at port 6787/);
      await expectLogged(
        'proxy',
        /nothing listens at 172.31.0.12:6787 .* but the node runs.* Remove PORT/,
      );
    },
    TEST_MS,
  );

  test(
    'the settings or the certificates belong to another user',
    async () => {
      const launcher = [...on('client'), ...ORDINARY_USER];
      mkdirSync(join(folder, 'foreign'));
      writeFileSync(join(folder, 'foreign/.env'), '', { mode: 0o600 });
      for (const file of ['foreign/.env', 'tls/nodes/ada'])
        chownSync(join(folder, file), 65_534, 65_534);
      start('foreign', launcher, {});
      start('foreign-tls', launcher, { TLS_DIR: join(folder, 'tls/nodes/ada') });
      await expectLogged('foreign', /\.env belongs to nobody, .* sudo chown -R root \S+\.env/);
      await expectLogged(
        'foreign-tls',
        /nodes\/ada belongs to nobody, .* sudo chown -R root \S+nodes\/ada/,
      );
    },
    TEST_MS,
  );
});
