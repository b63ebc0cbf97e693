/** Clusters of one, three and five nodes work as long as they have a majority. */
import type { RelevoError } from '../../../services/client/index.js';
import type { Cluster } from '../../../tools/cluster/index.js';
import { followersOf, leaderOf, recoveringCluster, type Temporary } from '../temporary.js';

/** `spare`: how many nodes may be lost, N - (floor(N/2) + 1). */
async function expectToSurvive(
  { cluster, connect }: Temporary,
  nodes: number,
  spare: number,
): Promise<void> {
  const client = await connect();
  await client.put('before', '1');
  const { nodes: views } = await cluster.status();
  expect(views.map(({ state }) => state?.voters)).toEqual(Array(nodes).fill(nodes));

  const followers = await followersOf(cluster);
  for (const name of followers.slice(0, spare)) await cluster.kill(name);
  await client.put('with a majority', '2');
  expect((await client.get('before'))?.text).toBe('1');

  // After one more loss there is no majority. No write is accepted, and the answer says so.
  await cluster.kill(followers[spare] ?? (await leaderOf(cluster)));
  const refused = outcomeOf(client.put('without a majority', '3', { timeoutMs: 1_500 }));
  expect(['not-done', 'unknown']).toContain(await refused);
}

describe('one node', () => {
  const shared = recoveringCluster({ nodes: 1 });

  test('R68 a single node is unavailable while it is off, and has its data after a restart', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    await client.put('kept', 'yes');
    await killOnly(cluster);
    expect(await outcomeOf(client.get('kept', { timeoutMs: 500 }))).toBe('not-done');
    await cluster.start('ada');
    expect((await client.get('kept'))?.text).toBe('yes');
  });

  test('R1 R8 none may be lost', () => expectToSurvive(shared(), 1, 0));
});

describe('three nodes', () => {
  const shared = recoveringCluster({ nodes: 3 });

  test('R18 R31 without a majority there is no acknowledgement and no linearizable read, until a node returns', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    await client.put('kept', 'yes');
    const [first = '', second = ''] = await followersOf(cluster);
    await Promise.all([cluster.kill(first), cluster.kill(second)]);
    const writing = outcomeOf(client.put('lost?', 'x', { timeoutMs: 1_500 }));
    expect(['not-done', 'unknown']).toContain(await writing);
    expect(await outcomeOf(client.get('kept', { timeoutMs: 1_500 }))).toBe('not-done');
    expect((await client.get('kept', { consistency: 'stale' }))?.text).toBe('yes');

    await cluster.start(first);
    await client.put('again', 'yes');
    expect((await client.get('kept'))?.text).toBe('yes');
  });

  test('R1 R8 one may be lost', () => expectToSurvive(shared(), 3, 1));
});

describe('five nodes', () => {
  const shared = recoveringCluster({ nodes: 5 });

  test('R1 R8 two may be lost', () => expectToSurvive(shared(), 5, 2));
});

async function killOnly(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes) await cluster.kill(node.name);
}

/** How the call failed; `done` if it did not. */
async function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: unknown) => (error as RelevoError).outcome,
  );
}
