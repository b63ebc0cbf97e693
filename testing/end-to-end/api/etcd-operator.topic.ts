/**
 * What an operator of etcd sees while nodes join or fail, or the data is full.
 * The comparison with etcd has no such events.
 */
import { Subject } from '../../etcd/behaviours/subject.js';
import {
  afterTest,
  followersOf,
  leaderOf,
  ownCluster,
  sharedCluster,
  until,
  type Fixture,
} from '../fixture.js';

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
    const fixture = await sharedCluster();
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
