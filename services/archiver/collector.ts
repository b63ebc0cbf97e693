/**
 * Turns the cluster's changes into the lines of the next file. Each revision begins with a *stamp*:
 * a line with its number and its time. `take` makes no call, so it also works when all nodes are lost.
 */
import { isGrantedLease } from '#core/api/reserved.js';
import {
  Auth,
  encodeOldVersion,
  encodeStamp,
  isTombstone,
  keyLine,
  tableLines,
  type ByteString,
  type LeaseId,
  type Pair,
} from '#core/kv/index.js';
import { UNKNOWN_TIME, type Position } from './archive.js';
import { lifeName } from './layout.js';
import { catching, CallFailed, cluster, Compacted, isEtcd } from './ports.js';
import type { ClusterIdentity, Host, LeaderStamp, Steps } from './ports.js';
import { probe, Timekeeper } from './timekeeper.js';

/** How long a poll waits for a watch that is behind. */
const CATCH_UP_MS = 1_000;
/** A watch that is behind and silent for this long is opened again. */
const SILENCE_MS_MAX = 60_000;

interface ReceivedRevision {
  readonly revision: number;
  /** The first key that this revision has changed. */
  readonly key: ByteString;
  readonly receivedAt: number;
  readonly lines: string[];
  readonly leases: Set<LeaseId>;
  lastPut: Pair | null;
}

/**
 * The newest put, and a revision at which that put is visible. Reading the key again at this revision shows whether
 * etcd still has the same history.
 */
export interface Sample {
  readonly pair: Pair;
  readonly revision: number;
}

/** The end of the archive, which is known to be a state of this cluster. The watch must begin after this revision. */
export interface Start extends Position {
  readonly identity: ClusterIdentity;
  readonly auth: Auth;
  readonly sample: Sample | null;
}

/** Whole revisions, with the position of the last stamp. */
export interface Batch extends Position {
  readonly lines: readonly string[];
}

const authLines = (auth: Auth): string[] => tableLines({ leases: new Map(), auth });

/** Throws `CallFailed` if the connection now leads to another history. Returns the offset of `probe`. */
export function* confirmCluster(
  host: Host,
  { identity, sample }: Pick<Start, 'identity' | 'sample'>,
): Steps<number | null> {
  const current = yield* probe(host);
  if (lifeName(current) !== lifeName(identity)) throw new CallFailed('the cluster has a new id');
  if (!isEtcd(identity) || sample === null) return current.offsetMs;
  // A wiped etcd keeps its id, and a watch continues without an error if the new data has reached the watch's revision.
  const pair = yield* catching(Compacted, cluster('readKey', sample.pair.key, sample.revision));
  if (pair instanceof Compacted || (pair && keyLine(pair) === keyLine(sample.pair)))
    return current.offsetMs;
  throw new CallFailed(`revision ${sample.revision} of etcd is no longer the archived one`);
}

export class Collector {
  readonly #host: Host;
  readonly #identity: ClusterIdentity;
  readonly #bytesMax: number;
  readonly #times: Timekeeper;
  /** These revisions have no stamps yet. The last revision may be partial. */
  readonly #received: ReceivedRevision[] = [];
  #isPartial = false;
  /** The watch has delivered all changes up to this revision. */
  #receivedRevision: number;
  #progressAt: number;
  #lines: string[] = [];
  #bytes = 0;
  #lastStamp: Position;
  /** The latest time at which the state was known to be unchanged since the last stamp, or null. */
  #quietUntilMs: number | null = null;
  #auth: Auth;
  #sample: Sample | null;

  /**
   * The collector holds about `bytesMax`, but always whole revisions. Further changes wait in the cluster's history.
   */
  constructor(host: Host, start: Start, bytesMax: number) {
    this.#host = host;
    this.#identity = start.identity;
    this.#bytesMax = bytesMax;
    this.#times = new Timekeeper(start.timeMs);
    this.#receivedRevision = start.revision;
    this.#progressAt = host.now();
    this.#lastStamp = { revision: start.revision, timeMs: start.timeMs };
    this.#auth = start.auth;
    this.#sample = start.sample;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax && !this.#isPartial;
  }

  get clocksDiffer(): boolean {
    return !this.#times.clocksAgree;
  }

  /** The position of the last stamp. After `take`, the batches returned so far end at this position. */
  get end(): Start {
    return { ...this.#lastStamp, identity: this.#identity, auth: this.#auth, sample: this.#sample };
  }

  /**
   * Collects for `durationMs`. Returns whether the collector has caught up with the cluster.
   * After an error, only `take` may follow.
   */
  *poll(durationMs: number, readsUsers: boolean): Steps<boolean> {
    const hasRelevoNodes = !isEtcd(this.#identity);
    try {
      yield* this.#receive(durationMs, Infinity);
      const askedAt = this.#host.now();
      const isCurrent = yield* this.#catchUp();
      const whole = this.#wholeRevisions();
      const stamps = hasRelevoNodes && whole.length > 0 ? yield* cluster('readStamps', whole) : [];
      const ids = [...new Set(whole.flatMap(({ leases }) => [...leases]))];
      const leases = ids.length === 0 ? null : yield* cluster('readLeases', ids);
      const auth = isCurrent && readsUsers ? yield* cluster('readUsers') : null;
      const offsetMs = yield* confirmCluster(this.#host, this.end);
      if (!this.#times.setClock(offsetMs, this.#host.now()))
        throw new CallFailed('the clocks have gone back');
      if (leases !== null) this.#addLines(tableLines({ leases, auth: new Auth() }));
      this.#addWholeRevisions(stamps);
      if (isCurrent) this.#recordCaughtUp(askedAt, auth);
      return isCurrent;
    } catch (error) {
      // A watch of Relevo's nodes ends if their history changes, so the changes that the watch has delivered need no
      // confirmation.
      if (hasRelevoNodes) this.#addWholeRevisions([]);
      throw error;
    }
  }

  /** Returns what was collected, or null. With `evenIfQuiet`, a later time alone is a batch too. */
  take(evenIfQuiet: boolean): Batch | null {
    if (evenIfQuiet || this.#lines.length > 0) this.#stampQuietTime();
    const lines = this.#lines;
    if (lines.length === 0) return null;
    this.#lines = [];
    this.#bytes = 0;
    return { ...this.#lastStamp, lines };
  }

  *#catchUp(): Steps<boolean> {
    const wanted = yield* cluster('readRevision');
    if (wanted < this.#receivedRevision)
      throw new CallFailed(`the cluster is back at revision ${wanted}`);
    yield* this.#receive(CATCH_UP_MS, wanted);
    // In front of etcd, a revision that changes only a proxy's deduplication records gives the watch no event.
    const mayLackRecords = isEtcd(this.#identity) && !this.isFull && !this.#isPartial;
    if (mayLackRecords && this.#receivedRevision < wanted) {
      if (yield* cluster('hasOnlyRecords', this.#receivedRevision, wanted))
        this.#receivedRevision = wanted;
    }
    if (this.#receivedRevision >= wanted || this.isFull) this.#progressAt = this.#host.now();
    if (this.#host.now() - this.#progressAt > SILENCE_MS_MAX)
      throw new CallFailed(`the watch delivers nothing after revision ${this.#receivedRevision}`);
    return this.#receivedRevision >= wanted;
  }

  *#receive(durationMs: number, wanted: number): Steps<void> {
    const host = this.#host;
    const deadline = host.now() + durationMs;
    while (!this.isFull && this.#receivedRevision < wanted && host.now() < deadline) {
      const message = yield* cluster('receive', deadline - host.now());
      if (message === null) return;
      for (const change of message.changes) this.#add(change);
      this.#isPartial = message.isPartial;
      const lastRevision = this.#received.at(-1)?.revision ?? 0;
      const wholeRevision = message.isPartial ? lastRevision - 1 : message.revision;
      this.#receivedRevision = Math.max(this.#receivedRevision, wholeRevision);
      if (message.changes.length > 0) this.#progressAt = host.now();
    }
  }

  #add(change: Pair): void {
    const { modRevision: revision, key, lease } = change;
    let last = this.#received.at(-1);
    if (last?.revision !== revision) {
      const receivedAt = this.#host.now();
      last = { revision, key, receivedAt, lines: [], leases: new Set(), lastPut: null };
      this.#received.push(last);
    }
    const line = isTombstone(change) ? encodeOldVersion(change, /* sub */ 0) : keyLine(change);
    if (!isTombstone(change)) last.lastPut = change;
    if (isGrantedLease(lease)) last.leases.add(lease);
    last.lines.push(line);
    this.#bytes += line.length;
  }

  #wholeRevisions(): ReceivedRevision[] {
    return this.#received.slice(0, this.#isPartial ? -1 : undefined);
  }

  #addWholeRevisions(stamps: readonly LeaderStamp[]): void {
    const whole = this.#received.splice(0, this.#wholeRevisions().length);
    for (const [index, { revision, receivedAt, lines, lastPut }] of whole.entries()) {
      const timeMs = this.#times.stamp(stamps[index]?.timeMs ?? null, receivedAt);
      this.#addStamp({ revision, timeMs }, stamps[index]?.user ?? undefined);
      this.#addLines(lines);
      if (lastPut !== null) this.#sample = { pair: lastPut, revision };
    }
  }

  /**
   * Records that nothing is missing up to `askedAt`. Changed users have no revision, so their stamp repeats the last
   * revision.
   */
  #recordCaughtUp(askedAt: number, auth: Auth | null): void {
    const timeMs = this.#times.complete(askedAt);
    const stamp = { revision: this.#lastStamp.revision, timeMs: timeMs ?? UNKNOWN_TIME };
    if (auth !== null && authLines(auth).join() !== authLines(this.#auth).join()) {
      this.#addStamp(stamp);
      this.#addLines(authLines(auth));
      this.#auth = auth;
      return;
    }
    if (timeMs === null || timeMs === this.#lastStamp.timeMs) return;
    if (timeMs === UNKNOWN_TIME || this.#lastStamp.timeMs === UNKNOWN_TIME) this.#addStamp(stamp);
    else this.#quietUntilMs = timeMs;
  }

  #stampQuietTime(): void {
    const timeMs = this.#quietUntilMs;
    if (timeMs !== null) this.#addStamp({ revision: this.#lastStamp.revision, timeMs });
  }

  #addStamp(position: Position, user?: string): void {
    // A restore refuses all times from the last stamp before a stamp with an unknown time. So that earlier stamp should
    // be as late as possible.
    if (position.timeMs === UNKNOWN_TIME) this.#stampQuietTime();
    this.#lines.push(encodeStamp({ ...position, user }));
    this.#lastStamp = position;
    this.#quietUntilMs = null;
  }

  #addLines(lines: readonly string[]): void {
    for (const line of lines) this.#lines.push(line);
  }
}
