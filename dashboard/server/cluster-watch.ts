/**
 * The state of the whole cluster for a page: the reports of all nodes, the view of the proxy, and the state of each
 * process as the supervisor reports it. Nothing is requested while no page is open.
 */
import type { ClusterView } from '../../runtime/rpc/admin/admin.js';
import type { NodeReport } from '../../proto/generated/relevo/v1/observe.js';
import type {
  ClusterStatus,
  FeedLine,
  LinkStatus,
  MemberStatus,
} from '../../proto/generated/relevo/v1/status.js';
import type { TlsIdentity } from '../../runtime/tls/index.js';
import type { RouterView } from '../../services/proxy/core/types.js';
import { SafetyChecker } from './safety-checker.js';
import { NodeWatch, type NodeReports, type WatchedNode } from './node-watch.js';
import { RouterReports } from './router-reports.js';
import type { Supervisor } from './supervisor.js';
import { feedEvent, phrase, type Phrase } from '../../core/events/phrase.js';

const LINES_KEPT = 1_000;

/** The nodes of the cluster, and how they can be reached. */
export interface Processes {
  /** The members, with their addresses for clients. */
  readonly nodes: () => readonly WatchedNode[];
  readonly identity: TlsIdentity | null;
  readonly nameOf: (node: number) => string;
  /** The login for requests to nodes; undefined: none is needed, or nobody has logged in. */
  readonly token: () => string | undefined;
  /** Null: there is no supervisor. */
  readonly supervisor: Supervisor | null;
}

export interface WatchOptions extends Processes {
  readonly proxyName: string;
  /** Members of etcd report neither their links nor enough to check Raft's properties. */
  readonly isOverEtcd: boolean;
  readonly view: () => RouterView;
  readonly cluster: () => ClusterView;
}

export class ClusterWatch {
  readonly #options: WatchOptions;
  readonly #beganAt = performance.now();
  #watches: readonly NodeReports[] = [];
  readonly #checker = new SafetyChecker();
  readonly #feed: FeedLine[] = [];
  /** How many lines the feed has had in total. */
  said = 0;
  /** By node: the newest incarnation whose lines were taken, and the offset of its clock to ours. */
  readonly #lives = new Map<number, { readonly incarnation: string; readonly offset: number }>();

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  get isWatching(): boolean {
    return this.#watches.length > 0;
  }

  begin(): void {
    if (this.isWatching) return;
    this.#watchMembers();
    this.#options.supervisor?.begin();
  }

  /** Follows the changes of the members. */
  #watchMembers(): void {
    const members = this.#options.nodes();
    for (const watch of this.#watches)
      if (!members.some(({ id }) => id === watch.id)) watch.close();
    this.#watches = members.map(
      (node) => this.#watches.find(({ id }) => id === node.id) ?? this.#watch(node),
    );
  }

  #watch(node: WatchedNode): NodeReports {
    const { identity, token, cluster, isOverEtcd } = this.#options;
    const told = (report: NodeReport): void => this.#heard(node.id, report);
    return isOverEtcd
      ? new RouterReports(node.id, () => cluster().nodes, told)
      : new NodeWatch(node, { identity, token }, told);
  }

  end(): void {
    for (const watch of this.#watches) watch.close();
    this.#watches = [];
    this.#options.supervisor?.end();
  }

  /** `node` 0: the line belongs to no node. */
  say(node: number, kind: string, event: Phrase): void {
    this.#add({ atMs: this.#now(), node, ...feedEvent(kind, event) });
  }

  /** The lines after the first `before`, as far as they are still kept. */
  feedSince(before: number): readonly FeedLine[] {
    const wanted = this.said - before;
    return wanted <= 0 ? [] : this.#feed.slice(-wanted);
  }

  /** The highest commit index that a node has reported. */
  get newestIndex(): number {
    return Math.max(0, ...this.#watches.map(({ report }) => report?.status?.commitIndex ?? 0));
  }

  status(): ClusterStatus {
    if (this.isWatching) this.#watchMembers();
    const { view, cluster, proxyName, isOverEtcd } = this.#options;
    const { health, nodes: judged, lastFailover, clockMs } = cluster();
    const { leader, queued, nodes } = view();
    const sum = (of: (node: (typeof nodes)[number]) => number): number =>
      nodes.reduce((total, node) => total + of(node), 0);
    return {
      atMs: this.#now(),
      clockMs,
      members: this.#watches.map((watch) => {
        const known = judged.find(({ state }) => state?.nodeId === watch.id);
        return {
          ...this.#member(watch),
          problem: known?.problemText ?? '',
          address: known?.address,
          dataBytes: known?.state?.dataBytes,
          quotaBytes: known?.state?.dataLimitBytes,
        };
      }),
      health,
      links: isOverEtcd ? [] : this.#links(),
      flights: [],
      proxies: [
        {
          name: proxyName,
          up: true,
          leader,
          queued,
          reads: sum(({ reads }) => reads),
          writes: sum(({ writes }) => writes),
          ...(lastFailover && { lastFailover }),
        },
      ],
      broken: this.#checker.broken,
      examined: this.#checker.examined,
      faults: this.#faults(),
      ...(isOverEtcd && { overEtcd: true }),
    };
  }

  #heard(node: number, report: NodeReport): void {
    const incarnation = report.status?.incarnation ?? '';
    if (report.status !== undefined && !this.#options.isOverEtcd) {
      this.#checker.heard(report.status);
    }
    const known = this.#lives.get(node);
    const isNewLife = known?.incarnation !== incarnation;
    const offset = isNewLife ? this.#now() - report.atMs : known.offset;
    if (isNewLife) this.#lives.set(node, { incarnation, offset });
    // A stream that was opened again repeats earlier lines.
    const newest = this.#feed.findLast((line) => line.node === node && line.kind !== 'act');
    for (const line of report.feed) {
      const atMs = line.atMs + offset;
      if (isNewLife || newest === undefined || atMs > newest.atMs) this.#add({ ...line, atMs });
    }
  }

  #add(line: FeedLine): void {
    this.#feed.push(line);
    this.said += 1;
    if (this.#feed.length > LINES_KEPT) this.#feed.shift();
  }

  #member({ id, report, silentMs, isSilent }: NodeReports): Omit<MemberStatus, 'problem'> {
    const { supervisor, nameOf } = this.#options;
    const owned = supervisor?.stateOf(id) ?? null;
    // The supervisor knows that the process runs, but not whether the node answers.
    const isNew = owned === 'up' && report === null;
    const heard = isSilent && !isNew ? 'silent' : 'up';
    return {
      node: id,
      name: supervisor?.nameOf(id) ?? report?.status?.name ?? nameOf(id),
      state: owned === null || owned === 'up' ? heard : owned,
      status: report?.status,
      seenMsAgo: report === null ? 0 : silentMs,
      counters: report?.counters,
    };
  }

  #links(): LinkStatus[] {
    return this.#watches.flatMap((from) =>
      this.#watches
        .filter((to) => to !== from)
        .map((to) => {
          const isFresh = !from.isSilent && this.#runs(from);
          const { cutTo = [], connected = [], sent = [] } = (isFresh ? from.report : null) ?? {};
          return {
            from: from.id,
            to: to.id,
            cut: cutTo.includes(to.id),
            open: connected.includes(to.id) && this.#runs(to),
            sent: sent.filter((one) => one.to === to.id),
          };
        }),
    );
  }

  /** Nodes that run but no longer write anything, and the reason. */
  failed(): readonly (readonly [node: number, why: string])[] {
    return this.#watches.flatMap(({ id, report, isSilent }) => {
      const why = report?.status?.failure ?? '';
      return why === '' || isSilent ? [] : [[id, why] as const];
    });
  }

  #runs({ id }: NodeReports): boolean {
    return this.#options.supervisor?.stateOf(id) !== 'down';
  }

  #faults(): Phrase[] {
    const inflicted = this.#watches.flatMap(({ id, report, isSilent }) =>
      isSilent
        ? []
        : (report?.faults ?? []).map((fault) => phrase('of-node', { node: id, Fact: fault })),
    );
    const paused = this.#watches
      .filter(({ id }) => this.#options.supervisor?.stateOf(id) === 'paused')
      .map(({ id }) => phrase('of-node', { node: id, Fact: phrase('process-paused') }));
    const failed = this.failed().map(([id, why]) =>
      phrase('needs-restart', { node: id, detail: why }),
    );
    return [...inflicted, ...paused, ...failed];
  }

  #now(): number {
    return performance.now() - this.#beganAt;
  }
}
