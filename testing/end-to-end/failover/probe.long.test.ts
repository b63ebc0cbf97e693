/** `relevo probe` as a process, against real clusters. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { RangeResponse } from '../../generated/etcd/rpc.js';
import { loadProxyConfig } from '../../../runtime/config/index.js';
import { startProxy } from '../../../services/proxy/process/start.js';
import { EtcdCluster } from '../../../tools/bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../../../tools/bench/etcd/etcd-connection.js';
import { choosePort } from '../../../tools/cluster/ports.js';
import { definitionOf } from '../../etcd/connection.js';
import { leaderOf, until, withCluster } from '../temporary.js';
import { needs } from '../../jest/needs.js';

const COMMAND = fileURLToPath(new URL('../../../dist/services/client/main.js', import.meta.url));

function startProbe(endpoints: readonly string[], ...words: string[]) {
  const all = [COMMAND, 'probe', '-o', 'ndjson', '--endpoints', endpoints.join(','), ...words];
  const child = spawn(process.execPath, all, { timeout: 100_000 });
  const events: Record<string, unknown>[] = [];
  createInterface(child.stdout).on('line', (line) => events.push(JSON.parse(line) as never));
  let err = '';
  child.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
  const ended = once(child, 'close').then(([exit]) => ({
    exit: exit as number,
    err,
    summary: events.at(-1),
  }));
  const of = (name: string) => events.filter(({ event }) => event === name);
  const closePipe = (): void => void child.stdout.destroy();
  return { of, ended, closePipe, kill: (signal: NodeJS.Signals) => child.kill(signal) };
}

const OK = { exit: 0, err: '', summary: { verdict: 'ok', failed: 0, keysLeft: null } };

test('two probes, through proxies and directly at the nodes, both see the leader die', async () => {
  await withCluster({ proxies: 2 }, async ({ cluster, connect }) => {
    const nodes = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`);
    const probes = [startProbe(cluster.endpoints), startProbe(nodes)];
    await until('both show the leader', () => probes.every(({ of }) => of('leader').length > 0));
    const leader = await leaderOf(cluster);
    await cluster.node(leader).process.kill();
    for (const [at, { of, kill, ended }] of probes.entries()) {
      await until('it shows the failover', () => {
        const isDown = of('node-down').some(({ name }) => name === leader);
        return isDown && of('leader').at(-1)?.['name'] !== leader && of('pause').length > 0;
      });
      kill(at === 0 ? 'SIGINT' : 'SIGTERM');
      expect(await ended).toMatchObject(OK);
    }
    expect((await (await connect()).range({ all: true })).count).toBe(0);
  });
}, 120_000);

test('when nobody reads its output, it removes its keys, and its exit code is still the verdict', async () => {
  await withCluster({ nodes: 1 }, async ({ cluster, connect }) => {
    const client = await connect();
    const { of, closePipe, ended } = startProbe(cluster.endpoints);
    const untilWritten = () =>
      until('it has written', async () => (await client.range({ all: true })).count > 0);
    await untilWritten();
    await client.delete({ prefix: 'probe/' });
    await until('it reports the loss', () => of('lost').length > 0);
    await untilWritten();
    closePipe();
    // It notices the closed pipe when it reports the next loss.
    await client.delete({ prefix: 'probe/' });
    expect(await ended).toMatchObject({ exit: 1, err: '' });
    expect((await client.range({ all: true })).count).toBe(0);
  });
}, 120_000);

test('a user with few keys needs --prefix, with TLS too', async () => {
  await withCluster({ nodes: 1, tls: true }, async ({ cluster, connect }) => {
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser('ann', 'pw');
    await auth.grantRole('ann', 'app');
    await auth.enable('root-pw');
    const words = ['--seconds', '1', '--user', 'ann:pw', '--tls-dir', cluster.tlsDirectory ?? ''];
    const refused = await startProbe(cluster.endpoints, ...words).ended;
    expect(refused.exit).toBe(2);
    expect(refused.err).toContain('choose other keys with --prefix');
    expect(await startProbe(cluster.endpoints, ...words, '--prefix', 'app/').ended).toMatchObject(
      OK,
    );
  });
}, 120_000);

const etcdVersion = EtcdCluster.installed();

needs('etcd-server', etcdVersion !== null)('with a real etcd', () => {
  // Only a real etcd has ids above 2^53 in its responses.
  test('it works through a proxy in front of etcd, with and without a login', async () => {
    const etcd = await EtcdCluster.start(tmpdir(), etcdVersion ?? '');
    const port = await choosePort(0, 'random', new Set());
    const environment = {
      BACKEND: `etcd://${etcd.addresses.join()}`,
      BACKEND_USER: 'root:pw',
      PROXY_PORT: String(port),
      PROXY_HTTP_PORT: String(await choosePort(0, 'random', new Set([port]))),
    };
    const proxy = await startProxy(loadProxyConfig([], environment, tmpdir()), () => undefined);
    const direct = await EtcdConnection.open(etcd.addresses[0] ?? '');
    const call = (method: string, request: object = {}): Promise<Buffer> => {
      const { path, requestSerialize } = definitionOf(method);
      return direct.call(path, requestSerialize(request));
    };
    try {
      const run = (...words: string[]) =>
        startProbe([`127.0.0.1:${port}`], '--seconds', '1', ...words).ended;
      expect(await run()).toMatchObject(OK);
      const range = { key: Buffer.from('probe/'), rangeEnd: Buffer.from('probe0') };
      expect(RangeResponse.decode(await call('KV/Range', range)).count).toBe(0);
      await call('Auth/UserAdd', { name: 'root', password: 'pw' });
      await call('Auth/UserGrantRole', { user: 'root', role: 'root' });
      await call('Auth/AuthEnable');
      expect(await run('--user', 'root:pw')).toMatchObject(OK);
    } finally {
      direct.close();
      await proxy.stop();
      await etcd.stop();
    }
  }, 120_000);
});
