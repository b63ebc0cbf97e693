/**
 * The router has four parts: write routing, read balancing, health tracking and the election
 * queue. Events of nodes change the health, and so the routes. Events of clients go to the dispatcher, which sends each
 * request along its route.
 *
 * It is a deterministic state machine without I/O: it gets events and the time, and calls its ports (output callbacks).
 * The proxy's process and the simulator both run it.
 *
 * If a node is lost, its requests move to another node. Writes keep their order and their request ids, so each is
 * applied once. "Not the leader" never reaches a client: the request waits until a node reports a new state.
 */
import { Outcome, type NodeState, type Reply } from '#core/envelope/frames.js';
import { check } from '#core/invariants/checks.js';
import { ElectionQueue } from './election-queue.js';
import { RequestEvents } from './events/request-events.js';
import { Health, type TrackedNode } from './health.js';
import { FailoverMeter } from './metrics/failover-meter.js';
import { HoldMeter } from './metrics/hold-meter.js';
import { ReadBalancing } from './read-balancing.js';
import { ClientCalls } from './requests/client-calls.js';
import type { RouterParts } from './router-parts.js';
import { Dispatcher } from './requests/dispatcher.js';
import { recordLostAttempts } from './requests/lost-attempts.js';
import { Retries } from './requests/retries.js';
import { ROUTER_RULES, type RouterRules } from './rules.js';
import type {
  Report,
  RouterClient,
  RouterConfig,
  RouterEvent,
  RouterPorts,
  RouterView,
  RouterWork,
} from './types.js';
import { WriteRouting } from './write-routing.js';

export { ROUTER_RULES, type RouterRules } from './rules.js';
export { ROUTER_DEFAULTS, type RouterConfig, type RouterReport } from './types.js';

export class Router {
  /** The messages and bytes handled in the last event. The simulator checks that they stay few. */
  readonly work: RouterWork = { received: 0, sent: 0, bytes: 0 };
  readonly #config: RouterConfig;
  readonly #ports: RouterPorts;
  readonly #parts: RouterParts;
  readonly #clients: ClientCalls;
  readonly #dispatcher: Dispatcher;
  readonly #retries: Retries;
  readonly #failovers: FailoverMeter;
  readonly #holds: HoldMeter;
  readonly #requestEvents: RequestEvents;
  /** True if the last event left work in the queue. The next tick is then due at once. */
  #isDraining = false;
  /** The newest term in which a node has named a leader. */
  #electedTerm = 0;

  constructor(config: RouterConfig, ports: RouterPorts, rules: RouterRules = ROUTER_RULES) {
    const report: Report = (event) => ports.report(event);
    const health = new Health(config, report);
    const writes = new WriteRouting(config, rules, health, report);
    const reads = new ReadBalancing(config, rules, report);
    const queue = new ElectionQueue(config);
    const parts = { writes, reads, health, queue };
    this.#config = config;
    this.#ports = ports;
    this.#parts = parts;
    this.#holds = new HoldMeter(report);
    this.#requestEvents = new RequestEvents(health, report);
    this.#clients = new ClientCalls(config, ports, this.work, this.#requestEvents);
    this.#dispatcher = new Dispatcher(config, rules, parts, this.#clients, this.work, report);
    this.#retries = new Retries(rules, parts, this.#dispatcher, this.#updateRoutes);
    this.#failovers = new FailoverMeter(
      () => queue.hasWrites || health.nodes.some((node) => node.requests.writeCount > 0),
    );
  }

  /**
   * Applies one event, sends the requests that can now leave the queue, and passes all output to the ports in batches.
   * `now` is the time in milliseconds, from any monotonic clock.
   */
  handle(event: RouterEvent, now: number): void {
    const { health, writes, queue } = this.#parts;
    this.work.received = this.work.sent = this.work.bytes = 0;
    if (now >= health.checkAt || now >= writes.checkAt) this.#reroute(now);
    this.#applyEvent(event, now);
    this.#isDraining = this.#dispatcher.processWaiting(now);
    this.#dispatcher.parallelReads.endEvent();
    this.#clients.flush();
    this.#flushNodes();
    this.#holds.record(queue.length, writes.writer !== null, now);
    this.#requestEvents.tick(now);
  }

  /** Returns when the next `tick` is due at the latest, which is -Infinity for "at once" and Infinity for "never". */
  deadline(): number {
    return this.#isDraining ? -Infinity : Math.min(this.#dispatcher.deadline, this.#rerouteAt());
  }

  /** The same as `view().nodes`, but cheap enough to call for every response. */
  get nodes(): RouterView['nodes'] {
    return this.#parts.health.nodes;
  }

  view(): RouterView {
    const { health, writes, reads, queue } = this.#parts;
    const { heldCount } = this.#dispatcher.parallelReads;
    return {
      nodes: health.nodes,
      leader: writes.writer?.id ?? 0,
      readers: reads.candidates('read').map((node) => node.id),
      clients: this.#clients.links.size,
      queued: queue.length,
      queuedBytes: queue.bytes,
      watches: this.#clients.watches,
      inFlight: health.nodes.reduce((sum, node) => sum + node.inFlight, heldCount),
      served: this.#clients.metrics,
      ...this.#dispatcher.counters,
      overloaded: this.#clients.overloaded,
      failovers: this.#failovers.count,
      lastFailover: this.#failovers.last,
      lastHold: this.#holds.last,
      writesLost: this.#dispatcher.lostWrites.refusal,
    };
  }

  /** The number of calls without a result, including watches, for each open connection. */
  get openCalls(): ReadonlyMap<RouterClient, number> {
    const links = [...this.#clients.links.values()];
    return new Map(links.map(({ connection, calls }) => [connection, calls.size]));
  }

  /** Counts the calls of envelope streams that have no result, except watches. */
  countStreamCalls(): number {
    return this.#clients.countCalls('stream');
  }

  /** Whether a node owes an answer, or a request of the API is in the queue. Running watches do not count. */
  hasOpenRequests(): boolean {
    return this.view().inFlight > 0 || this.#clients.countCalls('api') > 0;
  }

  /** `now` must not be before the last event. */
  checkInvariants(now: number): void {
    const { health, writes, reads, queue } = this.#parts;
    for (const part of [health, writes, reads, queue]) part.checkInvariants();
    this.#dispatcher.checkInvariants(now);
  }

  checkAtRest(): void {
    const { health, queue } = this.#parts;
    check('the election queue is drained', queue.length === 0 && !this.#isDraining);
    for (const node of health.nodes) node.checkAtRest();
    this.#dispatcher.parallelReads.checkAtRest();
  }

  #applyEvent(event: RouterEvent, now: number): void {
    switch (event.type) {
      case 'tick':
        this.#tick(now);
        return;
      case 'client-opened':
        this.#clients.open(event.connection, event.address);
        return;
      case 'client-closed':
        this.#dispatcher.closeClient(event.connection);
        return;
      case 'client-requests':
        this.#dispatcher.receiveRequests(event.connection, event.requests, now);
        return;
      case 'nodes':
        this.#setMembers(event.nodes, now);
        return;
      case 'two-clusters':
        this.#dispatcher.twoClustersRefusal = event.refusal;
        return;
      case 'cluster-replaced':
        this.#dispatcher.monotonicReads.reset();
        this.#parts.reads.forgetLogins();
        this.#clients.proxySession.forget();
        return;
      case 'refuse-streams':
        this.#clients.refuses = 'streams';
        return;
      case 'stop':
        this.#clients.refuses = 'everybody';
        this.#requestEvents.flush(now);
        return;
      default:
        this.#applyNodeEvent(event, now);
    }
  }

  #applyNodeEvent(event: Extract<RouterEvent, { readonly node: number }>, now: number): void {
    const node = this.#parts.health.findNode(event.node);
    if (node === undefined) return;
    switch (event.type) {
      case 'node-connected':
        this.#disconnect(node, now);
        node.connect(event.welcome, now);
        this.#clients.proxySession.setTimeout(event.welcome.sessionTimeoutMs);
        this.#parts.writes.resetBackoff(node);
        this.#reroute(now);
        return;
      case 'node-lost':
        this.#disconnect(node, now, event.reason);
        this.#reroute(now);
        return;
      case 'node-state':
        this.#receiveState(node, event.state, now);
        return;
      case 'node-receiving':
        // A slow transfer to or from the node has advanced. Requests or replies queue behind it, so they are not late,
        // and the node is alive.
        node.requests.restartWait('read', now);
        node.requests.restartWait('write', now);
        this.#receiveReplies(node, [], now);
        return;
      case 'node-replies':
        this.#receiveReplies(node, event.replies, now);
    }
  }

  #tick(now: number): void {
    this.#parts.health.tick(now);
    // While the queue drains, ticks follow each other at once. A check at each tick would take back
    // requests that the nodes have only just received.
    if (!this.#isDraining || now >= this.#rerouteAt()) this.#reroute(now);
  }

  #setMembers(ids: readonly number[], now: number): void {
    const { health } = this.#parts;
    for (const node of health.nodes) {
      if (!ids.includes(node.id)) this.#disconnect(node, now, 'it is no longer a member');
    }
    health.setNodes(ids);
    this.#dispatcher.lostWrites.recordMembers(health.nodes);
    this.#reroute(now);
  }

  #receiveState(node: TrackedNode, state: NodeState, now: number): void {
    if (!node.connected) return;
    node.recordState(state, now);
    this.#dispatcher.monotonicReads.recordState(state);
    this.#dispatcher.lostWrites.recordState(node, state);
    this.#failovers.recordState(node.id, state, node.requests.writesWaitingSince, now);
    if (state.leader !== 0 && state.term > this.#electedTerm) this.#recordElection(state.term);
    this.#reroute(now);
  }

  /** The dashboard counts from here. With totals, a follower that once led would show more writes than the leader. */
  #recordElection(term: number): void {
    this.#electedTerm = term;
    for (const node of this.#parts.health.nodes)
      node.countsAtElection = { reads: node.reads, writes: node.writes };
  }

  /** This is the hot path, so it updates the routes only if the replies have changed the node's health. */
  #receiveReplies(node: TrackedNode, replies: readonly Reply[], now: number): void {
    if (!node.connected) return;
    // The proxy itself fails the calls to a polled node when they time out. So failures do not show that the node is
    // alive.
    if (!this.#config.pollsNodes || !hasOnlyFailures(replies)) node.recordMessage(now);
    // These are the values before the replies, for the comparisons below.
    const { isAlive, isSuspected, hasStalledReads, hasStalledWrites, leaderReplies } = node;
    for (const reply of replies) this.#dispatcher.receiveReply(node, reply, now);
    if (node.leaderReplies !== leaderReplies) this.#failovers.recordWrite(node.id, now);
    const hasRecovered =
      !isAlive ||
      hasStalledReads !== node.hasStalledReads ||
      hasStalledWrites !== node.hasStalledWrites;
    if (hasRecovered || isSuspected !== node.isSuspected) this.#reroute(now);
  }

  #disconnect(node: TrackedNode, now: number, reason = 'the connection is closed'): void {
    if (!node.connected) return;
    this.#failovers.recordDisconnect(node.id, now);
    const connection = node.disconnect();
    this.#parts.health.reportChange(node, reason);
    if (this.#config.limitsLostAttempts) recordLostAttempts(node, connection);
    this.#dispatcher.takeBack(node, 'lost', now, () => true);
  }

  /** Updates the routes, and takes requests back from the nodes that will not answer them. */
  #reroute(now: number): void {
    this.#updateRoutes(now);
    this.#parts.writes.replaceStalledWriter(now, this.#updateRoutes);
    for (const node of this.#parts.health.nodes) this.#retries.checkNode(node, now);
  }

  readonly #updateRoutes = (now: number): void => {
    const { health, writes, reads } = this.#parts;
    health.checkNodes(now);
    writes.update(now);
    reads.update(health.nodes, writes.leader);
    health.checkCutOff(writes.writer, reads.candidates('read'), now);
  };

  #rerouteAt(): number {
    return Math.min(this.#parts.health.deadline(), this.#parts.writes.deadline());
  }

  #flushNodes(): void {
    for (const { id, connected, requests } of this.#parts.health.nodes) {
      if (requests.calls.batch.length === 0) continue;
      const batch = requests.calls.takeBatch();
      if (connected) this.#ports.toNode(id, batch);
    }
  }
}

function hasOnlyFailures(replies: readonly Reply[]): boolean {
  return replies.length > 0 && replies.every(({ outcome }) => outcome !== Outcome.ok);
}
