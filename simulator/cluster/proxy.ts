/** A proxy process: runs the production router with its links to the nodes and the streams of its clients. */
import { WINDOW_BYTES } from '#core/api/sizes.js';
import type { RouterClient, RouterView } from '#services/proxy/types.js';
import { Shutdown, SHUTDOWN_TICK_MS } from '#services/proxy/shutdown.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import { AdmittedStreams } from './admitted-streams.js';
import type { Reply, Request, Welcome } from '#core/envelope/frames.js';
import { decode } from '#core/protobuf/index.js';
import { Position } from '#proto/generated/messages.js';
import { ApiServer } from './etcd-api/server.js';
import {
  checkRouting,
  QUEUE_REQUESTS_AT_ONCE,
  UndividedReplies,
} from './invariants/bounded-routing.js';
import { PropertyBroken } from './invariants/broken.js';
import { JudgedRouter } from './invariants/decisions/judged-router.js';
import { FinishedCalls } from './invariants/finished-calls.js';
import { MonotonicReads } from './invariants/monotonic-reads.js';
import { checkUnanswered, requestsMaxOf } from './invariants/unanswered.js';
import { ClusterIdentity, Router, ROUTER_DEFAULTS, ROUTER_RULES } from './state-machines.js';
import { describeRouterReport, type RouterReport } from './state-machines.js';
import type { Side, Stream } from './network.js';
import { directionsOf } from './node/config.js';
import type { SimulatedNode } from './node/node.js';
import { Process } from './process.js';
import type { WireMessage, Signal, Environment } from './process.js';
import { PROGRAM } from '#core/identity/versions.js';

interface NodeLink {
  readonly node: SimulatedNode;
  stream: number | null;
  open: boolean;
  backOffMs: number;
}

const REDIAL_MS_MIN = 20;
const REDIAL_MS_MAX = 250;
/** Only floods use this up: one flood its own share, and several floods the memory for all watches. */
const WATCH_MEMORY_BYTES = 1024 * 1024;

export class SimulatedProxy extends Process {
  router: Router | null = null;
  /** Decides which cluster the proxy serves. It is null if the process is down. */
  identity: ClusterIdentity | null = null;
  /** The time of the world at which it was last cut off; Infinity: it still is. */
  cutOffUntil = -Infinity;
  /** It was asked to stop, and will exit soon. */
  isStopping = false;
  /** Each run of the process has its own. */
  shutdown = this.createShutdown();
  /** One check for each time that the process has run. */
  readonly readChecks: MonotonicReads[] = [];
  /** The first answer that the router took for proof of lost writes, in any run of the process. */
  lossAlarm: string | null = null;
  /**
   * Whether the router acts on that proof. Otherwise it passes the old answer on, so that a lesson or a checker shows
   * which rule a mutant has broken.
   */
  refusesAfterLoss = false;
  /** Called when the proxy has no memory for a watch that resumes. Such a watch retries until it gets memory. */
  onResumeRefused: (() => void) | null = null;
  private readonly undivided = new UndividedReplies();
  /** The requests of the router's current event. The router refuses a watch in the event that brings it. */
  private arriving: readonly Request[] = [];
  /** This is null if the process is down, or no client speaks etcd's API. */
  private api: ApiServer | null = null;
  /** The members in the format of NODES, and what the clients know of them and of the origin. */
  private members = '';
  private announced = '';
  private finishedCalls = new FinishedCalls();
  private streams: AdmittedStreams | null = null;
  private readonly links: NodeLink[] = [];
  /** The connection of a client has the number of its stream. */
  private readonly clients = new Set<number>();
  /** The router's client for each stream. It outlives the stream until its requests have ended. */
  private readonly routerClients = new Map<number, RouterClient>();

  constructor(
    world: Environment,
    number: number,
    name: string,
    clockRate: number,
    nodes: readonly SimulatedNode[],
    /** All nodes that the proxy may ever know. */
    private readonly nodeIds: readonly number[] = nodes.map(({ id }) => id),
  ) {
    super(world, number, name, clockRate);
    for (const node of nodes) this.meet(node);
  }

  /** Whether the last report of the router said that the proxy is cut off. */
  get isCutOff(): boolean {
    return this.cutOffUntil === Infinity;
  }

  /** Starts to dial this node. */
  meet(node: SimulatedNode): void {
    const link = { node, stream: null, open: false, backOffMs: REDIAL_MS_MIN };
    this.links.push(link);
    if (this.isUp) this.dial(link);
  }

  /** Stops dialling this node, after it has left. */
  part(node: SimulatedNode): void {
    const at = this.links.findIndex((link) => link.node === node);
    if (at >= 0) this.links.splice(at, 1);
  }

  requestStop(): void {
    if (!this.isUp) return;
    this.say('is asked to stop');
    this.isStopping = true;
    this.after(0, () => {
      if (this.finishedCalls.hasOpenCalls && this.router?.view().leader === 0)
        this.world.count('proxy stops during a failover');
      this.finishedCalls.recordStop(this.clock);
      this.shutdown.begin(this.clock);
      this.tickShutdown();
    });
  }

  private tickShutdown(): void {
    this.shutdown.tick(this.clock);
    const hasRequests =
      this.router?.hasOpenRequests() === true || this.streams?.admission.queue.hasWaiting === true;
    this.finishedCalls.checkShutdown(this.shutdown.isClosed, hasRequests, this.clock);
    if (!this.shutdown.isClosed) this.after(SHUTDOWN_TICK_MS, () => this.tickShutdown());
  }

  private createShutdown(): Shutdown {
    return new Shutdown({
      toRouter: (event) => this.handle(event),
      countStreamCalls: () => this.router?.countStreamCalls() ?? 0,
      hasOpenRequests: () => this.router?.hasOpenRequests() === true,
      hasWaitingRequests: () => this.streams?.admission.queue.hasWaiting === true,
      // Only a proxy in front of etcd keeps the sessions of its clients.
      hasLocalSessions: () => false,
    });
  }

  accept(): WireMessage | null {
    return { type: 'welcome', welcome: this.welcome() };
  }

  override checkInvariants(): void {
    const { router, streams, api } = this;
    if (router === null || streams === null) return;
    router.checkInvariants(this.clock);
    streams.checkInvariants(this.clients, api?.upstream.tickets);
    api?.checkInvariants();

    const { openCalls } = router;
    const known = [...openCalls.keys()].filter(({ kind }) => kind === 'stream');
    checkSameMembers(
      'the router knows the streams of the proxy',
      known,
      this.routerClients.values(),
    );
    for (const [client, count] of openCalls) {
      const awaited =
        client.kind === 'stream' ? streams.admittedCount(client.id) : api?.upstream.calls.size;
      checkEqual('the router has the calls that a connection awaits', count, awaited);
    }

    for (const { id, connected } of router.nodes) {
      const isOpen = this.links.some(({ node, open }) => open && Number(node.id) === id);
      check('the router uses only open connections to nodes', isOpen || !connected);
    }
  }

  override checkAtRest(): void {
    this.router?.checkAtRest();
    this.streams?.checkAtRest();
    this.api?.checkAtRest();
    checkSameMembers('the router has only open streams', this.routerClients.keys(), this.clients);
    check('the proxy is not cut off', !this.isCutOff);
  }

  private welcome(): Welcome {
    const { plan, clusterId } = this.world;
    return {
      ...PROGRAM,
      clusterId,
      name: this.name,
      nodeId: 0,
      requestsMax: requestsMaxOf(plan),
      bytesMax: WINDOW_BYTES,
      sessionTimeoutMs: plan.sessionTimeoutMs,
      ...directionsOf(plan, this.identity?.origin, this.members),
    };
  }

  /** Tells the clients that the origin or the members have changed. */
  private updateWelcome(): void {
    const announced = `${String(this.identity?.origin)} ${this.members}`;
    if (announced === this.announced) return;
    this.announced = announced;
    const welcome = this.welcome();
    if (welcome.origin === undefined) return;
    for (const client of this.clients) this.send(client, 1, { type: 'welcome', welcome });
  }

  protected boot(): void {
    const { plan } = this.world;
    const rules = this.recordingAlarms(this.world.rules.router ?? ROUTER_RULES);
    const memory = new ClientMemory(plan.floodsLongReads === true ? WATCH_MEMORY_BYTES : Infinity);
    const readCheck = new MonotonicReads();
    this.readChecks.push(readCheck);
    this.router = this.createRouter(
      {
        ...ROUTER_DEFAULTS,
        queueRequestsAtOnce: QUEUE_REQUESTS_AT_ONCE,
        ...(plan.adaptive === true && { nodeSilenceMs: 'auto' }),
        nodes: this.nodeIds,
        queueTimeoutMs: plan.queueTimeoutMs,
        requestTimeoutMs: plan.callTimeoutMs,
      },
      {
        memory,
        toNode: (node, requests) => {
          const link = this.links.find((one) => Number(one.node.id) === node);
          if (link?.open !== true || link.stream === null) return;
          checkUnanswered(plan, this.name, requests);
          this.undivided.recordRequests(node, requests);
          this.send(link.stream, 0, {
            type: 'requests',
            requests: this.requestsOnWire(requests),
          });
        },
        toClient: (connection, replies) => {
          readCheck.recordReplies(connection, replies);
          this.finishedCalls.recordReplies(connection, replies, this.clock);
          this.observeReplies(replies, memory);
          if (connection.kind === 'api') this.api?.replies(replies);
          else if (connection.kind === 'stream') this.streams?.reply(connection.id, replies);
        },

        report: (report) => {
          readCheck.recordReport(report);
          this.report(report);
        },
      },
      plan.stressesParallelReads === true ? { ...rules, isLikelyConfirmed: () => true } : rules,
    );
    this.identity = this.createIdentity();
    this.streams = this.createStreams();
    if (plan.etcdClients !== undefined || plan.hasUsers === true || plan.closesCluster === true)
      this.api = this.makeApi(this.streams);
    for (const link of this.links) this.dial(link);
  }

  /** Call it unless a majority of the disks may have lost entries. */
  checkNoLossAlarm(): void {
    if (this.lossAlarm !== null)
      throw new PropertyBroken('no false alarm', `${this.name}: ${this.lossAlarm}`);
  }

  private recordingAlarms(rules: typeof ROUTER_RULES): typeof ROUTER_RULES {
    return {
      ...rules,
      provesLostWrites: (revision, committed) => {
        if (!rules.provesLostWrites(revision, committed)) return false;
        this.lossAlarm ??= `it takes revision ${revision} after ${committed} for a loss of writes`;
        return this.refusesAfterLoss;
      },
    };
  }

  /** An operator keeps NODES up to date: it lists the nodes that are in service. */
  private createIdentity(): ClusterIdentity {
    const listed = this.links.filter(({ node }) => node.inService).map(({ node }) => node.id);
    const ports: ConstructorParameters<typeof ClusterIdentity>[2] = {
      toRouter: (event) => this.handle(event),
      reconnect: (id) => this.reconnect(id),
      reportReplaced: () => {
        this.say('its cluster was replaced');
        this.handle({ type: 'cluster-replaced' });
      },
      reportConflict: (message) => this.say(message ?? 'sees no second cluster any more'),
    };
    return new ClusterIdentity(this.world.clusterId, listed, ports, this.world.rules.identity);
  }

  private createRouter(...[config, ports, rules]: ConstructorParameters<typeof Router>): Router {
    if (this.world.judgesDecisions !== true) return new Router(config, ports, rules);
    return new JudgedRouter(this.name, config, ports, rules);
  }

  private reconnect(id: number): void {
    const link = this.links.find(({ node }) => Number(node.id) === id);
    if (link === undefined || link.stream === null) return;
    this.world.network.close(link.stream, 0, this.world.now);
    link.open = false;
    this.dial(link);
  }

  /**
   * As in services/proxy/process/nodes/nodes.ts, the router uses only the members, and a node that joins or leaves gets
   * a new connection. `list` has the format of NODES.
   */
  private followMembers(list: string): void {
    if (this.world.plan.followsMembers !== true || list === '') return;
    this.members = list;
    const members = list.split(',').map((member) => Number.parseInt(member, 10));
    const before = this.router?.nodes.map(({ id }) => id) ?? [];

    for (const { node, open } of this.links) {
      if (!open || members.includes(node.id) === before.includes(node.id)) continue;
      this.world.count(`proxy ${members.includes(node.id) ? 'adds' : 'drops'} a member`);
      this.identity?.disconnect(node.id, 'the members have changed', this.clock);
      this.reconnect(node.id);
    }
    this.handle({ type: 'nodes', nodes: members });
  }

  private routerClient(id: number): RouterClient {
    const client = this.routerClients.get(id) ?? { kind: 'stream', id };
    this.routerClients.set(id, client);
    return client;
  }

  private createStreams(): AdmittedStreams {
    return new AdmittedStreams(
      {
        now: () => this.clock,
        after: (ms, run) => this.after(ms, run),
        closed: (id) => {
          this.handle({ type: 'client-closed', connection: this.routerClient(id) });
          this.routerClients.delete(id);
        },
        admit: (id, requests) =>
          this.handle({ type: 'client-requests', connection: this.routerClient(id), requests }),
        send: (connection, replies) =>
          this.send(connection, 1, { type: 'replies', replies: this.repliesOnWire(replies) }),
      },
      this.world.plan.hasUsers,
    );
  }

  private makeApi({ admission }: AdmittedStreams): ApiServer {
    return new ApiServer(this.world, {
      name: this.name,
      clock: () => this.clock,
      admission,
      shutdown: this.shutdown,
      acceptedCalls: this.finishedCalls.apiCalls,
      route: (event) => this.handle(event),
      nodes: () => this.router?.nodes ?? [],
    });
  }

  protected die(): void {
    this.router = null;
    this.identity = null;
    this.members = this.announced = '';
    this.isStopping = false;
    this.shutdown = this.createShutdown();
    this.finishedCalls = new FinishedCalls();
    this.cutOffUntil = Math.min(this.cutOffUntil, this.world.now);
    this.api = null;
    this.streams = null;
    this.clients.clear();
    this.routerClients.clear();
    for (const link of this.links) {
      link.stream = null;
      link.open = false;
      link.backOffMs = REDIAL_MS_MIN;
    }
  }

  protected tick(): void {
    this.handle({ type: 'tick' });
    this.api?.tick();
    this.api?.runTasks();
  }

  protected deadline(): number {
    return Math.min(this.router?.deadline() ?? Infinity, this.api?.deadline() ?? Infinity);
  }

  protected take(signal: Exclude<Signal, { type: 'wake' }>): void {
    if ('stream' in signal && signal.stream.greeting.type === 'call') this.api?.take(signal);
    else this.takeForRouter(signal);
    this.api?.runTasks();
  }

  private takeForRouter(signal: Exclude<Signal, { type: 'wake' }>): void {
    switch (signal.type) {
      case 'opened':
        this.opened(signal.stream, signal.side);
        return;
      case 'ended':
        this.ended(signal.stream, signal.side);
        return;
      case 'received':
        if (signal.side === 0) this.fromNode(signal.stream, signal.messages);
        else this.fromClient(signal.stream, signal.messages);
        return;
      case 'timer': {
        const { timer } = signal;
        if (timer.kind === 'callback') timer.run();
        if (timer.kind !== 'redial') return;
        const link = this.links.find(({ node }) => node.number === timer.to);
        if (link?.stream === null) this.dial(link);
        return;
      }
      case 'disk':
      case 'stray':
    }
  }

  private handle(event: Parameters<Router['handle']>[0]): void {
    if (this.router === null) return;
    this.readChecks.at(-1)?.recordEvent(event);
    this.finishedCalls.recordEvent(event);
    this.arriving = event.type === 'client-requests' ? event.requests : [];
    const { router } = this;
    const before = event.type === 'node-replies' ? router.view() : null;
    router.handle(event, this.clock);
    if (before !== null) this.countReads(before, router.view());
    const replyBytes =
      event.type === 'node-replies' ? this.undivided.takeLongest(event.node, event.replies) : 0;
    checkRouting(this.name, this.router.work, event.type === 'client-requests', replyBytes);
  }

  private observeReplies(replies: readonly Reply[], memory: ClientMemory): void {
    for (const { id, code, message, pairsOmitted } of replies) {
      if (this.isStopping && code === 'stopping') this.world.count('proxy refuses while it stops');
      if (code === 'overloaded' && message === memory.shortageText) {
        this.world.count('watch: no memory in the proxy');
        if (this.isResuming(id)) this.onResumeRefused?.();
      }
      if (pairsOmitted === true) this.world.count('answer omits its pairs');
    }
  }

  /** A new watch may have a position too, but without a revision. */
  private isResuming(watchId: number): boolean {
    const position = this.arriving.find(({ id }) => id === watchId)?.position;
    return position !== undefined && decode(Position, position).revision > 0;
  }

  private countReads(before: RouterView, after: RouterView): void {
    for (let at = before.parallelReads; at < after.parallelReads; at++)
      this.world.count('proxy read: parallel');
    for (let at = before.readIndexReads; at < after.readIndexReads; at++)
      this.world.count('proxy read: read index');
  }

  private send(stream: number, side: Side, message: WireMessage): void {
    this.world.network.send(stream, side, message, this.world.now);
  }

  private dial(link: NodeLink): void {
    const greeting: WireMessage = { type: 'greeting', from: 'proxy', name: this.name };
    const { network, now } = this.world;
    link.stream = network.dial('envelope', this.number, link.node.number, greeting, now);
  }

  private opened(stream: Stream<WireMessage>, side: Side): void {
    if (side === 1) {
      this.clients.add(stream.id);
      this.handle({ type: 'client-opened', connection: this.routerClient(stream.id) });
      return;
    }
    const link = this.linkOf(stream);
    if (link === undefined || stream.answer?.type !== 'welcome') return;
    link.open = true;
    link.backOffMs = REDIAL_MS_MIN;
    const { welcome } = stream.answer;
    this.identity?.connect(link.node.id, welcome);
  }

  private ended(stream: Stream<WireMessage>, side: Side): void {
    if (side === 1) {
      if (this.clients.delete(stream.id)) this.streams?.close(stream.id);
      return;
    }
    const link = this.linkOf(stream);
    if (link === undefined) return;
    link.stream = null;
    if (link.open) {
      link.open = false;
      this.identity?.disconnect(link.node.id, 'the connection is closed', this.clock);
      if (this.links.every(({ open }) => !open)) this.api?.answered.reset();
      this.dial(link);
      return;
    }
    const wait = link.backOffMs;
    link.backOffMs = Math.min(REDIAL_MS_MAX, wait * 2);
    const timer = { kind: 'redial', to: link.node.number } as const;
    this.world.schedule(this, wait, { type: 'timer', timer });
  }

  private fromNode(stream: Stream<WireMessage>, messages: readonly WireMessage[]): void {
    const link = this.linkOf(stream);
    if (link === undefined) return;
    const node = link.node.id;
    for (const message of messages) {
      if (message.type === 'replies') {
        this.handle({ type: 'node-replies', node, replies: message.replies });
      } else if (message.type === 'state') {
        // Without epochs, the nodes never get the origin for which a proxy waits.
        const { hasEpochs = false } = this.world.plan;
        const state = hasEpochs ? message.state : { ...message.state, origin: 1 };
        const newMembers = this.identity?.receiveState(node, state, this.clock) ?? null;
        if (newMembers !== null) this.followMembers(newMembers);
        this.updateWelcome();
      }
    }
  }

  private fromClient(stream: Stream<WireMessage>, messages: readonly WireMessage[]): void {
    if (!this.clients.has(stream.id)) return;
    for (const message of messages) {
      if (message.type === 'requests') this.streams?.receive(stream.id, message.requests);
    }
  }

  private linkOf(stream: Stream<WireMessage>): NodeLink | undefined {
    return this.links.find((link) => link.stream === stream.id);
  }

  private report(report: RouterReport): void {
    const event = describeRouterReport(report);
    this.say(event.text);
    this.world.proxyReported?.(event);
    if (report.type === 'through-follower') this.world.count('writes through a follower');
    if (report.type === 'cut-off')
      this.cutOffUntil = report.reason === null ? this.world.now : Infinity;
    if (report.type === 'taken-back') {
      this.world.count(`taken back: ${report.reason}`);
      this.world.requestsMove?.();
    }
  }
}
