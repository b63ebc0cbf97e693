/** Debian's `etcdctl` (3.4) works with a cluster as with etcd, also while the leader dies. */
import { spawnSync } from 'node:child_process';
import { execa } from 'execa';
import type { Cluster } from '#tools/cluster/index.js';
import { afterTest, emptyCluster, leaderOf, until } from '../fixture.js';
import { needs } from '../../jest/needs.js';

const isInstalled = spawnSync('etcdctl', ['version']).status === 0;

/** The part of the answers that the tests read. */
interface Json {
  readonly header: { readonly revision: number; readonly member_id: number };
  readonly kvs?: readonly { readonly key: string; readonly mod_revision: number }[];
  readonly count?: number;
  readonly more?: boolean;
  readonly members?: readonly { readonly ID: number; readonly clientURLs: readonly string[] }[];
}

needs('etcd-client', isInstalled)('etcdctl', () => {
  let cluster: Cluster;
  beforeEach(async () => {
    ({ cluster } = await emptyCluster());
  });

  function run(words: readonly string[], input = '') {
    const child = execa('etcdctl', ['--endpoints', cluster.endpoints.join(), ...words], {
      env: { ETCDCTL_API: '3' },
      input,
      reject: false,
      stripFinalNewline: false,
    });
    afterTest(() => child.kill());
    return child;
  }

  /** The output of a command that succeeds. */
  async function etcdctl(...words: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await run(words);
    if (exitCode !== 0) throw new Error(`etcdctl ${words.join(' ')}: ${stderr}`);
    return stdout;
  }

  async function json(...words: string[]): Promise<Json> {
    return JSON.parse(await etcdctl(...words, '--write-out', 'json')) as Json;
  }

  async function errorOf(...words: string[]): Promise<string> {
    const { stderr } = await run(words);
    return /^Error: (.*)$/m.exec(stderr)?.[1] ?? `no error: ${stderr}`;
  }

  const keys = ({ kvs = [] }: Json): string =>
    kvs.map(({ key }) => Buffer.from(key, 'base64').toString()).join(' ');

  test('put, get with all its options, del', async () => {
    await etcdctl('put', 'g/a', '3');
    await etcdctl('put', 'g/b', '1');
    await etcdctl('put', 'g/c', '2');
    expect(await etcdctl('put', 'g/a', '4', '--prev-kv')).toBe('OK\ng/a\n3\n');
    expect(await etcdctl('get', 'g/a')).toBe('g/a\n4\n');
    expect(await etcdctl('get', 'g/', '--prefix', '--keys-only')).toBe('g/a\n\ng/b\n\ng/c\n\n');
    expect(await json('get', 'g/', '--prefix', '--limit', '2')).toMatchObject({
      count: 3,
      more: true,
    });
    expect(keys(await json('get', 'g/b', 'g/z'))).toBe('g/b g/c');
    expect(keys(await json('get', 'g/b', '--from-key'))).toBe('g/b g/c');
    const sorted = (...words: string[]): Promise<Json> => json('get', 'g/', '--prefix', ...words);
    expect(keys(await sorted('--sort-by', 'VALUE'))).toBe('g/b g/c g/a');
    expect(keys(await sorted('--sort-by', 'MODIFY', '--order', 'DESCEND'))).toBe('g/a g/c g/b');
    expect(keys(await sorted('--order', 'DESCEND', '--limit', '1'))).toBe('g/c');
    const { kvs, header } = await json('get', 'g/a', '--consistency', 's');
    const before = (kvs?.[0]?.mod_revision ?? 0) - 1;
    expect(await etcdctl('get', 'g/a', '--rev', String(before))).toBe('g/a\n3\n');
    expect(await errorOf('get', 'g/a', '--rev', String(header.revision + 9))).toBe(
      'etcdserver: mvcc: required revision is a future revision',
    );
    expect(await errorOf('put', '', 'x')).toBe('etcdserver: key is not provided');
    expect(await errorOf('put', 'g/none', '--ignore-value')).toBe('etcdserver: key not found');
    expect(await etcdctl('del', 'g/', '--prefix', '--prev-kv')).toBe('3\ng/a\n4\ng/b\n1\ng/c\n2\n');
  });

  test('txn: both branches, and two puts of one key', async () => {
    await etcdctl('put', 't', '1');
    const branches = 'put t 2\nget t\n\nget t\n\n';
    const succeeded = await run(['txn'], `value("t") = "1"\n\n${branches}`);
    expect(succeeded.stdout).toBe('SUCCESS\n\nOK\n\nt\n2\n');
    const failed = await run(['txn'], `mod("t") = "1"\n\n${branches}`);
    expect(failed.stdout).toBe('FAILURE\n\nt\n2\n');
    const twice = await run(['txn'], '\n\nput t 3\nput t 4\n\n\n');
    expect(twice.stderr).toContain('etcdserver: duplicate key given in txn request');
  });

  test('compaction', async () => {
    await etcdctl('put', 'c', '1');
    const { header } = await json('put', 'c', '2');
    const revision = String(header.revision);
    expect(await etcdctl('compaction', revision)).toBe(`compacted revision ${revision}\n`);
    const compacted = 'etcdserver: mvcc: required revision has been compacted';
    expect(await errorOf('compaction', revision)).toBe(compacted);
    expect(await errorOf('get', 'c', '--rev', String(header.revision - 1))).toBe(compacted);
    expect(await etcdctl('get', 'c', '--rev', revision)).toBe('c\n2\n');
  });

  test('lease: grant, put, keep-alive, timetolive, list, revoke', async () => {
    const grant = /^lease (\w+) granted with TTL\(60s\)\n$/;
    const lease = grant.exec(await etcdctl('lease', 'grant', '60'))?.[1] ?? '';
    await etcdctl('put', 'l', 'x', '--lease', lease);
    expect(await etcdctl('lease', 'keep-alive', lease, '--once')).toBe(
      `lease ${lease} keepalived with TTL(60)\n`,
    );
    expect(await etcdctl('lease', 'timetolive', lease, '--keys')).toMatch(
      /granted with TTL\(60s\), remaining\((59|60)s\), attached keys\(\[l\]\)\n$/,
    );
    expect(await etcdctl('lease', 'list')).toBe(`found 1 leases\n${lease}\n`);
    expect(await etcdctl('lease', 'revoke', lease)).toBe(`lease ${lease} revoked\n`);
    expect(await etcdctl('get', 'l')).toBe('');
    expect(await etcdctl('lease', 'timetolive', lease)).toBe(`lease ${lease} already expired\n`);
    expect(await errorOf('lease', 'revoke', lease)).toContain('requested lease not found');
  });

  test('member list, endpoint status and health, alarm list, move-leader', async () => {
    const urls = cluster.endpoints.map((endpoint) => `http://${endpoint}`);
    const { members = [] } = await json('member', 'list');
    expect(members.map(({ ID, clientURLs }) => [ID, clientURLs])).toEqual(
      cluster.nodes.map(({ id }) => [id, urls]),
    );
    expect(await etcdctl('endpoint', 'status')).toMatch(/, 3\.7\.4, [\d.]+ k?B, true, false, /);
    expect(await run(['endpoint', 'health'])).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('is healthy') as string,
    });
    expect(await etcdctl('alarm', 'list')).toBe('');
    const leader = cluster.node(await leaderOf(cluster)).id;
    const other = cluster.nodes.find(({ id }) => id !== leader)?.id ?? 0;
    const names = [leader, other].map((id) => id.toString(16)).join(' to ');
    expect(await etcdctl('move-leader', other.toString(16))).toBe(
      `Leadership transferred from ${names}\n`,
    );
    expect(cluster.node(await leaderOf(cluster)).id).toBe(other);
  });

  test('when the leader is killed, no put fails, a watch misses nothing, and a lease is kept alive', async () => {
    const watcher = run(['watch', '--prefix', 'w/']);
    let events = '';
    watcher.stdout.on('data', (data: Buffer) => (events += data.toString()));
    await until('the watch has begun', async () => {
      await etcdctl('put', 'w/0', 'begins');
      return events !== '';
    });
    const failures: string[] = [];
    let puts = 0;
    let isOver = false;
    const writer = async (name: number): Promise<void> => {
      for (let count = 1; !isOver; count += 1) {
        const { exitCode, stderr } = await run(['put', `w/${name}`, String(count)]);
        if (exitCode !== 0) failures.push(stderr);
        puts += 1;
      }
    };
    const writers = [1, 2, 3, 4].map(writer);
    const lease = / (\w+) /.exec(await etcdctl('lease', 'grant', '3'))?.[1] ?? '';
    await etcdctl('put', 'kept', 'x', '--lease', lease);
    const keeper = run(['lease', 'keep-alive', lease]);
    let kept = 0;
    keeper.stdout.on('data', () => (kept += 1));
    const morePuts = (): Promise<void> => {
      const goal = puts + 20;
      return until('there are 20 more puts', () => puts >= goal, 60_000);
    };
    await morePuts();
    const killed = await leaderOf(cluster);
    await cluster.kill(killed);
    await morePuts();
    isOver = true;
    await Promise.all(writers);
    expect(failures).toEqual([]);
    // Each one comes a second after the last, so the lease would have ended without them.
    const goal = kept + 5;
    await until('the lease is kept alive', () => kept >= goal, 60_000);
    expect(await etcdctl('get', 'kept')).toBe('kept\nx\n');
    const seenOf = (name: number): number[] =>
      [...events.matchAll(new RegExp(`^PUT\\nw/${name}\\n(\\d+)$`, 'gm'))].map((found) =>
        Number(found[1]),
      );
    await until('all events are there', () => [1, 2, 3, 4].flatMap(seenOf).length >= puts);
    for (const name of [1, 2, 3, 4]) {
      const seen = seenOf(name);
      expect(seen).toEqual(seen.map((_, at) => at + 1));
    }
    expect([1, 2, 3, 4].flatMap(seenOf)).toHaveLength(puts);
    expect(await leaderOf(cluster)).not.toBe(killed);
  });
});
