/**
 * All nodes stop, and return with other data, while proxies and clients keep running.
 * Raft's invariants do not hold across that, so this world has its own: no id comes twice, no lock has two holders,
 * and a watch is either exact or has ended with an error.
 */
import { startOf, type Store } from '#core/kv/index.js';
import type { Identity } from '#core/storage/index.js';
import { quietPlan } from '../experiments/availability.js';
import { PropertyBroken } from '../invariants/index.js';
import { namedNode } from '../node/config.js';
import type { NodeWatch, SimulatedNode } from '../node/node.js';
import { drawPlan } from '../draw-plan.js';
import type { Parameters } from '../plan.js';
import { SimulatedProxy } from '../proxy.js';
import { Random } from '../random.js';
import { Simulation } from '../simulation.js';
import { Trace } from '../trace.js';
import { EtcdClient, LibraryClient, Visitor, WATCHED_KEY, type Beliefs } from './clients.js';
import { lookForCluster, restoreNode } from './restore.js';

/** `restart` is the control: the nodes keep their data, and no client may lose anything. */
export const REPLACEMENTS = ['wipe', 'restore', 'older disks', 'restart'] as const;
export type Replacement = (typeof REPLACEMENTS)[number];

/** Time for an election, and for new clients to get their locks and watches. */
const PHASE_MS = 8_000;
const SETTLE_MS = 20_000;
/** How often an empty node asks the others for their cluster. */
const LOOK_EVERY_MS = 250;
/** A restore has removed its mark only after this many operations of its disk. */
const RESTORE_OPERATIONS = 22;

const ignore = (): void => undefined;
export const UNOBSERVED: NodeWatch = {
  started: ignore,
  stepped: ignore,
  stopped: ignore,
  refused: ignore,
  strangerRefused: ignore,
  sent: ignore,
  reported: ignore,
};

export class ReplacementWorld extends Simulation<never> {
  readonly isCalm = true;
  readonly nodes: readonly SimulatedNode[];
  readonly proxies: readonly SimulatedProxy[];
  private readonly library: LibraryClient[] = [];
  private readonly etcd: EtcdClient[] = [];
  private nextNumber = 0;
  /** Whether the same cluster may have gone back in time. */
  private mayHaveLostWrites = false;

  constructor(seed: number, fixed: Partial<Parameters> = {}, nodeCount?: number) {
    const random = new Random(seed);
    const { conditions, snapshotEntries, trailingEntries } = drawPlan(seed);
    const parameters = { conditions, snapshotEntries, trailingEntries, etcdClients: {}, ...fixed };
    super(
      quietPlan(seed, parameters, nodeCount ?? random.pick([1, 3, 3, 5])),
      new Trace(null),
      null,
      random,
      {},
    );
    const named = Array.from({ length: this.plan.nodes }, (_, at) => namedNode(at));
    const voters = named.map(({ id }) => id);
    this.nodes = named.map((each) => this.makeNode(this.nextNumber++, each, voters, UNOBSERVED));
    this.proxies = ['proxy1', 'proxy2'].map(
      (name) => new SimulatedProxy(this, this.nextNumber++, name, 1, this.nodes),
    );
    for (const node of this.nodes) node.peers.meet(this.nodes);
    for (const process of [...this.nodes, ...this.proxies]) this.put(process);
    for (const process of [...this.nodes, ...this.proxies]) process.start();
  }

  /** Returns what the clients from before the replacement believe at the end. Throws `PropertyBroken`. */
  live(how: Replacement): readonly Beliefs[] {
    // The backup is from before the locks, or has them.
    const isBackupFirst = this.random.chance(0.5);
    if (!isBackupFirst) this.addClients();
    this.run(this.now + PHASE_MS);
    const replace = this.prepare(how);
    if (isBackupFirst) this.addClients();
    this.run(this.now + PHASE_MS);
    this.failOver();
    const earlier = this.clients.map(({ beliefs }) => beliefs);
    this.checkNothingLost(earlier);

    // Without epochs, a wiped cluster looks like the old one.
    this.mayHaveLostWrites = how === 'older disks' || this.plan.hasEpochs !== true;
    for (const node of this.nodes) node.losePower();
    for (const client of this.etcd) client.isOfEarlierLife = how !== 'restart';
    // One client returns only when the new cluster has passed its revision.
    const sleeper = this.random.pick(this.library);
    sleeper.freeze();
    this.run(this.now + this.random.exponential(2_000));
    for (const node of this.nodes) replace(node);
    if (how !== 'restore') for (const node of this.nodes) node.start();
    this.addClients();
    this.pass(3 * PHASE_MS);
    sleeper.resume();
    this.failOver();

    for (const client of this.library) client.isWriting = false;
    this.pass(SETTLE_MS);
    const all = this.clients.map(({ beliefs }) => beliefs);
    this.checkNothingLost(all.filter((each) => how === 'restart' || !earlier.includes(each)));
    this.check();
    return earlier;
  }

  /**
   * Loses the write of a visitor, if the replacement does that. Returns the visitors whose writes each of two later
   * visitors has seen, or null if it was refused. The proxy restarts between these two.
   */
  visitAfter(how: Replacement): (string[] | null)[] {
    const visit = (): string[] | null => {
      const visitor = this.addVisitor();
      this.pass(2 * PHASE_MS);
      return visitor.seen;
    };
    for (const proxy of this.proxies) proxy.refusesAfterLoss = true;
    visit();
    const replace = this.prepare(how);
    visit();

    this.mayHaveLostWrites = how === 'older disks';
    for (const node of this.nodes) node.losePower();
    for (const node of this.nodes) replace(node);
    if (how !== 'restore') for (const node of this.nodes) node.start();
    this.pass(PHASE_MS);
    const before = visit();
    for (const proxy of this.proxies) {
      proxy.crash('is restarted');
      proxy.start();
    }
    return [before, visit()];
  }

  backUp(): string[] {
    return [...this.newestStore().lines()];
  }

  /** Stops the node, restores the backup on it as the first of `nodes`, and starts it. */
  restore(node: SimulatedNode, backup: readonly string[], nodes = this.nodes): void {
    node.losePower();
    restoreNode(node, nodes, backup, this.newClusterId());
    node.start();
  }

  /** Like `restore`, but the command is killed at a random point. */
  restoreHalf(node: SimulatedNode, backup: readonly string[]): void {
    node.losePower();
    restoreNode(
      node,
      this.nodes,
      backup,
      this.newClusterId(),
      this.random.below(RESTORE_OPERATIONS),
    );
    node.spoiled = true;
    node.start();
  }

  /** Stops the node, and starts it with an empty disk and default settings. */
  join(node: SimulatedNode): void {
    node.losePower();
    node.wipe();
    this.look(node, null);
  }

  /** Runs the world for about this time, in which the empty nodes look for their cluster. */
  pass(ms: number): void {
    for (let left = ms; left > 0; left -= LOOK_EVERY_MS) {
      for (const node of this.nodes) {
        if (node.replica?.raft.lastIndex === 0) this.look(node, node.replica.identity);
      }
      this.run(this.now + LOOK_EVERY_MS);
      if (!this.mayHaveLostWrites) for (const proxy of this.proxies) proxy.checkNoLossAlarm();
    }
  }

  /** Starts a client that visits the first proxy once. */
  addVisitor(): Visitor {
    const number = this.nextNumber++;
    const client = new Visitor(this, number, `visitor${number}`, 1, this.proxies.slice(0, 1));
    this.put(client);
    client.start();
    return client;
  }

  /** Starts a client that keeps writing to these nodes. It takes a lock too, if that is free. */
  addWriter(nodes: readonly SimulatedNode[]): LibraryClient {
    const number = this.nextNumber++;
    const client = new LibraryClient(this, number, `writer${number}`, 1, nodes);
    this.put(client);
    client.start();
    return client;
  }

  protected readonly handleOwn = ignore;

  private get clients(): readonly (LibraryClient | EtcdClient)[] {
    return [...this.library, ...this.etcd];
  }

  private look(node: SimulatedNode, own: Identity | null): void {
    const configured = { clusterId: this.clusterId, voters: this.nodes.map(({ id }) => id) };
    lookForCluster(node, own, this.nodes, configured, `${node.name}-${this.random.bits()}`);
  }

  private newClusterId(): string {
    return `${this.clusterId}-${this.random.bits().toString(16).padStart(8, '0')}`;
  }

  private addClients(): void {
    for (const [at, proxy] of this.proxies.entries()) {
      const [number, other] = [this.nextNumber++, this.nextNumber++];
      const endpoints = at === 0 ? this.proxies : this.nodes;
      const library = new LibraryClient(this, number, `library${number}`, 1, endpoints);
      const random = this.random.fork();
      const etcd = new EtcdClient({
        world: this,
        number: other,
        name: `etcd${other}`,
        proxies: [proxy],
        random,
      });
      this.library.push(library);
      this.etcd.push(etcd);
      for (const client of [library, etcd]) {
        this.put(client);
        client.start();
      }
    }
  }

  /** Takes the backup now. Returns what the operator later does to each stopped node. */
  private prepare(how: Replacement): (node: SimulatedNode) => void {
    switch (how) {
      case 'restart':
        return ignore;
      case 'wipe':
        return ({ disk }) => disk.wipe();
      case 'older disks': {
        const copies = new Map(this.nodes.map(({ id, disk }) => [id, disk.files()]));
        return ({ id, disk }) => {
          for (const [path] of disk.files()) disk.setFile(path, null);
          for (const [path, data] of copies.get(id) ?? []) disk.setFile(path, data);
        };
      }
      case 'restore': {
        const backup = this.backUp();
        const source = this.random.pick(this.nodes);
        return (node) => (node === source ? this.restore(node, backup) : this.join(node));
      }
    }
  }

  /** Each node dies in turn, so that the leader changes, and every watch moves. */
  private failOver(): void {
    for (const node of this.nodes) {
      node.losePower();
      this.run(this.now + this.random.exponential(500));
      node.start();
      this.run(this.now + this.random.exponential(500));
    }
  }

  private newestStore(): Store {
    const stores = this.nodes.flatMap(({ replica }) => replica?.store ?? []);
    return stores.reduce((one, other) => (other.appliedIndex > one.appliedIndex ? other : one));
  }

  private checkNothingLost(beliefs: readonly Beliefs[]): void {
    if (beliefs.every(({ lock, watch }) => lock !== 'lost' && watch === 'open')) return;
    throw new PropertyBroken(
      'failover',
      'a client has lost its lock or its watch, but its cluster is the same',
    );
  }

  private check(): void {
    for (const rivals of [this.library, this.etcd]) {
      const holders = rivals.flatMap(({ beliefs, name }) => (beliefs.lock === 'held' ? name : []));
      if (holders.length > 1) throw new PropertyBroken('lock', `${holders.join(' and ')} hold it`);
    }
    const ids = this.clients.flatMap(({ beliefs }) => [...beliefs.ids]);
    const twice = ids.find((id, at) => ids.indexOf(id) !== at);
    if (twice !== undefined)
      throw new PropertyBroken('unique ids', `two clients got the id ${twice}`);
    for (const { beliefs, name } of this.clients) {
      if (beliefs.watch !== 'open' || beliefs.values.join() === this.valuesAfter(beliefs.from))
        continue;
      throw new PropertyBroken(
        'watch',
        `that of ${name} is open, but does not have the changes of this cluster`,
      );
    }
  }

  /** Returns null if they are compacted. */
  private valuesAfter(revision: number): string | null {
    const read = this.newestStore().history.changesFrom(startOf(revision + 1), Infinity);
    if ('kind' in read) return null;
    return read.changes.flatMap(({ pair }) => (pair.key === WATCHED_KEY ? pair.value : [])).join();
  }
}
