/** A key with a time to live, while the leader that measures the time dies. */
import { emptyCluster, leaderOf, outputOf, until } from '../fixture.js';

describe('leases', () => {
  test('a key of set --ttl outlives the leader and expires once, not early; a shorter lease that is kept alive stays', async () => {
    const { cluster, connect, relevo } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const client = await connect();
    const { lease } = await client.lease.grant(2);
    const kept = client.lease.keepAlive(lease);
    await client.put('kept', 'v', { lease });
    const startedAt = performance.now();
    const written = await outputOf(relevo('set', 'k', 'v', '--ttl', '3s', '-o', 'json'));
    const { revision } = JSON.parse(written) as { revision: number };

    await cluster.kill(await leaderOf(cluster));
    await until('the key has expired', async () => (await client.get('k')) === null);
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(3_000);
    expect(await client.lease.list()).toMatchObject([{ lease }]);
    // The expiry is the only change since the key was set.
    expect(await client.getWithMeta('k')).toMatchObject({ pair: null, revision: revision + 1 });

    kept.stop();
    expect(await kept.ended).toBeNull();
    await until('the other key has expired', async () => (await client.get('kept')) === null);
  });
});
