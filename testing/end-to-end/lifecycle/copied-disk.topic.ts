/** Nodes that start from a copy of a data directory: at another address, or from an earlier time. */
import { cpSync, renameSync } from 'node:fs';
import { inspectDirectory } from '#services/client/cli/files/data-directory.js';
import type { Cluster, ClusterNode } from '#tools/cluster/index.js';
import {
  idleCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  spawnRelevo,
  until,
  untilLive,
  type Fixture,
} from '../fixture.js';
import { changeSettings, logOf, wipe } from '../processes.js';

const COMPACTING = { SNAPSHOT_ENTRIES: '1000', QUIET_SNAPSHOT: '200ms' };

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, n) => `${prefix}${n}`);

/** Runs the command that `pattern` finds in a message. */
async function runPrinted(
  { cluster, environment }: Fixture,
  message: string,
  pattern: RegExp,
  ...flags: string[]
) {
  expect(message).toMatch(pattern);
  const words = pattern.exec(message)?.[0].split(' ').slice(1) ?? [];
  await outputOf(
    spawnRelevo([...words, ...flags], { directory: cluster.dataDirectory, environment }),
  );
}

/** Starts a node that must exit with status 2, and returns its log. */
async function startRefused(cluster: Cluster, node: ClusterNode): Promise<string> {
  const { name, process } = node;
  await cluster.start(name);
  await until(`${name} has ended`, () => process.state === 'stopped');
  expect(process.exit?.code).toBe(2);
  return logOf(node);
}

async function copyDisk(cluster: Cluster, name: string, target: string): Promise<void> {
  await cluster.stop(name);
  cpSync(cluster.node(name).dataDirectory, target, { recursive: true });
  await cluster.start(name);
  await cluster.waitUntilReady();
}

describe('copied disks', () => {
  test('a copy at another address becomes its own cluster, and all original nodes can move', async () => {
    const { cluster, connect } = await ownCluster({});
    const client = await connect();
    await client.put('key', 'original');
    const addresses = async () =>
      (await cluster.admin.members(10_000)).members.map(({ address }) => address);
    const before = await addresses();

    // MOVED_TO is left from an earlier move of the original.
    const staging = await idleCluster({ ...ONE_NODE, environment: { MOVED_TO: before.join() } });
    const copy = staging.cluster.node('ada');
    await copyDisk(cluster, 'ada', copy.dataDirectory);
    const log = await startRefused(staging.cluster, copy);
    expect(log).toContain(`MOVED_TO=${copy.address}`);
    expect(log).toContain('If NODES has a typo');
    expect(log).not.toContain('is listening');
    await runPrinted(staging, log, /relevo recover \S+ --new-cluster/);
    await staging.cluster.startAll();
    await staging.cluster.waitUntilReady();
    const other = await staging.connect();
    expect((await other.get('key'))?.text).toBe('original');
    await other.put('key', 'copy');
    expect(await addresses()).toEqual(before);

    await Promise.all(cluster.nodes.map(({ name }) => cluster.stop(name)));
    for (const { name } of cluster.nodes) await cluster.moveNode(name);
    for (const { name } of cluster.nodes) await cluster.start(name);
    for (const { name, address, dataDirectory } of cluster.nodes) {
      await untilLive(cluster, name);
      expect(inspectDirectory(dataDirectory, 1).identity?.address).toContain(address);
    }
    expect((await (await connect('ada')).get('key'))?.text).toBe('original');
  });

  test('a node keeps writes that the leader lacks, whether it gets entries or a snapshot', async () => {
    // A needless election would give ada the highest term. It would then lead, and the other nodes would stop.
    const fixture = await ownCluster({ electionTimeout: '2000-3000ms' });
    const { cluster, connect } = fixture;
    const [ada, bob] = [cluster.node('ada'), cluster.node('bob')];
    const write = async (prefix: string, count: number): Promise<void> => {
      const client = await connect();
      await Promise.all(numbered(prefix, count).map((key) => client.put(key, 'x')));
      await client.close();
    };
    await copyDisk(cluster, 'bob', `${bob.dataDirectory}.copy`);
    await cluster.stop('cy');
    // A node replays so many entries in several steps.
    await write('lost/', 600);
    await (await connect('ada')).get('lost/0');
    await cluster.stop('ada');
    await cluster.kill('bob');
    wipe(bob);
    renameSync(`${bob.dataDirectory}.copy`, bob.dataDirectory);
    const others = [bob, cluster.node('cy')];
    for (const node of others) {
      changeSettings(node, COMPACTING);
      await cluster.start(node.name);
    }
    await write('later/', 1);
    expect(await startRefused(cluster, ada)).toMatch(/the leader lacks .*: its entry/);

    // The snapshot must lie beyond ada's log, or its term alone shows the loss. Each retry has made that log longer.
    const laterCount = inspectDirectory(ada.dataDirectory, 1).last + 1;
    await write('later/', laterCount);
    await until('the others have a snapshot', () =>
      others.every(({ dataDirectory }) =>
        inspectDirectory(dataDirectory, 1).snapshots.some(({ index }) => index >= laterCount),
      ),
    );
    const log = await startRefused(cluster, ada);
    expect(log).toMatch(/the leader lacks .*: its snapshot/);
    expect(log).not.toContain('unexpected error');

    await runPrinted(fixture, log, /relevo recover \S+ saved.jsonl/);
    await runPrinted(fixture, log, /relevo import saved.jsonl/, '--yes');
    const client = await connect();
    const keys = [...numbered('lost/', 600), ...numbered('later/', laterCount)];
    const { pairs } = await client.range({ all: true });
    expect(pairs.map(({ key, text }) => `${key.toString()}=${text}`).sort()).toEqual(
      keys.map((key) => `${key}=x`).sort(),
    );
  });
});
