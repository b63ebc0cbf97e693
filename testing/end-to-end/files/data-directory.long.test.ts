/** Only one process may use a data directory, through any path, container or host. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { Relevo } from '../../../services/client/index.js';
import { ClusterProcess, readReplica, type Cluster } from '../../../tools/cluster/index.js';
import { elsewhereMissing, launcher, type Elsewhere } from '../elsewhere.js';
import { runRelevo } from '../service.js';
import { until, withCluster } from '../temporary.js';
import { needs } from '../../jest/needs.js';

const MISSING = elsewhereMissing();
/** Listens on the same ports as the first, so that it needs no other settings. */
const OTHER_HOST = '127.0.0.2';
/** Long enough that no timeout ends a request during the pause. Only the lock may stop it. */
const PATIENT = { DISK_STALL: '60s', REQUEST_TIMEOUT: '60s' };
const WRITER = join(import.meta.dirname, '../../../dist/testing/end-to-end/writer.js');
/** Longer than it takes until the process counts as dead, and is replaced. */
const TAKEOVER_MS_MAX = 40_000;

function withTwoPlaces(body: (cluster: Cluster) => Promise<void>): Promise<void> {
  return withCluster({ nodes: 1, environment: PATIENT }, ({ cluster }) => body(cluster));
}

/** Starts the same node a second time, in another container or on another host. */
function twinOf(cluster: Cluster, place: Elsewhere, environment: Record<string, string>) {
  const { settings } = cluster.node('ada').process;
  const twin = new ClusterProcess({
    ...settings,
    launcher: launcher(place),
    environment: { ...settings.environment, ...environment },
    logFile: join(cluster.logDirectory, 'twin.log'),
  });
  return { twin, log: () => readFileSync(twin.settings.logFile, 'utf8') };
}

/** A process that writes to the node, and its acknowledged keys. */
function startWriter(address: string) {
  const child = spawn(process.execPath, [WRITER, address], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (data: Buffer) => (output += data.toString()));
  const acknowledged = (): string[] => output.split('\n').slice(0, -1);
  const end = async (): Promise<string[]> => {
    const closed = once(child, 'close');
    child.kill('SIGKILL');
    await closed;
    return acknowledged();
  };
  return { process: child, acknowledged, end };
}

/** Checks that all keys exist, on the one node that serves at the address. */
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
    await withTwoPlaces(async (cluster) => {
      const { process: ada, dataDirectory, address } = cluster.node('ada');
      const long = join(cluster.dataDirectory, 'volume-'.padEnd(80, 'x'), 'data');
      mkdirSync(long, { recursive: true });
      const place = { mounts: [[dataDirectory, long]], ownNetwork: true } as const;
      const { twin, log } = twinOf(cluster, place, { DATA_DIR: long });

      await twin.start();
      await until('the second process has ended', () => twin.exit !== null).finally(() =>
        twin.killNow(),
      );

      expect(log()).toContain(`${long} is in use by process ${ada.pid}`);
      expect(twin.exit?.code).toBe(2);
      const client = await Relevo.connect(address);
      await client.put('still', 'here');
      await client.close();
    });
  });

  test(
    'is taken over from a host that freezes under load and exits when it resumes: nothing is lost',
    async () => {
      await withTwoPlaces(async (cluster) => {
        const { process: ada, dataDirectory, address, port } = cluster.node('ada');
        const bootId = join(cluster.dataDirectory, 'another-boot-id');
        writeFileSync(bootId, '00000000-0000-0000-0000-000000000002\n');
        const { twin, log } = twinOf(cluster, { bootId }, { HOST: OTHER_HOST });
        const writer = startWriter(address);
        try {
          await until('writes are acknowledged', () => writer.acknowledged().length > 500);

          ada.pause();
          writer.process.kill('SIGSTOP');
          await twin.start();
          await until('it is taken over', () => log().includes('"listening"'), TAKEOVER_MS_MAX);
          await keysAt(`${OTHER_HOST}:${port}`);
          // The requests from before the pause are still pending.
          writer.process.kill('SIGCONT');
          ada.resume();
          await until('the old process has ended', () => ada.exit !== null);

          expect(ada.exit?.code).toBe(70);
          expect(readFileSync(ada.settings.logFile, 'utf8')).toContain(
            `lost the data directory ${dataDirectory}: process ${twin.pid} on `,
          );
          const acknowledged = await writer.end();
          expect(missing(acknowledged, await keysAt(`${OTHER_HOST}:${port}`))).toEqual([]);
          await twin.stop();
          const { answered } = runRelevo(['inspect', dataDirectory], cluster.dataDirectory);
          expect(await answered).toMatchObject({ status: 0, err: '' });
          await cluster.start('ada');
          await cluster.waitUntilReady();
          expect(missing(acknowledged, await keysAt(address))).toEqual([]);
        } finally {
          twin.killNow();
          writer.process.kill('SIGKILL');
        }
      });
    },
    3 * TAKEOVER_MS_MAX,
  );
});
