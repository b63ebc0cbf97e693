/** The continuous backup in a folder. undo-model.long.test.ts restores each revision, and the lab has a real S3 server. */
import {
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import { jest } from '@jest/globals';
import { FIRST_LEASE, RECORDS_PREFIX } from '../../../core/api/reserved.js';
import { ArchiveClient } from '../../../proto/generated/relevo/v1/admin.js';
import { metadataOf } from '../../../runtime/rpc/caller.js';
import { fileName } from '../../../services/client/cli/archive/archive.js';
import type { Relevo } from '../../../services/client/index.js';
import { untilItAnswers } from '../../../tools/bench/etcd/etcd-cluster.js';
import { needsEtcd, onBothBackends, ROOT, sharedEtcd } from '../backends/backends.js';
import { until, withIdleCluster } from '../temporary.js';
import { ArchiveBench } from './archive-bench.js';
import { readModel } from './random-history.js';

jest.setTimeout(120_000);
const bench = new ArchiveBench();
const verify = () => bench.run('archive verify ARCHIVE');
const untilDoctorSays = (text: string) =>
  until(text, async () => (await bench.run('doctor')).out.includes(text));

/** Returns a time that is after all earlier writes, and before all later ones. */
async function takeTime(): Promise<string> {
  const now = Date.now();
  await until('the clock advances', () => Date.now() > now + 5);
  return new Date(now + 2).toISOString();
}

onBothBackends((clients, reportsProgress) => {
  let client: Relevo;
  const write = async (key: string, value: string) => {
    const written = await client.put(key, value);
    await bench.untilArchived(written);
    return written.revision;
  };
  const compact = async (revision: number): Promise<void> => {
    const request = { method: 'POST', body: JSON.stringify({ revision }) };
    expect((await fetch(`http://${bench.endpoints}/v3/kv/compaction`, request)).ok).toBe(true);
  };
  const causeBase = async (series: number): Promise<void> => {
    for (let n = 0; n < 17; n++) await client.put('large', 'x'.repeat(1_000_000));
    await bench.untilLogged(fileName(series, 0));
  };

  beforeEach(async () => {
    bench.endpoints = clients.endpoint();
    client = await clients.connect();
    await client.delete({ all: true });
    await client.put('app/m', 'in the base');
    await bench.start('wrote the base');
  });

  test('revert and restore take a time that the cluster has compacted', async () => {
    await client.put('app/a', 'leased', { ttl: 500 });
    await write('app/z', 'good');
    const [good, time] = [await readModel(client), await takeTime()];
    const deletion = await client.delete({ prefix: 'app/' });
    await compact(await write('other', 'stays'));
    expect(await bench.restoreModel(time)).toEqual(good);
    expect((await bench.restore(time)).at(-1)).toMatchObject({ lease: { ttl: 500 } });
    for (const moment of [`--to ${time}`, deletion.revision]) {
      const line = `revert ${moment} --prefix app/ --archive ARCHIVE --yes`;
      expect(await bench.run(line)).toMatchObject({ exit: 0 });
      expect([...(await readModel(client))].slice(0, -1)).toEqual([...good]);
      await client.delete({ prefix: 'app/' });
    }
    await expect(bench.restore('2001-01-01')).rejects.toThrow('it begins at revision');
    await expect(bench.restore(1e9)).rejects.toThrow('it ends at revision');
  });

  test('it misses nothing while it is stopped, or its target is away', async () => {
    await bench.stop();
    const missed = await client.put('a', 'while stopped');
    await bench.start('continuing');
    await bench.untilArchived(missed);
    renameSync(bench.folder, `${bench.folder}-away`);
    const waiting = await client.put('b', 'while away');
    await untilDoctorSays('warn  archive');
    renameSync(`${bench.folder}-away`, bench.folder);
    await bench.untilArchived(waiting);
    await untilDoctorSays('ok    archive');
    expect(await bench.restoreModel()).toEqual(await readModel(client));
    expect(bench.files).toEqual([0, 1, 2].map((file) => fileName(1, file)));
  });

  if (reportsProgress) {
    test('it is not up to date while its watch has yet to deliver a change', async () => {
      for (const name of ['one', 'two', 'three']) {
        await bench.stop();
        const count = bench.files.length;
        await client.put(name, 'missed');
        // The archiver saves this role as soon as it believes that it is up to date.
        await client.auth.addRole(name);
        await bench.start('continuing', '--archive-interval=10ms');
        await until('both are saved', () => bench.files.includes(fileName(1, count + 1)));
        expect(readFileSync(join(bench.folder, fileName(1, count)), 'utf8')).toContain('missed');
      }
    });
  }

  test('a gap is shown and refused, and retention keeps the series before it', async () => {
    const last = await write('a', '1');
    await bench.stop();
    const [lost, time] = [await client.put('a', '2'), await takeTime()];
    await compact((await client.put('a', '3')).revision);
    await bench.start('wrote the base');
    expect(bench.log).toContain('GAP');
    expect((await verify()).exit).toBe(1);
    await untilDoctorSays('has a gap');
    for (const at of [lost.revision, time]) await expect(bench.restore(at)).rejects.toThrow('gap');
    const { err } = await bench.run('restore ARCHIVE --node-id 6787', `${bench.folder}-node`);
    expect(err).toContain('follows a gap');
    await causeBase(3);
    await write('a', '4');
    expect((await verify()).out).toMatch(/^revisions.*\nGAP.*\nrevisions.*\n.*intact/);
    const seriesOf = (name: string): number => Number(name.split('-')[0]);
    rmSync(join(bench.folder, bench.files.findLast((name) => seriesOf(name) === 2) ?? ''));
    expect((await verify()).out).toContain('the file before it is missing');

    await bench.stop();
    await bench.start('continuing', '--archive-days=0');
    await write('a', '5');
    expect(new Set(bench.files.map(seriesOf))).toEqual(new Set([1, 3]));
    expect((await bench.restoreModel(last)).get('61')?.value).toBe('31');
    await untilDoctorSays('has a gap');
    for (const name of bench.files) if (seriesOf(name) === 1) rmSync(join(bench.folder, name));
    await untilDoctorSays('ok    archive');
    expect((await verify()).exit).toBe(0);
    expect(await bench.restoreModel()).toEqual(await readModel(client));
  });

  test('it does not continue a series that a newer base hides', async () => {
    const pathOf = (series: number): string => join(bench.folder, fileName(series, 0));
    copyFileSync(pathOf(1), pathOf(2));
    await client.put('a', '1');
    await until('the change is saved', () => bench.files.some((name) => name.endsWith('1.jsonl')));
    expect(await bench.restoreModel()).toEqual(await readModel(client));
    expect(bench.log).toContain('another archiver has written');
  });

  test('a folder that takes no more files still loses its expired series', async () => {
    await causeBase(2);
    await write('a', '1');
    await bench.stop();
    const oldBase = join(bench.folder, fileName(1, 0));
    const content = readFileSync(oldBase);
    await bench.start('continuing', '--archive-days=0');
    await write('a', '2');
    // A dangling link makes the next write fail. The old base stands for a series that has expired since the start.
    symlinkSync('nowhere', join(bench.folder, fileName(2, bench.files.length)));
    writeFileSync(oldBase, content);
    await client.put('a', '3');
    await bench.untilLogged('cannot write');
    expect(bench.files[0]).toBe(fileName(2, 0));
  });

  test('damage is named, spares earlier revisions, and causes a new base', async () => {
    const before = await write('a', 'one');
    await write('a', 'two');
    await write('a', 'three');
    await bench.stop();
    const path = join(bench.folder, fileName(1, 2));
    const damages = {
      checksum: readFileSync(path, 'utf8').replace('two', 'TWO'),
      'does not continue': readFileSync(join(bench.folder, fileName(1, 1))),
      'it is missing': null,
    };
    for (const [problem, content] of Object.entries(damages)) {
      if (content === null) rmSync(path);
      else writeFileSync(path, content);
      expect((await verify()).exit).toBe(1);
      await expect(bench.restore()).rejects.toThrow(problem);
      expect((await bench.restoreModel(before)).size).toBe(2);
    }
    await bench.start('wrote the base');
    expect(await bench.restoreModel()).toEqual(await readModel(client));
  });

  test('users come back with their passwords, and only root reports the age', async () => {
    await bench.stop();
    expect((await bench.run(`auth enable ${ROOT.password}`)).exit).toBe(0);
    const root = `--user=root:${ROOT.password}`;
    expect((await bench.run('user add eve secret', root)).exit).toBe(0);
    await bench.start('only the role root', '--user=eve:secret');
    await bench.stop();
    await bench.start('continuing', root);
    await until('the users are saved', () => bench.files.includes(fileName(1, 1)));
    expect(JSON.stringify(await bench.restore())).toMatch(/"enabled":true.*"verifier":"\$2/);
    const { token = '' } = await clients.connect({ user: { name: 'eve', password: 'secret' } });
    const proxy = new ArchiveClient(bench.endpoints, credentials.createInsecure());
    const error = await new Promise((done) =>
      proxy.report({ isCurrent: true, hasGap: false }, metadataOf({ token }), done),
    );
    proxy.close();
    expect(String(error)).toContain('permission denied');
  });
});

needsEtcd('a direct client of etcd', () => {
  const { etcd, clients } = sharedEtcd(1);
  const post = async (path: string, body: object): Promise<void> => {
    const request = { method: 'POST', body: JSON.stringify(body) };
    expect((await fetch(`http://${etcd().addresses.join()}/v3/${path}`, request)).ok).toBe(true);
  };

  test('leaves the archive up to date when it writes a hidden key', async () => {
    bench.endpoints = clients.endpoint();
    await bench.start('wrote the base');
    await post('kv/put', { key: btoa(RECORDS_PREFIX) });
    for (const file of [1, 2]) {
      await post('auth/role/add', { name: `role-${file}` });
      await until('the role is saved', () => bench.files.includes(fileName(1, file)));
    }
    expect(await bench.restoreModel()).toEqual(new Map());
  });

  test('stops neither the archive nor a revert with a lease that proxies reserve', async () => {
    const client = await clients.connect();
    bench.endpoints = clients.endpoint();
    await bench.start('wrote the base');
    await post('lease/grant', { ID: FIRST_LEASE, TTL: 600 });
    await post('kv/put', { key: btoa('app/a'), lease: FIRST_LEASE });
    await bench.untilArchived(await client.put('app/b', 'precious'));
    expect(await bench.restoreModel()).toEqual(await readModel(client));
    const { revision } = await client.delete({ prefix: 'app/' });
    expect(await bench.run(`revert ${revision} --yes`)).toMatchObject({ exit: 0 });
    expect((await client.get('app/b'))?.text).toBe('precious');
  });
});

needsEtcd('a wiped etcd', () => {
  const { etcd, addProxy } = sharedEtcd(1);

  test('does not get into the series, even if it has passed its revision unseen', async () => {
    const [proxy, member, address = ''] = [await addProxy(), etcd().member(0), etcd().addresses[0]];
    const put = async (value: string): Promise<void> => {
      const body = JSON.stringify({ key: btoa('a'), value: btoa(value) });
      expect((await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body })).ok).toBe(true);
    };
    await put('precious');
    bench.endpoints = proxy.address;
    await bench.start('wrote the base', '--timeout=100s');
    await untilDoctorSays('ok    archive');
    const { files } = bench;
    await proxy.process.kill();
    await member.kill();
    rmSync(join(etcd().directory, 'm0'), { recursive: true });
    await member.start();
    await untilItAnswers(address);
    for (let n = 0; n < 20; n++) await put('other');
    await proxy.process.start();
    await until(
      'the archiver continues or refuses',
      () => bench.files.length > files.length || bench.log.includes('has other keys'),
    );
    expect(bench.files).toEqual(files);
  });
});

test('neither a wiped cluster nor a restored copy writes into the archive', () =>
  withIdleCluster({ nodes: 1, clusterName: 'lost' }, async ({ cluster, connect }) => {
    const { id = 0, port = 0, name = '', dataDirectory = '' } = cluster.nodes[0] ?? {};
    const replaceData = async (create?: () => Promise<unknown>): Promise<Relevo> => {
      await cluster.kill(name);
      rmSync(dataDirectory, { recursive: true });
      await create?.();
      await cluster.start(name);
      return connect();
    };
    // After `waitUntilReady`, a wiped node would wait for its old cluster.
    await cluster.startAll();
    bench.endpoints = cluster.endpoints.join();
    await bench.start('wrote the base', '--archive-days=0');
    await bench.untilArchived(await (await connect()).put('a', 'precious'));
    const { files } = bench;
    await replaceData();
    await bench.untilLogged('has the id');
    await bench.stop();
    expect(bench.files).toEqual(files);

    const restored = await replaceData(async () => {
      const flags = [`--nodes=${id}=127.0.0.1:${port}`, `--node-id=${id}`, '--cluster-name=lost'];
      expect(await bench.run('restore ARCHIVE', dataDirectory, ...flags)).toMatchObject({
        exit: 0,
      });
    });
    expect((await restored.get('a'))?.value.toString()).toBe('precious');
    await bench.start('Give it an empty location');
    expect(bench.files).toEqual(files);
    renameSync(bench.folder, `${bench.folder}-old`);
    mkdirSync(bench.folder);
    await bench.untilArchived(await restored.put('b', 'new'));
    await bench.stop();
  }));
