/** `relevo probe` against real clusters. */
import assert from 'node:assert';
import { createInterface } from 'node:readline';
import { EtcdCluster, untilItAnswers } from '../../bench/etcd/etcd-cluster.js';
import { EtcdConnection } from '../../bench/etcd/etcd-connection.js';
import { choosePort } from '#tools/cluster/ports.js';
import { definitionOf } from '../../etcd/connection.js';
import { RangeResponse } from '../../generated/etcd/rpc.js';
import { needs } from '../../jest/needs.js';
import {
  afterTest,
  leaderOf,
  ONE_NODE,
  ownCluster,
  relevo,
  sharedCluster,
  spawnRelevo,
  temporaryDirectory,
  until,
} from '../fixture.js';
import { startService } from '../service.js';
import { TWO_PROXIES } from './clusters.js';

type ProbeEvent = Record<string, unknown>;

/** Runs it as a process, until the test ends it. */
function startProbe(endpoints: readonly string[]) {
  const answered = spawnRelevo(['probe', '-o', 'ndjson', '--endpoints', endpoints.join()]);
  const { child } = answered;
  afterTest(() => child.kill('SIGKILL'));
  assert(child.stdout);
  const events: ProbeEvent[] = [];
  createInterface(child.stdout).on('line', (line) => events.push(JSON.parse(line) as ProbeEvent));
  const ended = answered.then(({ status, err }) => ({ status, err, summary: events.at(-1) }));
  const of = (name: string) => events.filter(({ event }) => event === name);
  return { child, of, ended };
}

async function probeBriefly(endpoint: string, ...flags: string[]) {
  const words = ['probe', '-o', 'ndjson', '--seconds', '1', '--endpoints', endpoint];
  const { status, out, err } = await relevo([...words, ...flags]);
  return { status, err, summary: JSON.parse(out.trimEnd().split('\n').at(-1) || '{}') as unknown };
}

const OK = { status: 0, err: '', summary: { verdict: 'ok', failed: 0, keysLeft: null } };

const etcdVersion = EtcdCluster.installed();

needs('etcd-server', etcdVersion !== null)('relevo probe with a real etcd', () => {
  // Only a real etcd has ids above 2^53 in its responses.
  test('it works through a proxy in front of etcd, with and without a login', async () => {
    const etcd = await EtcdCluster.start(temporaryDirectory(), etcdVersion ?? '', {
      placements: [null],
      flags: () => ['--bcrypt-cost=4'],
    });
    afterTest(() => etcd.stop());
    const port = await choosePort(0, 'random', new Set());
    const proxy = startService('proxy', temporaryDirectory(), {
      BACKEND: `etcd://${etcd.addresses.join()}`,
      BACKEND_USER: 'root:pw',
      PROXY_PORT: String(port),
      PROXY_HTTP_PORT: String(await choosePort(0, 'random', new Set([port]))),
    });
    afterTest(proxy.kill);
    const endpoint = `127.0.0.1:${port}`;
    await untilItAnswers(endpoint);
    const direct = await EtcdConnection.open(etcd.addresses[0] ?? '');
    afterTest(() => direct.close());
    const call = (method: string, request: object = {}): Promise<Buffer> => {
      const { path, requestSerialize } = definitionOf(method);
      return direct.call(path, requestSerialize(request));
    };
    expect(await probeBriefly(endpoint)).toMatchObject(OK);
    const range = { key: Buffer.from('probe/'), rangeEnd: Buffer.from('probe0') };
    expect(RangeResponse.decode(await call('KV/Range', range)).count).toBe(0);
    await call('Auth/UserAdd', { name: 'root', password: 'pw' });
    await call('Auth/UserGrantRole', { user: 'root', role: 'root' });
    await call('Auth/AuthEnable');
    expect(await probeBriefly(endpoint, '--user', 'root:pw')).toMatchObject(OK);
  });
});

describe('relevo probe', () => {
  test('when nobody reads its output, it removes its keys, and its exit code is still the verdict', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const client = await connect();
    const { child, of, ended } = startProbe([cluster.node('ada').address]);
    const untilWritten = () =>
      until('it has written', async () => (await client.range({ prefix: 'probe/' })).count > 0);
    await untilWritten();
    await client.delete({ prefix: 'probe/' });
    await until('it reports the loss', () => of('lost').length > 0);
    await untilWritten();
    child.stdout?.destroy();
    // It notices the closed pipe when it reports the next loss.
    await client.delete({ prefix: 'probe/' });
    expect(await ended).toMatchObject({ status: 1, err: '' });
    expect((await client.range({ prefix: 'probe/' })).count).toBe(0);
  });

  test('a user with few keys needs --prefix, with TLS too', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1, tls: true });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser('ann', 'pw');
    await auth.grantRole('ann', 'app');
    await auth.enable('root-pw');
    const endpoint = cluster.endpoints.join();
    const flags = ['--user', 'ann:pw', '--tls-dir', cluster.tlsDirectory ?? ''];
    const refused = await probeBriefly(endpoint, ...flags);
    expect(refused.status).toBe(2);
    expect(refused.err).toContain('choose other keys with --prefix');
    expect(await probeBriefly(endpoint, ...flags, '--prefix', 'app/')).toMatchObject(OK);
  });

  test('two probes, through proxies and directly at the nodes, both see the leader die', async () => {
    const { cluster, connect } = await sharedCluster(TWO_PROXIES);
    const nodes = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`);
    const probes = [startProbe(cluster.endpoints), startProbe(nodes)];
    await until('both show the leader', () => probes.every(({ of }) => of('leader').length > 0));
    const leader = await leaderOf(cluster);
    await cluster.node(leader).process.kill();
    for (const [at, { child, of, ended }] of probes.entries()) {
      await until('it shows the failover', () => {
        const isDown = of('node-down').some(({ name }) => name === leader);
        return isDown && of('leader').at(-1)?.['name'] !== leader && of('pause').length > 0;
      });
      child.kill(at === 0 ? 'SIGINT' : 'SIGTERM');
      expect(await ended).toMatchObject(OK);
    }
    expect((await (await connect()).range({ prefix: 'probe/' })).count).toBe(0);
  });
});
