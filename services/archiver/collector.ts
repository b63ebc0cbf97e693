/**
 * Turns the cluster's changes into the lines of the next file. Each revision begins with a *stamp*:
 * a line with its number and its time. `take` makes no call, so it also works when all nodes are lost.
 */
import { utf8Length } from '#core/collections/utf8-length.js';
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
import { probe, Timekeeper, type Probe } from './timekeeper.js';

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

/** Probes the cluster, and returns that probe. Throws `CallFailed` if the connection now leads to another history. */
export function* confirmCluster(
  host: Host,
  { identity, sample }: Pick<Start, 'identity' | 'sample'>,
): Steps<Probe> {
  const current = yield* probe(host);
  if (lifeName(current) !== lifeName(identity)) throw new CallFailed('the cluster has a new id');
  if (isEtcd(identity) && sample !== null) yield* confirmSample(sample);
  return current;
}

/** A wiped etcd keeps its id, so only its data shows the difference. A compacted sample proves nothing, and passes. */
function* confirmSample({ pair, revision }: Sample): Steps<void> {
  const found = yield* catching(Compacted, cluster('readKey', pair.key, revision));
  if (found instanceof Compacted) return;
  if (found && keyLine(found) === keyLine(pair)) return;
  throw new CallFailed(`revision ${revision} of etcd is no longer the archived one`);
}

export class Collector {
  readonly #host: Host;
  readonly #identity: ClusterIdentity;
  readonly #bytesMax: number;
  readonly #times: Timekeeper;

  /** These revisions have no stamps yet. */
  readonly #received: ReceivedRevision[] = [];
  /** Whether the watch will deliver more changes of the last received revision. */
  #isPartial = false;
  /** The watch has delivered all changes up to this revision. */
  #receivedRevision: number;
  /** When the watch last delivered changes, or had a reason not to. */
  #progressAt: number;

  /** The next batch. `take` may return these lines at any time. */
  #lines: string[] = [];
  #bytes = 0;
  #lastStamp: Position;
  /** The latest time at which the state was known to be unchanged since the last stamp, or null. */
  #quietUntilMs: number | null = null;
  #auth: Auth;
  #sample: Sample | null;
  readonly #commitIndexes: Map<string, number>;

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
    this.#commitIndexes = new Map(start.identity.commitIndexes);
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
   *
   * The order is a safety rule: read everything, then confirm the cluster, and only then add to the batch. Otherwise:
   * 1. The archive ends at revision 100. etcd is wiped, and its new data reaches revision 101.
   * 2. The watch continues without an error, and delivers that revision.
   * 3. `take` returns it, and the archive has a state that no cluster ever had.
   */
  *poll(durationMs: number, readsUsers: boolean): Steps<boolean> {
    const hasRelevoNodes = !isEtcd(this.#identity);
    try {
      yield* this.#receive(durationMs, Infinity);
      const askedAt = this.#host.now();
      const isCurrent = yield* this.#catchUp();

      // The watch does not deliver times, leases and users.
      const whole = this.#wholeRevisions();
      const stamps = hasRelevoNodes && whole.length > 0 ? yield* cluster('readStamps', whole) : [];
      const leaseIds = [...new Set(whole.flatMap(({ leases }) => [...leases]))];
      const leases = leaseIds.length > 0 ? yield* cluster('readLeases', leaseIds) : null;
      const auth = isCurrent && readsUsers ? yield* cluster('readUsers') : null;

      const { offsetMs, commitIndexes } = yield* confirmCluster(this.#host, this.end);
      this.#confirmLogs(commitIndexes);
      const isClockUsable = this.#times.setClock(offsetMs, this.#host.now());
      if (!isClockUsable) throw new CallFailed('the clocks have gone back');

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

  /**
   * A restore or a wipe of etcd begins its Raft log again, also if the sample survives or is compacted. After this
   * error, the archiver compares all keys, so a member that has only restarted does no harm.
   */
  #confirmLogs(commitIndexes: ClusterIdentity['commitIndexes']): void {
    for (const [name, index] of commitIndexes ?? []) {
      if (index < (this.#commitIndexes.get(name) ?? 0))
        throw new CallFailed(`the log of ${name} is back at index ${index}`);
      this.#commitIndexes.set(name, index);
    }
  }

  /** Receives up to the cluster's current revision, for a limited time. Returns whether that revision has arrived. */
  *#catchUp(): Steps<boolean> {
    const wanted = yield* cluster('readRevision');
    if (wanted < this.#receivedRevision)
      throw new CallFailed(`the cluster is back at revision ${wanted}`);

    yield* this.#receive(CATCH_UP_MS, wanted);
    if (isEtcd(this.#identity)) yield* this.#skipDeduplicationRecords(wanted);

    const isCurrent = this.#receivedRevision >= wanted;
    if (isCurrent || this.isFull) this.#progressAt = this.#host.now();
    if (this.#host.now() - this.#progressAt > SILENCE_MS_MAX)
      throw new CallFailed(`the watch delivers nothing after revision ${this.#receivedRevision}`);
    return isCurrent;
  }

  /**
   * In front of etcd, a revision that changes only a proxy's deduplication records gives the watch no event. If all
   * revisions that are missing up to `wanted` are of this kind, they count as received.
   */
  *#skipDeduplicationRecords(wanted: number): Steps<void> {
    const mayHaveUnreadEvents = this.isFull || this.#isPartial;
    if (mayHaveUnreadEvents || this.#receivedRevision >= wanted) return;

    const hasOnlyRecords = yield* cluster('hasOnlyRecords', this.#receivedRevision, wanted);
    if (hasOnlyRecords) this.#receivedRevision = wanted;
  }

  /** Reads the watch until the time is over, the revision `wanted` has arrived, or the collector is full. */
  *#receive(durationMs: number, wanted: number): Steps<void> {
    const host = this.#host;
    const deadline = host.now() + durationMs;
    while (!this.isFull && this.#receivedRevision < wanted && host.now() < deadline) {
      const message = yield* cluster('receive', deadline - host.now());
      if (message === null) return;

      for (const change of message.changes) this.#receiveChange(change);
      this.#isPartial = message.isPartial;

      const lastRevision = this.#received.at(-1)?.revision ?? 0;
      const wholeRevision = message.isPartial ? lastRevision - 1 : message.revision;
      this.#receivedRevision = Math.max(this.#receivedRevision, wholeRevision);
      if (message.changes.length > 0) this.#progressAt = host.now();
    }
  }

  #receiveChange(change: Pair): void {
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
    this.#bytes += utf8Length(line);
  }

  #wholeRevisions(): ReceivedRevision[] {
    return this.#received.slice(0, this.#isPartial ? -1 : undefined);
  }

  /** Moves the whole revisions into the batch. `stamps` has the same order, or is empty. */
  #addWholeRevisions(stamps: readonly LeaderStamp[]): void {
    const whole = this.#received.splice(0, this.#wholeRevisions().length);
    for (const [index, { revision, receivedAt, lines, lastPut }] of whole.entries()) {
      const timeMs = this.#times.stamp(stamps[index]?.timeMs ?? null, receivedAt);
      this.#addStamp({ revision, timeMs }, stamps[index]?.user ?? undefined);
      this.#addLines(lines);
      if (lastPut !== null) this.#sample = { pair: lastPut, revision };
    }
  }

  /** Records that nothing is missing up to `askedAt`. `auth` is null if this poll has not read the users. */
  #recordCaughtUp(askedAt: number, auth: Auth | null): void {
    // Null means that the clocks disagree now. That alone needs no stamp: the archive's time just does not advance.
    const timeMs = this.#times.complete(askedAt);

    const usersChanged = auth !== null && authLines(auth).join() !== authLines(this.#auth).join();
    if (usersChanged) this.#addUsers(auth, timeMs ?? UNKNOWN_TIME);
    else if (timeMs !== null) this.#recordQuietTime(timeMs);
  }

  /** Changed users have no revision, so their stamp repeats the last revision. */
  #addUsers(auth: Auth, timeMs: number): void {
    this.#addStamp({ revision: this.#lastStamp.revision, timeMs });
    this.#addLines(authLines(auth));
    this.#auth = auth;
  }

  /**
   * Records that nothing has changed up to `timeMs`. That needs a stamp at once only where a period of unknown time
   * begins or ends, because a restore refuses the times in such a period:
   * 1. Revision 7 has the stamp 10:00. The polls until 10:03 find no change, and only move `#quietUntilMs`.
   * 2. The clocks jump ahead, so the next poll gets `UNKNOWN_TIME`. It stamps revision 7 with 10:03, and as unknown.
   * 3. The next poll stamps revision 7 with 11:03. So a restore refuses only the times between 10:03 and 11:03.
   */
  #recordQuietTime(timeMs: number): void {
    const last = this.#lastStamp;
    if (timeMs === last.timeMs) return;

    const bordersUnknownPeriod = timeMs === UNKNOWN_TIME || last.timeMs === UNKNOWN_TIME;
    if (bordersUnknownPeriod) this.#addStamp({ revision: last.revision, timeMs });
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
