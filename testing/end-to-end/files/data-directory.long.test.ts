/** The data directories of real nodes: who may use them, and what happens if their files are changed. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { connect as connectTcp, type Socket } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { execaNode } from 'execa';
import { logIndex, term } from '#core/raft/index.js';
import { encodeEntries } from '#core/storage/index.js';
import { COMMITTED, IDENTITY, KEYS, segmentPath } from '#core/storage/paths.js';
import { lineFile } from '#core/storage/snapshot/line-file.js';
import { Relevo } from '#library/index.js';
import { DESTROYING, SPARING } from '#services/node/process/testing/edits.js';
import {
  Cluster,
  ClusterProcess,
  waitForEqualFiles,
  type ClusterNode,
} from '#tools/cluster/index.js';
import { needs, posixTest } from '../../jest/needs.js';
import { readReplica } from '../../load/verdict.js';
import {
  afterTest,
  idleCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  temporaryDirectory,
  until,
} from '../fixture.js';
import { logOf, pageOf, wipe } from '../processes.js';
import { portsOfCluster } from '../temporary.js';
import { elsewhereMissing, launcher, type Elsewhere } from './elsewhere.js';

const MISSING = elsewhereMissing();
/** Listens on the same ports as the first, so that it needs no other settings. */
const OTHER_HOST = '127.0.0.2';
/** Long enough that no timeout ends a request during the pause. Only the lock may stop it. */
const PATIENT = { DISK_STALL: '60s', REQUEST_TIMEOUT: '60s' };
const LEADER = join(import.meta.dirname, '../../../dist/services/leader/main.js');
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

/** Only one process may use a data directory, through any path, container or host. */
needs(`namespaces: ${MISSING}`, MISSING === null)('a data directory', () => {
  test('is on a full disk: a node says so, and leaves nothing that delays its next start', () => {
    const directory = temporaryDirectory();
    const script = `mount -t tmpfs -o size=16k none "$0" && { cat /dev/zero > "$0/other"; "$@"; echo "exit $?"; ls "$0"; }`;
    const node = [process.execPath, LEADER, '--nodes=127.0.0.1:6787', '--data-dir', directory];
    const [command = '', ...words] = [...launcher({}), 'sh', '-c', script, directory, ...node];
    const { stdout, stderr } = spawnSync(command, words, { cwd: directory, encoding: 'utf8' });
    expect(stdout + stderr).toContain(`DATA_DIR: the disk of ${directory} is full`);
    expect(stdout + stderr).not.toContain('stack');
    expect(stdout).toMatch(/exit 2\nother\n$/);
  });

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

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/**
 * An edit on the files of a running node loses no acknowledged write. The node is alone, so it can get
 * nothing from others.
 */
describe('edited files', () => {
  posixTest('each edit of the log is repaired, also one just before the node stops', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const client = await connect();
    const log = join(cluster.node('ada').dataDirectory, segmentPath(1));
    const edits = Object.entries({ ...SPARING, ...DESTROYING });
    for (const [how, edit] of edits) {
      await client.put(`key/${how}`, '');
      await until('the log is complete', () => {
        const text = textOf(log);
        return text.startsWith('{"log"') && text.includes(`key/${how}`);
      });
      edit(log);
    }

    await cluster.stop('ada');
    await cluster.start('ada');
    await cluster.waitUntilReady();

    const { pairs } = await readReplica(await connect(), 'ada', 'key/');
    expect([...pairs.keys()].sort()).toEqual(edits.map(([how]) => `key/${how}`).sort());
    expect(logOf(cluster.node('ada'))).toContain('file-repaired');
  });

  posixTest(
    'a quiet node restores its files, stops without its directory, and refuses an older log',
    async () => {
      const { cluster, connect, relevo } = await ownCluster(ONE_NODE);
      const { dataDirectory, process: ada } = cluster.node('ada');
      const at = (name: string): string => join(dataDirectory, name);
      await (await connect()).put('greeting', 'hello');
      await until('keys.txt has the key', () => textOf(at(KEYS)).includes('hello'));
      for (const path of [IDENTITY, KEYS].map(at)) {
        const right = textOf(path);
        writeFileSync(path, 'wrong\n');
        await until(`${path} is restored`, () => textOf(path) === right);
      }
      await until('a commit is recorded', () => textOf(at(COMMITTED)) !== '');

      renameSync(dataDirectory, `${dataDirectory}.moved`);
      await until('the node has ended', () => ada.exit !== null);
      expect(existsSync(dataDirectory)).toBe(false);
      renameSync(`${dataDirectory}.moved`, dataDirectory);

      // The directory as it was before the first entry.
      const log = at(segmentPath(1));
      writeFileSync(log, textOf(log).replace(/\n.*/s, '\n'));
      SPARING.moved(at('snapshots'));
      const { status, out } = await relevo('inspect', dataDirectory);
      expect(out).toContain('log/ ends at entry 0, but committed.json shows');
      expect(status).toBe(1);
    },
  );
});

const OPEN_FILES = 128;

function limitFiles(cluster: Cluster, most: number): void {
  const launcher = ['/bin/sh', '-c', `ulimit -n ${most}; exec "$0" "$@"`];
  for (const { process } of [...cluster.nodes, ...cluster.proxies]) {
    process.settings = { ...process.settings, launcher };
  }
}

function silentConnection(port: number): Socket {
  // From another address than the honest client's. One address gets at most half of a port's connections.
  return connectTcp({ port, host: '127.0.0.1', localAddress: '127.0.0.66' }).on(
    'error',
    () => undefined,
  );
}

// A process with a low limit for open files, and silent connections that try to use them all.
// Only Linux has the address 127.0.0.66 without further set-up.
needs('Linux', process.platform === 'linux')(
  `a node and a proxy that may open ${OPEN_FILES} files`,
  () => {
    test('keep working with more silent connections than that, and write snapshots', async () => {
      const options = { nodes: 1, environment: { QUIET_SNAPSHOT: '100ms' } };
      const { cluster, connect: client } = await idleCluster(options);
      limitFiles(cluster, OPEN_FILES);
      await cluster.startAll();
      await cluster.waitUntilReady();
      const relevo = await client();
      const [node] = cluster.nodes;
      const [proxy] = cluster.proxies;
      if (node === undefined || proxy === undefined) throw new Error('the cluster is empty');
      const ports = [node.port, node.peerPort, node.httpPort, proxy.port, proxy.httpPort];
      const silent = ports.flatMap((port) =>
        Array.from({ length: OPEN_FILES }, () => silentConnection(port)),
      );
      await Promise.all(silent.map((socket) => once(socket, 'connect')));
      for (let turn = 0; turn < 10; turn += 1) {
        await relevo.put('turn', String(turn));
        await until('a snapshot holds the write', async () => {
          const { nodes } = await cluster.status();
          const { snapshotIndex = 0, lastIndex = 1 } = nodes[0]?.state ?? {};
          return snapshotIndex === lastIndex;
        });
      }
      for (const socket of silent) socket.destroy();
      expect([node.process.died, proxy.process.died]).toEqual([false, false]);
      expect((await (await client()).get('turn'))?.text).toBe('9');
    });

    test('with fewer than it needs, a node names the limit to raise, and does not start', async () => {
      const { cluster } = await idleCluster(ONE_NODE);
      limitFiles(cluster, 120);
      await cluster.startAll();
      await expect(cluster.waitUntilReady()).rejects.toThrow(/can open only 120 files.*ulimit -n/);
    });
  },
);

const CALM = { electionTimeout: '1500-3000ms', environment: { QUIET_SNAPSHOT: '300ms' } };

function newestFile({ dataDirectory }: ClusterNode, folder: 'snapshots' | 'log'): string {
  const names = readdirSync(join(dataDirectory, folder)).filter((name) =>
    /^\d+\.jsonl$/.test(name),
  );
  return join(dataDirectory, folder, names.sort().at(-1) ?? '');
}

function changeSnapshot(node: ClusterNode, from: string | RegExp, to: string): void {
  const path = newestFile(node, 'snapshots');
  const [header, ...lines] = readFileSync(path, 'utf8').replace(from, to).split('\n').slice(0, -2);
  writeFileSync(path, Buffer.concat([...lineFile(Buffer.from(`${header}\n`), lines)]));
}

/** Returns the index of the new entry. */
function appendEntry(node: ClusterNode, text: string): number {
  const path = newestFile(node, 'log');
  const lines = readFileSync(path, 'utf8').split('\n');
  const line = lines.findLast((each) => each.startsWith('{"index"')) ?? '';
  const last = JSON.parse(line) as { index: number; term: number; crc: string };
  const position = { index: logIndex(last.index + 1), term: term(last.term) };
  const entry = { ...position, body: { kind: 'command', text } } as const;
  appendFileSync(path, encodeEntries(last.crc, [entry]).bytes);
  return entry.index;
}

async function etcdAlarms(cluster: Cluster): Promise<unknown> {
  const url = `http://${cluster.endpoints[0]}/v3/maintenance/alarm`;
  const response = await fetch(url, { method: 'POST', body: '{}' });
  return ((await response.json()) as { alarms?: unknown }).alarms ?? [];
}

/** Real nodes whose files were changed and still have valid checksums, as after a bug. */
describe('after a bug', () => {
  test('a node with other data raises an alarm everywhere and serves no clients, until it is replaced', async () => {
    const { cluster, connect, relevo } = await ownCluster(CALM);
    const client = await connect();
    await client.put('key', 'right');
    await waitForEqualFiles(cluster.nodes, ['key'], 45_000);
    const cy = cluster.node('cy');
    await cluster.stop('cy');
    changeSnapshot(cy, '"right"', '"wrong"');
    // It is also ahead, which the proxy must not take for lost writes.
    changeSnapshot(cy, /(?<="state":.*"revision":)\d+/, '99');
    await cluster.start('cy');
    const problemOfCy = async () => (await cluster.status()).nodes.at(-1)?.problem;
    await until('cy has diverged', async () => (await problemOfCy()) === 'diverged');
    expect((await cluster.status()).nodes.at(-1)?.state?.revision).toBeGreaterThanOrEqual(99);

    const shown = await relevo('cluster');
    expect(shown).toMatchObject({
      status: 6,
      out: expect.stringContaining('(diverged)') as string,
    });
    const doctor = await relevo('doctor');
    expect(doctor).toMatchObject({
      status: 6,
      out: expect.stringContaining('runbooks.md#state-differs') as string,
    });
    const metrics = await Promise.all(cluster.nodes.map((node) => pageOf(node, '/metrics')));
    const alarms = metrics.map((text) => /^relevo_state_differs\S* (\d)/m.exec(text)?.[1]);
    expect(alarms).toEqual(['0', '0', '1']);
    expect(await pageOf(cy, '/readyz')).toContain('diverged');
    expect(await etcdAlarms(cluster)).toEqual([{ memberID: String(cy.id), alarm: 'CORRUPT' }]);
    for (let n = 0; n < 10; n++) expect((await client.get('key'))?.text).toBe('right');
    const stale = (await connect('cy')).get('key', { consistency: 'stale', timeoutMs: 500 });
    await expect(stale).rejects.toMatchObject({ outcome: 'not-done' });

    await cluster.stop('cy');
    wipe(cy);
    await cluster.start('cy');
    expect(await relevo('member', 'replace', String(cy.id))).toMatchObject({ status: 0 });
    await cluster.waitUntilReady();
    const agrees = async () =>
      /^relevo_state_agreed_index\S* [1-9]/m.test(await pageOf(cy, '/metrics'));
    await until('the majority agrees with cy', agrees);
    expect(await relevo('cluster')).toMatchObject({ status: 0 });
    expect(await etcdAlarms(cluster)).toEqual([]);
  });

  test('a node ends with status 2 at a committed entry that it cannot read, and recover skips nothing', async () => {
    const { cluster, connect, relevo } = await ownCluster(ONE_NODE);
    await (await connect()).put('key', 'value');
    const ada = cluster.node('ada');
    await cluster.stop('ada');
    const index = appendEntry(ada, '"erase":{"key":"key"}');
    await cluster.start('ada');
    await until('ada has ended', () => ada.process.exit !== null);
    expect(ada.process.exit?.code).toBe(2);
    expect(logOf(ada)).toContain(`ada cannot read the committed entry ${index}`);
    expect(await relevo('recover', ada.dataDirectory)).toMatchObject({
      status: 2,
      err: expect.stringContaining(`cannot read entry ${index}`) as string,
    });
  });
});

/** Other users of a host can read nothing that Relevo writes: directories have the mode 700, and files 600. */
describe('file modes', () => {
  let folder = '';
  const at = (...names: string[]): string => join(folder, ...names);
  const nodeDirectory = (): string => at('cluster', 'ada');

  /** The path itself, and everything below it. */
  function treeOf(path: string): string[] {
    if (!lstatSync(path).isDirectory()) return [path];
    return [
      path,
      ...readdirSync(path, { recursive: true }).map((name) => join(path, String(name))),
    ];
  }

  function wrongModesIn(path: string): string[] {
    return treeOf(path).flatMap((each) => {
      // A running node replaces its files.
      const stats = lstatSync(each, { throwIfNoEntry: false });
      if (stats === undefined) return [];
      const mode = (stats.mode & 0o777).toString(8);
      return mode === (stats.isDirectory() ? '700' : '600') ? [] : `${mode} ${each}`;
    });
  }

  /** A running cluster with a snapshot, whose backup has replaced a public file. */
  async function startUsedCluster(): Promise<Cluster> {
    const cluster = await Cluster.start({
      dataDirectory: at('cluster'),
      ports: portsOfCluster(),
      nodes: 1,
      clusterName: 'old',
      environment: { AUDIT_LOG: at('audit.jsonl'), QUIET_SNAPSHOT: '200ms' },
    });
    afterTest(() => cluster.stopAll());
    const client = await cluster.connect();
    await client.put('secret', 'value');
    await client.close();
    writeFileSync(at('backup'), '', { mode: 0o666 });
    await outputOf(
      relevo(['backup', at('backup'), '--force', '--endpoints', cluster.endpoints.join(',')]),
    );
    await until('there is a snapshot', () =>
      treeOf(join(nodeDirectory(), 'snapshots')).some((path) => path.endsWith('.jsonl')),
    );
    return cluster;
  }

  beforeEach(() => {
    folder = temporaryDirectory();
    // The modes must not depend on it.
    const umask = process.umask(0);
    afterTest(() => process.umask(umask));
  });

  test('a running cluster: data, snapshots, locks, sockets, logs and the audit log', async () => {
    await startUsedCluster();
    expect(treeOf(at('cluster')).join('\n')).toMatch(/\.sock$/m);
    expect([at('cluster'), at('audit.jsonl')].flatMap(wrongModesIn)).toEqual([]);
  });

  test('a backup, also if it replaces a public file, and the directory that is restored from it', async () => {
    await startUsedCluster();
    await outputOf(
      relevo(['restore', at('backup'), '--nodes', '6787=127.0.0.1:6787', at('restored', 'ada')]),
    );
    expect([at('backup'), at('restored')].flatMap(wrongModesIn)).toEqual([]);
  });

  test('a recovered directory, which belongs to the owner of the old one also if root made it', async () => {
    await (await startUsedCluster()).stopAll();
    if (process.getuid?.() === 0) chownSync(nodeDirectory(), 4_321, 4_321);
    const owner = lstatSync(nodeDirectory()).uid;
    await outputOf(relevo(['recover', nodeDirectory(), at('recovered'), '--new-cluster']));
    expect([nodeDirectory(), at('recovered')].flatMap(wrongModesIn)).toEqual([]);
    expect(treeOf(nodeDirectory()).filter((path) => lstatSync(path).uid !== owner)).toEqual([]);
  });

  test('a folder of certificates: only the certificates themselves are public', async () => {
    await outputOf(relevo(['certs', at('certs'), '--nodes', '1=ada@127.0.0.1', '--clients', 'me']));
    expect(treeOf(at('certs'))).toContain(at('certs', 'authorities', 'peer-ca.key'));
    expect(wrongModesIn(at('certs')).filter((line) => !/^644 .*\.pem$/.test(line))).toEqual([]);
  });
});
