/** A rolling upgrade of all nodes under load. No request may fail. */
import { Cluster } from '../../../tools/cluster/index.js';
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Program } from '../../../core/session/versions.js';
import { becomes, NEW, OLD, STRANGE } from './programs.js';
import { until } from '../../../tools/cluster/until.js';
import { portsOfCluster } from '../temporary.js';

const run = promisify(execFile);
const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');
const CALLERS = 20;
const LEVEL = NEW.formatWritten;

let directory = '';
let cluster: Cluster;
let order: string[] = [];
let running = true;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-rolling-'));
  cluster = await Cluster.create({
    dataDirectory: join(directory, 'data'),
    ports: portsOfCluster(),
    // The tests expect that only the command changes the leader, also on a busy machine.
    electionTimeout: '2000-3000ms',
  });
  for (const { process } of cluster.nodes) becomes(process, OLD);
  await cluster.startAll();
  await cluster.waitUntilReady();
});

afterAll(async () => {
  running = false;
  await cluster.stopAll();
  rmSync(directory, { recursive: true, force: true });
});

/** Acts as the hosts' service manager: it restarts the node that the command names. */
async function serve(broken: string | null, release: Program): Promise<void> {
  running = true;
  const isRunning = (): boolean => running;
  while (isRunning()) {
    for (const { name } of cluster.nodes) {
      const asked = join(directory, `ask-${name}`);
      if (!existsSync(asked)) continue;
      rmSync(asked);
      order.push(name);
      if (name !== broken) {
        await cluster.stop(name);
        becomes(cluster.process(name), release);
        await cluster.start(name);
      }
      writeFileSync(join(directory, `done-${name}`), name === broken ? '3' : '0');
    }
    await sleep(10);
  }
}

/** Requests the restart, and waits until it is done. */
const ASK = `touch $D/ask-{name}; while [ ! -s $D/done-{name} ]; do sleep 0.02; done; s=$(cat $D/done-{name}); rm $D/done-{name}; exit $s`;

function rolling(): Promise<{ stdout: string }> {
  const endpoints = cluster.endpoints.join(',');
  return run(process.execPath, [COMMAND, '--endpoints', endpoints, 'rolling', '--run', ASK], {
    env: { ...process.env, D: directory },
  });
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

test('it stops at the first node whose command fails, and says what to do', async () => {
  order = [];
  const leader = await cluster.leader();
  const [first = ''] = cluster.nodes.map(({ name }) => name).filter((name) => name !== leader);
  const service = serve(first, OLD);
  await expect(rolling()).rejects.toThrow(
    new RegExp(
      `${first}: the command failed with exit code 3, and the remaining nodes were not changed`,
    ),
  );
  running = false;
  await service;
  expect(order).toEqual([first]);
});

test('from one release to the next: followers first, the leader last, and nothing fails meanwhile', async () => {
  order = [];
  const leader = await cluster.leader();
  await until(
    'all nodes have the old format level',
    async () => JSON.stringify(await said()) === JSON.stringify([OLDS, OLDS, OLDS]),
  );
  const relevo = await cluster.connect();
  let acknowledged = 0;
  let loading = true;
  const callers = Array.from({ length: CALLERS }, async (_, caller) => {
    for (let n = 1; loading; n++) {
      const { revision } = await relevo.put(`key-${caller}`, String(n));
      expect(revision).toBeGreaterThan(0);
      acknowledged += 1;
      await sleep(20);
    }
    return Number((await relevo.get(`key-${caller}`))?.version);
  });
  const service = serve(null, NEW);
  const { stdout } = await rolling();
  loading = false;
  running = false;
  const versions = await Promise.all(callers);
  await service;

  expect(order).toHaveLength(3);
  expect(order.at(-1)).toBe(leader);
  expect(new Set(order).size).toBe(3);
  expect(stdout).toMatch(/transferred the leadership to/);
  expect(stdout).toMatch(/done: 3 nodes, and all are healthy/);
  expect(stdout).not.toMatch(/was not restarted/);
  expect(acknowledged).toBeGreaterThan(200);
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
  await relevo.close();
});

test("a node that cannot read the cluster's format refuses to start, and a rolling change to its release is refused", async () => {
  await cluster.stop('cy');
  becomes(cluster.process('cy'), OLD);
  await cluster.start('cy');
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
  order = [];
  await expect(rolling()).rejects.toThrow(
    new RegExp(
      `no node was changed.*the new release \\(release ${OLD.release}\\) reads formats up to level ${LEVEL - 1}`,
    ),
  );
  expect(order).toEqual([]);
});

test('releases that share no version of the protocol refuse each other, and say so once', async () => {
  await cluster.stop('cy');
  becomes(cluster.process('cy'), STRANGE);
  await cluster.start('cy');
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
  await cluster.stop('cy');
  becomes(cluster.process('cy'), NEW);
  await cluster.start('cy');
  await cluster.waitUntilReady();
});
