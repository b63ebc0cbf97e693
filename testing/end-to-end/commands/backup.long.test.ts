/** Takes a backup under load, wipes all nodes, and restores it into a new cluster. */
import { Cluster, type ClusterOptions } from '../../../tools/cluster/index.js';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { portsOfCluster } from '../temporary.js';

const run = promisify(execFile);
const COMMAND = join(import.meta.dirname, '../../../services/client/bin/relevo.js');
const CALLERS = 20;

let directory = '';
const clusters: Cluster[] = [];

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'relevo-backup-'));
});

afterAll(async () => {
  for (const cluster of clusters) await cluster.stopAll();
  rmSync(directory, { recursive: true, force: true });
});

async function started(options: Partial<ClusterOptions>): Promise<Cluster> {
  const cluster = await Cluster.create({
    dataDirectory: join(directory, 'unnamed'),
    ports: portsOfCluster(),
    ...options,
  });
  clusters.push(cluster);
  return cluster;
}

async function relevo(...words: string[]): Promise<Record<string, unknown>> {
  const { stdout } = await run(process.execPath, [COMMAND, ...words, '-o', 'json']);
  return JSON.parse(stdout) as Record<string, unknown>;
}

test('a backup taken under load is restored completely into a new cluster, at a higher revision', async () => {
  const old = await started({ dataDirectory: join(directory, 'old'), clusterName: 'old' });
  await old.startAll();
  await old.waitUntilReady();
  const client = await old.connect();
  for (let n = 0; n < 300; n++) await client.put(`before-${n}`, `value ${n}`);
  const { lease } = await client.lease.grant(3_600);
  await client.put('leased', 'for an hour', { lease });
  let running = true;
  const callers = Array.from({ length: CALLERS }, async (_, caller) => {
    for (let n = 0; running; n++) {
      await client.put(`under-load-${caller}`, String(n));
      await pause(2);
    }
  });
  const file = join(directory, 'backup');
  const taken = await relevo('backup', file, '--endpoints', old.endpoints.join(','));
  running = false;
  await Promise.all(callers);
  const revision = Number(taken['revision']);
  expect(taken['keys']).toBeGreaterThanOrEqual(300);
  expect(taken['servedBy']).not.toBe(await old.leader());
  await client.put('after', 'the backup does not have it');
  const before = await client.range({ all: true }, { revision });
  await client.close();
  await old.stopAll();

  const fresh = await started({ dataDirectory: join(directory, 'new'), clusterName: 'new' });
  const nodes = fresh.nodes.map(({ id, port }) => `${id}=127.0.0.1:${port}`).join(',');
  const { id, dataDirectory } = fresh.node('ada');
  const whose = ['--nodes', nodes, '--cluster-name', 'new', '--node-id', String(id)];
  expect(await relevo('restore', file, ...whose, '--data-dir', dataDirectory)).toMatchObject({
    revision,
  });
  await fresh.startAll();
  await fresh.waitUntilReady();
  const again = await fresh.connect();
  const after = await again.range({ all: true });
  expect(
    after.pairs.map((pair) => [pair.keyText, pair.text, pair.modRevision, pair.version]),
  ).toEqual(before.pairs.map((pair) => [pair.keyText, pair.text, pair.modRevision, pair.version]));
  expect(after.revision).toBeGreaterThan(revision + 1_000_000);
  expect((await again.put('before-1', 'new')).revision).toBe(after.revision + 1);
  expect(await again.lease.timeToLive(lease, { keys: true })).toMatchObject({
    grantedTtl: 3_600,
    keys: [Buffer.from('leased')],
  });
  await again.lease.revoke(lease);
  expect(await again.get('leased')).toBeNull();
  await again.close();
});

test('after two of three disks are lost, all that was acknowledged is served again from the third', async () => {
  const old = await started({ dataDirectory: join(directory, 'lost'), clusterName: 'lost' });
  await old.startAll();
  await old.waitUntilReady();
  const client = await old.connect();
  const numbers = Array.from({ length: 500 }, (_, n) => n);
  await Promise.all(numbers.map((n) => client.put(`key-${n}`, `value ${n}`)));
  await client.delete('key-7');
  await client.close();
  await Promise.all(old.nodes.map(({ name }) => old.kill(name)));
  await old.stopAll();

  // The directory to use, as the runbook finds it.
  const held = await Promise.all(old.nodes.map((node) => relevo('recover', node.dataDirectory)));
  const place = (each: Record<string, unknown>) => [Number(each['lastTerm']), Number(each['last'])];
  const [best] = held.sort((one, other) => {
    const [[term = 0, last = 0], [otherTerm = 0, otherLast = 0]] = [place(one), place(other)];
    return otherTerm - term || otherLast - last;
  });
  const file = join(directory, 'survivor');
  expect(await relevo('recover', String(best?.['directory']), file)).toMatchObject({ keys: 499 });

  const fresh = await started({ dataDirectory: join(directory, 'found'), clusterName: 'found' });
  const nodes = fresh.nodes.map(({ id, port }) => `${id}=127.0.0.1:${port}`).join(',');
  const whose = ['--nodes', nodes, '--cluster-name', 'found'];
  const { id, dataDirectory } = fresh.node('cy');
  await relevo('restore', file, ...whose, '--node-id', String(id), dataDirectory);
  await fresh.startAll();
  await fresh.waitUntilReady();
  const again = await fresh.connect();
  const { pairs } = await again.range({ prefix: 'key-' });
  const kept = numbers.filter((n) => n !== 7).map((n) => `key-${n} = value ${n}`);
  expect(pairs.map(({ keyText, text }) => `${keyText} = ${text}`)).toEqual(kept.sort());
  await again.close();
});

test('a survivor begins a new cluster, and the others join it with empty disks', async () => {
  const cluster = await started({ dataDirectory: join(directory, 'alone'), clusterName: 'alone' });
  await cluster.startAll();
  await cluster.waitUntilReady();
  const client = await cluster.connect();
  const keys = Array.from({ length: 300 }, (_, n) => `key-${n}`);
  const { revision } = (await Promise.all(keys.map((key) => client.put(key, key)))).at(-1) ?? {};
  await client.close();
  await cluster.stopAll();
  const [survivor, ...lost] = cluster.nodes;
  if (survivor === undefined) throw new Error('there are no nodes');
  for (const { dataDirectory } of lost) rmSync(dataDirectory, { recursive: true });

  const nodes = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
  await relevo('recover', survivor.dataDirectory, '--new-cluster', '--nodes', nodes);
  await cluster.startAll();
  await cluster.waitUntilReady();
  const again = await cluster.connect();
  const { pairs } = await again.range({ prefix: 'key-' });
  expect(pairs.map(({ text }) => text)).toEqual([...keys].sort());
  expect((await again.put('new', '1')).revision).toBeGreaterThan((revision ?? 0) + 1_000);

  const proxy = ['--endpoints', cluster.endpoints.join(',')];
  const { members } = await relevo('member', 'list', ...proxy);
  expect(members).toMatchObject(cluster.nodes.map(({ id }) => ({ id, learner: false })));
  await again.close();
});

test('a backup is not restored over a directory', async () => {
  const file = join(directory, 'backup');
  const into = (...words: string[]): Promise<unknown> =>
    relevo('restore', file, '--node-id', '6787', ...words);
  const taken = join(directory, 'new', 'ada');
  await expect(into('--cluster-name', 'other', '--data-dir', taken)).rejects.toThrow(
    /is not empty/,
  );
});

test('a second restore of one backup repeats no lease, session or revision, and ends a watch with an error', async () => {
  const cluster = await started({
    dataDirectory: join(directory, 'twice'),
    clusterName: 'twice',
    nodes: 1,
  });
  await cluster.startAll();
  await cluster.waitUntilReady();
  const file = join(directory, 'used-twice');
  await relevo('backup', file, '--endpoints', cluster.endpoints.join(','));
  let last = { lease: 0, session: 0, revision: 0 };
  let running = cluster;
  for (const next of ['second', 'third', null]) {
    const client = await running.connect();
    const { lease } = await client.lease.grant(600);
    const { revision, requestId } = await client.put('k', 'v');
    const session = Number(requestId.split(':')[0]);
    expect(lease).not.toBe(last.lease);
    expect(session).not.toBe(last.session);
    expect(revision).toBeGreaterThan(last.revision);
    if (running !== cluster) {
      const watch = client.watch({ all: true }, { from: last.revision + 1 });
      await watch.next();
      await expect(watch.next()).rejects.toMatchObject({ code: 'revision-compacted' });
    }
    last = { lease: Number(lease), session, revision };
    await client.close();
    await running.stopAll();
    if (next === null) break;
    running = await started({ dataDirectory: join(directory, next), clusterName: next, nodes: 1 });
    for (const { id, port, dataDirectory } of running.nodes) {
      const whose = ['--nodes', `${id}=127.0.0.1:${port}`, '--cluster-name', next];
      await relevo('restore', file, ...whose, '--node-id', String(id), dataDirectory);
    }
    await running.startAll();
    await running.waitUntilReady();
  }
});
