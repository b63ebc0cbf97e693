import type { sendUnaryData } from '@grpc/grpc-js';
import { loadNodeConfig, type NodeConfig } from '#runtime/config/index.js';
import { PEER_PORT_LIMITS, PeerPort } from '#runtime/rpc/peer/index.js';
import { AdminService, type MemberList } from '#proto/generated/relevo/v1/admin.js';
import { Relay } from '#testing/etcd/relay.js';
import { findCluster } from './find-cluster.js';

const servers: PeerPort[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.forceShutdown();
});

/** A node that only answers which cluster it belongs to. `lastIndex` 0: it has no data either. */
async function answering(clusterId: string, lastIndex: number): Promise<number> {
  const server = new PeerPort({ limits: PEER_PORT_LIMITS });
  servers.push(server);
  const list = { clusterId, members: [], lastIndex, firstVoters: [1, 2, 5], nextId: 6 };
  server.grpc.addService(AdminService, {
    listMembers: (_call: unknown, callback: sendUnaryData<MemberList>) => callback(null, list),
  });
  return server.listen('127.0.0.1', 0);
}

/** Node 1, with an empty directory. The other nodes have the ids from 2 on. */
function configOf(ports: readonly number[]): NodeConfig {
  const nodes = [1, ...ports].map((port, at) => `${at + 1}=127.0.0.1:${port}`);
  const settings = {
    NODE_ID: '1',
    NODES: nodes.join(','),
    CLUSTER_NAME: 'shop',
  };
  return loadNodeConfig([], settings, '/nowhere');
}

/** A busy host can need more than the usual second. */
const ANSWER_MS_MAX = 30_000;

/** A port where nothing listens. */
async function closedPort(): Promise<number> {
  const port = await answering('', 0);
  servers.pop()?.forceShutdown();
  return port;
}

const OTHER = { clusterId: 'shop-0000000c', voters: [] };

test('a blank node that finds no data waits in the cluster of its settings', async () => {
  const config = configOf([await closedPort(), await answering('shop-00000000', 0)]);
  const found = await findCluster(config, null, null, ANSWER_MS_MAX);
  expect(found).toEqual({ clusterId: config.clusterId, voters: [1, 2, 3] });
  expect(config.clusterId).toMatch(/^shop-[0-9a-f]{8}$/);
});

test('an empty node leaves another cluster only when all nodes have said that they are empty', async () => {
  const empty = await answering('shop-00000000', 0);
  const withSilent = configOf([empty, await closedPort()]);
  expect(await findCluster(withSilent, null, OTHER, ANSWER_MS_MAX)).toBeNull();
  const config = configOf([empty]);
  expect((await findCluster(config, null, OTHER, ANSWER_MS_MAX))?.clusterId).toBe(config.clusterId);
});

test('a node joins the one cluster that has data, and neither of two', async () => {
  const [first, second] = [
    await answering('shop-0000000a', 7),
    await answering('shop-0000000b', 70),
  ];
  const found = await findCluster(configOf([first, await closedPort()]), null, null, ANSWER_MS_MAX);
  expect(found).toEqual({ clusterId: 'shop-0000000a', voters: [1, 2, 5] });
  expect(await findCluster(configOf([first, second]), null, OTHER, ANSWER_MS_MAX)).toBeNull();
});

test('a cluster of another name is refused, and the message names both', async () => {
  const config = configOf([await answering('bank-0000000a', 7)]);
  await expect(findCluster(config, null, null, ANSWER_MS_MAX)).rejects.toThrow(
    /CLUSTER_NAME is shop, and the nodes in NODES \(.*\) belong to cluster bank; correct one/,
  );
});

test('a node finds a cluster that answers slowly', async () => {
  const relay = await Relay.open(`127.0.0.1:${await answering('shop-0000000a', 7)}`);
  relay.silenceMs = 300;
  const config = configOf([Number(relay.address.split(':')[1])]);
  const found = await findCluster(config, null, null, 250).finally(() => relay.close());
  expect(found?.clusterId).toBe('shop-0000000a');
});
