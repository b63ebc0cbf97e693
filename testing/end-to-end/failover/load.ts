/** Callers that write and read while a test breaks the cluster. */
import type { Cluster } from '#tools/cluster/index.js';
import { Load } from '../../load/load.js';
import { verifyReplicas } from '../../load/verdict.js';
import { afterTest, followersOf, until, type Fixture } from '../fixture.js';

const CALLERS = 10;
/** Several times the number of callers, so that writes that were pending at a fault are not enough. */
const WRITES_PER_STEP = 50;

/** Resolves when the load runs. */
export async function startLoad({ connect, prefix }: Fixture): Promise<Load> {
  const clients = [await connect()];
  const load = new Load({ clients, callers: CALLERS, writesPerSecond: 200, prefix });
  afterTest(() => load.stop());
  load.start();
  await untilMoreWrites(load);
  return load;
}

export function untilMoreWrites({ record }: Load): Promise<void> {
  const wanted = record.writesAcknowledged + WRITES_PER_STEP;
  return until('writes are acknowledged', () => record.writesAcknowledged > wanted);
}

/** Stops the load, and compares its record with the data of each node. All must run. */
export async function problemsOf(load: Load, cluster: Cluster) {
  const record = await load.stop();
  await cluster.waitUntilReady();
  const { failures, staleReads } = record;
  return { failures, staleReads, ...(await verifyReplicas(cluster, record)) };
}

export const NO_PROBLEMS = { failures: [], staleReads: [], lost: [], doubled: [], unexpected: [] };

/** Reads through the proxy until each follower has answered. Returns the different values. */
export async function readAtEachFollower(
  { cluster, connect }: Fixture,
  key: string,
): Promise<unknown[]> {
  const client = await connect();
  const servers = new Set<number>();
  const texts = new Set<unknown>();
  await until('each follower has answered a read', async () => {
    const { pair, servedBy } = await client.getWithMeta(key);
    servers.add(servedBy);
    texts.add(pair?.text);
    return (await followersOf(cluster)).every((name) => servers.has(cluster.node(name).id));
  });
  return [...texts];
}
