/**
 * Builds the status and the feed (the list of events, one line each) of a running cluster. It combines the reports of
 * the nodes, the proxy's view, and the process states from the supervisor. It runs only while a dashboard is open.
 */
import { addToFeed } from '#core/events/feed.js';
import { feedEvent, phrase, type Phrase } from '#core/events/phrase.js';
import type { NodeReport } from '#proto/generated/relevo/v1/observe.js';
import type {
  ClusterStatus,
  FeedLine,
  LinkStatus,
  MemberStatus,
} from '#proto/generated/relevo/v1/status.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { proxyStatus } from '#services/proxy/metrics/proxy-status.js';
import type { ClusterKnowledge } from '#services/proxy/process/dashboard.js';
import type { Supervisor } from '../supervisor.js';
import { NodeWatch, type NodeReports, type WatchedNode } from './node-watch.js';
import { RouterReports } from './router-reports.js';
import { SafetyChecker } from './safety-checker.js';

const LINES_KEPT = 1_000;
/** How long the first reports may take. A node that has sent none by then is silent. */
const FIRST_REPORTS_MS = 3_000;
const LASTING_PROBLEMS: ReadonlySet<string> = new Set(['failed', 'unreadable-entry']);

/** What the proxy knows about the cluster, and how the dashboard reaches the nodes. */
export interface ClusterAccess extends ClusterKnowledge {
  /** Controls the node processes. It is null unless `npm start` runs the cluster. */
  readonly supervisor: Supervisor | null;
}

export interface WatchOptions extends ClusterAccess {
  readonly proxyName: string;
  /** Members of etcd report neither their links nor enough to check Raft's properties. */
  readonly isOverEtcd: boolean;
  /** Returns the login token with which the reports are requested, if there is one. */
  readonly token: () => string | undefined;
}

export class ClusterWatch {
  readonly #options: WatchOptions;
  readonly #startedAt = performance.now();
  #nodeWatches: readonly NodeReports[] = [];
  #awaitsReportsUntil = -Infinity;
  readonly #checker = new SafetyChecker();
  readonly #feed: FeedLine[] = [];
  /** How many lines the feed has had in total. */
  lineCount = 0;
  /** For each node: its current incarnation (one run of its process), and the offset of its clock to ours, in ms. */
  readonly #incarnations = new Map<
    number,
    { readonly incarnation: string; readonly clockOffsetMs: number }
  >();

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  get isWatching(): boolean {
    return this.#nodeWatches.length > 0;
  }

  start(): void {
    if (this.isWatching) return;
    this.#syncWatchesWithMembers();
    this.#options.supervisor?.startPolling();
  }

  /** This proxy has not listened until now. So the nodes are unknown, and not silent, until they have reported. */
  awaitReports(): void {
    this.#awaitsReportsUntil = this.#now() + FIRST_REPORTS_MS;
  }

  /** A proxy that has just started also needs a moment to reach the leader. */
  #isAwaitingReports(members: readonly MemberStatus[], serves: boolean): boolean {
    const running = members.filter(({ state }) => state === 'up' || state === 'silent');
    const haveReported = running.every(({ state, status }) => state === 'up' && status);
    const hasLeader = running.some(({ status }) => status?.role === 'leader');
    if (haveReported && (serves || !hasLeader)) this.#awaitsReportsUntil = -Infinity;
    return this.#now() < this.#awaitsReportsUntil;
  }

  #syncWatchesWithMembers(): void {
    const members = this.#options.nodes();
    for (const watch of this.#nodeWatches)
      if (!members.some(({ id }) => id === watch.id)) watch.close();
    this.#nodeWatches = members.map(
      (node) => this.#nodeWatches.find(({ id }) => id === node.id) ?? this.#createNodeWatch(node),
    );
  }

  #createNodeWatch(node: WatchedNode): NodeReports {
    const { identity, token, cluster, isOverEtcd } = this.#options;
    const onReport = (report: NodeReport): void => this.#receive(node.id, report);
    return isOverEtcd
      ? new RouterReports(node.id, () => cluster().nodes, onReport)
      : new NodeWatch(node, { identity, token }, onReport);
  }

  stop(): void {
    for (const watch of this.#nodeWatches) watch.close();
    this.#nodeWatches = [];
    this.#options.supervisor?.stopPolling();
  }

  /** Adds an event to the feed. `node` is 0 if the event belongs to no node. */
  addEvent(node: number, kind: string, event: Phrase): void {
    this.#addLine({ atMs: this.#now(), node, ...feedEvent(kind, event) });
  }

  /** Returns the feed without its first `seenLines` lines. Only the newest `LINES_KEPT` lines are available. */
  feedSince(seenLines: number): readonly FeedLine[] {
    const unseenLines = this.lineCount - seenLines;
    return unseenLines <= 0 ? [] : this.#feed.slice(-unseenLines);
  }

  /** Whether the proxy knows where to send writes. */
  get hasLeader(): boolean {
    return this.#options.view().leader !== 0;
  }

  status(): ClusterStatus {
    if (this.isWatching) this.#syncWatchesWithMembers();
    const { view, cluster, proxyName, isOverEtcd } = this.#options;
    const { health, nodes: nodeViews, clockMs, certificateWarning } = cluster();
    const members = this.#nodeWatches.map((watch) => this.#memberStatus(watch, nodeViews));
    const isAwaiting = this.#isAwaitingReports(members, health.serves);
    return {
      atMs: this.#now(),
      clockMs,
      certificateWarning,
      members: isAwaiting ? members.map((member) => ({ ...member, state: 'unknown' })) : members,
      health,
      links: isOverEtcd ? [] : this.#linkStatuses(),
      flights: [], // Only the simulator can see messages in flight.
      proxies: [proxyStatus(proxyName, view(), performance.now())],
      broken: this.#checker.broken,
      examined: this.#checker.examined,
      faults: this.#describeFaults(nodeViews),
      ...(isOverEtcd && { overEtcd: true }),
    };
  }

  #receive(node: number, report: NodeReport): void {
    const incarnation = report.status?.incarnation ?? '';
    if (report.status !== undefined && !this.#options.isOverEtcd) {
      this.#checker.check(report.status);
    }
    const known = this.#incarnations.get(node);
    const isNewIncarnation = known?.incarnation !== incarnation;
    const clockOffsetMs = isNewIncarnation ? this.#now() - report.atMs : known.clockOffsetMs;
    if (isNewIncarnation) this.#incarnations.set(node, { incarnation, clockOffsetMs });
    // After a reconnection the node repeats earlier lines, so add only those after its newest known line.
    // Lines about actions come from this proxy, and not from the node.
    const newest = this.#feed.findLast((line) => line.node === node && line.kind !== 'action');
    for (const line of report.feed) {
      const atMs = line.atMs + clockOffsetMs;
      if (isNewIncarnation || newest === undefined || atMs > newest.atMs)
        this.#addLine({ ...line, atMs });
    }
  }

  #addLine(line: FeedLine): void {
    addToFeed(this.#feed, line, LINES_KEPT);
    this.lineCount += 1;
  }

  #memberStatus(watch: NodeReports, nodeViews: ClusterView['nodes']): MemberStatus {
    const { id, report, silentMs, isSilent } = watch;
    const nodeView = nodeViews.find(({ state }) => state?.nodeId === id);
    const { supervisor, nameOf } = this.#options;
    const supervisedState = supervisor?.processState(id) ?? null;
    // A running process that has not reported yet is starting, so it is not shown as silent.
    const isStarting = supervisedState === 'up' && report === null;
    const reportedState = isSilent && !isStarting ? 'silent' : 'up';
    return {
      node: id,
      name: supervisor?.nameOf(id) ?? report?.status?.name ?? nameOf(id),
      state: supervisedState === null || supervisedState === 'up' ? reportedState : supervisedState,
      status: report?.status,
      seenMsAgo: report === null ? 0 : silentMs,
      counters: report?.counters,
      problem: nodeView?.problemText ?? '',
      address: nodeView?.address,
      dataBytes: nodeView?.state?.dataBytes,
      quotaBytes: nodeView?.state?.dataLimitBytes,
    };
  }

  #linkStatuses(): LinkStatus[] {
    return this.#nodeWatches.flatMap((from) =>
      this.#nodeWatches
        .filter((to) => to !== from)
        .map((to) => {
          const isFresh = !from.isSilent && this.#mayBeRunning(from);
          const { cutTo = [], connected = [], sent = [] } = (isFresh ? from.report : null) ?? {};
          return {
            from: from.id,
            to: to.id,
            cut: cutTo.includes(to.id),
            open: connected.includes(to.id) && this.#mayBeRunning(to),
            sent: sent.filter((traffic) => traffic.to === to.id),
          };
        }),
    );
  }

  /** Returns the nodes that run but have stopped writing, for example after a disk error. */
  failedNodes(): readonly (readonly [node: number, reason: string])[] {
    return this.#nodeWatches.flatMap(({ id, report, isSilent }) => {
      const reason = report?.status?.failure ?? '';
      return reason === '' || isSilent ? [] : [[id, reason] as const];
    });
  }

  #mayBeRunning({ id }: NodeReports): boolean {
    return this.#options.supervisor?.processState(id) !== 'down';
  }

  #describeFaults(nodeViews: ClusterView['nodes']): Phrase[] {
    const injected = this.#nodeWatches.flatMap(({ id, report, isSilent }) =>
      isSilent
        ? []
        : (report?.faults ?? []).map((fault) => phrase('of-node', { node: id, Fact: fault })),
    );
    const paused = this.#nodeWatches
      .filter(({ id }) => this.#options.supervisor?.processState(id) === 'paused')
      .map(({ id }) => phrase('of-node', { node: id, Fact: phrase('process-paused') }));
    // After a full disk, a node goes on by itself when there is room.
    const needsRestart = (id: number): boolean =>
      nodeViews.some(({ state }) => state?.nodeId === id && LASTING_PROBLEMS.has(state.problem));
    const failedNodes = this.failedNodes()
      .filter(([id]) => needsRestart(id))
      .map(([id, reason]) => phrase('needs-restart', { node: id, detail: reason }));
    return [...injected, ...paused, ...failedNodes];
  }

  #now(): number {
    return performance.now() - this.#startedAt;
  }
}
