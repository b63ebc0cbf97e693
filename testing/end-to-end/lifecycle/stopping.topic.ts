/** SIGTERM causes a clean shutdown. */
import { followersOf, leaderOf, sharedCluster } from '../fixture.js';

/** No election timeout ends during a test, so only a handover can change the leader. */
const NO_ELECTIONS = { electionTimeout: '60s' };

describe('stopping', () => {
  // After 5 s, `stop` sends SIGKILL, and there is no status.
  test('R41 SIGTERM ends a node under load with status 0 in less than 5 s, and a leader hands over first', async () => {
    const { cluster, connect, prefix } = await sharedCluster(NO_ELECTIONS);
    const client = await connect();
    const [follower = ''] = await followersOf(cluster);
    const leader = await leaderOf(cluster);
    for (const name of [follower, leader]) {
      const calls = Array.from({ length: 100 }, (_, turn) =>
        client.put(`${prefix}${name} ${turn}`, '1'),
      );
      const exit = await cluster.process(name).stop();
      expect({ name, code: exit.code }).toEqual({ name, code: 0 });
      await Promise.all(calls);
      expect(await leaderOf(cluster)).not.toBe(name);
      await cluster.start(name);
      await cluster.waitUntilReady();
    }
    const { pairs } = await client.range({ prefix });
    expect(pairs.map(({ version }) => version)).toEqual(Array(200).fill(1));
  });

  test('the whole cluster stops in order, and no process is left', async () => {
    const { cluster } = await sharedCluster(NO_ELECTIONS);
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
