/** All nodes of the cluster: which one gets the next request, and which ones no longer answer. */
import { CutOff } from './health.js';
import { NodeConnection } from './requests/in-flight.js';
import { AdaptiveSilence, FixedSilence } from './node-timeout.js';
import type { RequestType } from './requests/request-type.js';
import { findRoutes, NO_ROUTES, type Routes } from './routes.js';
import type { RouterRules } from './rules.js';
import type { RouterConfig, RouterReport } from './types.js';

/**
 * A write waits for the disks of a majority, and disks may pause. If the leader has answered no write for this time, it
 * probably does not receive them. Writes then go through a follower that is in touch with it, if there is one.
 */
const WRITE_PATIENCE_MS = 1_500;

/**
 * If the leader is heard again so soon after writes went another way, it was only busy, and gets them twice now. So the
 * time limits double, up to this factor. After a while without this, they are as before.
 */
const ONLY_BUSY_MS = 4_000;
const PATIENCE_MAX = 16;
const PATIENT_FOR_MS = 60_000;

/** A node with one of these problems can't take over the leadership. */
const UNFIT_TO_LEAD: ReadonlySet<string> = new Set([
  'disk-full',
  'failed',
  'unreadable-entry',
  'diverged',
  'stopping',
  'disk-stalled',
]);

export class NodePool {
  readonly #config: RouterConfig;
  readonly #rules: RouterRules;
  readonly #report: (report: RouterReport) => void;
  /** Ascending by id. */
  nodes: readonly NodeConnection[];
  routes: Routes = NO_ROUTES;
  readonly #cutOff = new CutOff();
  #writerSince = 0;
  /** The node that got the last read of each kind. The next one is the following node (round robin). */
  readonly #last = { read: 0, stale: 0, watch: 0 };

  constructor(config: RouterConfig, rules: RouterRules, report: (report: RouterReport) => void) {
    this.#config = config;
    this.#rules = rules;
    this.#report = report;
    this.nodes = [...config.nodes].sort((a, b) => a - b).map((id) => this.#newNode(id));
  }

  /** Undefined: the proxy no longer dials it. */
  node(id: number): NodeConnection | undefined {
    return this.nodes.find((candidate) => candidate.id === id);
  }

  /** Requests in flight at nodes that are no longer in the list must have been taken back. */
  setNodes(ids: readonly number[]): void {
    this.nodes = ids.map((id) => this.node(id) ?? this.#newNode(id));
  }

  /** Finds the routes again. Due after every change of a node, and at `deadline()`. */
  reroute(now: number): void {
    const before = this.routes;
    this.routes = findRoutes(this.nodes, now, this.#config, this.#rules);
    const { writer, readers } = this.routes;
    if (writer !== before.writer) {
      this.#writerSince = now;
      if (writer !== null) this.#judgePatience(writer, now);
      for (const node of this.nodes) node.deposalSeen = false;
      this.#reportWriter(before.writer);
    }
    if (!sameNodes(readers, before.readers)) {
      this.#report({ type: 'readers', nodes: readers.map((node) => node.id) });
    }
    const { reason } = this.#cutOff;
    this.#cutOff.update(this.nodes, this.routes, now);
    if (reason !== this.#cutOff.reason)
      this.#report({ type: 'cut-off', reason: this.#cutOff.reason });
  }

  /** Whether another node is reachable and could take over the leadership. */
  hasOthers(than: NodeConnection): boolean {
    return this.nodes.some(
      ({ fresh, state }, at) =>
        this.nodes[at] !== than && fresh && state !== null && !UNFIT_TO_LEAD.has(state.problem),
    );
  }

  /** Whether the proxy reaches no node, or has seen no leader for longer than an election takes. */
  get isCutOff(): boolean {
    return this.#cutOff.reason !== null;
  }

  /** The next node for requests of this type; null if none takes more. */
  pick(type: RequestType): NodeConnection | null {
    const { writer, readers, staleReaders } = this.routes;
    if (type === 'write') return writer?.calls.hasRoom(0) ? writer : null;
    const nodes = type === 'stale' ? staleReaders : readers;
    const last = this.#last[type];
    const isFree = (node: NodeConnection): boolean => node.calls.hasRoom(0);
    // The nodes are sorted by id.
    const next = nodes.find((node) => node.id > last && isFree(node)) ?? nodes.find(isFree) ?? null;
    if (next !== null) this.#last[type] = next.id;
    return next;
  }

  /**
   * Whether writes in flight at this node must be taken back, because writes now go to another node. True immediately
   * if this node is silent or answers no writes. Otherwise it has its timeout to answer them.
   */
  isDeposed(node: NodeConnection, now: number): boolean {
    const { writer } = this.routes;
    if (writer === null || writer === node) return false;
    if (!node.fresh || node.leavesWrites) return true;
    if (this.isGone(node, now)) return true;
    return now >= this.#writerSince + node.timeoutMs;
  }

  /** Whether the others have elected a leader without this node, and it is silent. It will then hardly answer anything. */
  isGone({ state, silence, heard }: NodeConnection, now: number): boolean {
    const isLeftOut = (this.routes.writer?.state?.term ?? 0) > (state?.term ?? Infinity);
    return isLeftOut && silence.isGoneAfterElection(now - (heard ?? now));
  }

  /** For how long this node may leave its reads unanswered, ms. */
  readPatienceMs(node: NodeConnection): number {
    return this.#config.readPatienceMs + node.silence.slackMs;
  }

  /** If the writer has answered no write for too long, other nodes are preferred from now on. */
  judgeWriter(now: number): void {
    const { writer } = this.routes;
    if (writer === null || writer.leavesWrites) return;
    if (now < this.#answerDueAt(writer)) return;
    writer.leavesWrites = true;
    this.reroute(now);
    if (this.routes.writer !== writer) return;
    // There is no other node. Check this one again later.
    writer.leavesWrites = false;
    writer.writesOwedSince = now;
  }

  /** When the router must check the nodes again at the latest: `reroute`, and taking back requests. */
  deadline(): number {
    const { writer, until } = this.routes;
    let earliest = Math.min(until, this.#cutOff.deadline);
    for (const node of this.nodes) {
      if (node.fresh)
        earliest = Math.min(earliest, node.readsOwedSince + this.readPatienceMs(node));
    }
    if (writer === null) return earliest;
    const owes = (node: NodeConnection): boolean =>
      node !== writer && node.fresh && node.writesInFlight > 0 && !node.deposalSeen;
    for (const node of this.nodes) {
      if (owes(node)) earliest = Math.min(earliest, this.#writerSince + node.timeoutMs);
    }
    if (writer.leavesWrites) return earliest;
    return Math.min(earliest, this.#answerDueAt(writer));
  }

  #newNode(id: number): NodeConnection {
    const { nodeSilenceMs, outOfReachFactor } = this.#config;
    const silence =
      nodeSilenceMs === 'auto'
        ? new AdaptiveSilence()
        : new FixedSilence(nodeSilenceMs, outOfReachFactor);
    return new NodeConnection(id, silence);
  }

  #answerDueAt(writer: NodeConnection): number {
    const since = writer.writesOwedSince + writer.silence.slackMs;
    const isNewDetour =
      writer !== this.routes.leader && writer.writesOwedSince === this.#writerSince;
    if (!isNewDetour) return since + WRITE_PATIENCE_MS * writer.patience;
    const leader = this.node(writer.state?.leader ?? 0);
    return since + this.#config.detourPatienceMs * (leader?.patience ?? 1);
  }

  #judgePatience(writer: NodeConnection, now: number): void {
    const leader = this.node(writer.state?.leader ?? 0);
    if (leader === undefined) return;
    if (leader !== writer) {
      leader.bypassedAt = now;
    } else if (now < leader.bypassedAt + ONLY_BUSY_MS) {
      leader.patience = Math.min(2 * leader.patience, PATIENCE_MAX);
      leader.patientUntil = now + PATIENT_FOR_MS;
      leader.bypassedAt = -Infinity;
    } else if (now >= leader.patientUntil) {
      leader.patience = 1;
    }
  }

  #reportWriter(before: NodeConnection | null): void {
    const { writer, leader } = this.routes;
    if (writer === null) {
      if (before !== null) this.#report({ type: 'no-leader', previous: before.id });
      return;
    }
    const term = writer.state?.term ?? 0;
    const leads = writer.state?.leader ?? 0;
    if (writer === leader) this.#report({ type: 'leader', node: writer.id, term });
    else this.#report({ type: 'through-follower', node: writer.id, leader: leads, term });
  }
}

function sameNodes(some: readonly NodeConnection[], others: readonly NodeConnection[]): boolean {
  return some.length === others.length && some.every((node, at) => node === others[at]);
}
