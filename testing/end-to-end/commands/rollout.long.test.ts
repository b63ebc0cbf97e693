/** `relevo run --rollout` and `relevo rollout` with real programs. The simulator has the rare cases. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Relevo } from '#library/index.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { hasProgram, needs } from '../../jest/needs.js';
import { backendAt, ETCD_VERSION, ownEtcd, spawnProxy } from '../etcd-fixture.js';
import {
  afterTest,
  emptyCluster,
  leaderOf,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  spawnRelevo,
  temporaryDirectory,
  until,
} from '../fixture.js';
import { startCommand, writeReporter } from './programs.js';
import { startWebService } from './web-service.js';

const SECRET = 'hunter2-password';

interface Site {
  /** It may do everything. */
  readonly client: Relevo;
  readonly environments: Record<'replica' | 'pipeline' | 'root', Record<string, string>>;
  readonly killLeader: () => Promise<unknown>;
  readonly killProxy: () => Promise<unknown>;
}

/** With TLS, and with the rights that the page names. */
async function onNodes(): Promise<Site> {
  const { cluster, connect, environment } = await ownCluster({ tls: true });
  const { auth } = await connect();
  const rights = {
    replica: { 'web/': 'read', 'rollouts/web/': 'read-write', 'services/web/': 'read-write' },
    pipeline: { 'web/': 'read', 'rollouts/web/': 'read' },
  } as const;
  for (const [name, prefixes] of Object.entries(rights)) {
    await auth.addRole(name);
    for (const [prefix, access] of Object.entries(prefixes))
      await auth.permit(name, access, { prefix });
    await auth.addUser(name, 'password');
    await auth.grantRole(name, name);
  }
  await auth.enable('password');
  const NODES = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
  const as = (name: string) => ({ ...environment, NODES, RELEVO_USER: `${name}:password` });
  return {
    client: await connect(undefined, { user: { name: 'root', password: 'password' } }),
    environments: { replica: as('replica'), pipeline: as('pipeline'), root: as('root') },
    killLeader: async () => cluster.kill(await leaderOf(cluster)),
    killProxy: () => cluster.kill('proxy'),
  };
}

async function beforeEtcd(): Promise<Site> {
  const etcd = await ownEtcd();
  const proxies = [await spawnProxy(etcd), await spawnProxy(etcd)];
  const { connect, environment } = backendAt(proxies.map(({ address }) => address).join());
  return {
    client: await connect(),
    environments: { replica: environment, pipeline: environment, root: environment },
    killLeader: async () => etcd.members[await leaderAmong(etcd.addresses)]?.kill(),
    killProxy: async () => proxies[0]?.process.kill(),
  };
}

async function expectSafeRollouts({ client, environments, killLeader, killProxy }: Site) {
  await client.put('web/mode', 'first');
  await client.put('web/password', SECRET);
  const web = await startWebService(client, environments.replica, ['--rollout', 'rollouts/web/']);
  const rollout = () =>
    relevo(['rollout', 'rollouts/web/', '--expect', '3'], { environment: environments.pipeline });
  const asRoot = { environment: environments.root, directory: temporaryDirectory() };
  expect(await outputOf(rollout())).toMatch(
    /^rollouts\/web\/ has 3 members\n[^]*arrived at 3 members/,
  );
  web.takeStarts();

  await client.put('web/mode', 'second');
  const arrived = rollout();
  const starts: string[] = [];
  const untilStarts = (count: number) =>
    until(`${count} have restarted`, () => starts.push(...web.takeStarts()) >= count, 90_000);
  await untilStarts(1);
  await killLeader();
  await untilStarts(2);
  await killProxy();
  await outputOf(arrived);
  await untilStarts(3);
  expect(starts.toSorted()).toEqual(web.ports.map((port) => `${port} second`).toSorted());
  const { failedAt, passed } = web.takeResults();
  expect([failedAt, passed > 100]).toEqual([[], true]);

  for (const mode of ['crash', 'slow-crash', 'hang']) {
    const { revision } = await client.put('web/mode', mode);
    const { status, err } = await rollout();
    const port = /stopped, because "services\/web\/(\d+) at /.exec(err)?.[1];
    expect([mode, status, port]).toEqual([mode, 1, expect.any(String)]);
    const history = /^ {2}relevo (history .*)/m.exec(err)?.[1] ?? '';
    const changes = await outputOf(relevo(history.split(' '), asRoot));
    expect(changes.match(/^revision \d+/gm)).toEqual([`revision ${revision}`]);

    // The others get their chance to take a turn when the failed replica is healthy again.
    await until('it is back', async () => {
      const { pairs } = await client.range({ prefix: 'rollouts/web/members/' });
      return pairs.filter(({ text }) => text.includes('"healthy"')).length === 3;
    });
    expect((await rollout()).status).toBe(1);
    await outputOf(relevo(['undo', '--prefix', 'web/', '--rev', `${revision}`, '--yes'], asRoot));
    await outputOf(rollout());
    expect(web.takeStarts()).toEqual([`${port} ${mode}`, `${port} second`]);
    const others = web.takeResults().failedAt.filter((replica) => replica !== `127.0.0.1:${port}`);
    expect(others).toEqual([]);
  }
  const records = await outputOf(
    relevo(['history', 'rollouts/', '--diff', '--limit', '999', '-o', 'json'], asRoot),
  );
  expect(records).toContain('has failed with status');
  expect(records).not.toContain(SECRET);
}

async function expectOutageWithoutRollout() {
  const { connect, environment } = await emptyCluster(ONE_NODE);
  const client = await connect();
  await client.put('web/mode', 'first');
  const web = await startWebService(client, environment, []);
  await client.put('web/mode', 'second');
  await until('requests fail', () => web.takeResults().failedAt.length > 0);
}

const hasTools = hasProgram('gunicorn') && hasProgram('nginx') && ETCD_VERSION !== '';

needs('gunicorn, nginx and etcd-server', hasTools)('three replicas behind nginx', () => {
  // The sites run side by side, because they mostly wait for their trials.
  test('a good change fails no request, and a wrong one reaches one replica, once', async () => {
    await expectOutageWithoutRollout();
    const sites = [await onNodes(), await beforeEtcd()];
    await Promise.all(sites.map(expectSafeRollouts));
  }, 600_000);
});

/** A URL whose status the test sets. */
async function openCheck() {
  const check = { status: 200, url: '' };
  const server = createServer((_, response) => response.writeHead(check.status).end());
  afterTest(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  check.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return check;
}

test('a member names its missing rights, and the commands work as printed', async () => {
  const fixture = await ownCluster(ONE_NODE);
  const { auth } = await fixture.connect();
  await (await fixture.connect()).put('a/v', '1');
  await auth.addRole('app');
  await auth.addUser('app', 'password');
  await auth.grantRole('app', 'app');
  await auth.enable('secret');
  const environment = { ...fixture.environment, RELEVO_USER: 'app:password' };
  const { url } = await openCheck();
  const line = `run a/ --check ${url} --register s/1=x --rollout r/ -- echo ran`;
  const { status, out, err } = await spawnRelevo(line.split(' '), { environment });
  const commands = err.match(/(?<=^ {2}relevo )role permit .*/gm) ?? [];
  expect([status, out, commands.length]).toEqual([2, '', 3]);
  expect((await relevo(['rollout', 'r/'], { environment })).err).toContain(
    'permit app read r/ --prefix',
  );
  for (const each of commands) await outputOf(fixture.relevo(...`${each}:secret`.split(' ')));
  expect(await spawnRelevo(line.split(' '), { environment })).toMatchObject({
    status: 0,
    out: 'ran\n',
  });
});

test.each([
  ['run a/ --rollout r/ -- true', '--rollout needs --check'],
  ['run a/ --check http://a/ --rollout a/r/ -- true', 'overlaps with the settings'],
  ['run a/ --register k -- true', 'Expected KEY=VALUE'],
  ['run a/ --check htp://u:secret@a -- true', 'relevo: --check needs a URL'],
  ['rollout r', 'end the prefix with a separator'],
])('refuses %s', async (line, message) => {
  expect(await relevo(line.split(' '))).toMatchObject({
    status: 2,
    err: expect.stringContaining(message) as string,
  });
});

test('a member starts beside invalid settings and in a read-only cluster, and --retry tries again', async () => {
  const fixture = await ownCluster(ONE_NODE);
  const client = await fixture.connect();
  const rollout = (...words: string[]) => fixture.relevo('rollout', 'r/', ...words);
  const start = async (...more: string[]) => {
    const check = await openCheck();
    const words = ['run', 'a/', '--check', check.url, '--rollout', 'r/', ...more, '--'];
    return { check, ...startCommand(fixture, [...words, ...writeReporter(fixture)]) };
  };
  expect((await rollout('--wait', '100ms')).err).toContain('has 0 members, but --expect is 1');
  await client.put('a/v', '1');
  await client.put('a/session', 'no setting', { ttl: 600 });
  const first = await start('--cache', 'cache');
  await first.prints('started 1');
  await outputOf(rollout());

  await client.put('a/V', 'clash');
  expect((await rollout()).err).toMatch(/cannot use the settings: .* would both be the variable V/);
  const second = await start();
  await second.prints('started 1');
  await client.delete('a/V');
  await outputOf(rollout('--expect', '2'));

  await client.put('a/v', 'bad');
  expect((await rollout()).err).toContain('has failed with status 3');
  const failures = () =>
    (first.seen.err + second.seen.err).split('previous settings back').length - 1;
  await until('it falls back', () => failures() === 1);
  // Equal variables are no new change.
  await client.put('a/v', 'bad');
  expect([(await rollout()).status, failures()]).toEqual([1, 1]);
  expect((await rollout('--retry')).status).toBe(1);
  await until('it has tried again', () => failures() === 2);

  await client.put('a/v', '1');
  await outputOf(rollout());
  second.check.status = 500;
  await until('it is unhealthy', async () => (await rollout()).out.includes('is unhealthy'));
  await client.put('a/v', 'bad');
  expect((await rollout()).err).toMatch(
    new RegExp(`pid ${second.ended.child.pid}".*\\n.*repair it or stop it`),
  );

  await client.put('a/v', '1');
  await outputOf(fixture.relevo('read-only', 'on'));
  const third = await start();
  await third.prints('started 1');
  await third.stop();
  await outputOf(fixture.relevo('read-only', 'off'));
}, 180_000);
