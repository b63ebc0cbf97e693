/**
 * Answers reads. A linearizable read waits for its ReadIndex request and until this node has applied that index. Long
 * answers are sent in parts. Each read gets exactly one answer, unless its connection is closed.
 */
import { CLUSTER_REPLACED } from '../../../../core/api/errors.js';
import { TOO_MANY_LONG_WATCHES } from '../../../../core/api/sizes.js';
import {
  answerQuery,
  isQuery,
  LOGIN_ENDED,
  needsLeader,
  startOf,
  unitsOf,
  type Operation,
  type OperationResult,
  type Query,
  type Range,
  type RangeResult,
  type Refused,
  type Store,
} from '../../../../core/kv/index.js';
import type { NodeId } from '../../../../core/raft/index.js';
import {
  ANONYMOUS,
  NO_BYTES,
  sizeOf,
  timeoutOf,
  type Caller,
  type Request,
} from '../../../../core/session/frames.js';
import { leaseDeadlines } from '../../../leader/core/lease-deadlines.js';
import { auditRecord } from '../auth/audit.js';
import { userOf } from '../auth/users.js';
import type { ConnectionId, Ports } from '../ports.js';
import {
  CLIENT_BOUNDS,
  clientUnitsOf,
  type ReplicaConfig,
  type ReplicaCounters,
} from '../replica-config.js';
import { admit, misplaced } from '../requests/admission.js';
import { SMALL_BYTES_MAX, type Replies } from '../requests/replies.js';
import type { RequestContext } from '../requests/request-context.js';
import { type NodeRules, NODE_RULES } from '../rules.js';
import type { WatchMessage, WatchRead } from '../watches/watch-feed.js';
import { Watches } from '../watches/watches.js';
import { bytesOfPairs, isRange, LongRanges, stallMsOf, type LongRead } from './long-ranges.js';
import { Reads, UNREAD_BYTES_MAX, type WaitingRead } from './pending-reads.js';
import { encodePosition, isOfOtherHistory, resume, seenAt } from './positions.js';
import { ReadShares } from './read-shares.js';

const ASK_AGAIN_MS = 20;
/** A larger answer is sent in parts, in turn with others. */
const ANSWER_BYTES_MAX = 256 * 1024;
/** After this much work for replies in one event, further ranges are also sent in parts. */
const TURN_UNITS_MAX = unitsOf(8 * 1024 * 1024);

/** What answers depend on. `duties`: null unless this node leads. */
type Answering = Pick<RequestContext, 'store' | 'duties' | 'caughtUp' | 'members'>;

export class ReadHandler {
  readonly #config: ReplicaConfig;
  readonly #ports: Ports;
  readonly #counters: ReplicaCounters;
  readonly #replies: Replies;
  readonly #rules: NodeRules;
  /** Counts all pending reads, in total and for each connection. */
  readonly shares = new ReadShares();
  readonly #reads: Reads;
  readonly #longRanges: LongRanges;
  readonly watches: Watches;
  /** Reads whose ReadIndex request failed. It is repeated at `#resumeAt`. */
  #postponed: WaitingRead[] = [];
  #resumeAt = Infinity;
  /** The approximate maximum work of one call of `answer`, in units. */
  readonly #unitsMax: number;

  constructor(config: ReplicaConfig, ports: Ports, counters: ReplicaCounters, replies: Replies) {
    const rules = config.rules?.node ?? NODE_RULES;
    this.#config = config;
    this.#unitsMax = clientUnitsOf(config);
    this.#ports = ports;
    this.#counters = counters;
    this.#replies = replies;
    this.#rules = rules;
    this.#reads = new Reads(rules, this.shares);
    const unread = (connection: ConnectionId): number => ports.network.unread(connection);
    this.#longRanges = new LongRanges(unread, this.shares, config.partKeys, config.partPauseMs);
    this.watches = new Watches(unread, rules, config.watchUnits, config.heldMs);
  }

  /** Ranges that are being read. Each keeps the old versions of the keys that it shows. */
  get openRanges(): number {
    return this.#longRanges.open;
  }

  /** Whether `answer` may have something to do. */
  get isActive(): boolean {
    return this.shares.reads > 0 || this.watches.size > 0;
  }

  get deadline(): number {
    return Math.min(this.#resumeAt, this.#longRanges.deadline, this.watches.deadline);
  }

  read(
    connection: ConnectionId,
    request: Request,
    linearizable: boolean,
    context: RequestContext,
    now: number,
  ): void {
    const { store, failure } = context;
    const operation = resume(admit(request, this.#config.limits), request.position);
    if (
      operation.kind === 'refused' ||
      !(
        operation.kind === 'range' ||
        operation.kind === 'txn' ||
        operation.kind === 'save-snapshot' ||
        isQuery(operation)
      )
    ) {
      this.#replies.refused({ connection, id: request.id }, misplaced(operation));
      return;
    }
    const { revision = 0, progress } = operation.kind === 'range' ? operation : {};
    // A linearizable read of a revision that does not exist yet is refused; a stale one waits. A range that another node
    // began continues when this node has its revision.
    const began = Math.max(linearizable ? 0 : revision, progress?.revision ?? 0);
    const minRevision = Math.max(request.minRevision, began);
    const read = this.#waiting(connection, request, operation, now, linearizable, minRevision);
    if (!this.#mayWait(read)) return;
    const isNew = this.#rules.hasRevision(read.minRevision, store.revision);
    const { auth } = store;
    // A login that this node does not know may be newer than its state.
    const isUnknown = auth.enabled && this.#userOf(read.caller, auth) === undefined;
    const denied = linearizable || isUnknown ? null : this.#denied(read, store);
    if (denied !== null) this.#refuse(read, denied, store);
    else if (failure !== null && (isUnknown || !isNew)) {
      const message = `this node is at revision ${store.revision} and applies no more entries; ask another node.`;
      this.#replies.notDone({ connection, id: request.id }, 'no-follower', message);
    } else if (this.#rules.asksLeader(linearizable) || isUnknown) this.#reads.collect(read);
    else if (isNew) this.#answer(read, context, now);
    else this.#reads.awaitRevision(read);
  }

  /**
   * On the leader: a query that only it can answer. It waits like a read until a majority has confirmed the leader. A deposed leader
   * could otherwise promise time that the new one does not grant.
   */
  leaderRead(connection: ConnectionId, request: Request, now: number): void {
    const operation = admit(request, this.#config.limits);
    if (operation.kind === 'refused' || !isQuery(operation)) {
      this.#replies.refused({ connection, id: request.id }, misplaced(operation));
      return;
    }
    const read = this.#waiting(connection, request, operation, now);
    if (this.#mayWait(read)) this.#reads.collect(read);
  }

  /**
   * Begins a watch, or goes on with one of another node. It waits like a linearizable read, so that it misses nothing that
   * was acknowledged before, and does not begin on a node that has lost the leader. With `minRevision` it begins at once.
   */
  watch(connection: ConnectionId, request: Request, context: RequestContext, now: number): void {
    const { store, completeness } = context;
    const operation = resume(admit(request, this.#config.limits), request.position);
    if (operation.kind !== 'watch') {
      this.#replies.refused({ connection, id: request.id }, misplaced(operation));
      return;
    }
    // From an incomplete state, it would send old changes as new ones, and check them against old rights.
    const isComplete = completeness.reason === null && readableIndexOf(store) > 0;
    const skipsLeader = request.minRevision > 0 && isComplete;
    const newest = Math.max(store.revision, request.minRevision);
    const from = operation.from ?? (skipsLeader ? startOf(newest + 1) : null);
    // Without a leader, a node that lags looks like a cluster that went back in time, so the watch waits for the revision that it has
    // seen. A new watch begins unchecked, as in etcd, unless this node may just have started from an older disk.
    const isUnchecked =
      skipsLeader && operation.seen?.seenEpoch === 0 && this.#counters.leadersSeen > 0;
    const seen = isUnchecked ? undefined : operation.seen;
    const minRevision = skipsLeader ? seen?.seenRevision : 0;
    const read = this.#waiting(
      connection,
      request,
      { ...operation, from, seen },
      now,
      true,
      minRevision,
    );
    if (!this.#mayWait(read)) return;
    if (!skipsLeader && this.#rules.watchAsksLeader()) this.#reads.collect(read);
    else this.#reads.awaitRevision(read);
  }

  #waiting(
    connection: ConnectionId,
    request: Request,
    operation: WaitingRead['operation'],
    now: number,
    linearizable = true,
    minRevision = 0,
  ): WaitingRead {
    const { id, credit, caller = ANONYMOUS } = request;
    const dueAt = now + timeoutOf(request, this.#config.readTimeoutMs);
    const bytes = sizeOf(request);
    return { connection, id, operation, caller, bytes, linearizable, minRevision, dueAt, credit };
  }

  /** Rejects the read if too many wait already. */
  #mayWait(read: WaitingRead): boolean {
    const bound = this.shares.refusal(read, this.#config.bounds ?? CLIENT_BOUNDS, this.#rules);
    if (bound === null) return true;
    const message = `${bound}, and accepts no more until some are answered.`;
    this.#replies.notDone(read, 'overloaded', message);
    return false;
  }

  /** Allows this many further messages of a long answer. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    this.#longRanges.grant(connection, id, credit);
    this.watches.grant(connection, id, credit);
  }

  /** Cancels the rest of a long answer. */
  cancel(connection: ConnectionId, id: number): void {
    const isOpen =
      this.#longRanges.cancel(connection, id) !== null || this.watches.cancel(connection, id);
    if (!isOpen) return;
    this.#replies.notDone({ connection, id }, 'cancelled', 'the client cancelled the request.');
  }

  /** Starts a ReadIndex request for all reads since the last one, and returns its id; null if there are none. */
  question(): number | null {
    return this.#reads.question();
  }

  confirmed(question: number, index: number): void {
    this.#reads.confirmed(question, index);
  }

  /** Repeats the ReadIndex request later if there is a new leader; otherwise rejects the reads. */
  failed(question: number, reason: 'no-leader' | 'leader-changed', leader: NodeId | null): void {
    for (const read of this.#reads.failed(question)) {
      if (reason === 'leader-changed' && leader !== null) {
        // After a pause: otherwise a leader that can't confirm reads yet would get requests in a tight loop.
        this.#postponed.push(read);
        this.shares.enter(read);
        continue;
      }
      const message = 'there is no leader to confirm the read; wait, or use a stale read.';
      this.#replies.notDone(read, 'no-leader', message);
    }
  }

  /**
   * Answers the reads that the state can answer now, up to the limit for one event. Returns whether more may be ready.
   */
  answer(context: Answering, now: number): boolean {
    const { store } = context;
    const unitsEnd = store.workDone + this.#unitsMax;
    const applied = readableIndexOf(store);
    let read = this.#reads.next(applied, store.revision);
    while (read !== null) {
      try {
        this.#answerAny(read, context, now);
      } catch (error) {
        this.#crashed(read, error);
      }
      if (store.workDone + this.#replies.units >= unitsEnd) break;
      read = this.#reads.next(applied, store.revision);
    }
    this.#answerParts(store, now);
    for (const message of this.watches.next(store, now)) {
      try {
        this.#watched(message, store);
      } catch (error) {
        for (const each of message.reads) this.#crashed(each, error);
      }
    }
    if (this.#postponed.length === 0) this.#resumeAt = Infinity;
    else if (this.#resumeAt === Infinity) this.#resumeAt = now + ASK_AGAIN_MS;
    return read !== null;
  }

  tick(now: number): void {
    if (now < this.#resumeAt) return;
    // A read may be postponed again in this same event, and then needs a new pause.
    this.#resumeAt = Infinity;
    for (const read of this.#postponed.splice(0)) {
      this.shares.leave(read);
      this.#reads.collect(read);
    }
  }

  /** Rejects the reads that have timed out. */
  expire(now: number): void {
    for (const read of [...this.#reads.expire(now), ...this.#longRanges.expire(now)]) {
      const message =
        read.dueAt > now
          ? `the client has not read the answer for ${stallMsOf(read) / 1_000} s; read it as it arrives, or ask for less.`
          : 'it could not be answered in time; nothing was changed, ask again.';
      this.#replies.notDone(read, 'timeout', message);
    }
  }

  /** Drops the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    this.#reads.forget(connection);
    this.#longRanges.forget(connection);
    this.watches.forget(connection);
    this.#postponed = this.#postponed.filter((read) => read.connection !== connection);
  }

  /** The node stops, or takes no more changes: other nodes go on with its watches. */
  endWatches(message: string): void {
    for (const read of this.watches.takeAll()) this.#replies.notDone(read, 'stopping', message);
  }

  /** The storage failed: rejects all pending reads. */
  abandonAll(message: string): void {
    this.endWatches(message);
    const postponed = this.#postponed.splice(0);
    for (const read of postponed) this.shares.leave(read);
    const reads = [...this.#reads.expire(Infinity), ...this.#longRanges.expire(Infinity)];
    for (const read of [...reads, ...postponed]) {
      this.#replies.notDone(read, 'stopping', message);
    }
  }

  #answerAny(read: WaitingRead, context: Answering, now: number): void {
    const denied = this.#denied(read, context.store);
    if (denied !== null) this.#refuse(read, denied, context.store);
    else this.#answer(read, context, now);
  }

  #crashed(read: WaitingRead, error: unknown): void {
    this.#longRanges.cancel(read.connection, read.id);
    this.watches.cancel(read.connection, read.id);
    this.#replies.crashed(read, error);
  }

  #answerQuery(read: WaitingRead, query: Query, context: Answering, now: number): void {
    const { store, caughtUp, members } = context;
    const duties = needsLeader(query) ? context.duties : undefined;
    if (duties === null) {
      const message = `${this.#config.name} is no longer the leader; send it again.`;
      this.#replies.notDone(read, 'not-leader', message);
      return;
    }
    const user = store.auth.enabled ? this.#userOf(read.caller, store.auth) : undefined;
    const deadlines = duties ? leaseDeadlines(duties.leases, this.#rules.mayRenewLease, now) : null;
    const audit = (): void => this.#audit(read, null, store);
    // An entry of an earlier term that a new leader has not applied yet may end a lease.
    const answer =
      duties && !caughtUp ? null : answerQuery(query, { store, user, deadlines, members, audit });
    if (answer === null) {
      this.#postponed.push(read);
      this.shares.enter(read);
    } else if ('kind' in answer) this.#refuse(read, answer, store);
    else this.#replies.whole(read, answer);
  }

  #beginWatch(read: WatchRead, store: Store, now: number): void {
    const { watchesMax } = this.#config.bounds ?? CLIENT_BOUNDS;
    const { size } = this.watches;
    if (!this.watches.hasRoomForKeys(read)) {
      this.#replies.notDone(read, 'overloaded', TOO_MANY_LONG_WATCHES);
      return;
    }
    if (size < watchesMax) {
      this.#replies.watched(this.watches.add(read, store, now), seenAt(store, store.revision));
      return;
    }
    const message =
      `this node has ${size} watches open; MAX_WATCHES is ${watchesMax}. ` +
      'End some, watch a range instead of single keys, or use another node.';
    this.#replies.notDone(read, 'overloaded', message);
  }

  /** A right may be taken from a user who watches. All who get the same message are the same user. */
  #watched(message: WatchMessage, store: Store): void {
    const [first] = message.reads;
    const denied = first === undefined ? null : this.#denied(first, store);
    if (denied === null) {
      this.#replies.watched(message, seenAt(store, store.revision));
      return;
    }
    for (const read of message.reads) {
      this.watches.cancel(read.connection, read.id);
      this.#refuse(read, denied, store);
    }
  }

  #refuse(read: WaitingRead, refused: Refused, store: Store): void {
    this.#audit(read, refused, store);
    this.#replies.refused(read, refused);
  }

  /** `refused`: null if the read was answered. */
  #audit({ operation, caller }: WaitingRead, refused: Refused | null, { auth }: Store): void {
    const record = auditRecord(operation, this.#userOf(caller, auth), caller.address, refused);
    if (record !== null) this.#ports.audit?.(record);
  }

  /** Why the user who sent this may not read it, or null. */
  #denied({ operation, caller }: WaitingRead, store: Store): Refused | null {
    if (!store.auth.enabled) return null;
    const nobody = caller.token === undefined ? undefined : LOGIN_ENDED;
    return store.denialOfRead(operation, this.#userOf(caller, store.auth) ?? nobody);
  }

  #userOf(caller: Caller, auth: Store['auth']): string | undefined {
    return userOf(caller, auth, this.#ports);
  }

  #answer(read: WaitingRead, context: Answering, now: number): void {
    const { operation } = read;
    const { store } = context;
    if (isOfOtherHistory(store, operation)) {
      this.#replies.refused(read, { code: 'cluster-replaced', message: CLUSTER_REPLACED });
    } else if (isRange(read)) this.#answerRange(read, store);
    else if (operation.kind === 'save-snapshot') this.#beginSnapshot({ ...read, operation }, store);
    else if (isWatch(read)) this.#beginWatch(read, store, now);
    else if (isQuery(operation)) this.#answerQuery(read, operation, context, now);
    else if (operation.kind === 'txn') this.#reply(read, operation, store.read(operation));
  }

  #beginSnapshot(read: LongRead, store: Store): void {
    this.#audit(read, null, store);
    this.#answerInParts(read);
  }

  #answerRange(read: LongRead & { readonly operation: Range }, store: Store): void {
    if (
      read.operation.progress !== undefined ||
      store.isLong(read.operation, this.#config.partKeys) ||
      this.#replies.units > TURN_UNITS_MAX
    ) {
      this.#answerInParts(read);
    } else {
      const result = store.read(read.operation);
      if (result.kind === 'range' && this.#mustWait(read, result)) this.#answerInParts(read);
      else this.#reply(read, read.operation, result);
    }
  }

  /** Whether the answer takes its turn among the long ranges. A single pair can't be split, but it can wait for a slow reader. */
  #mustWait({ connection }: WaitingRead, result: RangeResult): boolean {
    const bytes = bytesOfPairs(result);
    if (bytes <= SMALL_BYTES_MAX) return false;
    if (result.pairs.length > 1 && bytes > ANSWER_BYTES_MAX) return true;
    return this.#ports.network.unread(connection) > UNREAD_BYTES_MAX;
  }

  #answerInParts(read: LongRead): void {
    this.#count(read);
    this.#longRanges.add(read);
  }

  #reply(read: WaitingRead, operation: Operation, result: OperationResult | Refused): void {
    this.#count(read);
    this.#replies.read(read, operation, result);
  }

  #count({ linearizable }: WaitingRead): void {
    if (linearizable) this.#counters.readsServed++;
    else this.#counters.staleReadsServed++;
  }

  /** Sends the next parts of long answers, if they are due. */
  #answerParts(store: Store, now: number): void {
    for (const { read, result, ...part } of this.#longRanges.next(store, now)) {
      try {
        // The range may have waited for long. A snapshot goes on, because it may take longer than a login lasts.
        const { operation } = read;
        const isChecked = operation.kind === 'range' || part.number === 0;
        const denied = isChecked ? this.#denied(read, store) : null;
        if (denied !== null) {
          this.#longRanges.cancel(read.connection, read.id);
          this.#refuse(read, denied, store);
        } else if (result.kind === 'refused') this.#replies.refused(read, result);
        else if (result.kind === 'crash') this.#replies.crashed(read, result.error);
        else if (result.kind === 'database-part') this.#replies.databasePart(read, result, part);
        else if (operation.kind === 'range') {
          const { position: next } = part;
          const position =
            next === null ? NO_BYTES : encodePosition(next, seenAt(store, next.revision));
          this.#replies.part(read, operation, { ...part, position, result });
        }
      } catch (error) {
        this.#crashed(read, error);
      }
    }
  }
}

/** Before the first epoch of a restored cluster, a new watch would begin at a revision that is compacted a moment later. */
function readableIndexOf({ epochs, appliedIndex }: Store): number {
  return epochs.source === undefined ? appliedIndex : 0;
}

function isWatch(read: WaitingRead): read is WatchRead {
  return read.operation.kind === 'watch';
}
