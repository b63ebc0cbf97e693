/**
 * The administrative calls to a proxy and to the nodes: their view of the cluster, and a transfer of the leadership.
 */
import { Load } from '../../load/load.js';
import { StatusClient, ExitCode, exitCodeForError } from '#services/client/cli/index.js';
import { Relevo, type Transfer } from '#services/client/index.js';
import type { ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { followersOf, leaderOf, sharedCluster, until } from '../fixture.js';

const TIMEOUT_MS = 10_000;

function leadersIn({ nodes }: ClusterResponse): string[] {
  return nodes.flatMap(({ state }) =>
    state?.role === NodeRole.NODE_ROLE_LEADER ? [state.name] : [],
  );
}

function knowsHowFar({ nodes, servedBy }: ClusterResponse): boolean {
  const others = nodes.filter(({ state }) => state?.name !== servedBy);
  return others.every(({ state }) => (state?.lastIndex ?? 0) > 0);
}

describe('administration', () => {
  // Only the transfers may change the leader, even on a busy machine or with a busy disk.
  const shared = () => sharedCluster({ electionTimeout: '2000-3000ms' });

  test('R10 R49 every node answers with its own view: itself, the leader, and the peers that it reaches', async () => {
    const { cluster } = await shared();
    let views: ClusterResponse[] = [];
    await until('all know the names of all, and name the same leader', async () => {
      views = await Promise.all(
        cluster.nodes.map(({ address }) => asking(address, (at) => at.read(TIMEOUT_MS))),
      );
      const leaders = new Set(views.flatMap((view) => leadersIn(view)));
      const known = views.every(({ nodes }) =>
        nodes.every(({ state, connected }) => connected && state?.name !== ''),
      );
      const [leader] = [...leaders];
      const toldApart = views.every((view) => knowsHowFar(view) === (view.servedBy === leader));
      return known && leaders.size === 1 && toldApart;
    });
    for (const [at, { name, id }] of cluster.nodes.entries()) {
      const view = views[at];
      if (view === undefined) throw new Error(`${name} gave no view`);

      expect(view.servedBy).toBe(name);
      expect(view.nodes.map(({ state }) => state?.name)).toEqual(
        cluster.nodes.map((node) => node.name),
      );
      const own = view.nodes.find(({ state }) => state?.nodeId === id);
      expect(own?.state?.incarnation).not.toBe('');
      const [leader] = leadersIn(view);
      // Only the leader knows the progress of the others.
      expect(knowsHowFar(view)).toBe(name === leader);
    }
  });

  test('R50 the leadership is transferred under load, through proxy, follower and leader: no request fails', async () => {
    const { cluster, connect, endpoint } = await shared();
    const client = await connect();
    const load = new Load({ clients: [client], callers: 4, writesPerSecond: 0, prefix: 'load/' });
    load.start();
    for (const way of ['proxy', 'follower', 'leader'] as const) {
      const from = await leaderOf(cluster);
      const [to = '', other = ''] = await followersOf(cluster);
      const before = load.record.writesAcknowledged;
      const at = way === 'proxy' ? endpoint : way === 'leader' ? from : other;
      const address = way === 'proxy' ? at : cluster.node(at).address;
      const answer = await transfer(address, cluster.node(to).id);

      expect(answer).toMatchObject({
        leader: cluster.node(to).id,
        previous: cluster.node(from).id,
      });
      expect(answer.term).toBeGreaterThan(1);
      await until('the proxy follows', async () => (await cluster.leader()) === to);
      // Acknowledged by the new leader.
      await until('the load goes on', () => load.record.writesAcknowledged > before + 20);
    }
    const { failures, staleReads, puts } = await load.stop();
    expect([...failures, ...staleReads]).toEqual([]);
    const { pairs } = await client.range({ prefix: 'load/once/' });
    expect(pairs.map(({ version }) => version)).toEqual(Array(puts.size).fill(1));
  });

  test('a failed transfer is reported, as refused for an unknown or silent node, and as not done without a leader', async () => {
    const { cluster, endpoint: proxy } = await shared();
    const leader = await leaderOf(cluster);
    const own = cluster.node(leader).id;
    const kept = await transfer(proxy, own);
    expect(kept).toMatchObject({ leader: own, previous: own, tookMs: 0 });

    const nobody = await failureOf(proxy, 1);
    expect(String(nobody)).toMatch(/node 1 is not a voter; the voters are \d+, /);
    expect(nobody).toMatchObject({ code: 'bad-transferee', outcome: 'refused' });

    const [first = '', second = ''] = await followersOf(cluster);
    cluster.pause(first);
    const frozen = await failureOf(proxy, cluster.node(first).id);
    expect(await leaderOf(cluster)).toBe(leader);
    // The message that it got while it was frozen still makes it campaign.
    cluster.resume(first);
    expect(String(frozen)).toMatch(
      new RegExp(`${leader} is still the leader: .* did not take over in time`),
    );
    expect(frozen).toMatchObject({ code: 'not-handed-over', outcome: 'refused' });

    await Promise.all([cluster.kill(first), cluster.kill(leader)]);
    await until('nobody leads', async () => (await cluster.leader()) === null);
    const leaderless = await failureOf(cluster.node(second).address, 0, 500);
    expect(exitCodeForError(leaderless)).toBe(ExitCode.unavailable);
  });
});

async function asking<Answer>(
  address: string,
  ask: (status: StatusClient) => Promise<Answer>,
): Promise<Answer> {
  const status = new StatusClient([address]);
  try {
    return await ask(status);
  } finally {
    status.close();
  }
}

async function transfer(address: string, to: number, timeoutMs = TIMEOUT_MS): Promise<Transfer> {
  const client = await Relevo.connect(address);
  return client.cluster.transfer(to, { timeoutMs }).finally(() => client.close());
}

function failureOf(...request: Parameters<typeof transfer>): Promise<unknown> {
  return transfer(...request).then(
    () => null,
    (error: unknown) => error,
  );
}
