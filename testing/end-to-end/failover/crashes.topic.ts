/** Acknowledged writes survive every kind of stop and crash. leader-killed.test.ts kills the leader. */
import { followersOf, leaderOf, sharedCluster, untilLive } from '../fixture.js';
import { TWO_PROXIES } from './clusters.js';
import { NO_PROBLEMS, problemsOf, readAtEachFollower, startLoad, untilMoreWrites } from './load.js';

describe('with the shipped timers', () => {
  test('no node has a fixed election timeout', async () => {
    const { cluster } = await sharedCluster(TWO_PROXIES);
    const { nodes } = await cluster.status();
    expect(nodes.map(({ state }) => state?.timeout?.fixedMsMin)).toEqual([0, 0, 0]);
  });

  test('R33 R46 R55 each node can be asked directly, and a follower forwards writes', async () => {
    const { cluster, connect, prefix } = await sharedCluster(TWO_PROXIES);
    const clients = await Promise.all(cluster.nodes.map(({ name }) => connect(name)));
    for (const [at, client] of clients.entries()) {
      await client.put(prefix, String(at));
      for (const other of clients) expect((await other.get(prefix))?.text).toBe(String(at));
    }
    expect(clients.map(({ peer }) => peer?.nodeId)).toEqual(cluster.nodes.map(({ id }) => id));
  });

  test('R35 R42 R49 R51 a follower is killed under load: nothing fails, and it answers reads when it is back', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster, connect } = fixture;
    const load = await startLoad(fixture);
    const [follower = ''] = await followersOf(cluster);
    await cluster.kill(follower);
    await untilMoreWrites(load);
    await load.stop();
    await (await connect()).put('missed', 'yes');
    await cluster.start(follower);
    expect(await readAtEachFollower(fixture, 'missed')).toEqual(['yes']);
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });

  test('R50 rule 31: the leader is frozen under load: nothing fails or is lost, and its old term is over', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster, connect, prefix } = fixture;
    const load = await startLoad(fixture);
    const leader = await leaderOf(cluster);
    const direct = await connect(leader);
    cluster.pause(leader);
    await untilMoreWrites(load);
    await (await connect()).put(`after ${prefix}`, 'new');
    // This read is waiting when the node resumes, and still believes that it leads.
    const read = direct.get(`after ${prefix}`);
    cluster.resume(leader);
    expect((await read)?.text).toBe('new');
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });

  test('R32 R41 all nodes are killed at once under load: every acknowledged write is there afterwards', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster } = fixture;
    const load = await startLoad(fixture);
    await Promise.all(cluster.nodes.map(({ name }) => cluster.kill(name)));
    await Promise.all(cluster.nodes.map(({ name }) => cluster.start(name)));
    await untilMoreWrites(load);
    // Requests may fail, because a slow host may need longer for the start than they wait.
    expect({ ...(await problemsOf(load, cluster)), failures: [] }).toEqual(NO_PROBLEMS);
  });

  test('R53 two proxies are killed in turn under load: the client continues through the other one', async () => {
    const fixture = await sharedCluster(TWO_PROXIES);
    const { cluster } = fixture;
    const load = await startLoad(fixture);
    for (const { name } of cluster.proxies) {
      await cluster.kill(name);
      await untilMoreWrites(load);
      await cluster.start(name);
      await untilLive(cluster, name);
    }
    expect(await problemsOf(load, cluster)).toEqual(NO_PROBLEMS);
  });
});
