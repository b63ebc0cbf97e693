/** What the prompt of `npm start` reports when it ends a node, or starts it again. */
import { describeEnd, endNode } from '#tools/cluster/failover.js';
import { describeRejoin, rejoin } from '#tools/cluster/rejoin.js';
import { afterTest, followersOf, leaderOf, sharedCluster } from '../fixture.js';
import { changeSettings, logOf } from '../processes.js';
import { SLOW_ELECTIONS } from './clusters.js';

const NEVER = new AbortController().signal;

describe('the report', () => {
  test.each(['SIGKILL', 'SIGSTOP'] as const)(
    'R50 after %s has the times of a slow takeover, and then the return of the old leader',
    async (how) => {
      const { cluster, connect } = await sharedCluster(SLOW_ELECTIONS);
      const leader = await leaderOf(cluster);
      const begunMs = Date.now();
      const report = await endNode(cluster, leader, how, connect);
      expect(report).toMatchObject({
        stopSignal: how,
        wasLeader: true,
        outcome: { kind: 'takeover' },
      });
      expect(describeEnd(report)).toMatch(/ elected .* test write acknowledged/);
      expect(describeEnd(report)).toMatch(/\nthat write .*in the proxy/);
      const takeover = report.outcome.kind === 'takeover' ? report.outcome : null;
      expect(takeover?.leader).not.toBe(leader);
      expect(takeover?.electedMs).toBeLessThanOrEqual(takeover?.firstWriteMs ?? 0);
      const won = new RegExp(
        `"time":"([^"]+)".*"event":"role".*"role":"leader","term":${takeover?.term ?? 0},`,
      ).exec(logOf(cluster.node(takeover?.leader ?? '')));
      const wonMs = Date.parse(won?.[1] ?? '') - begunMs;
      // The signal comes after the beginning, and both clocks are cut to milliseconds.
      expect(takeover?.electedMs).toBeLessThanOrEqual(wonMs + 2);

      const back = async (): Promise<void> => {
        if (how === 'SIGKILL') await cluster.start(leader);
        else cluster.resume(leader);
      };
      const comeback = await rejoin(cluster, leader, back, NEVER);
      expect(comeback).toMatchObject({ type: 'rejoined', role: 'follower', term: takeover?.term });
      expect(describeRejoin(leader, cluster, comeback)).toMatch(
        /is back after \d+ ms .*: follower/,
      );
    },
  );

  test('has only the end and the start of a node if the caller stops waiting', async () => {
    const { cluster, connect } = await sharedCluster(SLOW_ELECTIONS);
    const leader = await leaderOf(cluster);
    const { process } = cluster.node(leader);
    const interrupt = new AbortController();
    process.onExit(() => interrupt.abort());
    const report = await endNode(cluster, leader, 'SIGKILL', connect, interrupt.signal);
    expect(report).toMatchObject({ name: leader, wasLeader: true });
    expect(report.outcome).toEqual({
      kind: 'not-measured',
      problem: 'the measurement was stopped',
    });

    const comeback = await rejoin(cluster, leader, () => cluster.start(leader), interrupt.signal);
    expect(comeback.type).toBe('interrupted');
    expect(describeRejoin(leader, cluster, comeback)).toContain(`${leader} is still running`);
    expect(process.state).toBe('running');
  });

  test('says why a node has exited by itself: another one uses its data directory', async () => {
    const { cluster } = await sharedCluster(SLOW_ELECTIONS);
    const [name = '', other = ''] = await followersOf(cluster);
    await cluster.stop(name);
    const { dataDirectory } = cluster.node(other);
    afterTest(changeSettings(cluster.node(name), { DATA_DIR: dataDirectory }));
    const comeback = await rejoin(cluster, name, () => cluster.start(name), NEVER);
    expect(comeback.type).toBe('ended');
    expect(describeRejoin(name, cluster, comeback)).toContain(`${dataDirectory} is in use`);
  });

  test('names the other nodes to start if there is no majority', async () => {
    const { cluster } = await sharedCluster(SLOW_ELECTIONS);
    for (const { name } of cluster.nodes) await cluster.kill(name);
    const comeback = await rejoin(cluster, 'bob', () => cluster.start('bob'), NEVER);
    expect(comeback).toEqual({ type: 'no-majority', running: 1 });
    expect(describeRejoin('bob', cluster, comeback)).toContain('start ada, or start cy');
  });
});
