/**
 * All nodes stop, and return with other data, while proxies and clients keep running. Raft's invariants do not hold across that, so
 * this world has its own: no id comes twice, no lock has two holders, and a watch is either exact or has ended with an error.
 */
import {
  BackupCheck,
  restoredLine,
  startOf,
  tableLines,
  type Store,
} from '../../../core/kv/index.js';
import { restoreDirectory } from '../../../core/storage/index.js';
import { quietPlan } from '../experiments/availability.js';
import { PropertyBroken } from '../invariants/index.js';
import { namedNode } from '../node/config.js';
import type { NodeWatch, SimulatedNode } from '../node/node.js';
import { drawPlan, type Parameters } from '../plan.js';
import { SimulatedProxy } from '../proxy.js';
import { Random } from '../random.js';
import { Simulation } from '../simulation.js';
import { Trace } from '../trace.js';
import { EtcdClient, LibraryClient, WATCHED_KEY, type Beliefs } from './clients.js';

/** `restart` is the control: the nodes keep their data, and no client may lose anything. */
export const REPLACEMENTS = ['wipe', 'restore', 'older disks', 'restart'] as const;
export type Replacement = (typeof REPLACEMENTS)[number];

/** Time for an election, and for new clients to get their locks and watches. */
const PHASE_MS = 8_000;
const SETTLE_MS = 20_000;

const ignore = (): void => undefined;
const UNOBSERVED: NodeWatch = {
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
  private readonly nodes: readonly SimulatedNode[];
  private readonly proxies: readonly SimulatedProxy[];
  private readonly library: LibraryClient[] = [];
  private readonly etcd: EtcdClient[] = [];
  private nextNumber = 0;

  constructor(seed: number, fixed: Partial<Parameters> = {}) {
    const random = new Random(seed);
    const { conditions, snapshotEntries, trailingEntries } = drawPlan(seed);
    const parameters = { conditions, snapshotEntries, trailingEntries, etcdClients: {}, ...fixed };
    super(
      quietPlan(seed, parameters, random.pick([1, 3, 3, 5])),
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

    for (const node of this.nodes) node.losePower();
    for (const client of this.etcd) client.isOfEarlierLife = how !== 'restart';
    // One client returns only when the new cluster has passed its revision.
    const sleeper = this.random.pick(this.library);
    sleeper.freeze();
    this.run(this.now + this.random.exponential(2_000));
    for (const node of this.nodes) replace(node);
    for (const node of this.nodes) node.start();
    this.addClients();
    this.run(this.now + 3 * PHASE_MS);
    sleeper.resume();
    this.failOver();

    for (const client of this.library) client.isWriting = false;
    this.run(this.now + SETTLE_MS);
    const all = this.clients.map(({ beliefs }) => beliefs);
    this.checkNothingLost(all.filter((each) => how === 'restart' || !earlier.includes(each)));
    this.check();
    return earlier;
  }

  protected readonly handleOwn = ignore;

  private get clients(): readonly (LibraryClient | EtcdClient)[] {
    return [...this.library, ...this.etcd];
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
          for (const [path] of disk.files()) disk.plant(path, null);
          for (const [path, data] of copies.get(id) ?? []) disk.plant(path, data);
        };
      }
      case 'restore': {
        const lines = restoredLines([...this.newestStore().lines()]);
        const voters = this.nodes.map(({ id }) => id);
        return ({ id: nodeId, name, disk }) => {
          const whose = { clusterId: this.clusterId, nodeId, name, storeId: `${name}-restored` };
          disk.wipe();
          disk.runStart(restoreDirectory(whose, voters, lines));
        };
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

/** Returns the lines that `relevo restore` makes from a backup. */
function restoredLines(backup: readonly string[]): string[] {
  const check = new BackupCheck();
  for (const line of backup) check.add(line);
  const head = check.toPlan();
  return [
    head.line,
    ...backup.flatMap((line) => restoredLine(line, head) ?? []),
    ...tableLines(head),
  ];
}
