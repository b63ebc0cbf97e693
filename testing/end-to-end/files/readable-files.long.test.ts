/** The files that a node writes for people, and the commands that read them. */
import { execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { status as codes } from '@grpc/grpc-js';
import { adminClient } from '#runtime/rpc/admin/admin.js';
import { FORWARDED_MAX } from '#runtime/rpc/admin/hash-keys.js';
import type { Cluster, ClusterNode } from '#tools/cluster/index.js';
import { Connection } from '../../etcd/connection.js';
import { posixTest } from '../../jest/needs.js';
import {
  afterTest,
  followersOf,
  leaderOf,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  sharedCluster,
  spawnRelevo,
  until,
} from '../fixture.js';
import { pageOf } from '../processes.js';

const MANY_SNAPSHOTS = { environment: { SNAPSHOT_ENTRIES: '100', QUIET_SNAPSHOT: '500ms' } };

const pathOf = ({ dataDirectory }: ClusterNode): string => join(dataDirectory, 'keys.txt');

function textOf(node: ClusterNode): string {
  try {
    return readFileSync(pathOf(node), 'utf8');
  } catch {
    return '';
  }
}

/** Waits until all nodes have written this revision. Returns their different texts. */
async function textsAt({ nodes }: Cluster, revision: number): Promise<string[]> {
  await until(`every keys.txt has revision ${revision}`, () =>
    nodes.every((node) => textOf(node).startsWith(`# revision ${revision}\n`)),
  );
  return [...new Set(nodes.map(textOf))];
}

/** keys.txt on real nodes, and the commands that show and compare it. */
describe('keys.txt and inspect', () => {
  test('inspect describes the entries, and --follow shows new ones', async () => {
    const { cluster, connect } = await ownCluster(ONE_NODE);
    const { dataDirectory } = cluster.node('ada');
    const client = await connect();
    const following = spawnRelevo(['inspect', '--follow', dataDirectory]);
    afterTest(() => following.child.kill());
    let shown = '';
    following.child.stdout?.on('data', (data: Buffer) => (shown += data.toString()));
    await until('it has begun', () => shown.includes('ENTRY'));
    await client.put('hostile', '\u009b2J\u202e');
    await client.put('x', '1');
    await until('it shows the put', () => /^\d+ +\d+ +put x = 1$/m.test(shown));
    following.child.kill('SIGINT');
    expect(await following).toMatchObject({ status: 130, err: '' });

    const { out } = await relevo(['inspect', dataDirectory]);
    expect(out).toMatch(/ put x = 1$/m);
    expect(out).not.toContain('note');
    const json = await relevo(['inspect', '--json', dataDirectory]);
    expect(out + json.out).not.toMatch(/[\u009b\u202e]/);
    expect(JSON.stringify(JSON.parse(json.out))).toContain('\u009b2J\u202e');
  });

  test('an import of keys.txt does not bring back a lock', async () => {
    const { cluster, connect, relevo: run, directory } = await ownCluster(ONE_NODE);
    const client = await connect();
    const lock = await client.lock('app/lock');
    const [text = ''] = await textsAt(cluster, (await client.put('app/colour', 'blue')).revision);
    expect(text).toContain('\n# with a lease: app/lock');
    writeFileSync(join(directory, 'copy.txt'), text);
    await lock.release();
    await client.delete({ prefix: 'app/' });
    expect(await run('import', join(directory, 'copy.txt'), '--yes')).toMatchObject({ status: 0 });
    expect((await run('ls', 'app/', '--keys')).out).toBe('app/colour\n');
  });

  test('a file that is too large to keep fresh names no node, but commands that show and compare the keys', async () => {
    const { cluster, connect, relevo: run } = await ownCluster(ONE_NODE);
    const ada = cluster.node('ada');
    const client = await connect();
    const keys = Array.from({ length: 20 }, (_, at) => `large/${10 + at}`);
    const value = 'v'.repeat(1_000_000);
    for (const key of keys) await client.put(key, value);
    await until('keys.txt says that it is outdated', () => textOf(ada).startsWith('# outdated '));

    const text = textOf(ada);
    const [list = [], compare = []] = [...text.matchAll(/run: relevo (.*)/g)].map((match) =>
      match[1]?.split(' '),
    );
    expect(text.includes(ada.address)).toBe(false);
    expect(await outputOf(run(...compare))).toContain('SHA256');
    const out = await outputOf(run(...list));

    const rows = out.split('\n').map((line) => line.split('\t'));
    expect(rows.filter((row) => row[1] === value).map(([key]) => key)).toEqual(keys);
  });

  test('all nodes have the same file, and inspect --cluster shows its checksum, through a proxy and through a node', async () => {
    const { cluster, connect } = await sharedCluster(MANY_SNAPSHOTS);
    const client = await connect();
    await client.delete({ all: true });
    await client.put('greeting', 'hi');
    await client.put('config', '{"città": "Roma"}');
    const { revision } = await client.put('greeting', 'hello');
    const text = `# revision ${revision}\nconfig = {"città": "Roma"}\ngreeting = hello\n`;
    expect(await textsAt(cluster, revision)).toEqual([text]);
    const sha256 = createHash('sha256').update(text).digest('hex');

    for (const endpoint of [cluster.endpoints.join(), cluster.node('bob').address]) {
      const { status, out } = await relevo([
        'inspect',
        '--cluster',
        '--json',
        '--endpoints',
        endpoint,
      ]);
      expect(status).toBe(0);
      expect(JSON.parse(out)).toMatchObject({
        revision,
        nodes: [{ sha256 }, { sha256 }, { sha256 }],
      });
    }
  });

  test('a flood of requests for checksums does not become a flood of connections to a node', async () => {
    const { cluster } = await sharedCluster(MANY_SNAPSHOTS);
    const node = (await cluster.status()).nodes[0]?.state?.nodeId ?? 0;
    const admin = adminClient(cluster.endpoints[0] ?? '', null);
    const ask = (revision: number): Promise<codes> =>
      new Promise((resolve) => {
        admin.hashKeys({ node, revision }, (error) => resolve(error?.code ?? codes.OK));
      });
    try {
      // The node waits for this revision, so the calls overlap.
      const flood = Array.from({ length: 2 * FORWARDED_MAX }, () => ask(Number.MAX_SAFE_INTEGER));
      expect(new Set(await Promise.all(flood))).toEqual(
        new Set([codes.OK, codes.RESOURCE_EXHAUSTED]),
      );
      expect(await ask(0)).toBe(codes.OK);
    } finally {
      admin.close();
    }
  });

  test('inspect --cluster gives its verdict under writes, and names a node that is gone', async () => {
    const { cluster, connect } = await sharedCluster(MANY_SNAPSHOTS);
    const client = await connect();
    const [gone = ''] = await followersOf(cluster);
    await cluster.kill(gone);
    const compared = relevo(['inspect', '--cluster', '--endpoints', cluster.endpoints.join()]);
    const ended = new AbortController();
    void compared.finally(() => ended.abort());
    for (let count = 0; !ended.signal.aborted; count++) await client.put('count', String(count));

    const { status, out } = await compared;
    expect(out).toContain(`${gone} is not compared: it is unreachable`);
    expect(out).toMatch(/^equal: \w+ and \w+ have/m);
    expect(status).toBe(0);
  });

  test('a start does not read it, and writes it again without a new write', async () => {
    const { cluster, connect } = await sharedCluster(MANY_SNAPSHOTS);
    const { revision } = await (await connect()).put('kept', 'yes');
    const before = await textsAt(cluster, revision);
    const [damaged = '', missing = ''] = await followersOf(cluster);
    await Promise.all([cluster.kill(damaged), cluster.kill(missing)]);
    writeFileSync(pathOf(cluster.node(damaged)), '# revision 999\nkept = no\n');
    writeFileSync(`${pathOf(cluster.node(damaged))}.tmp`, 'half');
    rmSync(pathOf(cluster.node(missing)));
    await Promise.all([cluster.start(damaged), cluster.start(missing)]);

    expect(await textsAt(cluster, revision)).toEqual(before);
  });

  test('a node that caught up by a snapshot has the same file', async () => {
    const { cluster, connect } = await sharedCluster(MANY_SNAPSHOTS);
    const client = await connect();
    const [behind = ''] = await followersOf(cluster);
    await cluster.kill(behind);
    await Promise.all(Array.from({ length: 300 }, (_, at) => client.put(`key ${at}`, 'value')));
    const { revision } = await client.put('last', 'one');
    await until('the others have a snapshot of all entries', async () => {
      const { nodes } = await cluster.status();
      const others = nodes.filter(({ state }) => state?.name !== behind);
      return others.every(
        ({ state }) => state?.revision === revision && state.snapshotIndex > state.lastIndex - 5,
      );
    });
    await cluster.start(behind);

    expect(await textsAt(cluster, revision)).toHaveLength(1);
    const metrics = await pageOf(cluster.node(behind), '/metrics');
    expect(metrics).toMatch(/^relevo_snapshots_installed_total\S* [1-9]/m);
  });
});

/** Runs the command that stands before this description in the README, and returns its lines. */
function runPrinted({ dataDirectory: cwd }: ClusterNode, description: string): string[] {
  const readme = readFileSync(join(cwd, 'README.txt'), 'utf8');
  const [, command = 'false'] = new RegExp(`^  (.*\\S)  +${description}`, 'm').exec(readme) ?? [];
  return execSync(command, { cwd, encoding: 'utf8' }).trimEnd().split('\n');
}

/** A node's directory explains itself: the commands of its README.txt work as printed. */
describe("a node's README", () => {
  posixTest('its commands print the writes and the leaders, equal on all nodes', async () => {
    const { cluster, connect, endpoint } = await ownCluster({});
    const client = await connect();
    const etcdClient = await Connection.open(endpoint);
    afterTest(() => etcdClient.close());
    const write = async (key: string): Promise<void> => {
      await client.put(`${key}1`, 'Grüße');
      await client.txn({ success: [{ kind: 'put', key: `${key}2`, value: '"leader":' }] });
      await client.delete(`${key}3`);
      await etcdClient.call('Put', { key: Buffer.from(`${key}4`), value: Buffer.of(0, 255) });
      const deletion = { request_delete_range: { key: Buffer.from(`${key}5`) } };
      await etcdClient.call('Txn', { success: [deletion] });
      await etcdClient.call('DeleteRange', { key: Buffer.from(`${key}6`) });
    };
    await write('a');
    const first = await leaderOf(cluster);
    await cluster.kill(first);
    await write('b');
    const second = await leaderOf(cluster);
    await cluster.start(first);

    const outputs = (description: string): string[][] =>
      cluster.nodes.map((node) => runPrinted(node, description));
    await until('all nodes have the last write', () =>
      outputs('the writes').every((lines) => lines.join().includes('"b6"')),
    );
    const [writes = [], ...others] = outputs('the writes');
    expect(others).toEqual([writes, writes]);
    // A retry may be in the log twice.
    const keys = new Set(writes.map((line) => /"key":"(\w+)"/.exec(line)?.[1]));
    expect([...keys].join(' ')).toBe('a1 a2 a3 a4 a5 a6 b1 b2 b3 b4 b5 b6');
    for (const lines of outputs('the leader')) {
      const names = lines.map((line) => /"leader":"(\w+)"/.exec(line)?.[1]);
      expect(names).toEqual(expect.arrayContaining([first, second]));
      expect(names).not.toContain(undefined);
    }
    for (const { dataDirectory } of cluster.nodes) {
      expect(readdirSync(join(dataDirectory, 'snapshots'))).toEqual([]);
      expect(readdirSync(dataDirectory)).not.toContain('quarantine');
    }
  });
});
