import { rmSync } from 'node:fs';
import { followersOf, leaderOf, recoveringCluster, untilRecorded } from '../temporary.js';
import { rejoin, describeRejoin } from '../../../tools/cluster/rejoin.js';

const NEVER = new AbortController().signal;

describe('a node that is started again', () => {
  const shared = recoveringCluster({});

  test('counts as back when it follows a leader, and its progress is reported', async () => {
    const { cluster } = shared();
    const [name = ''] = await followersOf(cluster);
    await cluster.kill(name);
    const comeback = await rejoin(cluster, name, () => cluster.start(name), NEVER);
    expect(comeback).toMatchObject({ type: 'rejoined', role: 'follower' });
    expect(describeRejoin(name, cluster, comeback)).toMatch(/is back after \d+ ms .*: follower/);
  });

  test('and exits by itself is reported with the reason', async () => {
    const { cluster } = shared();
    const [name = '', other = ''] = await followersOf(cluster);
    await cluster.stop(name);
    const { process } = cluster.node(name);
    const { settings } = process;
    const { dataDirectory } = cluster.node(other);
    const environment = { ...settings.environment, DATA_DIR: dataDirectory };
    process.settings = { ...settings, environment };
    const comeback = await rejoin(cluster, name, () => cluster.start(name), NEVER);
    process.settings = settings;
    expect(comeback.type).toBe('ended');
    expect(describeRejoin(name, cluster, comeback)).toContain(dataDirectory);
  });

  test('continues when the caller stops waiting', async () => {
    const { cluster } = shared();
    const leader = await leaderOf(cluster);
    await cluster.kill(leader);
    const interrupt = new AbortController();
    const start = async (): Promise<void> => {
      await cluster.start(leader);
      interrupt.abort();
    };
    const comeback = await rejoin(cluster, leader, start, interrupt.signal);
    expect(comeback.type).toBe('interrupted');
    expect(describeRejoin(leader, cluster, comeback)).toContain(`${leader} is still running`);
    expect(cluster.node(leader).process.state).toBe('running');
  });

  test('without a majority, the report names the other nodes to start', async () => {
    const { cluster } = shared();
    for (const { name } of cluster.nodes) await cluster.kill(name);
    const comeback = await rejoin(cluster, 'bob', () => cluster.start('bob'), NEVER);
    expect(comeback).toEqual({ type: 'no-majority', running: 1 });
    expect(describeRejoin('bob', cluster, comeback)).toContain('start ada, or start cy');
  });

  // The cluster does not recover from this test, so it is the last one.
  test('after its disk was wiped, is reported as rejected, with the reason', async () => {
    const { cluster } = shared();
    const [name = ''] = await followersOf(cluster);
    await untilRecorded(cluster);
    await cluster.stop(name);
    rmSync(cluster.node(name).dataDirectory, { recursive: true });
    const comeback = await rejoin(cluster, name, () => cluster.start(name), NEVER);
    expect(comeback.type).toBe('refused');
    const text = describeRejoin(name, cluster, comeback);
    expect(text).toMatch(/the other nodes reject it: .*disk was wiped/);
    expect(text).toContain(`Its data directory is ${cluster.node(name).dataDirectory}`);
  });
});
