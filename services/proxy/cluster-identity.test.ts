import fc from 'fast-check';
import { NodeRole, Outcome, type NodeState } from '#core/envelope/frames.js';
import { sized } from '#testing/jest/size.js';
import { Bench, CLIENT, codes, createWelcome, nodeState, write } from './testing/bench.js';
import { ASK_ALL_MS, ClusterIdentity } from './cluster-identity.js';

type Report = Partial<NodeState> & { readonly cluster: string };

/** The cluster of three, the same without a leader, and node 1 after a recovery. */
const OLD = { cluster: 'old', origin: 7, leader: 2 };
const OLD_ELECTING = { ...OLD, leader: 0 };
const RECOVERED = { cluster: 'new', origin: 8, leader: 1, voters: 1 };
const STRAY = { cluster: 'stray', origin: 0, leader: 0 };

/** A proxy in front of the nodes 1, 2 and 3. */
class Proxy {
  readonly bench = new Bench([1, 2, 3]);
  readonly replaced: number[] = [];
  /** Each list of members that the proxy was told to follow. */
  readonly followed: string[] = [];
  conflict: string | null = null;
  readonly reports = new Map<number, Report>();
  readonly #connected = new Set<number>();
  readonly identity: ClusterIdentity = new ClusterIdentity('name', [1, 2, 3], {
    toRouter: (event) => this.bench.handle(event),
    reconnect: (node) => void this.#connected.delete(node),
    reportReplaced: (origin) => void this.replaced.push(origin),
    reportConflict: (message) => (this.conflict = message),
  });

  constructor(reports: Record<number, Report> = {}) {
    this.bench.handle({ type: 'client-opened', connection: CLIENT });
    this.report(reports);
  }

  /** The nodes that the router may use. */
  get used(): number[] {
    return this.bench.router.nodes.filter(({ connected }) => connected).map(({ id }) => id);
  }

  /** A node that reports another cluster has restarted. */
  report(reports: Record<number, Report>): void {
    for (const [key, report] of Object.entries(reports)) {
      const node = Number(key);
      if (this.reports.get(node)?.cluster !== report.cluster) this.stop(node);
      this.reports.set(node, report);
      this.#send(node, report);
    }
  }

  stop(...nodes: number[]): void {
    for (const node of nodes) {
      this.reports.delete(node);
      this.#connected.delete(node);
      this.identity.disconnect(node, 'it has stopped', this.bench.now);
    }
  }

  /** Each running node repeats its state every 100 ms. */
  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 100) {
      this.bench.pass(100);
      for (const [node, report] of this.reports) this.#send(node, report);
    }
  }

  #send(node: number, { cluster: clusterId, ...state }: Report): void {
    if (!this.#connected.has(node))
      this.identity.connect(node, { ...createWelcome(node, 0, 0), clusterId });
    this.#connected.add(node);
    const role = state.leader === node ? NodeRole.leader : NodeRole.follower;
    const reported = nodeState(node, { role, ...state });
    const members = this.identity.receiveState(node, reported, this.bench.now);
    if (members !== null) this.followed.push(members);
  }
}

describe('a starting proxy', () => {
  test('serves as soon as the last node has answered', () => {
    const proxy = new Proxy({ 1: OLD, 2: OLD });
    expect(proxy.used).toEqual([]);
    proxy.report({ 3: OLD });
    expect([proxy.used, proxy.identity.fullId]).toEqual([[1, 2, 3], 'old/7']);
  });

  test('follows the newest list of members, even if an empty node answers last', () => {
    const empty = { ...RECOVERED, origin: 0, leader: 0, lastIndex: 0, appliedIndex: 0 };
    const proxy = new Proxy({
      1: { ...RECOVERED, members: '1', appliedIndex: 4 },
      2: { ...empty, members: '1,2' },
      3: { ...empty, members: '1,3' },
    });
    expect([proxy.used, proxy.followed]).toEqual([[1, 2, 3], ['1']]);
    proxy.pass(100);
    expect(proxy.followed).toEqual(['1']);
  });

  test('waits for a dead node only for a short time, and holds the requests', () => {
    const proxy = new Proxy({ 2: OLD, 3: OLD });
    proxy.bench.request(CLIENT, write(1));
    proxy.pass(ASK_ALL_MS - 100);
    expect(proxy.used).toEqual([]);
    proxy.pass(100);
    expect([proxy.used, proxy.bench.takeSent(2).length]).toEqual([[2, 3], 1]);
  });

  test('uses a node without a leader, for stale reads, but does not keep to its cluster', () => {
    const proxy = new Proxy({ 1: STRAY });
    proxy.pass(ASK_ALL_MS);
    expect(proxy.used).toEqual([1]);
    proxy.report({ 2: OLD, 3: OLD });
    expect([proxy.used, proxy.replaced]).toEqual([[], []]);
    proxy.pass(100);
    expect(proxy.used).toEqual([2, 3]);
  });

  test('waits for the origin of a new cluster', () => {
    const founded = { ...OLD, origin: 0 };
    const proxy = new Proxy({ 1: founded, 2: founded, 3: founded });
    expect(proxy.used).toEqual([]);
    proxy.report({ 2: OLD });
    expect([proxy.used, proxy.identity.fullId]).toEqual([[1, 2, 3], 'old/7']);
  });

  test.each([
    ['both have a leader', RECOVERED, OLD],
    ['the old one is electing', RECOVERED, OLD_ELECTING],
    ['the recovered one is electing', { ...RECOVERED, leader: 0, origin: 0 }, OLD],
    ['they differ only in their origin', { ...RECOVERED, cluster: 'old' }, OLD],
  ])('serves neither of two clusters if %s, and then the one that is left', (_, first, others) => {
    const proxy = new Proxy({ 2: others, 3: others });
    proxy.bench.request(CLIENT, write(1));
    proxy.report({ 1: first });
    proxy.pass(5 * ASK_ALL_MS);
    const answers = proxy.bench.takeAnswers(CLIENT);
    expect(codes(answers)).toEqual([{ id: 1, outcome: Outcome.notDone, code: 'two-clusters' }]);
    expect(proxy.conflict).toContain(`${first.cluster} (n1)`);
    expect(proxy.conflict).toContain('old (n2, n3)');
    expect([proxy.used, proxy.conflict]).toEqual([[], answers[0]?.message]);

    proxy.stop(2, 3);
    proxy.report({ 1: { ...RECOVERED, cluster: first.cluster } });
    proxy.bench.request(CLIENT, write(2));
    proxy.pass(ASK_ALL_MS);
    expect([proxy.used, proxy.conflict, proxy.bench.takeSent(1).length]).toEqual([[1], null, 1]);
  });

  test('only reports a stray node without a leader', () => {
    const proxy = new Proxy({ 1: STRAY, 2: OLD, 3: OLD });
    expect(proxy.used).toEqual([2, 3]);
    expect(proxy.conflict).toContain('old (n2, n3) and stray (n1), and the proxy serves old');
  });

  test('does not take empty nodes for a cluster', () => {
    const empty = { ...STRAY, cluster: 'configured', lastIndex: 0 };
    const proxy = new Proxy({ 1: STRAY, 2: empty, 3: empty });
    expect([proxy.used, proxy.conflict]).toEqual([[1], null]);
  });
});

describe('a running proxy', () => {
  const running = () => new Proxy({ 1: OLD, 2: OLD, 3: OLD });

  test('keeps its cluster while a node of it answers, also without a leader', () => {
    const proxy = running();
    const restored = { cluster: 'new', origin: 8, leader: 2 };
    proxy.report({ 1: OLD_ELECTING, 2: restored, 3: restored });
    proxy.pass(5 * ASK_ALL_MS);
    expect(proxy.used).toEqual([1]);
    proxy.stop(1);
    proxy.pass(ASK_ALL_MS);
    expect([proxy.used, proxy.replaced]).toEqual([[2, 3], [8]]);
  });

  test('follows a recovery, with its lower revisions, and does not go back', () => {
    const proxy = running();
    proxy.report({ 1: { ...OLD, revision: 90 } });
    proxy.stop(1, 2, 3);
    proxy.report({ 1: RECOVERED });
    proxy.pass(ASK_ALL_MS);
    expect([proxy.used, proxy.replaced, proxy.identity.revisions.newest]).toEqual([[1], [8], 5]);

    proxy.stop(1);
    proxy.report({ 2: OLD, 3: OLD });
    proxy.pass(5 * ASK_ALL_MS);
    expect(proxy.used).toEqual([]);
    expect(proxy.conflict).toContain('old (n2, n3) and new (no node answers)');
    proxy.report({ 1: RECOVERED });
    expect(proxy.used).toEqual([1]);
  });

  test('does not move to a stray node with a leader while its own nodes restart', () => {
    const proxy = running();
    proxy.report({ 1: RECOVERED });
    proxy.stop(2, 3);
    proxy.pass(5 * ASK_ALL_MS);
    expect(proxy.used).toEqual([]);
  });

  test('ignores the list of members of a node that is behind', () => {
    const { identity } = running();
    const report = (members: string, appliedIndex: number) =>
      identity.receiveState(1, nodeState(1, { ...OLD, members, appliedIndex }), 0);
    const changes = [report('x', 15), report('y', 14), report('x', 16), report('y', 17)];
    expect(changes).toEqual(['x', null, null, 'y']);
  });
});

test('whatever the nodes report, the router never has two clusters, and a served one stays while it answers', () => {
  const reports = [OLD, OLD_ELECTING, RECOVERED, { ...RECOVERED, leader: 0 }, STRAY, null];
  const step = fc.tuple(fc.integer({ min: 1, max: 3 }), fc.constantFrom(...reports), fc.nat(3_000));
  const property = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const proxy = new Proxy();
    const clusterOf = (node: number) => proxy.reports.get(node)?.cluster;
    let served: string | undefined;
    for (const [node, report, ms] of steps) {
      if (report === null || clusterOf(node) !== report.cluster) proxy.stop(node);
      if (![1, 2, 3].map(clusterOf).includes(served)) served = undefined;
      if (report !== null) proxy.report({ [node]: report });
      proxy.pass(ms);
      const clusters = [...new Set(proxy.used.map(clusterOf))];
      expect(clusters.length).toBeLessThan(2);
      if (served !== undefined) expect(clusters).not.toContain(served === 'old' ? 'new' : 'old');
      if (proxy.bench.router.view().leader !== 0) [served] = clusters;
    }
  });
  fc.assert(property, { numRuns: sized(500) });
});
