/** Backups of real clusters, and new clusters from a backup or from the disk of a survivor. */
import { rmSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { ExitCode } from '#services/client/cli/index.js';
import type { Relevo } from '#services/client/index.js';
import {
  emptyCluster,
  followersOf,
  idleCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  until,
  type Fixture,
} from '../fixture.js';
import type { TemporaryOptions } from '../temporary.js';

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
