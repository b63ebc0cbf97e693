/**
 * A cluster works as long as it has a majority. commands/members.topic.ts has a cluster of five nodes that loses two.
 */
import type { RelevoError } from '#services/client/index.js';
import { emptyCluster, followersOf } from '../fixture.js';

/** How the call failed; `done` if it did not. */
function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: unknown) => (error as RelevoError).outcome,
  );
}

describe('the majority', () => {
  test('R1 R8 R68 a single node is unavailable while it is off, and has its data after a restart', async () => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const client = await connect();
    await client.put('kept', 'yes');
    await cluster.kill('ada');
    expect(await outcomeOf(client.get('kept', { timeoutMs: 500 }))).toBe('not-done');
    const writing = outcomeOf(client.put('lost?', 'x', { timeoutMs: 500 }));
    expect(['not-done', 'unknown']).toContain(await writing);
    // An operator learns before the deadline that nothing was done.
    expect(await outcomeOf(client.cluster.transfer(0, { timeoutMs: 3_000 }))).toBe('not-done');
    await cluster.start('ada');
    expect((await client.get('kept'))?.text).toBe('yes');
  });

  test('R1 R8 R18 R31 three nodes may lose one; after two there is no acknowledgement and no linearizable read, until a node returns', async () => {
    const { cluster, connect } = await emptyCluster();
    const client = await connect();
    expect((await cluster.status()).nodes.map(({ state }) => state?.voters)).toEqual([3, 3, 3]);
    const [first = '', second = ''] = await followersOf(cluster);
    await cluster.kill(first);
    await client.put('kept', 'yes');
    expect((await client.get('kept'))?.text).toBe('yes');

    await cluster.kill(second);
    const writing = outcomeOf(client.put('lost?', 'x', { timeoutMs: 1_500 }));
    expect(['not-done', 'unknown']).toContain(await writing);
    expect(await outcomeOf(client.get('kept', { timeoutMs: 1_500 }))).toBe('not-done');
    expect((await client.get('kept', { consistency: 'stale' }))?.text).toBe('yes');

    await cluster.start(first);
    await client.put('again', 'yes');
    expect((await client.get('kept'))?.text).toBe('yes');
  });
});
