/**
 * No generated id comes twice, and running clients notice a cluster with other data. docs/decisions.md#epochs says why.
 */
import { once } from 'node:events';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { Relevo } from '#services/client/index.js';
import type { Cluster, ClusterNode } from '#tools/cluster/index.js';
import { Watches } from '../../etcd/watches.js';
import {
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  spawnRelevo,
  until,
  untilRecorded,
} from '../fixture.js';
import { logOf, wipe } from '../processes.js';
import { runService } from '../service.js';

const run = (...words: string[]): Promise<string> => outputOf(relevo(words));

async function backUp(cluster: Cluster, name: string): Promise<string> {
  const file = join(cluster.dataDirectory, name);
  await run('backup', file, '--endpoints', cluster.endpoints.join());
  return file;
}

function restoreWords(cluster: Cluster, node: ClusterNode, file: string): string[] {
  const nodes = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
  const whose = [`--nodes=${nodes}`, `--cluster-name=${cluster.name}`, `--node-id=${node.id}`];
  return ['restore', file, node.dataDirectory, ...whose];
}

async function post<Response>(cluster: Cluster, path: string, body: object): Promise<Response> {
  const request = { method: 'POST', headers: { connection: 'close' }, body: JSON.stringify(body) };
  const response = await fetch(`http://${cluster.endpoints.join()}/v3/${path}`, request);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Response;
}

/** The ids that a program gets, which does the same in each life of the cluster. */
async function idsOf(cluster: Cluster, client: Relevo) {
  const { requestId } = await client.put('config', 'first');
  const lock = await client.lock('job', { ttl: 600 });
  const { header } = await post<{ header: { cluster_id: string } }>(cluster, 'kv/range', {
    key: 'YQ==',
  });
  const ids = {
    session: requestId.split(':')[0],
    lease: lock.lease,
    lockKey: lock.key,
    cluster: header.cluster_id,
  };
  return { lock, ids };
}

/** Each takes its copy of the data, and returns what the operator later does to the stopped node. */
const REPLACEMENTS: Record<
  string,
  (cluster: Cluster, node: ClusterNode) => Promise<() => unknown>
> = {
  wiped: (_: Cluster, node: ClusterNode) => Promise.resolve(() => wipe(node)),
  async restored(cluster: Cluster, node: ClusterNode) {
    const file = await backUp(cluster, 'backup');
    return () => {
      wipe(node);
      return run(...restoreWords(cluster, node, file));
    };
  },
  async 'set back'(cluster: Cluster, node: ClusterNode) {
    const copy = `${node.dataDirectory}.copy`;
    await cluster.stop(node.name);
    cpSync(node.dataDirectory, copy, { recursive: true });
    await cluster.start(node.name);
    await cluster.waitUntilReady();
    return () => {
      wipe(node);
      cpSync(copy, node.dataDirectory, { recursive: true });
    };
  },
};

describe('identities', () => {
  test.each(Object.entries(REPLACEMENTS))(
    'a cluster that is %s behind running clients gives new ids, and ends their locks and watches',
    async (how, prepare) => {
      const { cluster, connect } = await ownCluster({ nodes: 1 });
      const replace = await prepare(cluster, cluster.node('ada'));
      const old = await connect();
      const before = await idsOf(cluster, old);
      let revision = 0;
      for (let n = 0; n < 20; n++) ({ revision } = await old.put('other', 'old'));
      await post(cluster, 'kv/range', { key: btoa('config') });
      const watch = old.watch({ key: 'config' });
      await watch.next();
      await old.election('boss').campaign('old');
      const leaders = old.election('boss').observe();
      await leaders.next();
      const lost = once(before.lock.signal, 'abort');
      await old.put('settings/gone', 'old');
      const mirror = await old.mirror('settings/');

      await cluster.stop('ada');
      await replace();
      await cluster.start('ada');
      await cluster.waitUntilReady();
      const after = await idsOf(cluster, await connect());

      const names = Object.keys(before.ids) as (keyof typeof before.ids)[];
      expect(names.filter((name) => before.ids[name] === after.ids[name])).toEqual(
        how === 'set back' ? ['cluster'] : [],
      );
      const reading = async (): Promise<void> => {
        for await (const { changes } of watch) expect(changes).toEqual([]);
      };
      await expect(reading()).rejects.toMatchObject({ code: 'cluster-replaced' });
      await lost;
      expect((await old.txn({ compares: [before.lock.isOwner] })).succeeded).toBe(false);
      await old.put('config', 'the old client can go on');
      expect((await leaders.next()).value).toBeNull();
      await old.put('settings/added', 'new');
      await until('the mirror has read again', () => mirror.get('added') !== undefined);
      expect(mirror.toJSON()).toEqual({ added: 'new' });

      // As an etcd client continues after its stream has broken.
      const stream = new Watches(cluster.endpoints.join());
      const { responses } = await stream.create({
        key: Buffer.from('config'),
        start_revision: revision + 1,
      });
      await stream.untilRevision(Infinity).finally(() => stream.close());
      expect(responses[1]).toHaveProperty('compact_revision');
    },
  );

  test('a lock leaves numbered keys alone, and also a key that has the name of its own', async () => {
    const { connect } = await ownCluster(ONE_NODE);
    const client = await connect();
    const fill = (name: string, first: number) => {
      const keys = Array.from({ length: 100 }, (_, at) => `${name}/${(first + at).toString(16)}`);
      return client.txn({ success: keys.map((key) => ({ kind: 'put', key, value: 'data' })) });
    };
    await fill('orders', 1);
    await expect(client.tryLock('orders')).rejects.toThrow('the key "orders/1" blocks "orders"');
    await fill('guessed', Number((await client.lease.grant(60)).lease));
    await expect(client.tryLock('guessed')).rejects.toMatchObject({ code: 'key-in-use' });
    const { pairs } = await client.range({ all: true });
    expect(pairs.filter(({ text }) => text === 'data')).toHaveLength(200);
  });

  test('the id of a removed member is not given again, also after a restart or a recovery', async () => {
    const { cluster } = await ownCluster({ nodes: 1 });
    const ids: string[] = [];
    for (const next of ['add', 'restart', 'recover', 'end']) {
      const learner = { peerURLs: ['http://127.0.0.1:9'], isLearner: true };
      const { member } = await post<{ member: { ID: string } }>(
        cluster,
        'cluster/member/add',
        learner,
      );
      ids.push(member.ID);
      await post(cluster, 'cluster/member/remove', { ID: member.ID });
      if (next === 'add' || next === 'end') continue;
      await cluster.stop('ada');
      if (next === 'recover')
        await run('recover', cluster.node('ada').dataDirectory, '--new-cluster');
      await cluster.start('ada');
      await cluster.waitUntilReady();
    }
    expect(new Set(ids).size).toBe(4);
  });

  test('a node from before a wipe is refused', async () => {
    const { cluster, connect } = await ownCluster({});
    const ada = cluster.node('ada');
    const oldDisk = `${ada.dataDirectory}.copy`;
    await (await connect()).put('k', 'old');
    for (const { name } of cluster.nodes) await cluster.stop(name);
    cpSync(ada.dataDirectory, oldDisk, { recursive: true });
    cluster.nodes.forEach(wipe);
    for (const { name } of cluster.nodes) await cluster.start(name);
    await cluster.waitUntilReady();
    const client = await connect();
    await client.put('k', 'new');
    await untilRecorded(cluster);
    await cluster.stop('ada');
    wipe(ada);
    cpSync(oldDisk, ada.dataDirectory, { recursive: true });
    await cluster.start('ada');
    await until('cy refuses ada', () => logOf(cluster.node('cy')).includes('from before a wipe'));
    for (let n = 0; n < 6; n++) expect((await client.get('k'))?.text).toBe('new');
  });

  test('empty nodes with default settings wait for the restored one, whose first restore is killed', async () => {
    const { cluster, connect } = await ownCluster({});
    const ada = cluster.node('ada');
    await (await connect()).put('k', 'saved');
    const file = await backUp(cluster, 'backup');
    for (const { name } of cluster.nodes) await cluster.kill(name);
    cluster.nodes.forEach(wipe);

    // It waits for its input.
    const killed = spawnRelevo(restoreWords(cluster, ada, '-'), { input: new PassThrough() });
    await until('it has begun', () =>
      existsSync(join(ada.dataDirectory, 'unfinished-restore.txt')),
    );
    killed.child.kill('SIGKILL');
    await killed;
    for (const name of ['bob', 'cy']) await cluster.start(name);
    expect(await runService('follower', ada.process.settings.environment)).toEqual({
      status: 2,
      output: expect.stringContaining('Run relevo restore again') as string,
    });
    await until('cy says for whom it waits', () =>
      logOf(cluster.node('cy')).includes(`has no data, and waits for the node at ${ada.address}`),
    );

    await run(...restoreWords(cluster, ada, file));
    await cluster.start('ada');
    await cluster.waitUntilReady();
    expect((await (await connect()).get('k'))?.text).toBe('saved');
  });
});
