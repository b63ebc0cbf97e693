/** The ways to get lost data back without an archive: backups, recovery from a disk, snapshots for etcd, and undo. */
import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, credentials, status } from '@grpc/grpc-js';
import { METHODS } from '#core/api/methods.js';
import { movedStore } from '#core/kv/etcd-snapshot/testing/databases.js';
import { decodeViews } from '#core/protobuf/index.js';
import { SnapshotResponse } from '#proto/generated/messages.js';
import { ExitCode } from '#services/client/cli/index.js';
import { hasCode, Relevo } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { IS_FULL_SIZE, sized } from '../../jest/size.js';
import { needsEtcd, proxyBefore, sharedEtcd } from '../etcd-fixture.js';
import {
  afterTest,
  emptyCluster,
  followersOf,
  idleCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  spawnRelevo,
  temporaryDirectory,
  until,
  type Fixture,
} from '../fixture.js';
import type { TemporaryOptions } from '../temporary.js';

/** At least twice as much as the buffers between a node and the client hold. */
const SNAPSHOT_KEYS = 24;
const SNAPSHOT_VALUE = 'x'.repeat(1024 * 1024);

/** Reads the first message, waits for `meanwhile`, and reads the rest. Resolves with the state in the file. */
async function download(cluster: Cluster, meanwhile?: () => Promise<void>) {
  const client = new Client(cluster.endpoints[0] ?? '', credentials.createInsecure());
  const same = (message: Buffer): Buffer => message;
  const blobs: Uint8Array[] = [];
  try {
    const call = client.makeServerStreamRequest(METHODS.Snapshot.path, same, same, Buffer.alloc(0));
    for await (const message of call) {
      if (blobs.push(decodeViews(SnapshotResponse, message as Buffer).blob) === 1)
        await meanwhile?.();
    }
  } finally {
    client.close();
  }
  const checksum = Buffer.from(blobs.pop() ?? []);
  const database = Buffer.concat(blobs);
  expect(checksum).toEqual(createHash('sha256').update(database).digest());
  return movedStore(database);
}

async function filledCluster(): Promise<Fixture> {
  const fixture = await emptyCluster({ environment: { QUEUE_TIMEOUT: '3s' } });
  const client = await fixture.connect();
  for (let n = 0; n < SNAPSHOT_KEYS; n++) await client.put(`key ${n}`, SNAPSHOT_VALUE);
  return fixture;
}

/** Maintenance.Snapshot while nodes fail. `npm run test:long -- etcd-move` gives such files to a real etcd. */
describe("a snapshot in etcd's format", () => {
  test('a snapshot keeps its revision through writes, a compaction, and a pause of each node', async () => {
    const { cluster, connect } = await filledCluster();
    const client = await connect();
    const filled = await client.getWithMeta('none');
    const store = await download(cluster, async () => {
      const { revision } = await client.delete({ all: true });
      const body = JSON.stringify({ revision });
      const url = `http://${cluster.endpoints[0]}/v3/kv/compaction`;
      expect((await fetch(url, { method: 'POST', body })).status).toBe(200);
      for (const { name } of cluster.nodes) {
        cluster.pause(name);
        await until(`the proxy misses ${name}`, async () => {
          const { nodes } = await cluster.status();
          return nodes.some(({ state, silentMs }) => state?.name === name && silentMs > 1_000);
        });
        cluster.resume(name);
        await cluster.waitUntilReady();
      }
    });
    expect([store.revision, store.keyCount]).toEqual([filled.revision, SNAPSHOT_KEYS]);
  });

  test('a snapshot fails if its node dies, and the last node still gives one', async () => {
    const { cluster } = await filledCluster();
    const leader = await cluster.leader();
    const followers = cluster.nodes.filter(({ name }) => name !== leader);
    const killed = download(cluster, async () => {
      await Promise.all(followers.map(({ name }) => cluster.kill(name)));
    });
    await expect(killed).rejects.toMatchObject({
      code: status.UNAVAILABLE,
      details: expect.stringContaining('take another one') as string,
    });
    expect((await download(cluster)).keyCount).toBe(SNAPSHOT_KEYS);
  });
});

const CALLERS = 8;

async function json(...words: string[]): Promise<Record<string, unknown>> {
  return JSON.parse(await outputOf(relevo([...words, '-o', 'json']))) as Record<string, unknown>;
}

/** Restores the file into the last node of a new cluster, and starts that cluster. */
async function restore(
  file: string,
  options: TemporaryOptions,
): Promise<Fixture & { readonly revision: unknown }> {
  const fixture = await idleCluster(options);
  const { cluster } = fixture;
  const nodes = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
  const { id = 0, dataDirectory = '' } = cluster.nodes.at(-1) ?? {};
  const whose = [`--nodes=${nodes}`, `--cluster-name=${cluster.name}`, `--node-id=${id}`];
  const { revision } = await json('restore', file, ...whose, `--data-dir=${dataDirectory}`);
  await cluster.startAll();
  await cluster.waitUntilReady();
  return { ...fixture, revision };
}

/** Backups of real clusters, and new clusters from a backup or from the disk of a survivor. */
describe('backup and restore', () => {
  test('without a majority, `backup` with a password advises `recover`, which saves the keys', async () => {
    const old = await ownCluster({});
    const client = await old.connect();
    await client.put('plain', 'kept');
    await client.auth.enable('secret');
    const followers = await followersOf(old.cluster);
    const survivor = old.cluster.nodes.find(({ name }) => !followers.includes(name));
    for (const name of followers) await old.cluster.kill(name);
    await until('nobody leads', async () => (await old.cluster.leader()) === null);

    const file = join(old.directory, 'backup.jsonl');
    const { err } = await old.relevo('backup', file, '--user=root:secret', '--timeout=2s');
    expect(err).toContain('relevo recover DATA_DIR backup.jsonl');
    await outputOf(old.relevo('recover', survivor?.dataDirectory ?? '', file));
    expect(readFileSync(file, 'utf8')).toContain('"key":"plain","value":"kept"');
  });

  test('without a majority, `backup` and `export` advise a stale read, which saves leased keys too', async () => {
    const old = await ownCluster({});
    const client = await old.connect();
    const { lease } = await client.lease.grant(3_600);
    await client.put('leased', 'kept', { lease });
    await client.put('plain', 'kept');
    const [survivor = '', follower = ''] = await followersOf(old.cluster);
    const leader = old.cluster.nodes.find(({ name }) => ![survivor, follower].includes(name));
    await until('the survivor has the keys', async () => {
      return (
        (await old.relevo('get', 'plain', '--via', survivor, '--consistency=stale')).status === 0
      );
    });
    await old.cluster.kill(follower);
    await old.cluster.kill(leader?.name ?? '');

    const file = join(old.directory, 'backup.jsonl');
    for (const words of [['backup', file], ['export']]) {
      const { status, err } = await old.relevo(...words, '--timeout=2s');
      expect(status).toBe(ExitCode.unavailable);
      expect(err).not.toContain('again');
      const advice = /add (--consistency stale)\./.exec(err)?.[1]?.split(' ') ?? [];
      expect(await old.relevo(...words, ...advice)).toMatchObject({ status: 0 });
    }
    const restored = await (await restore(file, ONE_NODE)).connect();
    expect((await restored.range({ all: true })).count).toBe(2);

    await old.cluster.kill(survivor);
    expect((await old.relevo('backup', `${file}.2`, '--timeout=2s')).err).not.toContain('stale');
  });

  test('a backup taken under load is restored completely into a new cluster, at a higher revision', async () => {
    const old = await emptyCluster();
    const client = await old.connect();
    await Promise.all(
      Array.from({ length: 300 }, (_, n) => client.put(`before-${n}`, `value ${n}`)),
    );
    const { lease } = await client.lease.grant(3_600);
    await client.put('leased', 'for an hour', { lease });
    let running = true;
    const callers = Array.from({ length: CALLERS }, async (_, caller) => {
      for (let n = 0; running; n++) {
        await client.put(`under-load-${caller}`, String(n));
        await pause(10);
      }
    });
    const file = join(old.directory, 'backup');
    const taken = await json('backup', file, '--endpoints', old.endpoint).finally(
      () => (running = false),
    );
    await Promise.all(callers);
    const revision = Number(taken['revision']);
    expect(taken['keys']).toBeGreaterThanOrEqual(300);
    expect(taken['servedBy']).not.toBe(await old.cluster.leader());
    await client.put('after', 'the backup does not have it');
    const before = await client.range({ all: true }, { revision });

    const fresh = await restore(file, { ...ONE_NODE, clusterName: 'new' });
    expect(fresh.revision).toBe(revision);
    const again = await fresh.connect();
    const after = await again.range({ all: true });
    expect(
      after.pairs.map((pair) => [pair.keyText, pair.text, pair.modRevision, pair.version]),
    ).toEqual(
      before.pairs.map((pair) => [pair.keyText, pair.text, pair.modRevision, pair.version]),
    );
    expect(after.revision).toBeGreaterThan(revision + 1_000_000);
    expect((await again.put('before-1', 'new')).revision).toBe(after.revision + 1);
    expect(await again.lease.timeToLive(lease, { keys: true })).toMatchObject({
      grantedTtl: 3_600,
      keys: [Buffer.from('leased')],
    });
    await again.lease.revoke(lease);
    expect(await again.get('leased')).toBeNull();
  });

  test('after two of three disks are lost, the third gives all that was acknowledged: as a file, and as a new cluster', async () => {
    const { cluster, connect, directory, endpoint } = await ownCluster({ clusterName: 'lost' });
    const client = await connect();
    const numbers = Array.from({ length: 500 }, (_, n) => n);
    await Promise.all(numbers.map((n) => client.put(`key-${n}`, `value ${n}`)));
    const { revision } = await client.delete('key-7');
    await client.close();
    await Promise.all(cluster.nodes.map(({ name }) => cluster.kill(name)));
    await cluster.stopAll();
    const expectAllKeys = async (reader: Relevo): Promise<void> => {
      const { pairs } = await reader.range({ prefix: 'key-' });
      const kept = numbers.filter((n) => n !== 7).map((n) => `key-${n} = value ${n}`);
      expect(pairs.map(({ keyText, text }) => `${keyText} = ${text}`)).toEqual(kept.sort());
    };

    // The directory to use, as the runbook finds it.
    const held = await Promise.all(
      cluster.nodes.map((node) => json('recover', node.dataDirectory)),
    );
    const place = (each: Record<string, unknown>) => [
      Number(each['lastTerm']),
      Number(each['last']),
    ];
    const [best] = held.sort((one, other) => {
      const [[term = 0, last = 0], [otherTerm = 0, otherLast = 0]] = [place(one), place(other)];
      return otherTerm - term || otherLast - last;
    });
    const survivor = String(best?.['directory']);
    const file = join(directory, 'survivor');
    expect(await json('recover', survivor, file)).toMatchObject({ keys: 499 });
    await expectAllKeys(await (await restore(file, { clusterName: 'found' })).connect());

    // The survivor begins a new cluster, and the others join it with empty disks.
    for (const { dataDirectory } of cluster.nodes)
      if (dataDirectory !== survivor) rmSync(dataDirectory, { recursive: true });
    const nodes = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
    await json('recover', survivor, '--new-cluster', '--nodes', nodes);
    await cluster.startAll();
    await cluster.waitUntilReady();
    const again = await connect();
    await expectAllKeys(again);
    expect((await again.put('new', '1')).revision).toBeGreaterThan(revision + 1_000);
    const { members } = await json('member', 'list', '--endpoints', endpoint);
    expect(members).toMatchObject(cluster.nodes.map(({ id }) => ({ id, learner: false })));
  });

  test('a second restore of one backup repeats no lease, session or revision, and ends a watch with an error', async () => {
    const first = await ownCluster(ONE_NODE);
    const file = join(first.directory, 'used-twice');
    await json('backup', file, '--endpoints', first.endpoint);
    const write = async (client: Relevo) => {
      const { lease } = await client.lease.grant(600);
      const { revision, requestId } = await client.put('k', 'v');
      return { lease, session: requestId.split(':')[0], revision };
    };
    let last = await write(await first.connect());
    for (const clusterName of ['second', 'third']) {
      const client = await (await restore(file, { ...ONE_NODE, clusterName })).connect();
      const now = await write(client);
      expect(now.lease).not.toBe(last.lease);
      expect(now.session).not.toBe(last.session);
      expect(now.revision).toBeGreaterThan(last.revision);
      const watch = client.watch({ all: true }, { from: last.revision + 1 });
      await watch.next();
      await expect(watch.next()).rejects.toMatchObject({ code: 'revision-compacted' });
      last = now;
    }
  });

  test('a user who may read all keys, but not the users, gets no backup', async () => {
    const { connect, relevo } = await ownCluster(ONE_NODE);
    const { auth } = await connect();
    for (const name of ['root', 'reader']) {
      await auth.addRole(name);
      await auth.addUser(name, 'password');
      await auth.grantRole(name, name);
    }
    await auth.permit('reader', 'read', { all: true });
    await auth.enable();
    const backupBy = (user: string) => relevo('backup', '-', `--user=${user}:password`);
    const { status, out, err } = await backupBy('reader');
    expect([status, out, err]).toEqual([ExitCode.usage, '', expect.stringContaining('role root')]);
    expect((await backupBy('root')).out).toContain('{"user":"reader"');
  });
});

const KEYS_PER_WRITE = 100;
const DELETED_KEYS = KEYS_PER_WRITE * sized(50);

const keyOf = (index: number): string => `app/services/${String(index).padStart(8, '0')}`;
const valueOf = (key: string): Buffer =>
  createHash('shake256', { outputLength: 1024 }).update(key).digest();

/** Writes and reads until the signal, and rejects at the first error. Returns the longest round in milliseconds. */
async function useCluster(client: Relevo, signal: AbortSignal): Promise<number> {
  let longestMs = 0;
  for (let round = 0; !signal.aborted; round++) {
    const startedMs = performance.now();
    await client.put('neighbour', String(round));
    expect((await client.get('neighbour'))?.text).toBe(String(round));
    longestMs = Math.max(longestMs, performance.now() - startedMs);
    await pause(10);
  }
  return longestMs;
}

function defineLargeUndo(name: string, findEndpoint: () => Promise<string>): void {
  test(`${DELETED_KEYS} deleted keys come back, and another client gets no error`, async () => {
    const endpoint = await findEndpoint();
    const client = await Relevo.connect(endpoint);
    afterTest(() => client.close());
    const options = {
      directory: temporaryDirectory(),
      environment: { RELEVO_ENDPOINTS: endpoint },
    };
    const groups = Array.from({ length: DELETED_KEYS / KEYS_PER_WRITE }, (_, group) =>
      Array.from({ length: KEYS_PER_WRITE }, (_, at) => keyOf(group * KEYS_PER_WRITE + at)),
    );
    for (const keys of groups) {
      await client.txn({ success: keys.map((key) => ({ kind: 'put', key, value: valueOf(key) })) });
    }
    const done = new AbortController();
    const deleteAndUndo = async (): Promise<number> => {
      const { deleted, revision } = await client.delete({ prefix: 'app/' });
      expect(deleted).toBe(DELETED_KEYS);
      const startedMs = performance.now();
      const line = `undo --prefix app/ --since ${revision} --deletions --yes`;
      await outputOf(spawnRelevo(line.split(' '), options));
      return performance.now() - startedMs;
    };
    const [longestMs, tookMs] = await Promise.all([
      useCluster(client, done.signal),
      deleteAndUndo().finally(() => done.abort()),
    ]);
    process.stderr.write(
      `${name}: ${DELETED_KEYS} keys were back after ${(tookMs / 1_000).toFixed(1)} s; the slowest put and get beside it took ${longestMs.toFixed(0)} ms\n`,
    );
    for (const keys of groups) {
      const { pairs } = await client.range({ key: keys[0] ?? '', end: `${keys.at(-1) ?? ''}\0` });
      const intact = pairs.filter(({ key, value }) => value.equals(valueOf(String(key))));
      expect(intact.map(({ keyText }) => keyText)).toEqual(keys);
    }
  }, 600_000);
}

/**
 * Deletes many keys of 1 KiB, and brings them back beside another client. It prints the time, which it does not check.
 * `TEST_SIZE=20` gives 100,000 keys.
 */
describe("a large undo on Relevo's nodes", () => {
  defineLargeUndo('Relevo', async () => (await emptyCluster()).endpoint);
});

// In CI, archive.long has an undo in front of etcd.
if (IS_FULL_SIZE)
  needsEtcd('a large undo in front of etcd', () => {
    defineLargeUndo(
      'etcd',
      async () => (await proxyBefore(await sharedEtcd({ members: 1 }))).endpoint,
    );
  });

describe('near the quota', () => {
  /** 90 % of the quota. */
  const keys = 720;

  async function clusterWith(count: number) {
    const fixture = await ownCluster({ ...ONE_NODE, environment: { MAX_DATA_BYTES: '1MiB' } });
    const client = await fixture.connect();
    const written = Array.from({ length: count }, (_, index) => keyOf(index));
    await Promise.all(written.map((key) => client.put(key, valueOf(key))));
    return { ...fixture, client };
  }

  test('an undo that is killed after it has compacted its own source loses nothing', async () => {
    const { client, directory, environment, relevo } = await clusterWith(keys);
    const { revision } = await client.delete({ prefix: 'app/' });
    const line = `undo --prefix app/ --rev ${revision} --yes --batch 1`;
    const killed = spawnRelevo(line.split(' '), { directory, environment });
    const { child } = killed;
    while (child.exitCode === null && (await client.describeRevisions([])).oldest < revision)
      await pause(1);
    child.kill('SIGKILL');
    expect(await killed).toMatchObject({ status: null });

    const { err } = await relevo(...line.split(' '));
    expect(err).toContain('the history no longer has');
    const resume = `${/undo --resume .*/.exec(err)?.[0]} --yes --batch 10`;
    const { out } = await relevo(...resume.split(' '));
    // The history cannot tell what became of the four transactions that were in flight.
    const { count } = await client.range({ prefix: 'app/' }, { countOnly: true });
    expect(count).toBeGreaterThanOrEqual(keys - 4);
    expect(out.includes('unknown outcome')).toBe(count < keys);
    await outputOf(relevo(...resume.split(' '), '--all', '--overwrite'));
    const { pairs } = await client.range({ prefix: 'app/' });
    expect(pairs.filter(({ key, value }) => value.equals(valueOf(String(key))))).toHaveLength(keys);
  });

  test('doctor reports that a heavy writer has shortened the history', async () => {
    const { client, relevo } = await clusterWith(keys / 2);
    for (let written = 0; written < 200;) {
      try {
        await client.put('busy', 'v'.repeat(5_000));
        written += 1;
      } catch (error) {
        // The writer can fill so small a store before the leader compacts it.
        if (!hasCode(error, 'no-space')) throw error;
        await pause(10);
      }
    }
    expect((await relevo('doctor')).out).toMatch(/warn +history: .*heavy writers/);
  });
});
