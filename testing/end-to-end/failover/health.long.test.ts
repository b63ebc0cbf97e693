/** How the health of a real cluster is reported to scripts and people. */
import { rmSync } from 'node:fs';
import { leaderOf, until, untilRecorded, withCluster } from '../temporary.js';
import { runRelevo, type Answered } from '../service.js';
import { describeEnd, endNode } from '../../../tools/cluster/failover.js';

/**
 * The exit codes of `relevo cluster` and `relevo doctor`. They are copied here, because users' scripts depend on them
 * too.
 */
const HEALTHY = 0;
const NONE_TO_SPARE = 6;

test('a node whose disk was wiped is not healthy: commands name it, and end with another status', async () => {
  await withCluster({}, async ({ cluster }) => {
    const relevo = (...words: string[]): Promise<Answered> => {
      const endpoint = cluster.endpoints[0] ?? '';
      return runRelevo(['--endpoints', endpoint, ...words], cluster.dataDirectory).answered;
    };
    expect(await relevo('cluster')).toMatchObject({ status: HEALTHY });
    const leader = await leaderOf(cluster);
    const wiped = cluster.nodes.map(({ name }) => name).find((name) => name !== leader) ?? '';
    await untilRecorded(cluster);
    await cluster.stop(wiped);
    rmSync(cluster.node(wiped).dataDirectory, { recursive: true });
    await cluster.start(wiped);
    await until('the wiped node is named', async () => {
      const { status, out } = await relevo('cluster');
      return status === NONE_TO_SPARE && out.includes('refused');
    });
    const { status, out } = await relevo('doctor');
    expect(out).toMatch(new RegExp(`${wiped}.*disk was wiped or swapped`));
    expect(status).toBe(NONE_TO_SPARE);
  });
});

test('a killed leader is reported, however long the election takes', async () => {
  const slow = {
    electionTimeout: { ada: '500ms', bob: '5s', cy: '9s' },
    environment: { HEARTBEAT: '50ms', QUEUE_TIMEOUT: '1s' },
  };
  await withCluster(slow, async ({ cluster, connect }) => {
    const client = await connect();
    expect(await leaderOf(cluster)).toBe('ada');
    const report = await endNode(cluster, 'ada', 'SIGKILL', () => Promise.resolve(client));
    expect(report.takeover).toMatchObject({ leader: 'bob' });
    expect(describeEnd(report)).toMatch(/leader gone .* bob elected .* first write acknowledged/);
  });
});
