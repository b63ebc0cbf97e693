/** A rolling restart of all nodes under load. No request may fail. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '#tools/cluster/index.js';
import { sized } from '../../jest/size.js';
import { afterTest, outputOf, spawnRelevo } from '../fixture.js';
import { createCluster, removeCluster } from '../temporary.js';
import { withServiceManager } from './service-manager.js';

const CALLERS = sized(6);

let cluster: Cluster;
/** The nodes that the newest `rolling` has asked to restart. */
let order: string[] = [];

/** Runs `relevo rolling`, and returns its output. The restart of the node `broken` fails. */
function rolling(broken?: string): Promise<string> {
  order = [];
  const restart = async (name: string): Promise<number> => {
    order.push(name);
    if (name === broken) return 3;
    await cluster.stop(name);
    await cluster.start(name);
    return 0;
  };
  return withServiceManager(restart, (command) =>
    outputOf(spawnRelevo(['--endpoints', cluster.endpoints.join(), 'rolling', '--run', command])),
  );
}

describe('a rolling restart', () => {
  beforeAll(async () => {
    // The tests expect that only the command changes the leader, also on a busy machine.
    cluster = await createCluster({ timers: 'shipped', electionTimeout: '2000-3000ms' });
    await cluster.startAll();
    await cluster.waitUntilReady();
  });

  afterAll(() => removeCluster(cluster));

  test('it stops at the first node whose command fails, and says what to do', async () => {
    const leader = await cluster.leader();
    const [first = ''] = cluster.nodes.map(({ name }) => name).filter((name) => name !== leader);
    await expect(rolling(first)).rejects.toThrow(
      new RegExp(
        `${first}: the command failed with exit code 3, and the remaining nodes were not changed`,
      ),
    );
    expect(order).toEqual([first]);
  });

  test('followers first, the leader last, and nothing fails meanwhile', async () => {
    const leader = await cluster.leader();
    const relevo = await cluster.connect();
    afterTest(() => relevo.close());
    let acknowledged = 0;
    let loading = true;
    const callers = Array.from({ length: CALLERS }, async (_, caller) => {
      for (let n = 1; loading; n++) {
        const { revision } = await relevo.put(`key-${caller}`, String(n));
        expect(revision).toBeGreaterThan(0);
        acknowledged += 1;
        await sleep(40);
      }
      return Number((await relevo.get(`key-${caller}`))?.version);
    });
    const stdout = await rolling().finally(() => (loading = false));
    const versions = await Promise.all(callers);

    expect(order).toHaveLength(3);
    expect(order.at(-1)).toBe(leader);
    expect(new Set(order).size).toBe(3);
    expect(stdout).toMatch(/transferred the leadership to/);
    expect(stdout).toMatch(/done: 3 nodes, and all are healthy/);
    expect(acknowledged).toBeGreaterThan(10 * CALLERS);
    // Each acknowledged write was applied exactly once.
    expect(versions.reduce((sum, version) => sum + version, 0)).toBe(acknowledged);
  });
});
