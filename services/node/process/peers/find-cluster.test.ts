import type { sendUnaryData } from '@grpc/grpc-js';
import { loadNodeConfig, type NodeConfig } from '../../../../runtime/config/index.js';
import {
  type GrpcServer,
  PEER_PORT_LIMITS,
  createPeerServer,
} from '../../../../runtime/rpc/peer/index.js';
import { AdminService, type MemberList } from '../../../../proto/generated/relevo/v1/admin.js';
import { Relay } from '../../../../testing/etcd/relay.js';
import { findCluster } from './find-cluster.js';

const servers: GrpcServer[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.forceShutdown();
});

/** A node that only answers which cluster it belongs to. `lastIndex` 0: it has no data either. */
async function answering(clusterId: string, lastIndex: number, port = 0): Promise<number> {
  const server = createPeerServer({ limits: PEER_PORT_LIMITS });
  servers.push(server);
  const list = { clusterId, members: [], lastIndex, firstVoters: [1, 2, 5], nextId: 6 };
  server.addService(AdminService, {
    listMembers: (_call: unknown, callback: sendUnaryData<MemberList>) => callback(null, list),
  });
  return server.listen('127.0.0.1', port);
}

/** Node 1, with an empty directory. The other nodes have the ids from 2 on. */
function configOf(ports: readonly number[], state: 'new' | 'existing' = 'new'): NodeConfig {
  const nodes = [1, ...ports].map((port, at) => `${at + 1}=127.0.0.1:${port}`);
  const settings = {
    NODE_ID: '1',
    NODES: nodes.join(','),
    CLUSTER_NAME: 'shop',
    CLUSTER_STATE: state,
  };
  return loadNodeConfig([], settings, '/nowhere');
}

/** A busy host can need more than the usual second. */
const ANSWER_MS_MAX = 30_000;
const noLog = (): void => undefined;

/** A port where nothing listens. */
async function closedPort(): Promise<number> {
  const port = await answering('', 0);
  servers.pop()?.forceShutdown();
  return port;
}

test('a cluster forms from the nodes in NODES if none of them has data', async () => {
  const config = configOf([await closedPort(), await answering('shop-00000000', 0)]);
  const found = await findCluster(config, null, noLog);
  expect(found).toEqual({ clusterId: config.clusterId, voters: [1, 2, 3] });
  expect(found.clusterId).toMatch(/^shop-[0-9a-f]{8}$/);
});

test('a node joins the cluster of the others; the longest log decides', async () => {
  const ports = [await answering('shop-0000000a', 7), await answering('shop-0000000b', 70)];
  const found = await findCluster(configOf(ports), null, noLog, ANSWER_MS_MAX);
  expect(found).toEqual({ clusterId: 'shop-0000000b', voters: [1, 2, 5] });
});

test('a cluster of another name is refused, and the message names both', async () => {
  const config = configOf([await answering('bank-0000000a', 7)]);
  await expect(findCluster(config, null, noLog, ANSWER_MS_MAX)).rejects.toThrow(
    /CLUSTER_NAME is shop, and the nodes in NODES \(.*\) belong to cluster bank; correct one/,
  );
});

test('with CLUSTER_STATE=existing, a node waits until another one answers, and says so once', async () => {
  const port = await closedPort();
  const lines: string[] = [];
  const found = findCluster(configOf([port], 'existing'), null, (level, message) => {
    lines.push(`${level} ${message}`);
    // Now the other node starts.
    void answering('shop-0000000a', 7, port);
  });
  expect(await found).toEqual({ clusterId: 'shop-0000000a', voters: [1, 2, 5] });
  expect(lines).toEqual(['warn looks-for-its-cluster']);
});

test('a node does not form a second cluster because the first one answers slowly', async () => {
  const relay = await Relay.open(`127.0.0.1:${await answering('shop-0000000a', 7)}`);
  relay.silenceMs = 300;
  const config = configOf([Number(relay.address.split(':')[1])]);
  const found = await findCluster(config, null, noLog, 250).finally(() => relay.close());
  expect(found.clusterId).toBe('shop-0000000a');
});
