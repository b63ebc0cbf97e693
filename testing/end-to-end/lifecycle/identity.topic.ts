/** No generated id comes twice, and running clients notice a cluster with other data. docs/decisions/epochs.md says why. */
import { once } from 'node:events';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Relevo } from '../../../services/client/index.js';
import { untilItAnswers } from '../../../tools/bench/etcd/etcd-cluster.js';
import type { Cluster, ClusterNode } from '../../../tools/cluster/index.js';
import { Watches } from '../../etcd/watches.js';
import { idleCluster, ONE_NODE, outputOf, ownCluster, relevo, until } from '../fixture.js';
import { logOf, wipe } from '../processes.js';

const run = (...words: string[]): Promise<string> => outputOf(relevo(words));

async function backUp(cluster: Cluster, name: string): Promise<string> {
  const file = join(cluster.dataDirectory, name);
  await run('backup', file, '--endpoints', cluster.endpoints.join());
  return file;
}

async function restore(cluster: Cluster, node: ClusterNode, file: string): Promise<void> {
  const nodes = cluster.nodes.map(({ id, address }) => `${id}=${address}`).join();
  wipe(node);
  await run(
    'restore',
    file,
    node.dataDirectory,
    `--nodes=${nodes}`,
    `--cluster-name=${cluster.name}`,
    `--node-id=${node.id}`,
  );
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
    return () => restore(cluster, node, file);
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
      const { cluster, connect } = await idleCluster({ nodes: 1 });
      // After `waitUntilReady`, a node with an empty disk would no longer form a new cluster.
      await cluster.startAll();
      await untilItAnswers(cluster.endpoints.join());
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
    expect(await client.tryLock('orders')).toBeNull();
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

  test('a node from before a wipe is refused by one that it never knew', async () => {
    const { cluster, connect } = await idleCluster({});
    for (const { name } of cluster.proxies) await cluster.start(name);
    for (const name of ['ada', 'bob']) await cluster.start(name);
    const client = await connect();
    await client.put('k', 'old');
    await client.put('k', 'old');
    for (const name of ['ada', 'bob']) await cluster.stop(name);
    wipe(cluster.node('bob'));
    for (const name of ['bob', 'cy']) await cluster.start(name);
    await client.put('k', 'new');
    await cluster.start('ada');
    await until('cy refuses ada', () => logOf(cluster.node('cy')).includes('from before a wipe'));
    for (let n = 0; n < 6; n++) expect((await client.get('k'))?.text).toBe('new');
  });

  test('a node from an earlier restore does not undo a second one, even if it starts first', async () => {
    const { cluster, connect } = await ownCluster({});
    const [ada, bob, cy] = [cluster.node('ada'), cluster.node('bob'), cluster.node('cy')];
    const file = await backUp(cluster, 'backup');
    for (const { name } of cluster.nodes) await cluster.kill(name);
    await restore(cluster, ada, file);
    [bob, cy].forEach(wipe);
    for (const name of ['ada', 'bob']) await cluster.start(name);
    await untilItAnswers(cluster.endpoints.join());
    const client = await connect();
    for (let n = 0; n < 10; n++) await client.put('k', 'first');
    for (const name of ['ada', 'bob']) await cluster.kill(name);

    await restore(cluster, bob, file);
    for (const name of ['ada', 'cy']) await cluster.start(name);
    await until('cy has found ada', () => existsSync(join(cy.dataDirectory, 'identity.json')));
    await cluster.start('bob');
    await until('cy leaves ada', () => logOf(cy).includes('joins a node that was restored'));
    // The proxy keeps its cluster while that answers.
    await cluster.stop('ada');
    await untilItAnswers(cluster.endpoints.join());
    for (let n = 0; n < 6; n++) expect(await client.get('k')).toBeNull();
  });
});
