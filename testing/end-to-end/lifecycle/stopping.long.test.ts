/** SIGTERM causes a clean shutdown. */
import { followersOf, leaderOf, recoveringCluster } from '../temporary.js';

describe('stopping', () => {
  // No election timeout ends during a test, so only a handover can change the leader.
  const shared = recoveringCluster({ electionTimeout: '60s' });

  // After 5 s, `stop` sends SIGKILL, and there is no status.
  test('SIGTERM ends each service with status 0 in less than 5 s, the leader under load too', async () => {
    const { cluster, connect } = shared();
    const client = await connect();
    const [follower = ''] = await followersOf(cluster);
    const leader = await leaderOf(cluster);
    for (const name of [follower, leader]) {
      const calls = Array.from({ length: 100 }, (_, turn) => client.put(`${name} ${turn}`, '1'));
      const exit = await cluster.process(name).stop();
      expect({ name, code: exit.code }).toEqual({ name, code: 0 });
      await Promise.all(calls);
      await cluster.start(name);
      await cluster.waitUntilReady();
    }
    const exit = await cluster.process('proxy').stop();
    expect(exit.code).toBe(0);
  });

  test('a node that leads hands its leadership over before it stops', async () => {
    const { cluster, connect } = shared();
    const before = await leaderOf(cluster);
    const client = await connect();
    await client.put('1', '1');
    await cluster.stop(before);
    await client.put('2', '2');
    expect(await leaderOf(cluster)).not.toBe(before);
    expect((await client.get('2'))?.version).toBe(1);
  });

  test('the whole cluster stops in order, and no process is left', async () => {
    const { cluster } = shared();
    const processes = [...cluster.nodes, ...cluster.proxies].map((one) => one.process);
    const pids = processes.map(({ pid }) => pid ?? 0);
    expect(pids.every(isRunning)).toBe(true);
    await cluster.stopAll();
    expect(processes.map(({ exit }) => exit?.code)).toEqual([0, 0, 0, 0]);
    expect(pids.some(isRunning)).toBe(false);
  });
});

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
