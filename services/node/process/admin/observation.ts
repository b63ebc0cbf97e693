/**
 * Shows this node to people: its latest decisions as text, and its state, on the streams of
 * relevo.v1.Observer.Observe. Without a stream nothing is measured. A client that reads slowly misses some reports, so
 * its stream needs no more memory.
 */
import type { ServerWritableStream } from '@grpc/grpc-js';
import { performance } from 'node:perf_hooks';
import { UpdateThrottle } from '../../../../runtime/lifecycle/index.js';
import type { NodeReport, ObserveRequest } from '../../../../proto/generated/relevo/v1/observe.js';
import type {
  FeedLine,
  CountersStatus,
  Sendings,
} from '../../../../proto/generated/relevo/v1/status.js';
import type { PeerMessage, Report } from '../../core/ports.js';
import type { Replica } from '../../core/replica.js';
import { describeReport, type ReportDescription } from '../../core/status/report-text.js';
import type { Peers } from '../peers/peers.js';
import { rootProblem } from './operators.js';
import type { FaultInjector, NodeDisk } from '../environment.js';

type ObserveCall = ServerWritableStream<ObserveRequest, NodeReport>;

const REPORT_EVERY_MS = 100;
/** The report interval while nothing changes. */
const STILL_EVERY_MS = 1_000;
const CELLS = 60;
const CELLS_MAX = 500;
const NO_COUNTERS: CountersStatus = {
  syncs: 0,
  syncMs: 0,
  elections: 0,
  reads: 0,
  commits: 0,
  commitMs: 0,
};
/** The number of past decisions that a new watcher gets. */
const LINES_KEPT = 200;
/** The maximum number of streams. A proxy needs one. */
export const WATCHERS_MAX = 16;

export interface Observed {
  readonly replica: Replica;
  readonly disk: NodeDisk;
  readonly peers: Peers;
  /** Null if this process allows no fault injection. */
  readonly faultInjector: FaultInjector | null;
}

interface Watcher {
  readonly call: ObserveCall;
  readonly cells: number;
  /** The number of feed lines that this watcher has got. */
  told: number;
  /** The messages to each peer that were not reported to this watcher yet, by peer and type. */
  unsaid: Map<string, Sendings>;
  isFull: boolean;
  sequence: number;
  looked: string;
  lookedAt: number;
}

export class Observation {
  readonly #node: number;
  readonly #observed: () => Observed;
  /** The latest decisions, and the number of all since the start. */
  readonly #lines: FeedLine[] = [];
  #said = 0;
  /** The open streams. */
  readonly watchers = new Set<Watcher>();
  readonly #throttle = new UpdateThrottle();
  #timer: NodeJS.Timeout | null = null;
  /** The syncs of the log until the last report. */
  #syncs = 0;
  #syncMs = 0;
  #counters = NO_COUNTERS;

  /** `observed` is called when there is a stream. Reports may come earlier, while the replica is created. */
  constructor(node: number, observed: () => Observed) {
    this.#node = node;
    this.#observed = observed;
  }

  report(report: Report): void {
    this.say(describeReport(report));
    if (report.type === 'role') this.hurry();
  }

  say(description: ReportDescription): void {
    this.#lines.push({ atMs: performance.now(), node: this.#node, ...description });
    this.#said += 1;
    if (this.#lines.length > LINES_KEPT) this.#lines.shift();
  }

  /** Counts a message to a peer. Call it only while there are streams. */
  sent(to: number, message: PeerMessage): void {
    const kind = message.type === 'raft' ? message.message.type : message.type;
    const key = `${to} ${kind}`;
    for (const { unsaid } of this.watchers) {
      const found = unsaid.get(key);
      if (found === undefined) unsaid.set(key, { to, kind, count: 1 });
      else found.count += 1;
    }
  }

  add(call: ObserveCall): void {
    const { logCells } = call.request;
    const cells = Math.min(logCells === 0 ? CELLS : logCells, CELLS_MAX);
    const watcher: Watcher = {
      call,
      cells,
      told: 0,
      unsaid: new Map(),
      isFull: false,
      sequence: 0,
      looked: '',
      lookedAt: -Infinity,
    };
    this.watchers.add(watcher);
    const leave = (): void => {
      this.watchers.delete(watcher);
      if (this.watchers.size === 0) this.#rest();
    };
    call.on('cancelled', leave);
    call.on('error', leave);
    call.on('close', leave);
    call.on('drain', () => {
      watcher.isFull = false;
    });
    this.#timer ??= setInterval(() => {
      if (!this.#throttle.shouldSkip(this.#observed().replica.store.appliedIndex)) this.#look();
    }, REPORT_EVERY_MS);
    this.#tell(watcher);
  }

  /** Sends a report at once, for an important change. */
  hurry(): void {
    if (this.watchers.size > 0) setImmediate(() => this.#look());
  }

  close(): void {
    for (const { call } of this.watchers) call.end();
    this.watchers.clear();
    this.#rest();
  }

  #rest(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  #look(): void {
    this.#counters = this.#takeCounters();
    for (const watcher of this.watchers) if (!watcher.isFull) this.#tell(watcher);
  }

  #tell(watcher: Watcher): void {
    const { call, cells, told, unsaid } = watcher;
    const { replica, faultInjector, peers } = this.#observed();
    // Authentication may have been enabled since the stream began.
    const problem = rootProblem(replica, call);
    if (problem !== null) {
      call.emit('error', problem);
      return;
    }
    const now = performance.now();
    const looked = fingerprint(replica);
    const isStill = looked === watcher.looked && unsaid.size === 0 && told === this.#said;
    watcher.sequence += 1;
    if (isStill && now - watcher.lookedAt < STILL_EVERY_MS) return;
    watcher.looked = looked;
    watcher.lookedAt = now;
    watcher.told = this.#said;
    watcher.unsaid = new Map();
    watcher.isFull = !call.write({
      sequence: watcher.sequence,
      atMs: now,
      // The entries show keys and values. The rest says what the node is doing.
      status: replica.status(now, replica.completeness.knowsRights ? cells : 0),
      feed: told === this.#said ? [] : this.#lines.slice(told - this.#said),
      sent: [...unsaid.values()],
      faults: [...(faultInjector?.ailments() ?? [])],
      cutTo: [...(faultInjector?.cuts() ?? [])],
      connected: replica.raft.membership.voters.filter((node) => peers.connectedTo(node)),
      counters: this.#counters,
    });
  }

  #takeCounters(): CountersStatus {
    const { replica, disk } = this.#observed();
    const { elections, readsServed, staleReadsServed, commits, commitMs } = replica.counters;
    const { count, sumMs } = disk.syncs;
    const syncs = count - this.#syncs;
    const syncMs = syncs === 0 ? 0 : (sumMs - this.#syncMs) / syncs;
    this.#syncs = count;
    this.#syncMs = sumMs;
    const reads = readsServed + staleReadsServed;
    return { syncs, syncMs, elections, reads, commits, commitMs };
  }
}

/** Changes whenever there is something new to report. Running timers do not change it. */
function fingerprint({ raft, store, failure, completeness }: Replica): string {
  const { role, term, leader, lastIndex, durableIndex, commitIndex, election } = raft;
  const due = raft.timers().map((timer) => Math.round(timer.due));
  return [
    role,
    term,
    raft.votedFor,
    leader,
    lastIndex,
    durableIndex,
    commitIndex,
    store.appliedIndex,
    raft.snapshot?.index,
    failure,
    completeness.knowsRights,
    election?.length,
    ...due,
  ].join();
}
