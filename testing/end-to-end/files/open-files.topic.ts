/** A process with a low limit for open files, and silent connections that try to use them all. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Cluster } from '#tools/cluster/index.js';
import { needs } from '../../jest/needs.js';
import { idleCluster, ONE_NODE, until } from '../fixture.js';

const OPEN_FILES = 128;

// Only Linux has the address 127.0.0.66 without further set-up.
needs('Linux', process.platform === 'linux')(
  `a node and a proxy that may open ${OPEN_FILES} files`,
  () => {
    test('keep working with more silent connections than that, and write snapshots', async () => {
      const options = { nodes: 1, environment: { QUIET_SNAPSHOT: '100ms' } };
      const { cluster, connect: client } = await idleCluster(options);
      limitFiles(cluster, OPEN_FILES);
      await cluster.startAll();
      await cluster.waitUntilReady();
      const relevo = await client();
      const [node] = cluster.nodes;
      const [proxy] = cluster.proxies;
      if (node === undefined || proxy === undefined) throw new Error('the cluster is empty');
      const ports = [node.port, node.peerPort, node.httpPort, proxy.port, proxy.httpPort];
      const silent = ports.flatMap((port) =>
        Array.from({ length: OPEN_FILES }, () => silentConnection(port)),
      );
      await Promise.all(silent.map((socket) => once(socket, 'connect')));
      for (let turn = 0; turn < 10; turn += 1) {
        await relevo.put('turn', String(turn));
        await until('a snapshot holds the write', async () => {
          const { nodes } = await cluster.status();
          const { snapshotIndex = 0, lastIndex = 1 } = nodes[0]?.state ?? {};
          return snapshotIndex === lastIndex;
        });
      }
      for (const socket of silent) socket.destroy();
      expect([node.process.died, proxy.process.died]).toEqual([false, false]);
      expect((await (await client()).get('turn'))?.text).toBe('9');
    });

    test('with fewer than it needs, a node names the limit to raise, and does not start', async () => {
      const { cluster } = await idleCluster(ONE_NODE);
      limitFiles(cluster, 120);
      await cluster.startAll();
      await expect(cluster.waitUntilReady()).rejects.toThrow(/can open only 120 files.*ulimit -n/);
    });
  },
);

function limitFiles(cluster: Cluster, most: number): void {
  const launcher = ['/bin/sh', '-c', `ulimit -n ${most}; exec "$0" "$@"`];
  for (const { process } of [...cluster.nodes, ...cluster.proxies]) {
    process.settings = { ...process.settings, launcher };
  }
}

function silentConnection(port: number): Socket {
  // From another address than the honest client's. One address gets at most half of a port's connections.
  return connect({ port, host: '127.0.0.1', localAddress: '127.0.0.66' }).on(
    'error',
    () => undefined,
  );
}
