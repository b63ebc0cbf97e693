/** A cluster is not mistaken for another one after its disks were wiped, restored, copied or recovered. */
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { inspectDirectory } from '#services/client/cli/files/data-directory.js';
import { splitWords } from '#services/client/cli/prompt/shell-words.js';
import type { Relevo } from '#library/index.js';
import { ClusterProcess, type Cluster, type ClusterNode } from '#tools/cluster/index.js';
import { Watches } from '../../etcd/watches.js';
import {
  afterTest,
  idleCluster,
  ONE_NODE,
  outputOf,
  ownCluster,
  relevo,
  spawnRelevo,
  until,
  untilLive,
  untilRecorded,
  type Fixture,
} from '../fixture.js';
import { changeSettings, logOf, wipe } from '../processes.js';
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

/**
 * No generated id comes twice, and running clients notice a cluster with other data. docs/decisions.md#epochs says why.
 */
describe('identities', () => {
  test.each(Object.entries(REPLACEMENTS))(
    'a cluster that is %s behind running clients gives new ids, and ends their locks and watches',
    async (how, prepare) => {
      const { cluster, connect } = await ownCluster({ nodes: 1 });
      const replace = await prepare(cluster, cluster.node('ada'));
      // If it reached the node before the restarted proxy, it would refuse the older data itself.
      const old = await connect(undefined, { proxyOnly: how === 'set back' });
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
      // Otherwise the proxy would refuse the older data (lost-writes.long.test.ts).
      if (how === 'set back') {
        await cluster.kill('proxy');
        await cluster.start('proxy');
      }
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

      // As an etcd client continues after its stream has broken. Only a proxy that knew the old revisions can tell.
      if (how === 'set back') return;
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

const COMPACTING = { SNAPSHOT_ENTRIES: '1000', QUIET_SNAPSHOT: '200ms' };

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, n) => `${prefix}${n}`);

/** Runs the command that `pattern` finds in a message. */
async function runPrinted(
  { cluster, environment }: Fixture,
  message: string,
  pattern: RegExp,
  ...flags: string[]
) {
  expect(message).toMatch(pattern);
  const words = pattern.exec(message)?.[0].split(' ').slice(1) ?? [];
  await outputOf(
    spawnRelevo([...words, ...flags], { directory: cluster.dataDirectory, environment }),
  );
}

/** Starts a node that must exit with status 2, and returns its log. */
async function startRefused(cluster: Cluster, node: ClusterNode): Promise<string> {
  const { name, process } = node;
  await cluster.start(name);
  await until(`${name} has ended`, () => process.state === 'stopped');
  expect(process.exit?.code).toBe(2);
  return logOf(node);
}

async function copyDisk(cluster: Cluster, name: string, target: string): Promise<void> {
  await cluster.stop(name);
  cpSync(cluster.node(name).dataDirectory, target, { recursive: true });
  await cluster.start(name);
  await cluster.waitUntilReady();
}

/** Nodes that start from a copy of a data directory: at another address, or from an earlier time. */
describe('copied disks', () => {
  test('a copy at another address becomes its own cluster, and all original nodes can move', async () => {
    const { cluster, connect } = await ownCluster({});
    const client = await connect();
    await client.put('key', 'original');
    const addresses = async () =>
      (await cluster.admin.members(10_000)).members.map(({ address }) => address);
    const before = await addresses();

    // MOVED_TO is left from an earlier move of the original.
    const staging = await idleCluster({ ...ONE_NODE, environment: { MOVED_TO: before.join() } });
    const copy = staging.cluster.node('ada');
    await copyDisk(cluster, 'ada', copy.dataDirectory);
    const log = await startRefused(staging.cluster, copy);
    expect(log).toContain(`MOVED_TO=${copy.address}`);
    expect(log).toContain('If NODES has a typo');
    expect(log).not.toContain('is listening');
    await runPrinted(staging, log, /relevo recover \S+ --new-cluster/);
    await staging.cluster.startAll();
    await staging.cluster.waitUntilReady();
    const other = await staging.connect();
    expect((await other.get('key'))?.text).toBe('original');
    await other.put('key', 'copy');
    expect(await addresses()).toEqual(before);

    await Promise.all(cluster.nodes.map(({ name }) => cluster.stop(name)));
    for (const { name } of cluster.nodes) await cluster.moveNode(name);
    for (const { name } of cluster.nodes) await cluster.start(name);
    for (const { name, address, dataDirectory } of cluster.nodes) {
      await untilLive(cluster, name);
      expect(inspectDirectory(dataDirectory, 1).identity?.address).toContain(address);
    }
    expect((await (await connect('ada')).get('key'))?.text).toBe('original');
  });

  test('a copy is refused while its original answers, and both logs say so', async () => {
    const { cluster, connect } = await ownCluster({});
    const [bob, client] = [cluster.node('bob'), await connect()];
    const DATA_DIR = `${bob.dataDirectory}.copy`;
    await client.put('key', 'before');
    await copyDisk(cluster, 'bob', DATA_DIR);
    const settings = { ...bob.process.settings.environment, DATA_DIR, HOST: '127.0.0.2' };
    const refusal = `two processes run as node ${bob.id} (bob)`;

    // This copy finds the original at its own address.
    expect(await runService('follower', settings)).toEqual({
      status: 2,
      output: expect.stringContaining(refusal) as string,
    });
    await until('bob names the copy', () => logOf(bob).includes(refusal));

    // This one finds itself there, so only the other nodes can notice it.
    const MOVED_TO = bob.address.replace('127.0.0.1', '127.0.0.2');
    const NODES = cluster.nodes
      .map((node) => `${node.id}=${node === bob ? MOVED_TO : node.address}`)
      .join();
    const marks = new Map(cluster.nodes.map((node) => [node, logOf(node).length]));
    const copy = new ClusterProcess({
      ...bob.process.settings,
      environment: { ...settings, NODES, MOVED_TO },
      logFile: join(cluster.logDirectory, 'copy.log'),
    });
    afterTest(() => copy.killNow());
    await copy.start();
    for (const node of [cluster.node('ada'), cluster.node('cy')]) {
      const isLogged = (): boolean =>
        logOf(node).includes(refusal, marks.get(node)) &&
        logOf({ ...bob, process: copy }).includes(`is refused by ${node.name}`);
      await until(`${node.name} refuses the copy`, isLogged);
    }
    await cluster.waitUntilReady();
    await client.put('key', 'after');

    // The refusal ends with the original, so a node can move although it has started too early.
    await cluster.kill('bob');
    await until('the copy has caught up', () =>
      readFileSync(join(DATA_DIR, 'keys.txt'), 'utf8').includes('key = after'),
    );
  });

  test('a node keeps writes that the leader lacks, whether it gets entries or a snapshot', async () => {
    // A needless election would give ada the highest term. It would then lead, and the other nodes would stop.
    const fixture = await ownCluster({ electionTimeout: '2000-3000ms' });
    const { cluster, connect } = fixture;
    const [ada, bob] = [cluster.node('ada'), cluster.node('bob')];
    const write = async (prefix: string, count: number): Promise<void> => {
      const client = await connect();
      await Promise.all(numbered(prefix, count).map((key) => client.put(key, 'x')));
      await client.close();
    };
    await copyDisk(cluster, 'bob', `${bob.dataDirectory}.copy`);
    await cluster.stop('cy');
    // A node replays so many entries in several steps.
    await write('lost/', 600);
    await (await connect('ada')).get('lost/0');
    await cluster.stop('ada');
    await cluster.kill('bob');
    wipe(bob);
    renameSync(`${bob.dataDirectory}.copy`, bob.dataDirectory);
    const others = [bob, cluster.node('cy')];
    for (const node of others) {
      changeSettings(node, COMPACTING);
      await cluster.start(node.name);
    }
    await write('later/', 1);
    expect(await startRefused(cluster, ada)).toMatch(/the leader lacks .*: its entry/);

    // The snapshot must lie beyond ada's log, or its term alone shows the loss. Each retry has made that log longer.
    const laterCount = inspectDirectory(ada.dataDirectory, 1).last + 1;
    await write('later/', laterCount);
    await until('the others have a snapshot', () =>
      others.every(({ dataDirectory }) =>
        inspectDirectory(dataDirectory, 1).snapshots.some(({ index }) => index >= laterCount),
      ),
    );
    const log = await startRefused(cluster, ada);
    expect(log).toMatch(/the leader lacks .*: its snapshot/);
    expect(log).not.toContain('unexpected error');

    await runPrinted(fixture, log, /relevo recover \S+ saved.jsonl/);
    await runPrinted(fixture, log, /relevo import saved.jsonl/, '--yes');
    const client = await connect();
    const keys = [...numbered('lost/', 600), ...numbered('later/', laterCount)];
    const { pairs } = await client.range({ all: true });
    expect(pairs.map(({ key, text }) => `${key.toString()}=${text}`).sort()).toEqual(
      keys.map((key) => `${key}=x`).sort(),
    );
  });
});

/** Lost hosts return after a recovery. The simulator has the other orders (simulator/cluster/cluster-replacement). */
test('no restart undoes a recovery, and the commands say how to end the old cluster', async () => {
  const { cluster, connect, relevo: atProxy, endpoint, directory } = await ownCluster({});
  const [ada, proxy] = [cluster.node('ada'), { process: cluster.process('proxy'), httpPort: 0 }];
  const asRoot = (...words: string[]) => atProxy(...words, '--user', 'root:secret');
  await outputOf(atProxy('set', 'before', '1'));
  await outputOf(atProxy('auth', 'enable', 'secret'));
  // A linearizable read at ada shows that it has the users.
  await (await connect('ada', { user: { name: 'root', password: 'secret' } })).get('before');
  for (const { name } of cluster.nodes) await cluster.kill(name);
  await outputOf(relevo(['recover', ada.dataDirectory, '--new-cluster']));
  changeSettings(ada, { CLUSTER_STATE: 'existing' });
  await cluster.start('ada');
  await until('the recovered node serves', async () => {
    return (await asRoot('set', 'after', '2')).status === 0;
  });

  for (const name of ['bob', 'cy']) await cluster.start(name);
  const oldCluster = /cluster \S+ \(bob, cy\): 1 keys, last write 2\S+Z, has a leader/;
  const newCluster = /cluster \S+ \(ada\): 2 keys, last write 2\S+Z, has a leader/;
  await until('the old cluster leads', async () => oldCluster.test((await atProxy('cluster')).err));
  expect(await atProxy('cluster')).toMatchObject({ status: 1 });
  expect(await outputOf(asRoot('get', 'after'))).toContain('2');

  await cluster.kill('proxy');
  await cluster.start('proxy');
  await untilLive(cluster, 'proxy');
  const bothNamed = /\(ada\) and \S+ \(bob, cy\), and the proxy serves none of them;/;
  await until('the proxy logs both', () => bothNamed.test(logOf(proxy)));
  const refused = await asRoot('get', 'before');
  expect([refused.status, refused.err]).toEqual([3, expect.stringMatching(bothNamed)]);
  const overHttp = await fetch(`http://${endpoint}/v3/kv/range`, {
    method: 'POST',
    headers: { connection: 'close' },
    body: JSON.stringify({ key: btoa('before') }),
  });
  expect([overHttp.status, await overHttp.text()]).toEqual([503, expect.stringMatching(bothNamed)]);

  const environment = { NODES: cluster.environment.RELEVO_NODES };
  const viaProxy = await atProxy('doctor');
  const viaNodes = await relevo(['doctor', '--as', 'proxy'], { directory, environment });
  for (const { status, out } of [viaProxy, viaNodes]) {
    expect(status).not.toBe(0);
    for (const line of [oldCluster, newCluster]) expect(out).toMatch(line);
    expect(out).not.toMatch(/repair|wipe/);
  }

  for (const [, line = ''] of viaProxy.out.matchAll(/stop (?:bob|cy): .* run: (.*)/g))
    execSync(line);
  await until('the proxy serves', async () => (await asRoot('get', 'after')).status === 0);
  expect(await atProxy('cluster')).toMatchObject({ status: 0, err: '' });
});

test('the doctor names the nodes that a recovery has left out, and commands that add them', async () => {
  const { cluster, connect, relevo: atProxy, directory } = await ownCluster({});
  await (await connect()).put('a', '1');
  await (await connect('ada')).get('a');
  for (const { name } of cluster.nodes) await cluster.kill(name);
  await outputOf(relevo(['recover', cluster.node('ada').dataDirectory, '--new-cluster']));
  for (const node of cluster.nodes) {
    if (node.name !== 'ada') rmSync(node.dataDirectory, { recursive: true });
    changeSettings(node, { CLUSTER_STATE: 'existing' });
    await cluster.start(node.name);
    // The empty nodes must find ada at their start. Otherwise they start again later, while the doctor looks at them.
    await untilLive(cluster, node.name);
  }

  const environment = { NODES: cluster.environment.RELEVO_NODES };
  await until('the nodes themselves show the cause', async () => {
    const viaNodes = await relevo(['doctor', '--as', 'proxy'], { directory, environment });
    return viaNodes.status === 1 && viaNodes.out.match(/is not a member/g)?.length === 2;
  });
  await until('the proxy sees both nodes', async () => {
    const { nonMembers, health } = await cluster.status();
    return health.serves && nonMembers?.split(',').length === 2;
  });
  const { status, out } = await atProxy('doctor');
  expect(status).toBe(1);
  expect(out).toMatch(/member promote.*member promote/s);
  for (const [, words = ''] of out.matchAll(/`[^`]* (member (?:add|promote) [^`]*)`/g))
    await outputOf(atProxy(...splitWords(words)));
  await until('all vote', async () => (await cluster.status()).health.votersCounted === 3);
  expect((await cluster.status()).nonMembers).toBeUndefined();
});
