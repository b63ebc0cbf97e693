/** Maintenance.Snapshot while nodes fail. `npm run test:long -- etcd-move` gives such files to a real etcd. */
import { createHash } from 'node:crypto';
import { Client, credentials, status } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import { movedStore } from '#core/kv/etcd-snapshot/testing/databases.js';
import { decodeViews } from '#core/protobuf/index.js';
import { SnapshotResponse } from '#proto/generated/messages.js';
import type { Cluster } from '#tools/cluster/index.js';
import { emptyCluster, until, type Fixture } from '../fixture.js';

/** At least twice as much as the buffers between a node and the client hold. */
const KEYS = 24;
const VALUE = 'x'.repeat(1024 * 1024);

/** Reads the first message, waits for `meanwhile`, and reads the rest. Resolves with the state in the file. */
async function download(cluster: Cluster, meanwhile?: () => Promise<void>) {
  const client = new Client(cluster.endpoints[0] ?? '', credentials.createInsecure());
  const same = (message: Buffer): Buffer => message;
  const blobs: Uint8Array[] = [];
  try {
    const call = client.makeServerStreamRequest(METHODS.Snapshot.path, same, same, Buffer.alloc(0));
    for await (const message of call) {
      if (blobs.push(decodeViews(SnapshotResponse, message as Buffer).blob) === 1)
        await meanwhile?.();
    }
  } finally {
    client.close();
  }
  const checksum = Buffer.from(blobs.pop() ?? []);
  const database = Buffer.concat(blobs);
  expect(checksum).toEqual(createHash('sha256').update(database).digest());
  return movedStore(database);
}

async function filledCluster(): Promise<Fixture> {
  const fixture = await emptyCluster({ environment: { QUEUE_TIMEOUT: '3s' } });
  const client = await fixture.connect();
  for (let n = 0; n < KEYS; n++) await client.put(`key ${n}`, VALUE);
  return fixture;
}

describe("a snapshot in etcd's format", () => {
  test('a snapshot keeps its revision through writes, a compaction, and a pause of each node', async () => {
    const { cluster, connect } = await filledCluster();
    const client = await connect();
    const filled = await client.getWithMeta('none');
    const store = await download(cluster, async () => {
      const { revision } = await client.delete({ all: true });
      const body = JSON.stringify({ revision });
      const url = `http://${cluster.endpoints[0]}/v3/kv/compaction`;
      expect((await fetch(url, { method: 'POST', body })).status).toBe(200);
      for (const { name } of cluster.nodes) {
        cluster.pause(name);
        await until(`the proxy misses ${name}`, async () => {
          const { nodes } = await cluster.status();
          return nodes.some(({ state, silentMs }) => state?.name === name && silentMs > 1_000);
        });
        cluster.resume(name);
        await cluster.waitUntilReady();
      }
    });
    expect([store.revision, store.keyCount]).toEqual([filled.revision, KEYS]);
  });

  test('a snapshot fails if its node dies, and the last node still gives one', async () => {
    const { cluster } = await filledCluster();
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter(({ name }) => name !== leader);
    const killed = download(cluster, async () => {
      await Promise.all(followers.map(({ name }) => cluster.kill(name)));
    });
    await expect(killed).rejects.toMatchObject({
      code: status.UNAVAILABLE,
      details: expect.stringContaining('take another one') as string,
    });
    expect((await download(cluster)).keyCount).toBe(KEYS);
  });
});
