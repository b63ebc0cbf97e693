/** The library's atomic updates through failovers, and with a lost answer. */
import type { Relevo } from '#services/client/index.js';
import { leaderAmong } from '../../etcd/metrics.js';
import { IS_FULL_SIZE } from '../../jest/size.js';
import { needsEtcd, openRelay, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import { leaderOf, sharedCluster, until } from '../fixture.js';

const CALLERS = 20;
const FAILOVERS = 3;
/** The increments of each caller for each failover. */
const INCREMENTS = IS_FULL_SIZE ? 3 : 1;

/** Starts the dead node again. Resolves with a function that kills the present leader. */
type Heal = () => Promise<() => Promise<unknown>>;

async function expectExactSum(connect: () => Promise<Relevo>, heal: Heal): Promise<void> {
  const clients = await Promise.all(Array.from({ length: CALLERS }, connect));
  const counts: number[] = [];
  for (let failover = 0; failover < FAILOVERS; failover++) {
    const killLeader = await heal();
    // At this count, the other callers have their increments in flight.
    const killAt = counts.length + CALLERS / 4;
    const count = async (client: Relevo): Promise<void> => {
      for (let left = INCREMENTS; left > 0; left--) {
        if (counts.push(await client.increment('counter')) === killAt) await killLeader();
      }
    };
    await Promise.all(clients.map(count));
  }
  const sum = CALLERS * FAILOVERS * INCREMENTS;
  expect(counts.sort((a, b) => a - b)).toEqual(Array.from({ length: sum }, (_, at) => at + 1));
  expect(await clients[0]?.get('counter')).toMatchObject({ text: String(sum), version: sum });
}

describe('20 callers increase a counter through three failovers', () => {
  test("on Relevo's nodes", async () => {
    const { cluster, connect } = await sharedCluster();
    await expectExactSum(
      () => connect(),
      async () => {
        await sharedCluster();
        const leader = await leaderOf(cluster);
        return () => cluster.kill(leader);
      },
    );
  });

  needsEtcd('in front of etcd', () => {
    test('with three members', async () => {
      const { connect } = await proxyBefore(await sharedEtcd());
      await expectExactSum(
        () => connect(),
        async () => {
          const { members, addresses } = await sharedEtcd();
          const leader = members[await leaderAmong(addresses)];
          if (leader === undefined) throw new Error('the leader is not a member');
          return () => leader.kill();
        },
      );
    });
  });
});

describe('an update whose proxy is lost with the answer', () =>
  needsEtcd('in front of etcd', () => {
    test('ends as unknown, and is not repeated at the next proxy', async () => {
      const etcd = await sharedEtcd();
      const [lost, next] = [await proxyBefore(etcd), await proxyBefore(etcd)];
      const relay = await openRelay(lost.endpoint);
      const observer = await next.connect();
      const client = await next.connect({}, `${relay.address},${next.endpoint}`);
      await client.put('unanswered', 0);
      let runs = 0;
      const outcome = client
        .update('unanswered', (text) => {
          runs += 1;
          relay.dropResponses();
          return Number(text) + 1;
        })
        .catch((error: unknown) => error);
      await until('it is applied', async () => (await observer.get('unanswered'))?.text !== '0');
      relay.close();
      expect(await outcome).toMatchObject({ outcome: 'unknown' });
      expect([runs, await client.get('unanswered')]).toMatchObject([1, { text: '1', version: 2 }]);
    });
  }));
