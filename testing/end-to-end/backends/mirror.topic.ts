/** A mirror equals the store after each kind of interruption. lifecycle/identity.topic.ts adds the restore. */
import { once } from 'node:events';
import type { Mirror, Relevo } from '#services/client/index.js';
import type { ClusterProcess } from '#tools/cluster/index.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { Relay } from '../../etcd/relay.js';
import { backendAt, needsEtcd, openRelay, ROOT, sharedEtcd, spawnProxy } from '../etcd-fixture.js';
import { afterTest, leaderOf, ownCluster, sharedCluster, until } from '../fixture.js';

async function expectEqualToStore(mirror: Mirror, writer: Relevo): Promise<void> {
  const { revision } = await writer.put('mirrored/last', 'write');
  await until('the mirror has caught up', () => mirror.revision >= revision);
  const { pairs } = await writer.namespace('mirrored/').range({ all: true });
  expect(mirror.pairs()).toEqual(pairs);
}

/** Returns the first changes that the mirror reports after the compaction. */
async function expectSurvival(
  proxy: { readonly address: string; readonly process: ClusterProcess } | undefined,
  killLeader: () => Promise<unknown> | undefined,
): Promise<string> {
  if (proxy === undefined) throw new Error('there is no proxy');
  const { connect } = backendAt(proxy.address);
  const relay = await openRelay(proxy.address);
  const [writer, reader] = [await connect(), await connect({}, relay.address)];
  for (const key of ['changed', 'deleted', 'same']) await writer.put(`mirrored/${key}`, 1);
  const mirror = await reader.mirror('mirrored/');

  await killLeader();
  await expectEqualToStore(mirror, writer);

  await proxy.process.kill();
  expect(mirror.get('same')).toBe('1');
  await proxy.process.start();
  const laterWriter = await connect({ timeoutMs: 60_000 });
  await expectEqualToStore(mirror, laterWriter);

  // The reader is cut off until the changes that it has missed are compacted.
  relay.close();
  await laterWriter.delete('mirrored/deleted');
  await laterWriter.put('mirrored/changed', 2);
  const { revision } = await laterWriter.put('mirrored/changed', 3);
  const compaction = { method: 'POST', body: JSON.stringify({ revision }) };
  expect((await fetch(`http://${proxy.address}/v3/kv/compaction`, compaction)).ok).toBe(true);
  const changed = once(mirror, 'change');
  const reopened = await Relay.open(proxy.address, Number(relay.address.split(':')[1]));
  afterTest(() => reopened.close());
  const reported = String(await changed);
  await expectEqualToStore(mirror, laterWriter);
  return reported;
}

describe('a mirror follows a failover, a restart of the proxy, and a compaction', () => {
  needsEtcd('in front of etcd', () => {
    test('with three members', async () => {
      const etcd = await sharedEtcd();
      const leader = etcd.members[await leaderAmong(etcd.addresses)];
      const reported = await expectSurvival(await spawnProxy(etcd), () => leader?.kill());
      // These are the differences. A watch would give all three writes.
      expect(reported).toBe('put changed,delete deleted');
    });
  });

  test("on Relevo's nodes", async () => {
    const { cluster } = await sharedCluster();
    const leader = await leaderOf(cluster);
    // A node holds recent changes beyond a compaction, so here the watch may simply continue.
    await expectSurvival(cluster.proxies[0], () => cluster.kill(leader));
  });
});

describe('a mirror whose user loses the right to read', () => {
  test('reports that, and keeps its values', async () => {
    const { connect } = await ownCluster({ nodes: 1 });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read', { prefix: 'app/' });
    await auth.addUser('app', 'a password');
    await auth.grantRole('app', 'app');
    await auth.enable(ROOT.password);
    const root = await connect(undefined, { user: ROOT });
    await root.put('app/a', 'allowed');
    const app = await connect(undefined, { user: { name: 'app', password: 'a password' } });
    const mirror = await app.mirror('app/');
    const failed = once(mirror, 'error');
    await root.auth.forbid('app', { prefix: 'app/' });
    await root.put('app/a', 'secret');
    expect(await failed).toMatchObject([{ code: 'permission-denied' }]);
    expect(mirror.get('a')).toBe('allowed');
  });
});

describe('a mirror whose proxy has lost its nodes', () => {
  test('is stale until they are back', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1 });
    const relevo = await connect();
    const mirror = await relevo.mirror('mirrored/');
    const leader = await leaderOf(cluster);
    await Promise.all([once(mirror, 'stale'), cluster.kill(leader)]);
    expect(mirror.isStale).toBe(true);
    await Promise.all([once(mirror, 'fresh'), cluster.start(leader)]);
    await expectEqualToStore(mirror, relevo);
  });
});
