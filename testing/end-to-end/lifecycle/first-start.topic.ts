/** The first start of a cluster: in any order of its processes, and with a wrong list of the nodes. */
import { IS_FULL_SIZE } from '../../jest/size.js';
import { idleCluster, until, untilLive } from '../fixture.js';
import { changeSettings, logOf } from '../processes.js';

/**
 * The full run tries all 24. In CI, ada is the last node in by-hand.topic.ts, and the first in five-terminals.topic.ts.
 */
const ORDERS = IS_FULL_SIZE ? permutations(['ada', 'bob', 'cy', 'proxy']) : [];

describe('the first start', () => {
  for (const order of ORDERS) {
    test(`R3 works in the order ${order.join(', ')}`, async () => {
      const { cluster, connect } = await idleCluster({});
      for (const name of order) {
        await cluster.start(name);
        await untilLive(cluster, name);
      }
      await cluster.waitUntilReady();
      const client = await connect();
      await client.put('key', 'value');
      expect((await client.get('key'))?.text).toBe('value');
    });
  }

  test('a node with a wrong list is refused, says what to do, and joins with the right one', async () => {
    const { cluster, connect } = await idleCluster({});
    const cy = cluster.node('cy');
    const withoutBob = cluster.environment.RELEVO_NODES.split(',').filter(
      (each) => !each.startsWith(`${cluster.node('bob').id}=`),
    );
    const correct = changeSettings(cy, { NODES: withoutBob.join() });
    await cluster.startAll();
    await until('it says what to do', () =>
      logOf(cy).includes('correct its settings and restart it'),
    );
    await until('the others wait', () =>
      logOf(cluster.node('ada')).includes('has no data, and waits'),
    );

    await cluster.stop('cy');
    correct();
    await cluster.start('cy');
    await cluster.waitUntilReady();
    await (await connect()).put('a', '1');
    expect((await (await connect('cy')).get('a'))?.text).toBe('1');
  });
});

function permutations(items: readonly string[]): string[][] {
  if (items.length <= 1) return [[...items]];
  return items.flatMap((first) =>
    permutations(items.filter((other) => other !== first)).map((rest) => [first, ...rest]),
  );
}
