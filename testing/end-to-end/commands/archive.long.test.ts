/**
 * The continuous backup with real clusters and a real folder. simulator/archive/ has the faults that need no process.
 */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { FIRST_LEASE, RECORDS_PREFIX } from '#core/api/reserved.js';
import { ArchiveClient, ArchiveReport } from '#proto/generated/relevo/v1/admin.js';
import { metadataOf } from '#runtime/rpc/caller.js';
import { fileName } from '#services/archiver/layout.js';
import type { Relevo, RelevoClient } from '#library/index.js';
import { Random } from '#simulator/cluster/random.js';
import { untilItAnswers, type EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { seeds } from '../../jest/seed.js';
import { IS_FULL_SIZE, sized } from '../../jest/size.js';
import {
  needsEtcd,
  onBothBackends,
  ownEtcd,
  proxyBefore,
  ROOT,
  spawnProxy,
  type Backend,
} from '../etcd-fixture.js';
import {
  afterTest,
  idleCluster,
  leaderOf,
  ownCluster,
  relevo,
  spawnRelevo,
  until,
  type Fixture,
} from '../fixture.js';
import { ArchiveBench } from './archive-bench.js';
import { RandomHistory, readModel, type Model } from './random-history.js';

/** In bytes, with the default of MAX_REQUEST_BYTES. */
const LONGEST_KEY = 1_572_843;

describe('the archive', () => {
  const bench = new ArchiveBench();
  const nameOf = (id: number, file: number): string => fileName({ folder: '', id }, file);
  const untilSaved = (text: string) =>
    until(`a file has ${text}`, () =>
      bench.files.some((name) => readFileSync(join(bench.life, name)).includes(text)),
    );
  const verify = () => bench.run('archive verify ARCHIVE');
  const untilDoctorSays = (text: string) =>
    until(text, async () => (await bench.run('doctor')).out.includes(text));

  /** Returns a time that is after all earlier writes, and before all later ones. */
  async function takeTime(): Promise<string> {
    const now = Date.now();
    await until('the clock advances', () => Date.now() > now + 5);
    return new Date(now + 2).toISOString();
  }

  onBothBackends((sharedBackend, _, isEtcd) => {
    // The archiver handles its files alike on both back ends, so only the full run repeats that in front of etcd.
    const testsFiles = !isEtcd || IS_FULL_SIZE;
    let backend: Backend;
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
      await bench.untilLogged(nameOf(series, 0));
    };

    beforeEach(async () => {
      backend = await sharedBackend();
      bench.endpoints = backend.endpoint;
      client = await backend.connect();
      await client.delete({ all: true });
      await client.put('app/m', 'in the base');
      await bench.start('wrote the base');
    });

    test('undo and restore take a time that the cluster has compacted', async () => {
      const { lease } = await client.lease.grant(500);
      await client.put('app/a', 'leased', { lease });
      await write('app/z', 'good');
      const [good, time] = [await readModel(client), await takeTime()];
      const deletion = await client.delete({ prefix: 'app/' });
      await compact(await write('other', 'stays'));
      expect(await bench.restoreModel(time)).toEqual(good);
      expect((await bench.restore(time)).at(-1)).toMatchObject({ lease: { ttl: 500 } });
      const restored = await bench.run(
        `restore ARCHIVE --node-id 6787 -o json --at ${time}`,
        `${bench.folder}-node`,
      );
      expect(restored.err).toMatch(new RegExp(`revision ${deletion.revision - 1} \\(20.*Z\\)`));
      for (const moment of [`--since ${time}`, `--rev ${deletion.revision}`]) {
        const line = `undo ${moment} --prefix app/ --archive ARCHIVE --yes`;
        expect(await bench.run(line)).toMatchObject({ status: 0 });
        expect([...(await readModel(client))].slice(0, -1)).toEqual([...good].slice(1));
        await client.delete({ prefix: 'app/' });
      }
      await expect(bench.restore('2001-01-01')).rejects.toThrow('it begins at revision');
      await expect(bench.restore(1e9)).rejects.toThrow('it ends at revision');
    });

    test.each([
      ['a changed key', 'set app/m wrong', 'app/m', 'use an archive'],
      ['a deleted key', 'del app/m', 'app/m', 'one deleted key'],
      ['a prefix', 'set app/m wrong', 'app/', 'many keys'],
    ])('the advice of undo about an archive brings back %s', async (_name, mistake, key, label) => {
      await write('app/m', 'good');
      const time = await takeTime();
      await bench.run(mistake);
      await compact(await write('other', 'stays'));
      const { err } = await bench.run(`undo ${key}`);
      const [, advice = ''] = new RegExp(`${label}: relevo (.*)`).exec(err) ?? [];
      const line = advice.replace('MOMENT', time).replace('LOCATION', 'ARCHIVE');
      expect(await bench.run(`${line} --yes`)).toMatchObject({ status: 0 });
      expect((await client.get('app/m'))?.text).toBe('good');
    });

    // A backup of etcd is its own snapshot, and its leases belong to no key.
    if (!isEtcd) {
      test('a backup and the archive restore each key that is rewritten all the time, with its deadline', async () => {
        const keys = Array.from({ length: 20 }, (_, at) => `session/${at}`);
        const backup = `${bench.folder}.jsonl`;
        const rewrite = (key: string) => client.put(key, 'expires', { ttl: 500 });
        await Promise.all(keys.map(rewrite));
        const stop = new AbortController();
        const writers = keys.map(async (key, at) => {
          while (!stop.signal.aborted) {
            // Half of the keys also lose their deadline again and again.
            if (at % 2 === 0) await client.put(key, 'stays');
            await rewrite(key);
          }
        });
        const saved = await bench.run('backup -o json', backup).finally(() => stop.abort());
        await Promise.all(writers);
        await write('last', '');
        const { revision } = JSON.parse(saved.out) as { revision: number };
        for (const lines of [
          await bench.restore(undefined, backup),
          await bench.restore(revision),
        ]) {
          const pairs = lines.flatMap((line) =>
            line.kind === 'key' && keys.includes(line.pair.key) ? line.pair : [],
          );
          const original = await client.range({ prefix: 'session/' }, { revision });
          expect(pairs).toHaveLength(keys.length);
          expect(pairs.map(({ lease }) => lease)).toEqual(original.pairs.map(({ lease }) => lease));
        }
      });
    }

    test('--deletions brings back the last values from the archive, as from the history', async () => {
      const undo = (since: number, ...more: string[]) =>
        bench.run(`undo --prefix app/ --since ${since} --deletions --yes`, ...more);
      const fromArchive = ['--archive', bench.folder];
      const since = (await client.put('app/m', 'outdated')).revision + 1;
      for (const key of ['app/m', 'app/young', 'app/kept']) await client.put(key, 'latest');
      const lost = await readModel(client);
      for (const source of [[], fromArchive]) {
        await client.delete({ prefix: 'app/' });
        const written = await write('app/kept', 'default');
        if (source === fromArchive) await compact(written);
        const { status, err } = await undo(since, ...source);
        const offered = await bench.run(`${err.trimEnd().split(': relevo ').at(-1) ?? ''} --yes`);
        expect([status, offered.status, await readModel(client)]).toEqual([1, 0, lost]);
      }

      await bench.stop();
      await client.put('app/m', 'not archived');
      await client.delete('app/m');
      expect(await undo(since, ...fromArchive)).toMatchObject({ status: 0 });
      expect((await client.get('app/m'))?.text).toBe('not archived');
      await compact((await client.delete('app/young')).revision);
      const partial = await undo(since, ...fromArchive, '--overwrite', '--dry-run');
      expect([partial.status, partial.err]).toEqual([
        1,
        expect.stringContaining('does not continue'),
      ]);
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
      expect((await verify()).status).toBe(0);
    });

    test('compacted history is a gap, until the series before it has expired', async () => {
      await bench.stop();
      const [lost, time] = [await client.put('a', '2'), await takeTime()];
      await compact((await client.put('a', '3')).revision);
      await bench.start('wrote the base');
      await untilDoctorSays('has a gap');
      for (const at of [lost.revision, time])
        await expect(bench.restore(at)).rejects.toThrow('gap');
      if (!testsFiles) return;
      await causeBase(3);
      expect((await verify()).out).toMatch(/\nrevisions.*\nGAP.*\nrevisions.*\n.*intact/);
      await bench.stop();
      await client.put('a', '4');
      await bench.start('continuing', '--archive-days=0');
      await until('two series are deleted', () => bench.files[0] === nameOf(3, 0));
      await untilDoctorSays('ok    archive');
      expect((await verify()).status).toBe(0);
      expect(await bench.restoreModel()).toEqual(await readModel(client));
    });

    test('users come back with their passwords, and only root reports the age', async () => {
      await bench.stop();
      expect((await bench.run(`auth enable ${ROOT.password}`)).status).toBe(0);
      const root = `--user=root:${ROOT.password}`;
      afterTest(() => bench.run('auth disable', root));
      expect((await bench.run('user add eve secret', root)).status).toBe(0);
      await bench.start('only the role root', '--user=eve:secret');
      await bench.stop(8);
      expect(bench.log).toMatch(/stopped; this run has saved NOTHING\n$/);
      await bench.start('continuing', root);
      await untilSaved('"eve"');
      expect(JSON.stringify(await bench.restore())).toMatch(/"enabled":true.*"verifier":"\$2/);
      const { token = '' } = await backend.connect({ user: { name: 'eve', password: 'secret' } });
      const proxy = new ArchiveClient(bench.endpoints, credentials.createInsecure());
      const error = await new Promise((done) =>
        proxy.report(ArchiveReport.decode(new Uint8Array()), metadataOf({ token }), done),
      );
      proxy.close();
      expect(String(error)).toContain('permission denied');
    });

    if (!testsFiles) return;

    test('a stop saves the open interval, and a later time is refused', async () => {
      await bench.stop();
      await bench.start('continuing', '--archive-interval=10m');
      for (let n = 0; n < 20; n++) await client.put(`app/${n}`, 'x');
      await bench.stop();
      expect(await bench.restoreModel()).toEqual(await readModel(client));
      await client.put('app/late', 'good');
      const undo = await bench.run(
        `undo --prefix app/ --since ${await takeTime()} --archive ARCHIVE --yes`,
      );
      expect(undo.err).toContain('it ends at revision');
      expect((await client.get('app/late'))?.text).toBe('good');
    });

    test('undo from an archive says why a key with a time to live does not come back', async () => {
      const written = await client.put('timed/key', 'x', { ttl: 600 });
      await bench.untilArchived(await client.delete('timed/key'));
      const line = `undo --prefix timed/ --since ${written.revision + 1} --archive ARCHIVE --yes`;
      expect((await bench.run(line)).err).toContain('had a lease or a time to live');
    });

    test('undo reads the archive of another cluster only if its life is named', async () => {
      await bench.untilArchived(await client.delete('app/m'));
      await bench.stop();
      const { life } = bench;
      const other = life.replace(/.$/, (digit) => (digit === '1' ? '2' : '1'));
      renameSync(life, other);
      const line = `undo --rev ${(await client.getWithMeta('app/m')).revision} --yes --archive`;
      expect((await bench.run(`${line} ARCHIVE`)).err).toContain(`anyway, give ${other}`);
      renameSync(other, life);
      expect((await bench.run(line, life)).out).toContain('wrote 1 key');
    });

    test('a lost base is noticed, replaced, and reported as a gap', async () => {
      await write('a', '1');
      rmSync(join(bench.life, nameOf(1, 0)));
      await untilDoctorSays('has a gap');
      expect(await bench.restoreModel()).toEqual(await readModel(client));
      expect((await verify()).status).toBe(1);
    });
  });

  needsEtcd('a direct client of etcd', () => {
    let etcd: EtcdCluster;
    let backend: Backend;
    beforeEach(async () => {
      etcd = await ownEtcd({ members: 1 });
      backend = await proxyBefore(etcd);
    });
    const post = async (path: string, body: object): Promise<void> => {
      const request = { method: 'POST', body: JSON.stringify(body) };
      expect((await fetch(`http://${etcd.addresses.join()}/v3/${path}`, request)).ok).toBe(true);
    };

    test('leaves the archive up to date when it writes a hidden key', async () => {
      bench.endpoints = backend.endpoint;
      await bench.start('wrote the base');
      await post('kv/put', { key: btoa(RECORDS_PREFIX) });
      for (const file of [1, 2]) {
        await post('auth/role/add', { name: `role-${file}` });
        await untilSaved(`role-${file}`);
      }
      expect(await bench.restoreModel()).toEqual(new Map());
    });

    test('stops neither the archive nor an undo with a lease that proxies reserve', async () => {
      const client = await backend.connect();
      bench.endpoints = backend.endpoint;
      await bench.start('wrote the base');
      await post('lease/grant', { ID: FIRST_LEASE, TTL: 600 });
      await post('kv/put', { key: btoa('app/a'), lease: FIRST_LEASE });
      await bench.untilArchived(await client.put('app/b', 'precious'));
      expect(await bench.restoreModel()).toEqual(await readModel(client));
      const { revision } = await client.delete({ prefix: 'app/' });
      expect(await bench.run(`undo --all --rev ${revision} --yes`)).toMatchObject({ status: 0 });
      expect((await client.get('app/b'))?.text).toBe('precious');
    });
  });

  needsEtcd('a wiped etcd', () => {
    test('does not get into the series, even if it has passed its revision unseen', async () => {
      const etcd = await ownEtcd({ members: 1 });
      const [proxy, member, address = ''] = [
        await spawnProxy(etcd),
        etcd.member(0),
        etcd.addresses[0],
      ];
      const put = async (value: string): Promise<void> => {
        const body = JSON.stringify({ key: btoa('a'), value: btoa(value) });
        expect((await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body })).ok).toBe(
          true,
        );
      };
      await put('precious');
      bench.endpoints = proxy.address;
      await bench.start('wrote the base', '--timeout=100s');
      await untilDoctorSays('ok    archive');
      const { files } = bench;
      await proxy.process.kill();
      await member.kill();
      rmSync(join(etcd.directory, 'm0'), { recursive: true });
      await member.start();
      await untilItAnswers(address);
      for (let n = 0; n < 20; n++) await put('other');
      await proxy.process.start();
      await until(
        'the archiver continues or begins a life',
        () => bench.files.length > files.length || readdirSync(bench.folder).length === 2,
      );
      expect(bench.files).toEqual(files);
    });
  });

  test('a restored cluster gets a new life, and a restore then lists the lives', async () => {
    const { cluster, connect } = await idleCluster({ nodes: 1, clusterName: 'lost' });
    const { id = 0, port = 0, name = '', dataDirectory = '' } = cluster.nodes[0] ?? {};
    const replaceData = async (create: () => Promise<unknown>): Promise<Relevo> => {
      await cluster.kill(name);
      rmSync(dataDirectory, { recursive: true });
      await create();
      await cluster.start(name);
      return connect();
    };
    // After `waitUntilReady`, a wiped node would wait for its old cluster.
    await cluster.startAll();
    bench.endpoints = cluster.endpoints.join();
    await bench.start('wrote the base', '--archive-days=0');
    await bench.untilArchived(await (await connect()).put('a', 'precious'));
    const { life } = bench;
    const restored = await replaceData(async () => {
      const flags = [`--nodes=${id}=127.0.0.1:${port}`, `--node-id=${id}`, '--cluster-name=lost'];
      expect(await bench.run('restore ARCHIVE', dataDirectory, ...flags)).toMatchObject({
        status: 0,
      });
    });
    expect((await restored.get('a'))?.value.toString()).toBe('precious');
    await bench.untilArchived(await restored.put('a', 'changed'));
    const written = await restored.put('b', 'new');
    await bench.untilArchived(written);
    await bench.stop();
    const { status, err } = await bench.run(
      'restore ARCHIVE --node-id 6787',
      `${bench.folder}-node`,
    );
    const [first, second] = [...err.matchAll(/(\S+) +ends at revision/g)].map(([, path]) => path);
    expect({ status, first }).toEqual({ status: 2, first: life });
    expect((await bench.restoreModel(undefined, first)).size).toBe(1);
    expect(await bench.restoreModel(undefined, second)).toEqual(await readModel(restored));
    expect(
      (await bench.run(`undo b --rev ${written.revision} --archive ARCHIVE --yes`)).status,
    ).toBe(0);
    expect((await readModel(restored)).size).toBe(1);
  });

  test('the longest key stops neither `history` nor the archiver, which saves it at SIGTERM', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1 });
    const client = await connect();
    bench.endpoints = cluster.endpoints.join();
    const words = ['archive', 'run', bench.folder, '--endpoints', bench.endpoints];
    const archiver = spawnRelevo(words);
    try {
      await untilDoctorSays('ok    archive');
      await expect(client.put('k'.repeat(LONGEST_KEY + 1), '')).rejects.toThrow(
        'MAX_REQUEST_BYTES',
      );
      await client.put('k'.repeat(LONGEST_KEY), '');
      expect((await bench.run('history')).status).toBe(0);
    } finally {
      archiver.child.kill('SIGTERM');
    }
    expect(await archiver).toMatchObject({ status: 0 });
    expect((await bench.restoreModel()).size).toBe(1);
  });

  test('the last line says what is not saved, also if the archiver could not collect it', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1 });
    const client = await connect();
    bench.endpoints = cluster.endpoints.join();
    await bench.start('wrote the base');
    const saved = await client.put('a', 'saved');
    await bench.untilArchived(saved);
    await bench.stop();
    expect(bench.log).toContain(
      `stopped; the archive has all writes, up to revision ${saved.revision}\n`,
    );
    await bench.start('continuing', '--timeout=1s');
    // The archiver closes its series when the cluster fails. Without its folder, it cannot continue that series.
    const name = cluster.nodes[0]?.name ?? '';
    await cluster.kill(name);
    await bench.untilLogged('next attempt in 0.5 s');
    renameSync(bench.folder, `${bench.folder}-away`);
    await cluster.start(name);
    const { revision } = await client.put('a', 'not saved');
    await bench.stop(8);
    expect(bench.log).toContain(
      `stopped; the archive ends at revision ${saved.revision}; the changes from there to revision ${revision} are NOT saved\n`,
    );
  });

  test('the archiver goes on while a renewal of its certificate is half written', async () => {
    const { cluster } = await idleCluster({ nodes: 1, tls: true });
    await cluster.startAll();
    const issued = join(cluster.nodes[0]?.dataDirectory ?? '', '../tls/clients/prompt');
    const own = `${bench.folder}-tls`;
    cpSync(issued, own, { recursive: true });
    bench.endpoints = cluster.endpoints.join();
    await bench.start('wrote the base', `--tls-dir=${own}`);
    rmSync(join(own, 'client.key'));
    await bench.run('set a 1', `--tls-dir=${issued}`);
    await bench.stop();
    expect((await bench.restoreModel()).size).toBe(1);
  });
});

const SEEDS = seeds(sized(1));
const STEPS = IS_FULL_SIZE ? 40 : 20;

/** Runs commands in this process, and can kill the leader while one of their transactions is in flight. */
class Operator {
  kills = 0;
  readonly #fixture: Fixture;
  #victim: string | null = null;
  #restarted = Promise.resolve();

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
  }

  observe(client: RelevoClient): void {
    const send = client.txn.bind(client);
    // At the first answer, the other transactions of an undo are on their way through the cluster.
    client.txn = (...args) => send(...args).finally(() => this.#killVictim());
  }

  async killLeaderAtNextWrite(): Promise<void> {
    await this.#restarted;
    this.#victim = await leaderOf(this.#fixture.cluster);
  }

  async close(): Promise<void> {
    this.#victim = null;
    await this.#restarted;
  }

  run(line: string): ReturnType<typeof relevo> {
    const { directory, environment } = this.#fixture;
    const onConnect = (client: RelevoClient) => this.observe(client);
    return relevo(line.split(' '), { directory, environment, onConnect });
  }

  #killVictim(): void {
    const name = this.#victim;
    if (name === null) return;
    this.#victim = null;
    this.kills += 1;
    const { cluster } = this.#fixture;
    this.#restarted = cluster
      .kill(name)
      .then(() => cluster.start(name))
      .then(() => cluster.waitUntilReady());
  }
}

/** A key with a lease, now or in the past, stays as it is. */
function afterUndo(now: Model, past: Model): Model {
  const isLeased = ([key]: [string, unknown]): boolean =>
    [now, past].some((model) => (model.get(key)?.lease ?? 0) !== 0);
  return new Map([...[...now].filter(isLeased), ...[...past].filter((entry) => !isLeased(entry))]);
}

/** Goes back to each revision of a random history while leaders are killed, and compares the keys with a model. */
describe('undo and the archive beside a model', () => {
  const archive = new ArchiveBench();

  test.each(SEEDS)(
    'seed %i: each revision comes back',
    async (seed) => {
      const fixture = await ownCluster({});
      const random = new Random(seed);
      const operator = new Operator(fixture);
      afterTest(() => operator.close());
      const client = await fixture.connect();
      operator.observe(client);
      const history = new RandomHistory(client, random);
      const expectKeysOf = async (revision: number, line: string): Promise<void> => {
        const before = await readModel(client);
        const { status, err } = await operator.run(
          `${line} --yes --batch ${random.pick([1, 3, 125])}`,
        );
        const past: Model = history.states.get(revision) ?? new Map();
        const keys = afterUndo(before, past);
        const isBack = [...past].every(
          ([key, pair]) => pair.lease !== 0 || keys.get(key)?.lease === 0,
        );
        const expected = isBack && !isDeepStrictEqual(keys, before) ? 0 : 1;
        expect({ line, err, status, keys: await readModel(client) }).toEqual({
          line,
          err,
          status: expected,
          keys,
        });
      };
      archive.endpoints = fixture.endpoint;
      await archive.start('wrote the base');
      for (let step = 0; step < STEPS; step++) {
        if (step === STEPS / 2) await operator.killLeaderAtNextWrite();
        await history.step();
      }
      const revisions = [...history.states.keys()].filter((revision) => revision > 1);
      const newest = Math.max(...revisions);
      await expectKeysOf(newest - 1, `undo --rev ${newest}`);
      for (const [index, revision] of random.shuffle([...revisions]).entries()) {
        if (index % (STEPS / 4) === 0) await operator.killLeaderAtNextWrite();
        await expectKeysOf(revision, `undo --all --since ${revision + 1}`);
      }
      await archive.untilArchived(await client.put('last', 'write'));
      expect(await archive.restoreModel()).toEqual(await readModel(client));
      for (const [revision, keys] of history.states)
        expect({ revision, keys: await archive.restoreModel(revision) }).toEqual({
          revision,
          keys,
        });
      expect(operator.kills).toBeGreaterThanOrEqual(3);
    },
    300_000,
  );
});
