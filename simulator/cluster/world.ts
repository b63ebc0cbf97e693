/**
 * A whole cluster in one process. Nodes, proxies and clients run their production state machines over a simulated
 * network and simulated disks, in simulated time. The seed determines every step.
 */
import type { NodeId } from '#core/raft/index.js';
import { SimulatedClient, type ClientObserver } from './clients/client.js';
import type { ClientProcess } from './clients/client-process.js';
import { counterClientsOf, kindsOf, ownRandom } from './plan.js';
import { Candidates, makeApiClients, StreamWatcher, type ApiClient } from './etcd-api/index.js';
import { Flooder } from './clients/flooder.js';
import { Faults } from './faults/faults.js';
import type { FaultEvent } from './faults/fault-context.js';
import { Invariants, type InvariantsOptions } from './invariants/index.js';
import { DataChecks } from './invariants/data-checks.js';
import { JudgedReplica } from './invariants/decisions/judged-replica.js';
import { OneWrongClock } from './invariants/one-wrong-clock.js';
import { mayBeOutvoted } from './node/wall-clock.js';
import { KeyDeadlines } from './invariants/key-deadlines.js';
import { LeaseTerms } from './invariants/lease-terms.js';
import { ProcessChecks } from './invariants/process-checks.js';
import { CounterClient } from './clients/counter-client.js';
import { TokenClient } from './clients/token-client.js';
import { LeaseHolder } from './clients/lease-holder.js';
import { Losses, type Memberships } from './faults/losses.js';
import { boundsOf, namedNode } from './node/config.js';
import type { SimulatedNode } from './node/node.js';
import { NodeObserver } from './node/observer.js';
import { Operator, type OperatorView } from './faults/operator.js';
import { History, ReferenceStore } from './oracle/index.js';
import type { Wire } from './codecs.js';
import type { Plan } from './plan.js';
import type { Process, Signal } from './process.js';
import { SimulatedProxy } from './proxy.js';
import { Random } from './random.js';
import { Simulation, type SimulationOptions } from './simulation.js';
import type { Trace } from './trace.js';
import { Watcher } from './clients/watcher.js';
import { Workload } from './clients/workload.js';

type WorldEvent = FaultEvent | { readonly type: 'examine' } | { readonly type: 'operate' };

const EXAMINE_EVERY_MS = 1_000;

export interface WorldOptions extends SimulationOptions {
  /** Default: the random workload of the plan. */
  readonly workload?: Workload;
  /** How often the expensive invariants are checked, ms. Default: every second. */
  readonly examineEveryMs?: number;
  /** Gets the first violation of each invariant, and the run goes on. Default: violations are thrown. */
  readonly broken?: InvariantsOptions['broken'];
}

export class World extends Simulation<WorldEvent> {
  /** All nodes, including future and former members. */
  readonly allNodes: readonly SimulatedNode[];
  readonly proxies: readonly SimulatedProxy[];
  readonly clients: readonly SimulatedClient[];
  readonly history = new History();
  readonly reference = new ReferenceStore((what) => {
    this.count(what);
  });
  readonly flooder: Flooder | null;
  readonly leaseHolders: readonly (LeaseHolder | CounterClient | TokenClient)[];
  readonly watchers: readonly Watcher[];
  readonly etcdClients: readonly ApiClient[];
  /** Those of `etcdClients` that watch. */
  readonly streamWatchers: readonly StreamWatcher[];
  readonly candidates = new Candidates(this.reference, (what) => {
    this.count(what);
  });
  private readonly leaseTerms: LeaseTerms;
  /** It is null if no client writes keys with a time to live. */
  readonly keyDeadlines = counterClientsOf(this.plan) > 0 ? new KeyDeadlines(this.reference) : null;
  readonly wrongClock = this.plan.farClocks === 'one' ? new OneWrongClock(this) : null;
  readonly invariants: Invariants;
  /** It is false if a test replaces rules or replicas, which then decide differently. */
  readonly judgesDecisions: boolean;
  readonly faults: Faults;
  readonly losses: Losses;
  readonly operator: Operator;
  readonly workload: Workload;
  private readonly observer: NodeObserver;
  private readonly processChecks = new ProcessChecks();
  /** It is null if a test or a lesson replaces a rule, because that must show its own symptom. */
  private readonly dataChecks = Object.keys(this.rules).length === 0 ? new DataChecks() : null;
  private readonly examineEveryMs: number;
  private movedAt: number | null = null;

  constructor(plan: Plan, trace: Trace, wire: Wire | null, options: WorldOptions = {}) {
    const random = new Random(plan.seed);
    const drawn = new Workload(
      random.fork(),
      plan.calls,
      plan.large ? new Random(plan.seed) : null,
      plan.largeValueBytes,
      plan.crowdCallChance,
    );
    const judgesDecisions = (options.rules ?? options.makeReplica ?? options.broken) === undefined;
    const makeReplica: SimulationOptions['makeReplica'] = (config, from, ports) =>
      new JudgedReplica(
        config,
        from,
        ports,
        this.invariants.committedLog.entries,
        mayBeOutvoted(plan, config.nodeId),
      );
    super(plan, trace, wire, random, judgesDecisions ? { ...options, makeReplica } : options);
    this.judgesDecisions = judgesDecisions;
    this.workload = options.workload ?? drawn;
    this.examineEveryMs = options.examineEveryMs ?? EXAMINE_EVERY_MS;
    const voters = Array.from({ length: plan.nodes }, (_, i) => namedNode(i).id);
    this.observer = new NodeObserver(this);
    const leaps = kindsOf(plan).has('leap-clock');
    this.leaseTerms = new LeaseTerms(leaps ? Infinity : plan.clockSkewMax);
    this.invariants = new Invariants(
      () => this.views.ever,
      { voters, learners: [] },
      (entry) => {
        this.reference.committed(entry);
        this.wrongClock?.committed(entry);
        this.keyDeadlines?.committed(entry);
        this.leaseTerms.committed(entry, this.now);
      },
      {
        trailingBytes: plan.trailingBytes,
        plan,
        sessionsMax: boundsOf(plan).sessionsMax,
        ...(options.broken && { broken: options.broken }),
      },
    );
    this.allNodes = this.makeNodes(voters);
    this.proxies = this.makeProxies();
    this.clients = this.makeClients();
    for (const process of [...this.allNodes, ...this.proxies, ...this.clients]) this.put(process);
    // Created last and only if needed, so that it does not change the random draws of other worlds.
    this.flooder = kindsOf(plan).has('flood') ? this.makeFlooder() : null;
    this.leaseHolders = this.makeLeaseHolders();
    this.watchers = this.makeWatchers();
    this.etcdClients = makeApiClients(this, this.leaseTerms, () => this.observer.newestRevision);
    for (const client of this.etcdClients) this.put(client);
    this.streamWatchers = this.etcdClients.filter((client) => client instanceof StreamWatcher);
    this.losses = new Losses(this.memberships());
    this.operator = this.makeOperator();
    this.faults = new Faults(this, this, (delay, event) => {
      this.later(delay, event);
    });
  }

  /** The nodes in service. */
  get nodes(): readonly SimulatedNode[] {
    return this.allNodes.filter(({ inService }) => inService);
  }

  /** Members that are in service and have lost nothing. */
  get soundMembers(): readonly SimulatedNode[] {
    const { voters, learners } = this.losses.memberships.committed;
    return this.nodes.filter(
      (node) => (voters.includes(node.id) || learners.includes(node.id)) && !this.losses.has(node),
    );
  }

  /** The clients that run the production session. */
  get sessionClients(): readonly ClientProcess[] {
    return [...this.clients, ...this.leaseHolders, ...this.watchers];
  }

  /** The first key in the range of each living watch. */
  get watchedKeys(): readonly string[] {
    return [...this.watchers, ...this.streamWatchers].flatMap(({ watchedKeys }) => watchedKeys);
  }

  /** Ignores everything that the node had on its disk. */
  lost(node: SimulatedNode): void {
    this.losses.add(node);
    this.views.forget(node);
  }

  writesInFlight(): boolean {
    return this.clients.some((client) => client.isWriting);
  }

  isKnown(node: SimulatedNode): boolean {
    return this.reference.knowsMember(node.id);
  }

  /** When a proxy last took requests back from a node. */
  get requestsMovedAt(): number | null {
    return this.movedAt;
  }

  get isCalm(): boolean {
    return this.faults.isOver;
  }

  begin(): void {
    for (const node of this.allNodes) node.peers.meet(this.allNodes);
    const { nodes, proxies, clients, leaseHolders, watchers } = this;
    const all = [
      ...nodes,
      ...proxies,
      ...clients,
      ...leaseHolders,
      ...watchers,
      ...this.etcdClients,
    ];
    for (const process of all) process.start();
    this.faults.begin();
    this.later(this.examineEveryMs, { type: 'examine' });
  }

  examine(): void {
    this.invariants.examined(this.views.all);
  }

  protected override tell(process: Process, signal: Signal): void {
    super.tell(process, signal);
    this.processChecks.stepped(process);
    this.dataChecks?.stepped(process);
  }

  protected handleOwn(event: WorldEvent): void {
    switch (event.type) {
      case 'examine':
        this.examine();
        this.later(this.examineEveryMs, event);
        return;
      case 'operate':
        this.operator.look();
        return;
      default:
        this.faults.handle(event);
    }
  }

  private makeNodes(voters: readonly NodeId[]): SimulatedNode[] {
    const { nodes, spares } = this.plan;
    return Array.from({ length: nodes + spares }, (_, i) =>
      this.makeNode(i, namedNode(i), voters, this.observer),
    );
  }

  private memberships(): Memberships {
    const { views, invariants } = this;
    return {
      get committed() {
        return invariants.changes.membership;
      },
      inLogs: () => views.all.map(({ replica }) => replica.raft.membership),
      hasVoice: (id) =>
        views.all.some((view) => view.id === id && view.replica.raft.durableIndex > 0),
    };
  }

  private makeOperator(): Operator {
    const { losses } = this;
    const view: OperatorView = {
      isCareful: false,
      nodes: this.allNodes,
      membership: () => losses.memberships.committed,
      admit: (node) => {
        node.inService = true;
        node.start();
      },
      dismiss: (node) => {
        node.inService = false;
        node.crash('is switched off');
        this.views.forget(node);
        losses.forgive(node);
      },
      renewed: (node) => {
        this.invariants.votes.replaced(node.id);
        node.renew();
        this.observer.started(node);
        this.later(0, { type: 'regained', process: node.number });
      },
      maySpare: (node) => losses.mayLose(node),
      again: (delayMs) => {
        this.later(delayMs, { type: 'operate' });
      },
    };
    return new Operator(this, view, this.random.fork());
  }

  private makeProxies(): SimulatedProxy[] {
    return Array.from(
      { length: this.plan.proxies },
      (_, i) =>
        new SimulatedProxy(
          this,
          this.allNodes.length + i,
          `proxy${String(i + 1)}`,
          this.rate(),
          this.allNodes,
        ),
    );
  }

  private makeClients(): SimulatedClient[] {
    const watch = {
      newestRevision: () => this.observer.newestRevision,
      acknowledged: (_call: unknown, requestId: string | null) => {
        if (requestId !== null) this.invariants.acknowledged.acknowledged(requestId);
      },
    };
    const first = this.allNodes.length + this.proxies.length;
    const clients = Array.from({ length: this.plan.clients }, (_, i) => {
      // Some clients connect directly to the nodes.
      const direct = this.random.chance(this.plan.directChance);
      const endpoints = this.random.shuffle([...(direct ? this.allNodes : this.proxies)]);
      return new SimulatedClient(
        this,
        first + i,
        `client${String(i + 1)}`,
        this.rate(),
        endpoints,
        this.workload,
        this.history,
        watch,
      );
    });
    return [...clients, ...this.makeReaders(first + clients.length, watch)];
  }

  private makeFlooder(): Flooder {
    const number = this.allNodes.length + this.proxies.length + this.clients.length;
    const flooder = new Flooder(this, number, 'flooder', 1);
    this.put(flooder);
    return flooder;
  }

  private makeLeaseHolders(): (LeaseHolder | CounterClient | TokenClient)[] {
    const { allNodes, proxies, clients, leaseTerms, keyDeadlines } = this;
    const first = allNodes.length + proxies.length + clients.length + 1;
    const { leaseHolders, tokenClients = 0 } = this.plan;
    const firstToken = leaseHolders + counterClientsOf(this.plan);
    const length = firstToken + (keyDeadlines === null ? 0 : tokenClients);
    return Array.from({ length }, (_, at) => {
      // Some connect directly to the nodes.
      const endpoints = at % 2 === 0 ? proxies : this.random.shuffle([...allNodes]);
      const name = `holder${String(at + 1)}`;
      let holder: LeaseHolder | CounterClient | TokenClient;
      if (at < leaseHolders)
        holder = new LeaseHolder(this, first + at, name, endpoints, leaseTerms);
      else if (at < firstToken || keyDeadlines === null)
        holder = new CounterClient(this, first + at, name, 1, endpoints);
      else holder = new TokenClient(this, first + at, name, endpoints, keyDeadlines);
      this.put(holder);
      return holder;
    });
  }

  /** Stopped watchers go on now, so that their credit arrives while their watches wait at the next node. */
  requestsMove(): void {
    this.movedAt = this.now;
    for (const watcher of this.watchers) watcher.readNow();
  }

  /** They have their own random numbers, so that they do not change what the others do. */
  private makeWatchers(): Watcher[] {
    const { allNodes, proxies, clients, leaseHolders, reference } = this;
    const first = allNodes.length + proxies.length + clients.length + leaseHolders.length + 1;
    const random = ownRandom(this.plan.seed, 'watching');
    return Array.from({ length: this.plan.watchers }, (_, at) => {
      // Some connect directly to the nodes.
      const endpoints = random.shuffle([...(at % 3 === 2 ? allNodes : proxies)]);
      const name = `watcher${String(at + 1)}`;
      const own = random.fork();
      const watcher = new Watcher(this, first + at, name, endpoints, reference, own);
      this.put(watcher);
      return watcher;
    });
  }

  /** Creates a client for each node, so that every leader and former leader constantly gets reads. */
  private makeReaders(first: number, watch: ClientObserver): SimulatedClient[] {
    const { readersPerNode, nodes, stressesParallelReads } = this.plan;
    if (readersPerNode === 0) return [];
    const proxies = stressesParallelReads === true ? this.proxies : [];
    return [...this.allNodes.slice(0, nodes), ...proxies].map(
      (endpoint, i) =>
        new SimulatedClient(
          this,
          first + i,
          `reader${String(i + 1)}`,
          this.rate(),
          [endpoint],
          this.workload,
          this.history,
          watch,
          true,
        ),
    );
  }
}
