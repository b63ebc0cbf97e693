/** Nodes and proxies that use host names, and a name server that stops answering. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '#tools/cluster/index.js';
import { followersOf, idleCluster, until } from '../fixture.js';
import { changeSettings } from '../processes.js';

const HOOK = fileURLToPath(
  new URL('../../../dist/testing/end-to-end/lifecycle/name-server.js', import.meta.url),
);

describe('the name server stops answering', () => {
  test('two of three nodes restart, and find the others where they were', async () => {
    const { cluster, connect } = await idleCluster({ environment: { PLAINTEXT: 'all' } });
    const nameServer = join(cluster.dataDirectory, 'address');
    writeFileSync(nameServer, '127.0.0.1');
    useNames(cluster, nameServer);
    await cluster.startAll();
    await cluster.waitUntilReady();
    const client = await connect();
    await client.put('before', '1');
    const followers = await followersOf(cluster);
    await until('every node has reached both others', () => cluster.nodes.every(knowsPeers));
    rmSync(nameServer);
    await Promise.all(followers.map((name) => cluster.kill(name)));
    await Promise.all(followers.map((name) => cluster.start(name)));
    await cluster.waitUntilReady();
    await client.put('after', '2', { timeoutMs: 10_000 });
    expect((await client.get('after'))?.text).toBe('2');
  });
});

/** A majority is enough for writes, so one node may still be connecting to another. */
function knowsPeers({ dataDirectory }: { readonly dataDirectory: string }): boolean {
  const file = join(dataDirectory, 'addresses.json');
  if (!existsSync(file)) return false;
  return Object.keys(JSON.parse(readFileSync(file, 'utf8')) as object).length === 2;
}

/** From now on every process knows the nodes as `ada.test` and the like. */
function useNames(cluster: Cluster, nameServer: string): void {
  const nodes = cluster.nodes.map(({ id, name, port }) => `${id}=${name}.test:${port}`);
  for (const service of [...cluster.nodes, ...cluster.proxies]) {
    changeSettings(service, {
      NODES: nodes.join(),
      PLAINTEXT: 'all',
      NAME_SERVER: nameServer,
      NODE_OPTIONS: `--import=${HOOK}`,
    });
  }
}
