/** A rolling upgrade of all nodes under load. No request may fail. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Program } from '../../../core/session/versions.js';
import type { Cluster } from '../../../tools/cluster/index.js';
import { sized } from '../../jest/size.js';
import { afterTest, outputOf, spawnRelevo, until } from '../fixture.js';
import { createCluster, removeCluster } from '../temporary.js';
import { becomes, NEW, OLD, STRANGE } from './programs.js';
import { withServiceManager } from './service-manager.js';

const CALLERS = sized(6);
const LEVEL = NEW.formatWritten;

let cluster: Cluster;
/** The nodes that the newest `rolling` has asked to restart. */
let order: string[] = [];

async function restartAs(name: string, release: Program): Promise<void> {
  await cluster.stop(name);
  becomes(cluster.process(name), release);
  await cluster.start(name);
}

/** Runs `relevo rolling`, and returns its output. The restart of the node `broken` fails. */
function rolling(release: Program, broken?: string): Promise<string> {
  order = [];
  const restart = async (name: string): Promise<number> => {
    order.push(name);
    if (name === broken) return 3;
    await restartAs(name, release);
    return 0;
  };
  return withServiceManager(restart, (command) =>
    outputOf(spawnRelevo(['--endpoints', cluster.endpoints.join(), 'rolling', '--run', command])),
  );
}

const OLDS = { release: OLD.release, protocolMax: OLD.protocolMax, formatLevel: OLD.formatWritten };

/** What each node reports about itself, in order. */
async function said(): Promise<object[]> {
  const { nodes } = await cluster.status();
  return nodes.map(({ state }) => ({
    release: state?.release,
    protocolMax: state?.protocolMax,
    formatLevel: state?.formatLevel,
  }));
}

function logOf(dataDirectory: string): string {
  const folder = join(dataDirectory, 'log');
  return readdirSync(folder)
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('');
}

/** The lines of a process's log that contain this text. */
function told(name: string, text: RegExp): string[] {
  const log = readFileSync(join(cluster.logDirectory, `${name}.log`), 'utf8');
  return log.split('\n').filter((line) => text.test(line));
}

// The tests are the steps of one story, and need their order.
describe('a rolling upgrade', () => {
  beforeAll(async () => {
    // The tests expect that only the command changes the leader, also on a busy machine.
    cluster = await createCluster({ timers: 'shipped', electionTimeout: '2000-3000ms' });
    for (const { process } of cluster.nodes) becomes(process, OLD);
    await cluster.startAll();
    await cluster.waitUntilReady();
  });

  afterAll(() => removeCluster(cluster));

  test('it stops at the first node whose command fails, and says what to do', async () => {
    const leader = await cluster.leader();
    const [first = ''] = cluster.nodes.map(({ name }) => name).filter((name) => name !== leader);
    await expect(rolling(OLD, first)).rejects.toThrow(
      new RegExp(
        `${first}: the command failed with exit code 3, and the remaining nodes were not changed`,
      ),
    );
    expect(order).toEqual([first]);
  });

  test('from one release to the next: followers first, the leader last, and nothing fails meanwhile', async () => {
    const leader = await cluster.leader();
    await until(
      'all nodes have the old format level',
      async () => JSON.stringify(await said()) === JSON.stringify([OLDS, OLDS, OLDS]),
    );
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
    const stdout = await rolling(NEW).finally(() => (loading = false));
    const versions = await Promise.all(callers);

    expect(order).toHaveLength(3);
    expect(order.at(-1)).toBe(leader);
    expect(new Set(order).size).toBe(3);
    expect(stdout).toMatch(/transferred the leadership to/);
    expect(stdout).toMatch(/done: 3 nodes, and all are healthy/);
    expect(acknowledged).toBeGreaterThan(10 * CALLERS);
    // Each acknowledged write was applied exactly once.
    expect(versions.reduce((sum, version) => sum + version, 0)).toBe(acknowledged);
    // The next format level is written only when all nodes can read it.
    const [fresh] = [{ release: NEW.release, protocolMax: 2, formatLevel: LEVEL }];
    await until(
      'all nodes say the same',
      async () => JSON.stringify(await said()) === JSON.stringify([fresh, fresh, fresh]),
    );
    const logs = cluster.nodes.map(({ dataDirectory }) => logOf(dataDirectory));
    for (const log of logs) expect(log.split(`"format":{"level":${LEVEL}}`)).toHaveLength(2);
  });

  test("a node that cannot read the cluster's format refuses to start, and a rolling change to its release is refused", async () => {
    await restartAs('cy', OLD);
    const { process } = cluster.node('cy');
    await until('the node has stopped', () => process.state === 'stopped');
    expect(process.exit?.code).toBe(2);
    const words = new RegExp(
      `at format level ${LEVEL}, and this release reads up to level ${OLD.formatMax}.*Use the release`,
    );
    expect(told('cy', words)).not.toEqual([]);
    becomes(process, NEW);
    await cluster.start('cy');
    await cluster.waitUntilReady();

    // The command is of this release.
    await expect(rolling(OLD)).rejects.toThrow(
      new RegExp(
        `no node was changed.*the new release \\(release ${OLD.release}\\) reads formats up to level ${LEVEL - 1}`,
      ),
    );
    expect(order).toEqual([]);
  });

  test('releases that share no version of the protocol refuse each other, and say so once', async () => {
    await restartAs('cy', STRANGE);
    const spoken =
      /release 5.0.0\) speaks versions 5 to 6 .*release 4.0.0\) versions 1 to 2: upgrade by way/;
    await until('both peers have refused cy', () => told('cy', /refused-by-peer/).length === 2);
    // Each has tried again twice by then.
    await sleep(5_000);
    const proxy = cluster.proxies[0]?.name ?? '';
    const refused = told('cy', /refused-by-peer/);
    expect(refused).toHaveLength(2);
    for (const line of refused) expect(line).toMatch(spoken);
    for (const name of ['ada', 'bob']) expect(told(name, /versions 5 to 6/)).toHaveLength(2);
    expect(told('cy', /client refused/)).toHaveLength(1);
    expect(told(proxy, /cy \(release 5.0.0\) versions 5 to 6/)).toHaveLength(1);
    await restartAs('cy', NEW);
    await cluster.waitUntilReady();
  });
});
