/**
 * What an operator of etcd sees while nodes join or fail, or the data is full.
 * The comparison with etcd has no such events.
 */
import { Subject } from '../../etcd/behaviours/subject.js';
import { afterTest, ownCluster, sharedCluster, until, type Fixture } from '../fixture.js';

function subjectOf({ endpoint }: Fixture): Subject {
  const subject = new Subject(endpoint, 0);
  afterTest(() => subject.close());
  return subject;
}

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
});
