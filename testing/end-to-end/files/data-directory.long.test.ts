/** Only one process may use a data directory, through any path, container or host. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execaNode } from 'execa';
import { Relevo } from '#services/client/index.js';
import { ClusterProcess, type Cluster } from '#tools/cluster/index.js';
import { readReplica } from '../../load/verdict.js';
import { needs } from '../../jest/needs.js';
import { elsewhereMissing, launcher, type Elsewhere } from './elsewhere.js';
import { afterTest, ONE_NODE, ownCluster, relevo, until } from '../fixture.js';
import { logOf } from '../processes.js';

const MISSING = elsewhereMissing();
/** Listens on the same ports as the first, so that it needs no other settings. */
const OTHER_HOST = '127.0.0.2';
/** Long enough that no timeout ends a request during the pause. Only the lock may stop it. */
const PATIENT = { DISK_STALL: '60s', REQUEST_TIMEOUT: '60s' };
const WRITER = join(import.meta.dirname, '../../../dist/testing/end-to-end/files/writer.js');

/** Starts the same node a second time, in another container or on another host. */
function twinOf(cluster: Cluster, place: Elsewhere, environment: Record<string, string>) {
  const { settings } = cluster.node('ada').process;
  const twin = new ClusterProcess({
    ...settings,
    launcher: launcher(place),
    environment: { ...settings.environment, ...environment },
    logFile: join(cluster.logDirectory, 'twin.log'),
  });
  afterTest(() => twin.killNow());
  return { twin, log: () => readFileSync(twin.settings.logFile, 'utf8') };
}

/** A process that writes to the node, and its acknowledged keys. */
function startWriter(address: string) {
  const child = execaNode(WRITER, [address], { nodeOptions: [], stderr: 'inherit', reject: false });
  afterTest(() => child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (data: Buffer) => (output += data.toString()));
  const acknowledged = (): string[] => output.split('\n').slice(0, -1);
  const end = async (): Promise<string[]> => {
    child.kill('SIGKILL');
    await child;
    return acknowledged();
  };
  return { process: child, acknowledged, end };
}

/** The writer's keys, on the one node that serves at the address. */
async function keysAt(address: string): Promise<ReadonlySet<string>> {
  const client = await Relevo.connect(address);
  try {
    const { pairs } = await readReplica(client, 'ada', 'written/');
    return new Set(pairs.keys());
  } finally {
    await client.close();
  }
}

const missing = (keys: readonly string[], found: ReadonlySet<string>): string[] =>
  keys.filter((key) => !found.has(key));

needs(`namespaces: ${MISSING}`, MISSING === null)('a data directory', () => {
  test('is mounted at another path in another container: the second process is refused', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const { process: ada, dataDirectory } = cluster.node('ada');
    const long = join(cluster.dataDirectory, 'volume-'.padEnd(80, 'x'), 'data');
    mkdirSync(long, { recursive: true });
    const place = { mounts: [[dataDirectory, long]], ownNetwork: true } as const;
    const { twin, log } = twinOf(cluster, place, { DATA_DIR: long });

    await twin.start();
    await until('the second process has ended', () => twin.exit !== null);

    expect(log()).toContain(`${long} is in use by process ${ada.pid}`);
    expect(twin.exit?.code).toBe(2);
    await (await connect()).put('still', 'here');
  });

  test('is taken over from a host that freezes under load and exits when it resumes: nothing is lost', async () => {
    const { cluster } = await ownCluster({ ...ONE_NODE, environment: PATIENT });
    const { process: ada, dataDirectory, address, port } = cluster.node('ada');
    const bootId = join(cluster.dataDirectory, 'another-boot-id');
    writeFileSync(bootId, '00000000-0000-0000-0000-000000000002\n');
    const { twin, log } = twinOf(cluster, { bootId }, { HOST: OTHER_HOST });
    const writer = startWriter(address);
    await until('writes are acknowledged', () => writer.acknowledged().length > 500);

    ada.pause();
    writer.process.kill('SIGSTOP');
    await twin.start();
    await until('it is taken over', () => log().includes('"listening"'));
    await keysAt(`${OTHER_HOST}:${port}`);
    // The requests from before the pause are still pending.
    writer.process.kill('SIGCONT');
    ada.resume();
    await until('the old process has ended', () => ada.exit !== null);

    expect(ada.exit?.code).toBe(70);
    expect(logOf(cluster.node('ada'))).toContain(
      `lost the data directory ${dataDirectory}: process ${twin.pid} on `,
    );
    const acknowledged = await writer.end();
    expect(missing(acknowledged, await keysAt(`${OTHER_HOST}:${port}`))).toEqual([]);
    await twin.stop();
    expect(await relevo(['inspect', dataDirectory])).toMatchObject({ status: 0, err: '' });
    await cluster.start('ada');
    await cluster.waitUntilReady();
    expect(missing(acknowledged, await keysAt(address))).toEqual([]);
  });
});
