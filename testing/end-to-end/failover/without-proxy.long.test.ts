/** The library goes on at a node while its only proxy is away. The unit tests of `session/` have the rules. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { Relevo, RelevoError } from '#library/index.js';
import { Addresses } from '#library/session/addresses.js';
import { argumentsFor, LIBRARY_METHODS } from '#library/testing/library-methods.js';
import { networkTransport } from '#library/transport.js';
import { Relay } from '../../etcd/relay.js';
import { afterTest, idleCluster, leaderOf, ownCluster, until, untilLive } from '../fixture.js';
import { ADA, ownClusterWithUsers, READER, WITH_TLS_AND_USERS } from '../security/clusters.js';

test.each(['kill', 'pause'] as const)(
  'with TLS and logins, a program notices neither %s of the proxy nor the death of the leader',
  async (fault) => {
    const { prepare } = WITH_TLS_AND_USERS;
    const { cluster, connect } = await ownClusterWithUsers({
      tls: true,
      ...(prepare && { prepare }),
    });
    const [client, reader] = [
      await connect(undefined, { user: ADA }),
      await connect(undefined, { user: READER }),
    ];
    const leader = await leaderOf(cluster);
    const lock = await client.lock('app/job');
    const mirror = await reader.mirror('app/');

    await cluster[fault]('proxy');
    expect(await client.increment('app/n', 1, { lock })).toBe(1);
    expect(client.peer?.nodeId).toBeGreaterThan(0);
    await expect(reader.put('app/n', 0)).rejects.toMatchObject({ code: 'permission-denied' });
    await cluster.kill(leader);
    expect(await client.increment('app/n', 1, { lock })).toBe(2);
    await until('the mirror has the counter', () => mirror.get('n') === '2');

    if (fault === 'kill') await cluster.start('proxy');
    else cluster.resume('proxy');
    await until('both are back', () => client.peer?.nodeId === 0 && reader.peer?.nodeId === 0);
    const changed = once(mirror, 'change');
    expect(await client.increment('app/n', 1, { lock })).toBe(3);
    await changed;
    expect([mirror.get('n'), lock.signal.aborted]).toEqual(['3', false]);
  },
);

test('behind a load balancer, a lock outlives a frozen proxy, and a connection that dies silently', async () => {
  const { cluster, endpoint } = await ownCluster({ nodes: 1, proxies: 2 });
  const [first, second] = cluster.proxies;
  const balancer = await Relay.open(endpoint);
  const client = await Relevo.connect(balancer.address, { proxyOnly: true });
  afterTest(() => client.close(0).then(() => balancer.close()));
  const lock = await client.lock('job');

  balancer.target = second?.address ?? '';
  cluster.pause(first?.name ?? '');
  expect([await client.increment('n', 1, { lock }), client.peer?.name]).toEqual([1, second?.name]);
  balancer.dropResponses();
  expect([await client.increment('n', 1, { lock }), lock.signal.aborted]).toEqual([2, false]);
});

test('a proxy greets with a new incarnation after each start, because its name may be shared', async () => {
  const { cluster, endpoint } = await ownCluster({ nodes: 1 });
  const greet = (): Promise<string | undefined> =>
    new Promise((resolve, reject) => {
      const link = networkTransport('test', '', null).dial(endpoint, {
        connected: ({ incarnation }) => resolve(incarnation),
        lost: (reason) => reject(new Error(reason)),
        replies: () => undefined,
      });
      afterTest(() => link.close());
    });
  const first = await greet();
  expect(await greet()).toBe(first);
  await cluster.kill('proxy');
  await cluster.start('proxy');
  await untilLive(cluster, 'proxy');
  expect(await greet()).not.toBe(first);
});

test('a client that has made no call outlives its proxy', async () => {
  const { cluster, endpoint } = await ownCluster({ nodes: 1 });
  const knownAddresses = new Addresses([endpoint]);
  const client = new Relevo(endpoint, { knownAddresses });
  afterTest(() => client.close(0));
  await until('the client knows the node', () => knownAddresses.nodes.length > 0);
  await cluster.kill('proxy');
  expect([await client.increment('n'), client.peer?.name]).toEqual([1, 'ada']);
});

test('with DIRECT_CLIENTS=false, a write waits for the proxy, and the error names the setting', async () => {
  const environment = { DIRECT_CLIENTS: 'false' };
  const { cluster, connect, relevo } = await ownCluster({ nodes: 1, environment });
  const client = await connect();
  await client.put('k', 'before');
  await expect(connect('ada')).rejects.toThrow('ada has DIRECT_CLIENTS=false');
  expect(await relevo('cluster')).toMatchObject({ status: 0 });

  await cluster.stop('proxy');
  const put = () => client.put('k', 'lost', { timeoutMs: 1_000 }).then(() => 'ok', String);
  await until('the node has answered', async () => /^ok$|DIRECT_CLIENTS/.test(await put()));
  const waiting = client.increment('n');
  await cluster.start('proxy');
  expect([await waiting, (await client.get('k'))?.text]).toEqual([1, 'before']);
});

test('a client that came before its cluster uses the node, but no other cluster at that address', async () => {
  const { cluster, connect } = await idleCluster({ nodes: 1 });
  await cluster.start('proxy');
  await untilLive(cluster, 'proxy');
  const client = await connect();
  await cluster.start('ada');
  await client.put('k', 'through the proxy');
  await cluster.kill('proxy');
  await client.put('k', 'at the node');

  // The new cluster has the same id.
  const { clusterId } = client.peer ?? {};
  await cluster.kill('ada');
  rmSync(cluster.node('ada').dataDirectory, { recursive: true });
  await cluster.start('ada');
  await untilLive(cluster, 'ada');
  const stranger = await connect('ada', { clusterId });
  await stranger.put('other', 'data');
  const put = () => client.put('k', 'lost', { timeoutMs: 1_000 }).then(() => 'ok', String);
  await until('the error names the cause', async () =>
    /nothing listens.*proxy's cluster/.test(await put()),
  );
  expect(await stranger.get('k')).toBeNull();
});

test('each method of the library has the same result at a node as at a proxy', async () => {
  const results = await Promise.all(
    [true, false].map(async (hasProxy) => {
      const { cluster, endpoint } = await ownCluster({ nodes: 1 });
      if (!hasProxy) await cluster.kill('proxy');
      return callEachMethod([endpoint, cluster.node('ada').address], hasProxy);
    }),
  );
  expect(results[1]).toEqual(results[0]);
  expect(results[0]).toEqual(expect.arrayContaining(['put: ok', 'lock: ok', 'auth.enable: ok']));
});

/** `auth.enable` comes last, because all later calls would be refused. */
async function callEachMethod(endpoints: string[], hasProxy: boolean): Promise<string[]> {
  const isLast = ({ name }: { name: string }): number => Number(name === 'auth.enable');
  const results: string[] = [];
  for (const method of [...LIBRARY_METHODS].sort((a, b) => isLast(a) - isLast(b))) {
    const [args] = await argumentsFor(method);
    if (args === undefined) continue;
    const client = await Relevo.connect(endpoints);
    afterTest(() => client.close(0));
    expect(client.peer?.nodeId === 0).toBe(hasProxy);
    try {
      const result = await method.call(client, args);
      await (result as Partial<AsyncIterator<unknown>> | null | undefined)?.next?.();
      results.push(`${method.name}: ok`);
    } catch (error) {
      results.push(`${method.name}: ${error instanceof RelevoError ? error.code : String(error)}`);
    }
    await client.close();
  }
  return results;
}
