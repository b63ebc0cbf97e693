/** What clients and operators see while the processes of a real cluster join, stop, die or restart. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import type { RelevoError } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import { Subject } from '../../etcd/behaviours/subject.js';
import {
  KVClient,
  PutRequest,
  WatchClient,
  WatchCreateRequest,
  type PutResponse,
  type WatchResponse,
} from '../../generated/etcd/rpc.js';
import { sized } from '../../jest/size.js';
import {
  afterTest,
  emptyCluster,
  followersOf,
  leaderOf,
  outputOf,
  ownCluster,
  sharedCluster,
  spawnRelevo,
  until,
  type Fixture,
} from '../fixture.js';
import { withServiceManager } from '../releases/service-manager.js';
import { call, openClient, postTo } from './calls.js';

/** How the call failed; `done` if it did not. */
function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: unknown) => (error as RelevoError).outcome,
  );
}

/** A cluster works as long as it has a majority. The tests in ../commands/ have five nodes that lose two. */
describe('the majority', () => {
  test('a single node is unavailable while it is off, and has its data after a restart', async () => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const client = await connect();
    await client.put('kept', 'yes');
    await cluster.kill('ada');
    expect(await outcomeOf(client.get('kept', { timeoutMs: 500 }))).toBe('not-done');
    const writing = outcomeOf(client.put('lost?', 'x', { timeoutMs: 500 }));
    expect(['not-done', 'unknown']).toContain(await writing);
    // An operator learns before the deadline that nothing was done.
    expect(await outcomeOf(client.cluster.transfer(0, { timeoutMs: 3_000 }))).toBe('not-done');
    await cluster.start('ada');
    expect((await client.get('kept'))?.text).toBe('yes');
  });

  test('three nodes may lose one; after two there is no acknowledgement and no linearizable read, until a node returns', async () => {
    const { cluster, connect } = await emptyCluster();
    const client = await connect();
    expect((await cluster.status()).nodes.map(({ state }) => state?.voters)).toEqual([3, 3, 3]);
    const [first = '', second = ''] = await followersOf(cluster);
    await cluster.kill(first);
    await client.put('kept', 'yes');
    expect((await client.get('kept'))?.text).toBe('yes');

    await cluster.kill(second);
    const writing = outcomeOf(client.put('lost?', 'x', { timeoutMs: 1_500 }));
    expect(['not-done', 'unknown']).toContain(await writing);
    expect(await outcomeOf(client.get('kept', { timeoutMs: 1_500 }))).toBe('not-done');
    expect((await client.get('kept', { consistency: 'stale' }))?.text).toBe('yes');

    await cluster.start(first);
    await client.put('again', 'yes');
    expect((await client.get('kept'))?.text).toBe('yes');
  });
});

const TIMEOUT_MS = 60_000;

/** Calls without our client library, while a process goes away. */
describe('while a process goes away', () => {
  test('calls of operators wait for the next leader', async () => {
    const { cluster, connect } = await ownCluster({});
    const client = await connect();
    await cluster.kill(await leaderOf(cluster));
    const [listed] = await Promise.all([
      cluster.admin.members(TIMEOUT_MS),
      client.cluster.changeMember({ action: 'add', id: 9 }),
    ]);
    const changed = await cluster.admin.members(TIMEOUT_MS);
    expect(listed.members.filter(({ learner }) => !learner)).toHaveLength(3);
    expect(changed.members.filter(({ learner }) => learner)).toMatchObject([{ id: 9 }]);
  });

  test('a proxy that stops ends the stream of an etcd watch, and does not cancel the watch', async () => {
    const { cluster, endpoint } = await sharedCluster();
    const stream = openClient(WatchClient, endpoint).watch();
    const responses: WatchResponse[] = [];
    stream.on('data', (response: WatchResponse) => responses.push(response));
    const ended = new Promise<ServiceError>((resolve) => stream.once('error', resolve));
    const value = { ...WatchCreateRequest.decode(new Uint8Array()), key: Buffer.from('k') };
    stream.write({ requestUnion: { $case: 'createRequest', value } });
    await once(stream, 'data');
    await cluster.stop('proxy');
    expect((await ended).code).toBe(status.UNAVAILABLE);
    expect(responses).toMatchObject([{ created: true, canceled: false }]);
  });

  test("an operator's call to a frozen leader is answered by the next leader", async () => {
    const { cluster } = await sharedCluster({ proxies: 2, timers: 'shipped' });
    cluster.pause(await leaderOf(cluster));
    expect((await cluster.admin.members(TIMEOUT_MS)).members).toHaveLength(3);
  });

  test('a write with a request id is applied once: over the death of the leader, and through another proxy', async () => {
    const { cluster, connect } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const [first = '', second = ''] = cluster.endpoints;
    const { session } = (await postTo(second, 'relevo/session/open', {})) as { session: string };
    const id = { 'relevo-request-id': `${session}:1` };
    const relevo = await connect();
    await relevo.put('k', 'before');
    const client = openClient(KVClient, first);
    const put = { ...PutRequest.decode(new Uint8Array()), key: Buffer.from('k'), prevKv: true };
    const { header } = await call<PutResponse>((done) =>
      client.put(put, Metadata.fromHttp2Headers(id), done),
    );
    await relevo.put('k', 'after');

    await cluster.kill(await leaderOf(cluster));
    expect(await postTo(second, 'kv/put', { key: btoa('k'), prev_kv: true }, id)).toMatchObject({
      header: { revision: String(header?.revision) },
      prev_kv: { value: btoa('before') },
    });
    expect(await relevo.get('k')).toMatchObject({ text: 'after', version: 3 });
  });
});

/** A key with a time to live, while the leader that measures the time dies. */
describe('leases', () => {
  test('a key of set --ttl outlives the leader and expires once, not early; a shorter lease that is kept alive stays', async () => {
    const { cluster, connect, relevo } = await emptyCluster({ proxies: 2, timers: 'shipped' });
    const client = await connect();
    const { lease } = await client.lease.grant(2);
    const kept = client.lease.keepAlive(lease);
    await client.put('kept', 'v', { lease });
    const startedAt = performance.now();
    const written = await outputOf(relevo('set', 'k', 'v', '--ttl', '3s', '-o', 'json'));
    const { revision } = JSON.parse(written) as { revision: number };

    await cluster.kill(await leaderOf(cluster));
    await until('the key has expired', async () => (await client.get('k')) === null);
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(3_000);
    expect(await client.lease.list()).toMatchObject([{ lease }]);
    // The expiry is the only change since the key was set.
    expect(await client.getWithMeta('k')).toMatchObject({ pair: null, revision: revision + 1 });

    kept.stop();
    expect(await kept.ended).toBeNull();
    await until('the other key has expired', async () => (await client.get('kept')) === null);
  });
});

function subjectOf({ endpoint }: Pick<Fixture, 'endpoint'>): Subject {
  const subject = new Subject(endpoint, 0);
  afterTest(() => subject.close());
  return subject;
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
  readonly errors?: readonly string[];
}

/** Three hosts, each with a node and a proxy. */
const BESIDE = new Map(
  [
    ['ada', 'proxy'],
    ['bob', 'proxy-2'],
    ['cy', 'proxy-3'],
  ].flatMap((names, at) => {
    const host = {
      address: `127.0.0.1${at + 1}`,
      launcher: [],
      environment: {},
      dataDirectory: null,
    };
    return names.map((name) => [name, host] as const);
  }),
);
// Only Linux has these addresses without further set-up.
const testOnLinux = process.platform === 'linux' ? test : test.skip;

/**
 * What an operator of etcd sees while nodes join or fail, or the data is full.
 * The comparison with etcd has no such events.
 */
describe('an operator of etcd', () => {
  test('a new voter is promoted when it has the log, and a new learner is not', async () => {
    const fixture = await ownCluster({ nodes: 1 });
    const [subject, { cluster }] = [subjectOf(fixture), fixture];
    const join = async (peerURL: string, isLearner: boolean): Promise<void> => {
      const node = await cluster.addNode();
      const { member } = await subject.exact<{ member: { ID: string } }>('Cluster/MemberAdd', {
        peerURLs: [peerURL],
        isLearner,
      });
      expect(member.ID).toBe(String(node.id));
      await cluster.start(node.name);
      await cluster.waitUntilReady();
    };
    await join('http://second.invalid:2380', true);
    await join('http://third.invalid:2380', false);
    await until('there are two voters', async () => (await cluster.status()).health.voters === 2);
    const [, second, third] = cluster.nodes;
    const { members } = await subject.exact<{ members: { isLearner?: boolean }[] }>(
      'Cluster/MemberList',
      { linearizable: true },
    );
    expect(members.slice(1)).toMatchObject([
      { name: second?.name, peerURLs: ['http://second.invalid:2380'], isLearner: true },
      { name: third?.name, peerURLs: ['http://third.invalid:2380'] },
    ]);
    await subject.exact('Cluster/MemberPromote', { ID: second?.id });
    await until('there are three voters', async () => (await cluster.status()).health.voters === 3);
  });

  test('at the quota, /health has the alarm NOSPACE until there is room again', async () => {
    const fixture = await ownCluster({ nodes: 1, environment: { MAX_DATA_BYTES: '1MiB' } });
    const subject = subjectOf(fixture);
    let count = 0;
    const put = () => subject.call('KV/Put', { key: `k${count++}`, value: 'x'.repeat(200_000) });
    await until('a put is refused', async () => 'error' in (await put()));
    expect(await subject.http('/health')).toEqual({
      status: 503,
      body: { health: 'false', reason: 'ALARM NOSPACE' },
    });
    expect(await subject.http('/health?exclude=NOSPACE')).toMatchObject({ status: 200 });
    expect(await subject.http('/readyz')).toMatchObject({ status: 200 });
    await subject.call('KV/DeleteRange', { key: 'k', range_end: 'l' });
    await until('it is healthy', async () => (await subject.http('/health'))['status'] === 200);
  });

  test('without a majority, status and members are still answered, and the metrics show the outage', async () => {
    const fixture = await ownCluster({});
    const [subject, { cluster }] = [subjectOf(fixture), fixture];
    const [first, second, third] = cluster.nodes;
    await cluster.kill(first?.name ?? '');
    await subject.exact('KV/Put', { key: Buffer.from('a') });
    expect(await subject.call('Cluster/MemberRemove', { ID: second?.id ?? 0 })).toEqual({
      code: 14,
      error: 'etcdserver: unhealthy cluster',
    });
    await cluster.kill(third?.name ?? '');
    const metrics = async (): Promise<string> => (await subject.http('/metrics'))['body'] as string;
    await until('no leader is known', async () =>
      /^etcd_server_has_leader 0$/m.test(await metrics()),
    );
    expect(await metrics()).toMatch(
      new RegExp(
        `^etcd_network_peer_sent_failures_total\\{To="${first?.id.toString(16)}",proxy=".+"\\} [1-9]`,
        'm',
      ),
    );
    expect(await subject.http('/health')).toMatchObject({ body: { reason: 'RAFT NO LEADER' } });
    const pages = ['/readyz', '/livez', '/health?serializable=true'].map((path) =>
      subject.http(path),
    );
    expect(await Promise.all(pages)).toMatchObject([
      { status: 503 },
      { status: 200 },
      { status: 200 },
    ]);
    expect(await subject.call('Maintenance/Status')).toMatchObject({
      errors: ['etcdserver: no leader'],
    });
    expect((await subject.call('Cluster/MemberList'))['members']).toHaveLength(3);
  });

  test.each(['leader', 'follower'])(
    'with logins, the liveness probes pass if only a %s is left',
    async (role) => {
      const fixture = await ownCluster({});
      const [subject, { cluster }] = [subjectOf(fixture), fixture];
      await (await fixture.connect()).auth.enable('password of root');
      const [left = ''] =
        role === 'leader' ? [await leaderOf(cluster)] : await followersOf(cluster);
      const node = await fixture.connect(left);
      expect(await node.auth.status()).toMatchObject({ enabled: true });
      for (const { name } of cluster.nodes) if (name !== left) await cluster.kill(name);
      await until('it is not ready', async () => (await subject.http('/readyz'))['status'] === 503);

      expect(await subject.call('Maintenance/Status')).toMatchObject({
        error: 'etcdserver: user name is empty',
      });
      const httpPort = subjectOf({ endpoint: `127.0.0.1:${cluster.proxies[0]?.httpPort}` });
      for (const port of [subject, httpPort]) {
        expect(await port.http('/livez')).toEqual({ status: 200, body: 'ok\n' });
        expect(await port.http('/health?serializable=true')).toEqual({
          status: 200,
          body: { health: 'true', reason: '' },
        });
      }
    },
  );

  testOnLinux('a proxy beside a member speaks for that member', async () => {
    const { cluster } = await ownCluster({ proxies: 3, placements: BESIDE });
    const subjects = cluster.endpoints.map((endpoint) => subjectOf({ endpoint }));
    const ids = cluster.nodes.map(({ id }) => String(id));
    const readStatuses = () =>
      Promise.all(subjects.map((each) => each.exact<Status>('Maintenance/Status')));
    for (const subject of subjects) {
      await subject.exact('KV/Put', { key: Buffer.from('a') });
      expect(await subject.exact('Cluster/MemberList')).toMatchObject({
        members: ids.map((ID, at) => ({ ID, clientURLs: [`http://${cluster.endpoints[at]}`] })),
      });
    }

    const dead = cluster.node(await leaderOf(cluster));
    await cluster.kill(dead.name);
    await until('each proxy knows the next leader', async () =>
      (await readStatuses()).every(({ leader = '0' }) => !['0', String(dead.id)].includes(leader)),
    );
    const statuses = await readStatuses();
    expect(statuses.map(({ header }) => header.member_id)).toEqual(ids);
    expect(statuses.filter(({ header, leader }) => header.member_id === leader)).toHaveLength(1);
    const error = expect.stringContaining(`member ${dead.name} is down`) as string;
    expect(statuses.map(({ errors = [] }) => errors)).toEqual(
      cluster.nodes.map(({ id }) => (id === dead.id ? [error] : [])),
    );

    // The proxy on the retired host still runs. No script may take it for a proxy of another member.
    await subjects[0]?.exact('Cluster/MemberRemove', { ID: String(dead.id) });
    const kept = cluster.nodes.flatMap(({ id }, at) =>
      id === dead.id ? [] : [{ ID: String(id), clientURLs: [`http://${cluster.endpoints[at]}`] }],
    );
    for (const subject of subjects) {
      await subject.exact('KV/Put', { key: Buffer.from('a') });
      expect(await subject.exact('Cluster/MemberList', { linearizable: true })).toMatchObject({
        members: kept,
      });
    }
    expect((await readStatuses()).map(({ header }) => header.member_id)).toEqual(ids);
  });
});

const CALLERS = sized(6);

/** A rolling restart of all nodes under load. No request may fail. */
describe('a rolling restart', () => {
  let cluster: Cluster;
  /** The nodes that the newest `rolling` has asked to restart. */
  let order: string[] = [];

  /** Runs `relevo rolling`, and returns its output. The restart of the node `broken` fails. */
  function rolling(broken?: string): Promise<string> {
    order = [];
    const restart = async (name: string): Promise<number> => {
      order.push(name);
      if (name === broken) return 3;
      await cluster.stop(name);
      await cluster.start(name);
      return 0;
    };
    return withServiceManager(restart, (command) =>
      outputOf(spawnRelevo(['--endpoints', cluster.endpoints.join(), 'rolling', '--run', command])),
    );
  }

  beforeEach(async () => {
    // The tests expect that only the command changes the leader, also on a busy machine.
    ({ cluster } = await sharedCluster({ timers: 'shipped', electionTimeout: '2000-3000ms' }));
  });

  test('it stops at the first node whose command fails, and says what to do', async () => {
    const leader = await cluster.leader();
    const [first = ''] = cluster.nodes.map(({ name }) => name).filter((name) => name !== leader);
    await expect(rolling(first)).rejects.toThrow(
      new RegExp(
        `${first}: the command failed with exit code 3, and the remaining nodes were not changed`,
      ),
    );
    expect(order).toEqual([first]);
  });

  test('followers first, the leader last, and nothing fails meanwhile', async () => {
    const leader = await cluster.leader();
    const relevo = await cluster.connect();
    afterTest(() => relevo.close());
    let acknowledged = 0;
    let loading = true;
    const callers = Array.from({ length: CALLERS }, async (_, caller) => {
      for (let n = 1; loading; n++) {
        const { revision } = await relevo.put(`key-${caller}`, String(n));
        expect(revision).toBeGreaterThan(0);
        acknowledged += 1;
        await sleep(40);
      }
      return Number((await relevo.get(`key-${caller}`))?.version);
    });
    const stdout = await rolling().finally(() => (loading = false));
    const versions = await Promise.all(callers);

    expect(order).toHaveLength(3);
    expect(order.at(-1)).toBe(leader);
    expect(new Set(order).size).toBe(3);
    expect(stdout).toMatch(/transferred the leadership to/);
    expect(stdout).toMatch(/done: 3 nodes, and all are healthy/);
    expect(acknowledged).toBeGreaterThan(10 * CALLERS);
    // Each acknowledged write was applied exactly once.
    expect(versions.reduce((sum, version) => sum + version, 0)).toBe(acknowledged);
  });
});
