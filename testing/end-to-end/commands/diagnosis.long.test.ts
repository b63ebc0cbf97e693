/** If something is wrong with an installation, the logs, the commands and the doctor say what it is. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { cluster as makeCertificates } from '#runtime/tls/testing/certificates.js';
import { ExitCode } from '#services/client/cli/exit-code.js';
import { needs } from '../../jest/needs.js';
import { relevo, sharedCluster, spawnRelevo, until, type Fixture } from '../fixture.js';
import { startService, writeDotEnv, type Environment, type Running } from '../service.js';

/** Their addresses are 172.31.0.11 to 172.31.0.16, in this order. */
const HOSTS = ['ada', 'bob', 'cy', 'proxy', 'client', 'outsider'] as const;
type Host = (typeof HOSTS)[number];
const NODE_HOSTS = ['ada', 'bob', 'cy'] as const;
const NODE = { NODES: '172.31.0.11,172.31.0.12,172.31.0.13', PLAINTEXT: 'all' };
/**
 * On a slow machine, the first message of a command and a restart of two nodes take longer than the default queue time.
 */
const PROXY = { ...NODE, PROXY_HOST: '172.31.0.14', QUEUE_TIMEOUT: '30s' };
/** The id of the user and the group `nobody`. */
const NOBODY = 65_534;
/** Root without these capabilities cannot use the files of other users. */
const ORDINARY_USER = ['setpriv', '--bounding-set=-dac_override,-dac_read_search'];

const namespaceOf = (host: Host | 'bridge'): string => `relevo-${process.pid}-${host}`;
const on = (host: Host): string[] => ['ip', 'netns', 'exec', namespaceOf(host)];
const ip = (line: string): unknown => execFileSync('ip', line.split(' '));
const nft = (host: Host, rules: string): unknown =>
  execFileSync('ip', [...on(host).slice(1), 'nft', rules]);

const NAMESPACE_CHECK =
  'ip netns add $0 && ip netns exec $0 nft add table inet t; e=$?; ip netns del $0; exit $e';
const canRun = spawnSync('sh', ['-c', NAMESPACE_CHECK, namespaceOf('bridge')]).status === 0;

let folder = '';
/** The newest process of each service, by the name of its directory. */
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
  running.set(name, startService(role, join(folder, name), settings, launcher));
}

async function stop(names: readonly string[]): Promise<void> {
  await Promise.all(names.map(async (name) => running.get(name)?.stop()));
}

async function removeServices(): Promise<void> {
  await stop([...running.keys()]);
  for (const name of running.keys()) rmSync(join(folder, name), { recursive: true });
  running.clear();
}

const logOf = (name: string): string => running.get(name)?.output() ?? '';

async function expectLogged(name: string, text: RegExp): Promise<void> {
  await until(`${name} logs ${text.source}`, () => text.test(logOf(name))).catch(() => undefined);
  expect(logOf(name)).toMatch(text);
}

const relevoOn = (host: Host, ...words: string[]) =>
  spawnRelevo(words, { directory: folder, launcher: on(host) });

async function expectSetToFail(host: Host, flags: string[], cause: RegExp): Promise<void> {
  const { status, err } = await relevoOn(host, ...flags, 'set', 'k', 'v');
  expect(err).toMatch(cause);
  expect(status).toBe(ExitCode.unavailable);
}

async function startHealthyCluster(): Promise<void> {
  for (const host of NODE_HOSTS) allowPeers(host);
  for (const host of NODE_HOSTS) start(host, on(host), NODE);
  start('proxy', on('proxy'), PROXY);
  await expectLogged('proxy', /"leader-known"/);
  await until(
    'all nodes are healthy',
    async () => (await relevoOn('client', 'cluster')).status === ExitCode.ok,
  );
}

interface Mistake {
  readonly mistake: string;
  readonly host?: Host;
  /** The flags of the client. */
  readonly flags?: string[];
  readonly cause: RegExp;
}

const ROTATED_NODES = '172.31.0.12,172.31.0.13,172.31.0.11';
const WITH_TLS = ['--tls-dir=tls/clients/me'];

const PROXY_MISTAKES: (Mistake & { port: number; settings?: Environment })[] = [
  {
    mistake: 'is blocked by a firewall',
    port: 2001,
    host: 'outsider',
    cause: /172.31.0.11:6787 does not answer.* drops TCP port 6787/,
  },
  {
    mistake: 'uses public addresses',
    port: 2002,
    settings: { NODES: '3.80.1.1,3.80.1.2' },
    cause: /3.80.1.1 is a public address.* NODES/,
  },
  {
    mistake: 'lists the nodes in another order',
    port: 2003,
    settings: { NODES: ROTATED_NODES },
    cause: new RegExp(`${ROTATED_NODES} on the proxy, but ${NODE.NODES}`),
  },
  {
    mistake: 'uses TLS, but the nodes do not',
    port: 2004,
    settings: { TLS_DIR: '../tls/proxies/p1' },
    flags: WITH_TLS,
    cause: /172.31.0.11:6787: it does not speak TLS/,
  },
];

const CLIENT_MISTAKES: Mistake[] = [
  {
    mistake: 'is blocked, and has its own timeout',
    host: 'outsider',
    flags: ['--timeout=9s'],
    cause: /still waiting: .*2379[^]*within 9000 ms/,
  },
  {
    mistake: 'is blocked by a firewall',
    host: 'outsider',
    cause: /172.31.0.14:2379 does not answer.* drops TCP port 2379/,
  },
  {
    mistake: 'uses TLS, but the proxy does not',
    flags: WITH_TLS,
    cause: /172.31.0.14:2379: it does not speak TLS/,
  },
  {
    mistake: 'uses a public address',
    flags: ['--endpoints=3.80.1.4:2379'],
    cause: /public address.* RELEVO_ENDPOINTS/,
  },
];

/**
 * Makes the usual mistakes of a first installation, and checks that the messages name them.
 * Each host is a network namespace.
 */
needs('root on Linux, with ip and nft', canRun)('the usual mistakes on five hosts', () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'relevo-mistakes-'));
    writeDotEnv(folder, { RELEVO_ENDPOINTS: '172.31.0.14:2379', PLAINTEXT: 'all' });
    await makeCertificates(join(folder, 'tls'));
    buildNetwork();
    drop('proxy', 'ip saddr 172.31.0.16 tcp dport 2379');
  });

  afterAll(() => {
    for (const host of [...HOSTS, 'bridge'] as const)
      spawnSync('ip', ['netns', 'del', namespaceOf(host)]);
    rmSync(folder, { recursive: true, force: true });
  });

  describe('at the start of a service', () => {
    afterEach(removeServices);

    test('if firewalls drop the port for peers, the messages name it until it is open on all nodes', async () => {
      for (const host of NODE_HOSTS) drop(host, 'tcp dport 16787');
      start('proxy', on('proxy'), PROXY);
      // Nodes that have not started yet cause no warning.
      await expectLogged('proxy', /waits-for-a-node.*nothing listens at 172.31.0.13:6787/);
      expect(logOf('proxy')).not.toContain('"warn"');
      for (const host of NODE_HOSTS) start(host, on(host), NODE);
      const dropped = /172.31.0.12:16787 does not answer, but port 6787 .* drops TCP port 16787/;
      await expectLogged('ada', dropped);
      await expectSetToFail('client', [], dropped);

      for (const host of ['ada', 'cy'] as const) allowPeers(host);
      await expectLogged('proxy', /"leader-known"/);
      expect(await relevoOn('client', 'set', 'k', 'v')).toMatchObject({ status: ExitCode.ok });
      const doctor = await relevoOn('client', 'doctor');
      expect(doctor.out).toContain('ada and cy cannot connect to bob: 172.31.0.12:16787');
      await expectLogged('bob', /ada does not reach 172.31.0.12:16787/);

      allowPeers('bob');
      await expectLogged('ada', /(?:connection problem is over[^]*){2}/);
      expect(logOf('ada').match(/"no-connection".*172.31.0.12:16787 does not/g)).toHaveLength(1);
    });

    test('if nodes return with files of another user or another PORT, the messages give the remedy', async () => {
      await startHealthyCluster();
      await stop(['bob', 'cy']);
      chownSync(join(folder, 'cy/data/cy/vote.json'), NOBODY, NOBODY);
      start('cy', [...on('cy'), ...ORDINARY_USER], NODE);
      const owner =
        /vote.json belongs to nobody, but this process runs as root.* sudo chown -R root /;
      await expectLogged('cy', owner);
      // bob may be restarting, so the command would go on waiting until its timeout.
      const waiting = relevoOn('client', 'set', 'k', 'v');
      waiting.child.stderr?.on('data', (data: Buffer) => {
        if (owner.test(data.toString())) waiting.child.kill('SIGKILL');
      });
      expect((await waiting).err).toMatch(owner);
      start('bob', on('bob'), { ...NODE, PORT: '3000' });
      await expectLogged('bob', /PORT is 3000, but proxies look for this node at port 6787/);
      await expectLogged(
        'proxy',
        /nothing listens at 172.31.0.12:6787 .* but the node runs.* Remove PORT/,
      );
    });

    test('if the settings or the certificates belong to another user, the log advises chown', async () => {
      const launcher = [...on('client'), ...ORDINARY_USER];
      mkdirSync(join(folder, 'foreign'));
      writeFileSync(join(folder, 'foreign/.env'), '', { mode: 0o600 });
      for (const file of ['foreign/.env', 'tls/nodes/ada'])
        chownSync(join(folder, file), NOBODY, NOBODY);
      start('foreign', launcher, {});
      start('foreign-tls', launcher, { TLS_DIR: join(folder, 'tls/nodes/ada') });
      await expectLogged('foreign', /\.env belongs to nobody, .* sudo chown -R root \S+\.env/);
      await expectLogged(
        'foreign-tls',
        /nodes\/ada belongs to nobody, .* sudo chown -R root \S+nodes\/ada/,
      );
    });
  });

  describe('with a healthy cluster', () => {
    beforeAll(startHealthyCluster);
    afterAll(removeServices);

    // These tests are concurrent, because they mostly wait for timeouts.
    test.concurrent.each(PROXY_MISTAKES)(
      'if a proxy $mistake, its log and set name the cause',
      async ({ host = 'client', port, settings, flags = [], cause }) => {
        const ports = { PROXY_PORT: `${port}`, PROXY_HTTP_PORT: `${port + 100}` };
        start(`proxy-${port}`, on(host), { ...NODE, ...ports, ...settings });
        await expectLogged(`proxy-${port}`, cause);
        await expectSetToFail(host, [`--endpoints=127.0.0.1:${port}`, ...flags], cause);
      },
    );

    test.concurrent.each(CLIENT_MISTAKES)(
      'if a client $mistake, set names the cause',
      ({ host = 'client', flags = [], cause }) => expectSetToFail(host, flags, cause),
    );

    test.each([[['bob', 'cy']], [['proxy']]] as const)(
      'set names the cause, and outlasts a restart of %j',
      async (hosts) => {
        await stop(hosts);
        const answered = relevoOn('client', 'set', 'k', 'v');
        const { child } = answered;
        await Promise.race([answered, child.stderr && once(child.stderr, 'data')]);
        for (const host of hosts) start(host, on(host), host === 'proxy' ? PROXY : NODE);
        const { status, err } = await answered;
        expect(err).toMatch(/still waiting: [^]*nothing listens at/);
        expect(status).toBe(ExitCode.ok);
      },
    );
  });
});

/** `relevo doctor` on a real cluster, with and without problems. */
describe('relevo doctor', () => {
  interface Found {
    readonly grade: string;
    readonly what: string;
    readonly seen: string;
    readonly remedy: string;
  }

  let fixture: Fixture;

  type Kind = 'node' | 'proxy' | 'client';

  /** Only the settings that a host of each kind has. */
  function settingsOf(kind: Kind): Record<string, string> {
    const { cluster } = fixture;
    const [ada] = cluster.nodes;
    const nodes = cluster.nodes.map(
      ({ id, port, peerPort }) => `${id}=127.0.0.1:${port}/${peerPort}`,
    );
    const certificates = (path: string) => ({ TLS_DIR: join(cluster.dataDirectory, 'tls', path) });
    const NODES = nodes.join(',');
    switch (kind) {
      case 'node':
        return {
          NODE_ID: '6787',
          NODES,
          DATA_DIR: ada?.dataDirectory ?? '',
          ...certificates('nodes/ada'),
        };
      case 'proxy':
        return { NODES, ...certificates('proxies/proxy') };
      case 'client':
        return { RELEVO_ENDPOINTS: cluster.endpoints[0] ?? '', ...certificates('nodes/ada') };
    }
  }

  /** Runs the doctor as on a host of this kind, with changed settings. The doctor detects the kind itself. */
  async function doctor(
    changed: Record<string, string> = {},
    kind: Kind = 'node',
  ): Promise<{ status: number | null; found: Found[] }> {
    const environment = { ...settingsOf(kind), ...changed };
    const { status, out, err } = await relevo(['doctor', '-o', 'json'], {
      directory: fixture.directory,
      environment,
    });
    if (out === '') throw new Error(err);
    return { status, found: JSON.parse(out) as Found[] };
  }

  const named = (found: readonly Found[], what: string): Found | undefined =>
    found.find((each) => each.what === what);

  /** A busy host, or one with little free space, gets warnings about what the doctor measures. */
  function expectAllWell(status: number | null, found: readonly Found[]): void {
    const problems = found.filter(({ grade }) => grade === 'bad' || grade === 'warn');
    const isMeasured = ({ grade, what }: Found) =>
      grade === 'warn' && /^(disk|port|clock) /.test(what);
    expect(problems.filter((each) => !isMeasured(each))).toEqual([]);
    expect(status).toBe(problems.length === 0 ? 0 : 1);
  }

  beforeEach(async () => {
    fixture = await sharedCluster({ tls: true });
  });

  test('a healthy cluster has no findings', async () => {
    const { status, found } = await doctor();
    expectAllWell(status, found);
    const looked = found.map(({ what }) => what);
    for (const what of [
      'Node.js',
      'peer certificate',
      'disk space',
      'disk latency',
      'clocks',
      'health',
      'releases',
    ]) {
      expect(looked).toContain(what);
    }
    expect(named(found, 'port for peers of bob')?.seen).toMatch(/connected to/);
  });

  test.each(['node', 'proxy', 'client'] as const)(
    'the settings that a %s has are enough, with TLS as well',
    async (kind) => {
      const { status, found } = await doctor({}, kind);
      expectAllWell(status, found);
      expect(named(found, 'clocks')?.seen).toBe(
        `ada, bob, cy${kind === 'client' ? ', proxy' : ''} and this host agree`,
      );
      const skipped = found.filter(({ grade }) => grade === 'skipped').map(({ what }) => what);
      expect(skipped).toEqual(kind === 'client' ? ['list of nodes', 'archive'] : []);
    },
  );

  test('a warning is enough for an error status', async () => {
    const { status, found } = await doctor({ PORT: '1' });
    expect([status, named(found, 'settings')?.grade]).toEqual([1, 'warn']);
  });

  test('a proxy says what it advertises, and names the setting if it has to guess', async () => {
    const settings = { PROXY_HOST: '0.0.0.0' };
    const guessed = await doctor(settings, 'proxy');
    expect(named(guessed.found, 'advertised addresses')?.seen).toBe(`${hostname()}:2379`);
    expect(named(guessed.found, 'settings')?.seen).toContain('set PROXY_ENDPOINTS');

    const { status, found } = await doctor({ ...settings, PROXY_ENDPOINTS: 'a,b:1' }, 'proxy');
    expectAllWell(status, found);
    expect(named(found, 'advertised addresses')?.seen).toBe('a:2379, b:1');
  });

  test('each problem is named, with what to do', async () => {
    const { cluster, directory } = fixture;
    await cluster.kill('cy');
    const [ada, bob] = cluster.nodes;
    const NODES = [
      `6787=127.0.0.1:${ada?.port}/${ada?.peerPort}`,
      `6788=127.0.0.1:${bob?.port}/${bob?.peerPort}`,
      '6789=no-such-host.invalid:1',
    ].join(',');
    const { status, found } = await doctor({ NODES, TLS_DIR: directory, CLUSTER_NAME: 'other' });
    expect(status).toBe(1);
    expect(named(found, 'name of node 6789')).toMatchObject({
      grade: 'bad',
      remedy: expect.stringMatching(/NODES/) as string,
    });
    expect(named(found, 'server certificate')?.grade).toBe('bad');
    for (const { grade, remedy } of found)
      if (grade === 'warn' || grade === 'bad') expect(remedy).not.toBe('');
  });

  test('the wrong cluster, a list of other nodes and a node that is gone are told apart', async () => {
    await fixture.cluster.kill('cy');
    const { status, found } = await doctor({ CLUSTER_NAME: 'other' });
    // One more failure would stop writes.
    expect(status).toBe(6);
    expect(named(found, 'cluster')).toMatchObject({ grade: 'bad' });
    expect(named(found, 'port for clients of cy')?.seen).toMatch(/connection refused/);
    expect(named(found, 'clocks')?.seen).toBe('ada, bob and this host agree');
    expect(named(found, 'node cy')).toMatchObject({ grade: 'bad', seen: 'unreachable' });
    expect(named(found, 'health')?.seen).toContain('one more failure stops writes');
  });
});
