/** Which node answers a request, through the proxy and directly. */
import { followersOf, sharedCluster, until, withCluster } from '../temporary.js';
import type { Cluster } from '../../../tools/cluster/index.js';
import { loadProxyConfig } from '../../../runtime/config/index.js';
import { startProxy } from '../../../services/proxy/process/start.js';

test('R47 R48 300 reads over two followers are 150 and 150, the leader none', async () => {
  // A follower that pauses leaves the rotation by design. On a busy machine any process may pause, so all those times are long here.
  const patient = {
    electionTimeout: '60s',
    environment: { HEARTBEAT: '10s', NODE_SILENCE: '60s' },
  };
  await withCluster(patient, async ({ cluster, connect }) => {
    const followers = await followersOf(cluster);
    const { environment = {} } = cluster.proxies[0]?.process.settings ?? {};
    const config = {
      ...loadProxyConfig([], environment, cluster.logDirectory),
      readStallMs: 60_000,
    };
    // That last time is not a setting, so a proxy in this process replaces that of the cluster.
    await cluster.kill('proxy');
    const proxy = await startProxy(config, () => undefined);
    try {
      // The client knows only the proxy's address.
      const client = await connect();
      await client.put('1', '1');
      for (const name of followers) {
        const { id } = cluster.node(name);
        await until(
          `${name} answers reads`,
          async () => (await client.getWithMeta('1')).servedBy === id,
        );
      }
      const before = await readsByNode(cluster);
      const answers = await Promise.all(Array.from({ length: 300 }, () => client.getWithMeta('1')));
      const after = await readsByNode(cluster);
      for (const { name, id } of cluster.nodes) {
        const share = followers.includes(name) ? 150 : 0;
        expect((after.get(name) ?? 0) - (before.get(name) ?? 0)).toBe(share);
        expect(answers.filter(({ servedBy }) => servedBy === id)).toHaveLength(share);
      }
      expect(answers.every(({ pair, linearizable }) => pair?.text === '1' && linearizable)).toBe(
        true,
      );
      await client.close();
    } finally {
      await proxy.stop();
    }
  });
});

describe('routing', () => {
  const temporary = sharedCluster({});

  test('R33 R46 R55 each node can be asked directly, and a follower forwards writes', async () => {
    const { cluster, connect } = temporary();
    for (const { name, id } of cluster.nodes) {
      const client = await connect(name);
      await client.put(`by way of ${name}`, name);
      for (const other of cluster.nodes) {
        const there = await connect(other.name);
        expect((await there.get(`by way of ${name}`))?.text).toBe(name);
      }
      expect(client.peer?.nodeId).toBe(id);
    }
  });

  test('R35 R51 R49 a follower is killed under reads and writes: no request fails, and it is sent nothing more', async () => {
    const { cluster, connect } = temporary();
    const client = await connect();
    await client.put('key', '0');
    const [victim = ''] = await followersOf(cluster);
    const calls = Array.from({ length: 200 }, async (_, turn) => {
      if (turn === 100) await cluster.kill(victim);
      return turn % 2 === 0 ? client.get('key') : client.put(`key ${turn}`, '1');
    });
    const settled = await Promise.allSettled(calls);
    expect(settled.filter(({ status }) => status === 'rejected')).toEqual([]);

    await until(`${victim} is out of the rotation`, async () => {
      const { nodes } = await cluster.status();
      return nodes.some((view) => view.address === cluster.node(victim).address && !view.connected);
    });
    const before = await readsByNode(cluster);
    for (let turn = 0; turn < 20; turn += 1) expect((await client.get('key'))?.text).toBe('0');
    expect((await readsByNode(cluster)).get(victim)).toBe(before.get(victim));

    // It comes back by itself once it has caught up.
    await cluster.start(victim);
    await until(`${victim} answers reads again`, async () => {
      await client.get('key');
      return ((await readsByNode(cluster)).get(victim) ?? 0) > (before.get(victim) ?? 0);
    });
  });

  test('R53 two proxies: one is killed, the client goes on through the other; it may start again', async () => {
    await withCluster({ proxies: 2 }, async ({ cluster, connect }) => {
      const client = await connect();
      const written: string[] = [];
      const calls = Array.from({ length: 100 }, async (_, turn) => {
        if (turn === 50) await cluster.kill('proxy');
        const { revision } = await client.put(`key ${turn}`, '1');
        written.push(`${revision}`);
      });
      await Promise.all(calls);
      const { pairs } = await client.range({ prefix: 'key ' });
      expect(pairs.map(({ version }) => version)).toEqual(Array(100).fill(1));
      expect(new Set(written).size).toBe(100);
      await cluster.start('proxy');
      await cluster.waitUntilReady();
      await client.put('after', '1');
    });
  });
});

/** As the proxy counts them. */
async function readsByNode(cluster: Cluster): Promise<Map<string, number>> {
  const { nodes } = await cluster.status();
  const names = new Map(cluster.nodes.map(({ address, name }) => [address, name]));
  return new Map(nodes.map(({ address, reads }) => [names.get(address) ?? address, reads]));
}
