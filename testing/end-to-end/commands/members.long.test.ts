/** What an operator does with the members of a running cluster: list them, change them, and choose the leader. */
import { readFileSync, rmSync } from 'node:fs';
import type { ClusterResponse, MemberList } from '#proto/generated/relevo/v1/admin.js';
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { ExitCode, exitCodeForError, StatusClient } from '#services/client/cli/index.js';
import { Relevo, type Transfer } from '#library/index.js';
import { waitForEqualFiles, type Cluster, type ClusterNode } from '#tools/cluster/index.js';
import { Load } from '../../load/load.js';
import {
  afterTest,
  followersOf,
  leaderOf,
  outputOf,
  ownCluster,
  relevo,
  sharedCluster,
  until,
  type Answered,
} from '../fixture.js';
import { changeSettings, wipe } from '../processes.js';
import { fullSizeTest } from '../../jest/size.js';

/** Members that change while the cluster runs, with the commands that an operator types. */
describe('members', () => {
  const KEYS = Array.from({ length: 200 }, (_, n) => `key-${n}`);

  /** The cluster of the running test. */
  let cluster: Cluster;

  const run = (...words: string[]): Promise<Answered> =>
    relevo([...words, '--endpoints', cluster.endpoints.join()]);
  const member = (...words: string[]): Promise<Answered> => run('member', ...words);

  /** The members as `id role`. */
  async function roles(): Promise<string[]> {
    const { members } = JSON.parse(await outputOf(member('list', '-o', 'json'))) as MemberList;
    return members.map(({ id, learner }) => `${id} ${learner ? 'learner' : 'voter'}`);
  }

  function logged({ name, process }: ClusterNode, text: string): Promise<void> {
    const { logFile } = process.settings;
    return until(`${name} logs ${text}`, () => readFileSync(logFile, 'utf8').search(text) >= 0);
  }

  /** Resolves with the exit code when the process has ended by itself. */
  function ended({ process }: ClusterNode): Promise<number | null> {
    if (process.exit !== null) return Promise.resolve(process.exit.code);
    return new Promise((resolve) => {
      process.onExit(() => resolve(process.exit?.code ?? null));
    });
  }

  function setNodes({ process }: ClusterNode, NODES: string): void {
    const { environment, ...others } = process.settings;
    process.settings = { ...others, environment: { ...environment, NODES } };
  }

  /** A wiped node is refused, and its log names the command that brings it back. */
  async function wipeAndReplace(node: ClusterNode): Promise<void> {
    await cluster.kill(node.name);
    rmSync(node.dataDirectory, { recursive: true });
    await cluster.start(node.name);
    await logged(node, `its disk was wiped or swapped.*relevo member replace ${node.id}`);
    expect(await member('replace', String(node.id))).toMatchObject({ status: 0 });
  }

  /** Removes a wiped node, adds its address under a new id as etcdctl does, and returns the doctor's advice. */
  async function addAgainAs(id: number, node: ClusterNode): Promise<string> {
    await cluster.kill(node.name);
    wipe(node);
    await outputOf(member('remove', node.name));
    await outputOf(member('add', `${id}=${node.address}/${node.peerPort}`));
    await cluster.start(node.name);
    await logged(node, `expects node ${id} at its address`);
    let advice = '';
    await until('the doctor has the advice', async () => {
      advice = (await run('doctor')).out;
      return advice.includes(`expects node ${id} at its address`);
    });
    expect(advice).not.toContain('Use the same list');
    return advice;
  }

  /** Hands the leadership to `leader`, and starts `away`, which has to catch up. */
  async function returnsTo(leader: ClusterNode, away: ClusterNode): Promise<void> {
    await cluster.waitUntilReady();
    const client = await cluster.connect();
    await client.cluster.transfer(leader.id).finally(() => client.close());
    await cluster.start(away.name);
    await cluster.waitUntilReady();
    const reader = await cluster.connectTo(away.name);
    expect((await reader.get('key').finally(() => reader.close()))?.text).toBe('value');
  }

  test('a fourth node joins, is promoted, is removed and returns; a wiped node is replaced; then all files are equal', async () => {
    const fixture = await ownCluster({
      clusterName: 'shop',
      environment: { QUIET_SNAPSHOT: '2s' },
    });
    ({ cluster } = fixture);
    const { connect } = fixture;
    const writer = await connect();
    await Promise.all(KEYS.map((key) => writer.put(key, 'old')));

    // A learner, which knows only one other node, serves linearizable reads.
    const dan = await cluster.addNode();
    expect(await member('add', `${dan.id}=${dan.address}`)).toMatchObject({ status: 0 });
    const [ada] = cluster.nodes;
    setNodes(
      dan,
      `${ada?.id}=${ada?.address}/${ada?.peerPort},${dan.id}=${dan.address}/${dan.peerPort}`,
    );
    await cluster.start(dan.name);
    await cluster.waitUntilReady();
    expect(await roles()).toContain(`${dan.id} learner`);
    const reader = await connect(dan.name);
    for (let n = 0; n < 25; n += 1) {
      await writer.put('key-0', `new ${n}`);
      expect((await reader.get('key-0'))?.text).toBe(`new ${n}`);
    }
    await reader.close();

    // A member that has joined restarts as one, with any list of nodes.
    expect(await member('promote', dan.name)).toMatchObject({ status: 0 });
    await cluster.stop(dan.name);
    setNodes(dan, `${dan.id}=${dan.address}/${dan.peerPort}`);
    await cluster.start(dan.name);
    await cluster.waitUntilReady();
    expect(await roles()).toEqual(cluster.nodes.map(({ id }) => `${id} voter`));

    // A removed node exits with status 2, says why, and can be added again.
    expect(await member('remove', dan.name)).toMatchObject({ status: 0 });
    expect(await ended(dan)).toBe(2);
    await logged(dan, `this node was removed.*relevo member add ${dan.id}=`);
    await cluster.start(dan.name);
    expect(await ended(dan)).toBe(2);

    expect(await member('add', `${dan.id}=${dan.address}`)).toMatchObject({ status: 0 });
    await cluster.start(dan.name);
    expect(await member('promote', String(dan.id))).toMatchObject({ status: 0 });
    await cluster.waitUntilReady();
    expect(await roles()).toContain(`${dan.id} voter`);

    await outputOf(member('remove', dan.name));
    await ended(dan);
    cluster.forgetNode(dan.name);
    await cluster.waitUntilReady();
    const [follower = ''] = await followersOf(cluster);
    await wipeAndReplace(cluster.node(follower));
    await cluster.waitUntilReady();
    expect(await roles()).toEqual(cluster.nodes.map(({ id }) => `${id} voter`));

    await writer.put('last', '1');
    const { equal, ...others } = await waitForEqualFiles(cluster.nodes, [...KEYS, 'last'], 20_000);
    expect({ others, isEqual: equal !== null }).toEqual({ others: {}, isEqual: true });
  });

  // In CI, the simulator has these changes.
  fullSizeTest(
    'five nodes may lose two; a voter that has missed a replacement or an addition follows the new member',
    async () => {
      const fixture = await ownCluster({ nodes: 5, environment: { QUIET_SNAPSHOT: '1s' } });
      ({ cluster } = fixture);
      const [away, replaced] = [cluster.node('bob'), cluster.node('cy')];
      await (await fixture.connect()).put('key', 'value');
      await waitForEqualFiles(cluster.nodes, ['key'], 20_000);
      await cluster.kill(away.name);
      await wipeAndReplace(replaced);
      await returnsTo(replaced, away);

      await cluster.kill(away.name);
      const added = await cluster.addNode();
      const { status, out } = await member('add', added.name, added.address);
      expect(status).toBe(0);
      // The name is known before the node has started.
      expect(out).toContain(`${added.id}\t${added.name}\tlearner`);
      await cluster.start(added.name);
      expect(await member('promote', String(added.id))).toMatchObject({ status: 0 });
      await returnsTo(added, away);
    },
  );

  test('a node that was added again under a new id joins by each of the two printed remedies', async () => {
    ({ cluster } = await ownCluster({}));
    const cy = cluster.node('cy');
    const [, commands = ''] =
      /and run: (relevo member remove .*)/.exec(await addAgainAs(7001, cy)) ?? [];
    for (const command of commands.split(' && '))
      await outputOf(run(...command.split(' ').slice(1)));
    expect(await roles()).toEqual(cluster.nodes.map(({ id }) => `${id} voter`));

    const [, settings = ''] =
      /Restart it with (.*?), and an empty/.exec(await addAgainAs(7002, cy)) ?? [];
    await cluster.stop(cy.name);
    wipe(cy);
    const pairs = [...settings.matchAll(/(\w+)=(\S+)/g)].map(
      ([, name = '', value = '']) => [name, value] as const,
    );
    changeSettings(cy, Object.fromEntries(pairs));
    await cluster.start(cy.name);
    expect(await outputOf(member('promote', '7002'))).toContain('7002\tcy\tvoter');
  });

  test('a learner that has lost its disk is replaced too', async () => {
    ({ cluster } = await ownCluster({}));
    const learner = await cluster.addNode();
    await outputOf(member('add', `${learner.id}=${learner.address}`));
    await cluster.start(learner.name);
    await until('its directory is recorded', async () =>
      (await outputOf(member('list'))).includes(learner.name),
    );
    await cluster.kill(learner.name);
    wipe(learner);
    await cluster.start(learner.name);
    await until('it is refused', async () =>
      (await cluster.status()).nodes.some(({ problem }) => problem === 'refused'),
    );
    await outputOf(member('replace', learner.name, '--wait', '60s'));
    expect(await roles()).toContain(`${learner.id} voter`);
  });

  test('cluster and doctor show a member that has no address, and how to remove it', async () => {
    ({ cluster } = await ownCluster({ nodes: 1 }));
    await outputOf(member('add', '7'));
    await until('cluster lists it', async () =>
      /^node 7\tunreachable/m.test((await run('cluster')).out),
    );
    expect((await run('doctor')).out).toMatch(
      /node 7: .* never started.* relevo member remove 7\n/,
    );

    await outputOf(member('remove', '7'));
    await until('it is gone', async () => !(await run('cluster')).out.includes('node 7'));
  });

  test('a voter is not removed if writes would stop', async () => {
    ({ cluster } = await ownCluster({ electionTimeout: '2000-3000ms' }));
    const [one = '', other = ''] = await followersOf(cluster);
    await cluster.kill(one);
    const refused = await member('remove', other);
    expect(refused.status).toBe(2);
    expect(refused.err).toMatch(/only 1 of the 2 voters would answer then, and writes would stop/);
    expect(refused.err).toContain(`that do not answer: ${one}`);
    const leader = await cluster.leader();
    expect((await member('remove', leader ?? '')).err).toContain('that do not answer');
    expect(await cluster.leader()).toBe(leader);
    expect(await roles()).toHaveLength(3);
  });
});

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

async function asking<Answer>(
  address: string,
  ask: (status: StatusClient) => Promise<Answer>,
): Promise<Answer> {
  const status = new StatusClient(address);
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

/**
 * The administrative calls to a proxy and to the nodes: their view of the cluster, and a transfer of the leadership.
 */
describe('administration', () => {
  // Only the transfers may change the leader, even on a busy machine or with a busy disk.
  const shared = () => sharedCluster({ electionTimeout: '2000-3000ms' });

  test('every node answers with its own view: itself, the leader, and the peers that it reaches', async () => {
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

  test('the leadership is transferred under load, through proxy, follower and leader: no request fails', async () => {
    const { cluster, connect, endpoint } = await shared();
    const client = await connect();
    const load = new Load({ clients: [client], callers: 4, writesPerSecond: 0, prefix: 'load/' });
    afterTest(() => load.stop());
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
