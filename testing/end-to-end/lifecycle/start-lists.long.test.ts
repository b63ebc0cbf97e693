/** Nodes that first start with different lists (NODES) of their cluster. */
import { readFileSync } from 'node:fs';
import { until, untilLive, withIdleCluster } from '../temporary.js';

test('a node with a wrong list is refused, says what to do, and joins with the right one', async () => {
  await withIdleCluster({ nodes: 3 }, async ({ cluster, connect }) => {
    const [first, , third] = cluster.nodes;
    if (first === undefined || third === undefined) throw new Error('there are no three nodes');
    const right = third.process.settings;
    const NODES = right.environment['NODES'] ?? '';
    const wrong = NODES.split(',').filter((each) => !each.startsWith(`${first.id + 1}=`));
    third.process.settings = {
      ...right,
      environment: { ...right.environment, NODES: wrong.join(',') },
    };
    await Promise.all(
      [...cluster.nodes, ...cluster.proxies].map(({ name }) => cluster.start(name)),
    );
    await untilLive(cluster, third.name);
    const log = (): string => readFileSync(right.logFile, 'utf8');
    await until('it says what to do', () => log().includes('it then joins the other'));

    const client = await connect();
    await client.put('a', '1');
    await cluster.stop(third.name);
    third.process.settings = right;
    await cluster.start(third.name);
    await cluster.waitUntilReady();
    const own = await connect(third.name);
    expect((await own.get('a'))?.text).toBe('1');
    expect(log()).toContain('formed a cluster without this one');
  });
});
