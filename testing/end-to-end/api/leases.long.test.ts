/** A key with a time to live, while the leader that measures the time dies. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { leaderOf, recoveringCluster, until, withIdleCluster } from '../temporary.js';

const run = promisify(execFile);
const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');

describe('with the shipped timers', () => {
  const shared = recoveringCluster({ timers: 'shipped' });

  test('set --ttl: the key outlives the leader, expires once, and not early', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    const startedAt = performance.now();
    const endpoints = cluster.endpoints.join(',');
    const words = ['set', 'k', 'v', '--ttl', '2s', '--endpoints', endpoints, '-o', 'json'];
    const { stdout } = await run(process.execPath, [COMMAND, ...words]);
    const { revision } = JSON.parse(stdout) as { revision: number };
    await cluster.kill(await leaderOf(cluster));
    await until('the key has expired', async () => (await client.get('k')) === null);
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(2_000);
    await until('the lease has ended', async () => (await client.lease.list()).length === 0);
    // The expiry is the only change since the key was set.
    expect(await client.getWithMeta('k')).toMatchObject({ pair: null, revision: revision + 1 });
  });

  test('a lease that is kept alive outlives the leader for longer than its time', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    const { lease } = await client.lease.grant(2);
    await client.put('k', 'v', { lease });
    const kept = client.lease.keepAlive(lease);
    await cluster.kill(await leaderOf(cluster));
    await pause(4_000);
    expect(await client.get('k')).toMatchObject({ text: 'v', lease });
    kept.stop();
    expect(await kept.ended).toBeNull();
    await until('the key has expired', async () => (await client.get('k')) === null);
  });
});

test('a new cluster has leases and users, although one of its nodes has never started', async () => {
  await withIdleCluster({}, async ({ cluster, connect }) => {
    await Promise.all(['ada', 'bob', 'proxy'].map((name) => cluster.start(name)));
    const client = await connect();
    const { lease } = await client.lease.grant(60);
    await client.put('k', 'v', { lease });
    await client.auth.addUser('ada', null);
    expect(await client.get('k')).toMatchObject({ text: 'v', lease });
    expect((await client.auth.status()).users).toMatchObject([{ name: 'ada' }]);
  });
});
