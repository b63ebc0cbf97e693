/** A node that has just returned does not lead before it is ready (docs/decisions.md#ready-leaders). */
import { asAdmitted } from '#core/admission/admission.js';
import { emptyRequest, type Reply } from '#core/envelope/frames.js';
import { LeaderLacksEntries, type RaftView, type SnapshotMeta } from '#core/raft/index.js';
import { snapshotPath } from '#core/storage/index.js';
import { encodeRequest } from '#library/session/encoded-request.js';
import { quietPlan } from './experiments/availability.js';
import { around } from './faults/cuts.js';
import type { SimulatedNode } from './node/node.js';
import type { Parameters } from './plan.js';
import { Replica } from './state-machines.js';
import { Trace } from './trace.js';
import { World } from './world.js';

/** Each event applies one entry, so the replay of `LOG_ENTRIES` takes seconds. */
const SLOW_REPLAY: Partial<Parameters> = {
  sliceUnits: 1,
  replaySliceMs: 40,
  snapshotEntries: 100_000,
  snapshotQuietMs: 3_600_000,
  clients: 1,
  callersPerClient: 1,
  thinkMs: 20,
  etcdClients: {},
};
const LOG_ENTRIES = 600;
/** The longest pause of the writes that a returning node may cause, ms. */
const PAUSE_MS_MAX = 500;
const OPERATOR = 1e9;

const replicaOf = (node: SimulatedNode): Replica => node.replica as Replica;
const raftOf = (node: SimulatedNode): RaftView => replicaOf(node).raft;
const isReplaying = ({ replica }: SimulatedNode): boolean =>
  replica?.completeness.isReplaying ?? false;

class Cluster extends World {
  private lastId = 0;
  private markedAt = 0;

  /** The cluster has a leader, `LOG_ENTRIES` entries, and one light caller. */
  constructor(
    fixed: Partial<Parameters> = {},
    nodes = 3,
    /** The names of the nodes that have won an election, since the last `mark`. */
    readonly winners: string[] = [],
    /** The codes of the decisions that the nodes have logged since then. */
    readonly decisions: string[] = [],
    private readonly replies: Reply[] = [],
  ) {
    super(quietPlan(1, { ...SLOW_REPLAY, ...fixed }, nodes), new Trace(null), null, {
      makeReplica: (config, from, ports) => {
        const network = Object.create(ports.network) as typeof ports.network;
        network.reply = (connection, batch) =>
          connection === OPERATOR
            ? void replies.push(...batch)
            : ports.network.reply(connection, batch);
        const report: typeof ports.report = (event) => {
          if (event.type === 'role' && event.role === 'leader') winners.push(config.name);
          if (event.type === 'decision') decisions.push(event.phrase.code);
          ports.report(event);
        };
        return new Replica(config, from, { ...ports, network, report });
      },
    });
    this.begin();
    this.run(3_000);
    this.write(LOG_ENTRIES);
    this.mark();
  }

  /** The leader of the newest term is the first. */
  get byRole() {
    const termLed = ({ replica }: SimulatedNode) =>
      replica?.raft.role === 'leader' ? replica.raft.term : 0;
    const sorted = this.nodes.slice().sort((a, b) => termLed(b) - termLed(a));
    return sorted as [SimulatedNode, SimulatedNode, SimulatedNode, ...SimulatedNode[]];
  }

  /** The longest time that a write of the caller has taken since the last `mark`. Infinity if one has failed. */
  get longestWaitMs(): number {
    const waits = this.history.calls
      .filter(({ action, returnedAt }) => action.kind !== 'get' && returnedAt > this.markedAt)
      .map(({ outcome, invokedAt, returnedAt }) => {
        if (returnedAt === Infinity) return this.now - invokedAt;
        return outcome === 'ok' ? returnedAt - invokedAt : Infinity;
      });
    expect(waits).not.toEqual([]);
    return Math.max(...waits);
  }

  mark(): void {
    this.winners.length = 0;
    this.decisions.length = 0;
    this.markedAt = this.now;
  }

  pass(ms: number): void {
    this.run(this.now + ms);
  }

  until(isDone: () => boolean): void {
    expect(isDone() || this.run(this.now + 60_000, isDone)).toBe(true);
  }

  /** Returns when the node replays its log, and follows the leader. */
  restart(node: SimulatedNode): void {
    node.kill();
    node.start();
    this.until(() => isReplaying(node) && raftOf(node).leader !== null);
    this.pass(300);
  }

  /** Gives the leader this many puts at once. */
  beginWrites(count: number): void {
    this.send(Array.from({ length: count }, () => encodeRequest('Put', { key: 'k', value: 'v' })));
  }

  /** Returns when all running nodes have applied this many new puts. */
  write(count: number): void {
    const [leader] = this.byRole;
    this.beginWrites(count);
    this.until(() => this.replies.length === count);
    const { commitIndex } = raftOf(leader);
    this.until(() =>
      this.nodes.every(({ replica }) => (replica?.store.appliedIndex ?? Infinity) >= commitIndex),
    );
    this.pass(300);
  }

  /** Asks the leader as an operator does, and returns its reply. */
  transfer(to: number): Reply | undefined {
    const [leader] = this.byRole;
    const request = { to, from: leader.id, term: raftOf(leader).term };
    this.send([encodeRequest('TransferLeadership', request)]);
    this.until(() => this.replies.length > 0);
    return this.replies[0];
  }

  private send(given: ReturnType<typeof encodeRequest>[]): void {
    this.replies.length = 0;
    const requests = given.map((each) => ({ ...emptyRequest(++this.lastId, 0), ...each }));
    const event = { type: 'requests', connection: OPERATOR, isProxy: true } as const;
    this.byRole[0].step({ ...event, requests: asAdmitted(requests) });
  }
}

describe.each([1, 2] as const)('while follower %i replays its log', (position) => {
  let cluster: Cluster;
  let [leader, returned, ready] = [] as unknown as Cluster['byRole'];

  beforeEach(() => {
    cluster = new Cluster();
    [leader, returned, ready] = [0, position, 3 - position].map(
      (at) => cluster.byRole[at],
    ) as Cluster['byRole'];
    cluster.restart(returned);
  });

  test.each([
    ['a stopping leader', () => leader.requestStop()],
    ['a transfer without a target', () => void cluster.transfer(0)],
  ])('%s chooses the ready follower', (_, handOver) => {
    handOver();
    cluster.pass(1_000);
    expect([cluster.winners, isReplaying(returned)]).toEqual([[ready.name], true]);
    expect(cluster.longestWaitMs).toBeLessThan(PAUSE_MS_MAX);
  });

  test('it wins with the longest log, gives its entries to the ready follower, and hands over once', () => {
    for (const [from, to] of around(ready, [leader])) cluster.network.cut(from, to);
    cluster.until(() => raftOf(returned).durableIndex > raftOf(ready).lastIndex);
    leader.kill();
    cluster.pass(1_000);
    expect([cluster.winners, isReplaying(returned)]).toEqual([[returned.name, ready.name], true]);

    cluster.until(() => replicaOf(returned).monitor.state().problem === '');
    cluster.pass(3_000);
    expect(cluster.winners).toEqual([returned.name, ready.name]);
    expect(cluster.longestWaitMs).toBeLessThan(PAUSE_MS_MAX);
  });

  test('a transfer to it is refused without a pause of the writes, and works once it is healthy', () => {
    expect(cluster.transfer(returned.id)).toMatchObject({
      code: 'not-handed-over',
      message: expect.stringContaining(`node ${returned.id} is not ready to lead`) as string,
    });
    expect(cluster.longestWaitMs).toBeLessThan(50);

    cluster.until(() => replicaOf(returned).monitor.state().problem === '');
    cluster.transfer(returned.id);
    cluster.pass(500);
    expect(cluster.winners).toEqual([returned.name]);
  });

  test('a leader with a sick disk hands over to the ready follower', () => {
    leader.disk.hang();
    cluster.until(() => cluster.winners.length > 0);
    expect([cluster.winners, isReplaying(returned)]).toEqual([[ready.name], true]);
  });
});

test('while both followers replay, a transfer is refused, but a stopping leader still hands over', () => {
  const cluster = new Cluster();
  const [leader, ...followers] = cluster.byRole;
  for (const node of followers) cluster.restart(node);
  cluster.mark();
  expect(cluster.transfer(0)?.message).toContain('no other voter is ready to lead');
  expect(cluster.longestWaitMs).toBeLessThan(50);

  leader.requestStop();
  cluster.pass(100);
  expect([cluster.winners.length, ...followers.map(isReplaying)]).toEqual([1, true, true]);
});

test('the logs tell of a long replay, and say only after it that the node has caught up', () => {
  const cluster = new Cluster();
  const [, returned] = cluster.byRole;
  returned.kill();
  cluster.pass(1_000);
  cluster.mark();
  cluster.restart(returned);
  cluster.until(() => !isReplaying(returned));
  expect(cluster.decisions.filter((code) => /replaying|caught-up/.test(code))).toEqual([
    'replaying',
  ]);

  cluster.pass(2_000);
  expect(cluster.decisions).toEqual(
    expect.arrayContaining(['replay-ended', 'caught-up', 'follower-caught-up']),
  );
});

test('a leader with a sick disk does not get the leadership back from a replaying node', () => {
  const cluster = new Cluster({ clients: 0 });
  const [sick, returned, third] = cluster.byRole;
  cluster.write(LOG_ENTRIES);
  third.kill();
  cluster.restart(returned);

  // The disk stalls once. It then looks well, as a sick disk does between two slow writes.
  sick.disk.stall(2_500);
  cluster.beginWrites(1);
  cluster.until(() => cluster.winners.length > 0);
  cluster.pass(5_000);
  expect([cluster.winners, isReplaying(returned)]).toEqual([[returned.name], true]);
  expect(replicaOf(sick).monitor.state().problem).toBe('');
});

test.each(['stops', 'is killed'])(
  'of five voters, the only ready one leads after the leader %s',
  (how) => {
    const cluster = new Cluster({}, 5);
    const [leader, ...returned] = cluster.byRole;
    const ready = returned.pop() as SimulatedNode;
    for (const node of returned) cluster.restart(node);
    cluster.mark();

    if (how === 'stops') leader.requestStop();
    else {
      returned[0].expireElectionTimer();
      leader.kill();
    }
    cluster.pass(1_000);
    expect(returned.map(isReplaying)).toEqual([true, true, true]);
    expect(cluster.winners.slice(how === 'stops' ? 0 : 1)).toEqual([ready.name]);
    expect(cluster.longestWaitMs).toBeLessThan(PAUSE_MS_MAX);
  },
);

test('after a restart of all nodes, the winner keeps the leadership while no other node is ready', () => {
  const cluster = new Cluster({ clients: 0 });
  for (const node of cluster.nodes) node.kill();
  for (const node of cluster.nodes) node.start();
  const isHealthy = ({ replica }: SimulatedNode): boolean =>
    replica?.monitor.state().problem === '';

  cluster.until(() => cluster.winners.length > 0);
  expect(cluster.nodes.map(isReplaying)).toEqual([true, true, true]);
  cluster.until(() => cluster.nodes.some(isHealthy));
  expect(cluster.winners).toHaveLength(1);
  cluster.until(() => cluster.nodes.every(isHealthy));
  expect(cluster.winners.length).toBeLessThanOrEqual(2);
});

test('a follower that is stopping is not ready', () => {
  const cluster = new Cluster({ clients: 0 });
  const [leader, stopping, other] = cluster.byRole;
  // The pending write keeps the node from exiting.
  stopping.disk.hang();
  cluster.beginWrites(1);
  cluster.pass(10);
  stopping.requestStop();
  cluster.pass(200);
  expect([stopping.isUp, raftOf(leader).readyVoters()]).toEqual([true, [other.id]]);
});

test('load alone moves no leadership, and a follower that lags stays ready', () => {
  const cluster = new Cluster();
  const [leader, ...followers] = cluster.byRole;
  let hasLagged = false;
  cluster.beginWrites(2_000);
  cluster.run(cluster.now + 2_000, () => {
    hasLagged ||= cluster.nodes.every(
      (node) => replicaOf(node).store.appliedIndex + 100 < raftOf(node).commitIndex,
    );
    return raftOf(leader).readyVoters().length < followers.length;
  });
  expect([hasLagged, cluster.winners, raftOf(leader).readyVoters().length]).toEqual([true, [], 2]);
});

describe('a snapshot for a node that replays its log', () => {
  const SNAPSHOTS = { clients: 0, snapshotEntries: 2 * LOG_ENTRIES, trailingEntries: 0 };

  /** Returns how far the replay got before a snapshot replaced it, as a share of the log. */
  function replayedShare(cluster: Cluster, returned: SimulatedNode): number {
    const { lastIndex } = raftOf(returned);
    returned.kill();
    cluster.write(2 * LOG_ENTRIES);
    cluster.until(() => raftOf(cluster.byRole[0]).firstIndex > lastIndex + 1);
    returned.start();
    cluster.until(() => returned.replica?.counters.snapshotsInstalled === 1);
    const { applied } = replicaOf(returned).counters;
    cluster.until(() => replicaOf(returned).monitor.state().problem === '');
    return applied / lastIndex;
  }

  test('ends the replay if the same leader has written the end of that log', () => {
    const cluster = new Cluster({ ...SNAPSHOTS, chunkBytes: 1_024, chunkMs: 20 });
    expect(replayedShare(cluster, cluster.byRole[1])).toBeLessThan(0.1);
  });

  test('waits for the replay if it is from a later leader', () => {
    const cluster = new Cluster(SNAPSHOTS);
    const [leader] = cluster.byRole;
    const { lastIndex } = raftOf(leader);
    cluster.pass(1_000);
    leader.kill();
    cluster.until(() => cluster.winners.length > 0);
    cluster.write(2 * LOG_ENTRIES);
    cluster.until(() => raftOf(cluster.byRole[0]).firstIndex > lastIndex + 1);
    leader.start();
    cluster.until(() => leader.replica?.counters.snapshotsInstalled === 1);
    expect(replicaOf(leader).counters.applied).toBe(lastIndex);
  });

  test('lets the replay go on if its leader falls silent', () => {
    const cluster = new Cluster({ ...SNAPSHOTS, chunkBytes: 1_024, chunkMs: 20 });
    const [leader, returned, third] = cluster.byRole;
    returned.kill();
    cluster.write(2 * LOG_ENTRIES);
    cluster.until(() => raftOf(leader).firstIndex > 2 * LOG_ENTRIES);
    returned.start();
    cluster.until(() => returned.replica?.completeness.reason?.includes('snapshot') === true);
    for (const node of [leader, third]) node.kill();
    cluster.until(() => !isReplaying(returned));
    expect(replicaOf(returned).counters.snapshotsInstalled).toBe(0);
  });

  /**
   * Two copies of a cluster go separate ways after `LOG_ENTRIES`, as if nodes had started from older disks. The victim
   * has committed writes in the first copy, and gets a snapshot of the second while it replays their common past.
   */
  function offerForeignSnapshot(electionsThere: number) {
    const [here, there] = [new Cluster(SNAPSHOTS), new Cluster(SNAPSHOTS)];
    const [, sender, victim] = here.byRole;
    here.transfer(sender.id);
    here.pass(500);
    here.write(10);
    for (let count = 0; count < electionsThere; count++) {
      there.transfer(there.byRole[2].id);
      there.pass(500);
    }
    there.write(LOG_ENTRIES);
    const [author] = there.byRole;
    there.until(() => raftOf(author).snapshot !== null);
    const snapshot = raftOf(author).snapshot as SnapshotMeta;
    const data = new Map(author.disk.files()).get(snapshotPath(snapshot.index)) as Uint8Array;

    for (const node of here.nodes) node.kill();
    victim.start();
    here.until(() => isReplaying(victim));
    const message = {
      type: 'snapshot-chunk',
      term: snapshot.term,
      snapshot,
      offset: 0,
      data,
    } as const;
    const offer = (): void => {
      victim.step({ type: 'peer', from: sender.id, messages: [{ type: 'raft', message }] });
      here.pass(500);
    };
    const hasSnapshot = (): boolean =>
      new Map(victim.disk.files()).has(snapshotPath(snapshot.index));
    return { here, victim, offer, hasSnapshot };
  }

  test('is refused during the replay if another leader of the same term has written it', () => {
    const { victim, offer, hasSnapshot } = offerForeignSnapshot(1);
    expect(offer).toThrow(LeaderLacksEntries);
    expect([isReplaying(victim), hasSnapshot()]).toEqual([true, false]);
  });

  test('is refused after the replay if it is from a later term, and lacks committed writes', () => {
    const { here, victim, offer, hasSnapshot } = offerForeignSnapshot(2);
    offer();
    expect([isReplaying(victim), hasSnapshot()]).toEqual([true, false]);

    here.until(() => !isReplaying(victim));
    expect(offer).toThrow(/its snapshot lacks revision/);
    expect(hasSnapshot()).toBe(false);
  });
});
