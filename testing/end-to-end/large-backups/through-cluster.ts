/** The data of a cluster becomes a backup, and that another cluster, whose backup must be the same. */
import { join } from 'node:path';
import process from 'node:process';
import { Cluster } from '#tools/cluster/index.js';
import { checksumOfKeys, keyAt, keysOf, valueAt } from './contents.js';
import { peakOfProcess, relevo, type Report, type Step, type Trip } from './measured.js';

const CALLERS = 16;
/** Three nodes read all data at the same time. */
const START_MS_MAX = 900_000;
/** The data is outside the heap, so a small one is enough for any size. */
const HEAP_MIB = 512;

export async function throughCluster(folder: string, mib: number, report: Report): Promise<Trip> {
  const environment = { ...process.env, NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` };
  const create = (name: string): Promise<Cluster> => {
    const dataDirectory = join(folder, name);
    return Cluster.create({ dataDirectory, clusterName: name, ports: 'random', environment });
  };
  /** Takes a backup of a running cluster, and stops it. */
  const backedUp = async (cluster: Cluster): Promise<string> => {
    const file = join(folder, `${cluster.name}.jsonl`);
    report(await relevo('relevo backup FILE', 'backup', file, ...to(cluster)));
    for (const step of peaksOf(cluster)) report(step);
    await cluster.stopAll();
    return file;
  };

  const old = await create('old');
  const fresh = await create('new');
  try {
    await old.startAll();
    await old.waitUntilReady();
    await fill(old, keysOf(mib));
    const first = await backedUp(old);
    const nodes = fresh.nodes.map(({ id, port }) => `${id}=127.0.0.1:${port}`).join(',');
    const { id, dataDirectory } = fresh.node('ada');
    const whose = ['--nodes', nodes, '--cluster-name', 'new', '--node-id', String(id)];
    report(await relevo('relevo restore FILE DIR', 'restore', first, dataDirectory, ...whose));
    await fresh.startAll();
    await fresh.waitUntilReady(START_MS_MAX);
    const second = await backedUp(fresh);
    return { before: await checksumOfKeys(first), after: await checksumOfKeys(second) };
  } finally {
    await old.stopAll();
    await fresh.stopAll();
  }
}

const to = (cluster: Cluster): string[] => ['--endpoints', cluster.endpoints.join(',')];

async function fill(cluster: Cluster, keys: number): Promise<void> {
  const client = await cluster.connect();
  let next = 0;
  const call = async (): Promise<void> => {
    while (next < keys) {
      const number = next++;
      await client.put(keyAt(number), valueAt(number));
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  await client.close();
}

function peaksOf({ nodes, proxies }: Cluster): Step[] {
  const peak = (processes: readonly { readonly process: { readonly pid: number | null } }[]) =>
    Math.max(...processes.map(({ process: { pid } }) => (pid === null ? 0 : peakOfProcess(pid))));
  const own = { seconds: 0, isCommand: false };
  return [
    { what: `a node with a heap of ${HEAP_MIB} MiB`, peakMib: peak(nodes), ...own },
    { what: 'the proxy', peakMib: peak(proxies), ...own },
  ];
}
