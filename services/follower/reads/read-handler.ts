/**
 * Answers reads and watches from the state of this node, in every role, for `RequestHandler`.
 *
 * A linearizable read waits until the leader has confirmed its commit index, and this node has applied that index
 * (ReadIndex: Raft dissertation, section 6.4). A stale read needs no leader. `PendingReads` keeps the waiting
 * reads, `LongRanges` sends large answers in parts, and `WatchHandler` sends changes. Each read gets exactly one
 * final answer, unless its connection is closed.
 *
 * The leader's answer also has its time. A linearizable read that would see a key which is due at that time names the
 * key to the leader, and asks again until the deletion is applied (core/kv/due-keys.ts).
 *
 * A proxy may ask the leader itself (services/proxy/requests/parallel-reads.ts). The read then does not wait.
 *
 * Permissions are checked after the short wait for the leader, when this node knows all earlier logins and grants.
 * Only then may a read wait for a revision.
 */
import { CLUSTER_REPLACED } from '#core/api/errors.js';
import {
  isQuery,
  listKeyRanges,
  needsLeader,
  unitsOf,
  WantedKeys,
  type KeyRange,
  type Operation,
  type OperationResult,
  type Query,
  type Range,
  type RangeResult,
  type Refused,
  type Store,
  type Txn,
  type AnyOperation,
  UNKNOWN_TIME_MS,
} from '#core/kv/index.js';
import type { NodeId } from '#core/raft/index.js';
import { ANONYMOUS, NO_BYTES, type ReadEvidence, type Request } from '#core/envelope/frames.js';
import { effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import { findUser } from '#services/replica/users.js';
import type { ConnectionId, Ports } from '#services/replica/ports.js';
import { clientUnitsPerEvent, type ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import { validateRequest, wrongKindRefusal } from '#services/replica/validation.js';
import { SMALL_BYTES_MAX, type Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { type NodeRules, NODE_RULES } from '#services/replica/rules.js';
import { check } from '#core/invariants/checks.js';
import type { WatchRead } from '../watches/watch-feed.js';
import { WatchHandler } from '../watches/watch-handler.js';
import { Watches } from '../watches/watches.js';
import { bytesOfPairs, isRange, LongRanges, stallTimeoutMs, type LongRead } from './long-ranges.js';
import { PendingReads, readableIndex, type WaitingRead } from './pending-reads.js';
import { encodePosition, isFromOtherHistory, resume, seenAt } from './positions.js';
import { ReadRights } from './read-rights.js';

const RETRY_MS = 20;
/** A larger answer is sent in parts, in turn with others. */
const ANSWER_BYTES_MAX = 256 * 1024;
/** After this much work for replies in one event, further ranges are also sent in parts. */
const EVENT_UNITS_MAX = unitsOf(8 * 1024 * 1024);

type AnswerContext = Pick<RequestContext, 'store' | 'leadership' | 'hasAppliedOwnTerm' | 'cluster'>;

export class ReadHandler {
  readonly #config: ReplicaConfig;
  readonly #ports: Ports;
  readonly #counters: ReplicaCounters;
  readonly #replies: Replies;
  readonly #rules: NodeRules;
  readonly #pending: PendingReads;
  readonly #longRanges: LongRanges;
  readonly #rights: ReadRights;
  readonly #watchHandler: WatchHandler;
  readonly watches: Watches;
  /** The due keys that the next ReadIndex request names. */
  readonly dueKeys = new WantedKeys();
  /**
   * Reads that need a new ReadIndex request at `#retryAt`: their last ReadIndex request failed, the leader could not
   * answer yet, or they would see a due key.
   */
  #postponed: WaitingRead[] = [];
  #retryAt = Infinity;
  /** In units of work: one unit is a visited key or 256 bytes. */
  readonly #workPerEventMax: number;

  constructor(config: ReplicaConfig, ports: Ports, counters: ReplicaCounters, replies: Replies) {
    const rules = config.rules?.node ?? NODE_RULES;
    this.#config = config;
    this.#workPerEventMax = clientUnitsPerEvent(config);
    this.#ports = ports;
    this.#counters = counters;
    this.#replies = replies;
    this.#rules = rules;
    this.#pending = new PendingReads(rules);

    const unread = (connection: ConnectionId): number => ports.network.unread(connection);
    this.#longRanges = new LongRanges(
      unread,
      replies.open.memory,
      config.partKeys,
      config.partPauseMs,
      () => ports.wallClockMs?.(),
    );

    const bufferUsage = (connection: ConnectionId): number =>
      unread(connection) / replies.unreadBytesMax;
    this.watches = new Watches(bufferUsage, config.watchUnits, config.heldMs);
    this.#rights = new ReadRights(ports, replies);
    this.#watchHandler = new WatchHandler({
      counters,
      replies,
      rights: this.#rights,
      watches: this.watches,
    });
  }

  /** The number of reads that wait or are being sent, without the open watches. */
  get waiting(): number {
    return this.#pending.size + this.#postponed.length + this.#longRanges.size;
  }

  /** The number of long ranges that are being sent. */
  get openRanges(): number {
    return this.#longRanges.open;
  }

  /** Whether `answer` may have something to do. */
  get isActive(): boolean {
    return this.waiting > 0 || this.watches.size > 0;
  }

  get deadline(): number {
    return Math.min(this.#retryAt, this.#longRanges.deadline, this.watches.deadline);
  }

  /** Accepts a range, a read-only transaction, a query or a request for a snapshot. */
  read(
    connection: ConnectionId,
    request: Request,
    linearizable: boolean,
    context: RequestContext,
    now: number,
  ): void {
    const operation = resume(validateRequest(request, this.#config.limits), request.position);
    if (!isRead(operation)) {
      this.#replies.refused({ connection, id: request.id }, wrongKindRefusal(operation));
      return;
    }

    // A range that another node began continues when this node has its revision.
    const progress = operation.kind === 'range' ? operation.progress : undefined;
    const minRevision = Math.max(request.minRevision, progress?.revision ?? 0);
    const read = this.#createRead(connection, request, operation, now, linearizable, minRevision);
    this.#startRead(read, request.takesEvidence === true, context, now);
  }

  /** Answers the read now, or lets it wait. `takesEvidence` says that the proxy asks the leader itself. */
  #startRead(
    read: WaitingRead,
    takesEvidence: boolean,
    context: RequestContext,
    now: number,
  ): void {
    const { store, failure } = context;
    const hasRevision = this.#rules.hasRevision(read.minRevision, store.revision);
    // Only a known user may choose how long a read waits for a revision.
    const mayLackLogin =
      this.#rights.isUserUnknown(read, store) &&
      (!hasRevision || this.#rights.mayBeAllowedLater(read, context));

    // A read that asks the leader is checked later, against a newer state.
    const denial = read.linearizable || mayLackLogin ? null : this.#rights.check(read, store);
    if (denial !== null) {
      this.#rights.refuse(read, denial, store);
      return;
    }

    // A failed node still serves stale reads, but would wait in vain for a login or a revision.
    const needsNewerState = mayLackLogin || !hasRevision;
    if (failure !== null && needsNewerState) {
      const message = `this node is at revision ${store.revision} and applies no more entries; ask another node.`;
      this.#replies.notDone(read, 'no-follower', message);
      return;
    }

    if (this.#rules.asksLeader(read.linearizable) || mayLackLogin) {
      const isAnswered = takesEvidence && hasRevision && this.#tryAnswerWithEvidence(read, context);
      if (!isAnswered) this.#pending.collect(read);
      return;
    }

    if (hasRevision) this.#dispatch(read, context, now);
    else this.#awaitRevision(read);
  }

  /**
   * Answers a range of one message, or describes the cluster, at once. Returns false if the read needs ReadIndex. That
   * includes each refusal, because a newer state may allow the read.
   */
  #tryAnswerWithEvidence(read: WaitingRead, context: RequestContext): boolean {
    const { store, cluster } = context;
    const evidence = this.#findEvidence(read, context);
    if (evidence === null) return false;

    if (read.operation.kind === 'describe-cluster') {
      const answer = store.answer(read.operation, {
        user: undefined,
        deadlines: null,
        cluster,
        audit: () => undefined,
      });
      if (answer === null || 'kind' in answer) return false;
      this.#replies.response(read, answer, false).evidence = evidence;
      return true;
    }

    if (!isRange(read) || this.#isLong(read.operation, store)) return false;
    const result = store.read(read.operation);
    if (result.kind !== 'range' || this.#needsRangeQueue(read, result)) return false;

    const deadlineMs = store.earliestDeadlineIn(read.operation);
    this.#countServed(read);
    this.#replies.events.onParallelRead(read.operation, result, store);
    this.#replies.unconfirmedRead(read, read.operation, result, {
      ...evidence,
      deadlineMs: deadlineMs === Infinity ? undefined : deadlineMs,
    });
    return true;
  }

  /** Returns the state in which this node would answer, or null if the read needs ReadIndex in any case. */
  #findEvidence(read: WaitingRead, context: RequestContext): ReadEvidence | null {
    const { store, term, role, unapplied, completeness } = context;
    // An unapplied entry is probably committed, so the proxy would drop the answer.
    if (role !== 'follower' || unapplied > 0 || completeness.reason !== null) return null;
    if (this.#rights.check(read, store) !== null) return null;
    const { origin } = store.epochs;
    return { node: this.#config.nodeId, origin, term, index: readableIndex(store), voters: [] };
  }

  /**
   * Accepts a query that only the leader can answer, such as the keep-alive of a lease. It waits like a read until a
   * majority has confirmed the leader. A deposed leader could otherwise renew a lease that the new leader lets expire.
   */
  leaderRead(connection: ConnectionId, request: Request, now: number): void {
    const operation = validateRequest(request, this.#config.limits);
    if (operation.kind === 'refused' || !isQuery(operation)) {
      this.#replies.refused({ connection, id: request.id }, wrongKindRefusal(operation));
      return;
    }
    this.#pending.collect(this.#createRead(connection, request, operation, now));
  }

  /** Begins a watch, or resumes a watch that another node began. */
  watch(connection: ConnectionId, request: Request, context: RequestContext, now: number): void {
    const operation = resume(validateRequest(request, this.#config.limits), request.position);
    if (operation.kind !== 'watch') {
      this.#replies.refused({ connection, id: request.id }, wrongKindRefusal(operation));
      return;
    }

    const asked = this.#createRead(connection, request, operation, now);
    const { read, asksLeader } = this.#watchHandler.plan(asked, request.minRevision, context);
    // Past changes would follow the first message at once, and the proxy holds only that one.
    const isParallel = request.takesEvidence === true && operation.from === null;
    const evidence = isParallel ? this.#findEvidence(asked, context) : null;
    if (evidence !== null) this.#watchHandler.begin(asked, context.store, now, evidence);
    else if (asksLeader) this.#pending.collect(read);
    else this.#awaitRevision(read);
  }

  #createRead<Wanted extends WaitingRead['operation']>(
    connection: ConnectionId,
    request: Request,
    operation: Wanted,
    now: number,
    linearizable = true,
    minRevision = 0,
  ): WaitingRead & { readonly operation: Wanted } {
    const { id, credit, caller = ANONYMOUS } = request;
    const dueAt = now + effectiveTimeoutMs(request, this.#config.readTimeoutMs);
    return {
      connection,
      id,
      operation,
      caller,
      linearizable,
      minRevision,
      dueAt,
      credit,
      leaderTimeMs: undefined,
    };
  }

  /** The client chooses how long this wait is, so the permissions must have been checked. */
  #awaitRevision(read: WaitingRead): void {
    if (this.#replies.open.isCancelled(read)) this.#replies.cancelled(read);
    else this.#pending.awaitRevision(read);
  }

  /** Allows this many further messages of a long answer. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    this.#longRanges.grant(connection, id, credit);
    this.watches.grant(connection, id, credit);
  }

  /**
   * Ends a read that waits for a revision or is being sent. In a ReadIndex batch, a read ends after the leader's
   * answer.
   */
  cancel(connection: ConnectionId, id: number): void {
    const isEnded =
      this.#longRanges.cancel(connection, id) !== null ||
      this.watches.cancel(connection, id) ||
      this.#pending.cancel(connection, id);
    if (isEnded) this.#replies.cancelled({ connection, id });
  }

  /**
   * Returns the id for one ReadIndex request for all reads since the last such request, or null if there are no new
   * reads.
   */
  closeBatch(): number | null {
    return this.#pending.closeBatch();
  }

  confirmBatch(batchId: number, index: number, leaderTimeMs?: number): void {
    this.#pending.confirmBatch(batchId, index, leaderTimeMs);
  }

  /** Repeats the ReadIndex request later if there is a new leader; otherwise rejects the reads. */
  failBatch(batchId: number, reason: 'no-leader' | 'leader-changed', leader: NodeId | null): void {
    for (const read of this.#pending.failBatch(batchId)) {
      if (reason === 'leader-changed' && leader !== null) {
        // Without a pause, a leader that cannot confirm reads yet would get retries in a tight loop.
        this.#postponed.push(read);
        continue;
      }
      const message = 'there is no leader to confirm the read; wait, or use a stale read.';
      this.#replies.notDone(read, 'no-leader', message);
    }
  }

  /** Answers the reads that are ready, up to the work limit of one event. Returns true if more may be ready. */
  answer(context: AnswerContext, now: number): boolean {
    const { store } = context;
    const hasMore = this.#answerReadyReads(context, now);
    this.#sendDueParts(context, now);
    this.#watchHandler.sendDue(store, now);
    this.#scheduleRetry(now);
    return hasMore;
  }

  /** Returns true if it has stopped at the work limit. */
  #answerReadyReads(context: AnswerContext, now: number): boolean {
    const { store } = context;
    const workLimit = store.workDone + this.#workPerEventMax;
    const applied = readableIndex(store);

    for (;;) {
      const read = this.#pending.next(applied, store.revision);
      if (read === null) return false;

      try {
        this.#continueRead(read, context, now);
      } catch (error) {
        this.#failUnexpectedly(read, error);
      }

      if (store.workDone + this.#replies.units >= workLimit) {
        this.#pending.endTurn(read.caller.address);
        return true;
      }
    }
  }

  /** Continues a read whose wait for the leader or for a revision has ended. */
  #continueRead(read: WaitingRead, context: AnswerContext, now: number): void {
    const { store } = context;
    const denial = this.#rights.check(read, store);
    if (denial !== null) {
      this.#rights.refuse(read, denial, store);
      return;
    }

    // Some queries need no login. Their callers must not choose how long such a query waits.
    const isBehind = read.minRevision > store.revision;
    if (isBehind && !this.#rights.isUserUnknown(read, store)) this.#awaitRevision(read);
    else this.#dispatch(read, context, now);
  }

  #scheduleRetry(now: number): void {
    if (this.#postponed.length === 0) this.#retryAt = Infinity;
    else if (this.#retryAt === Infinity) this.#retryAt = now + RETRY_MS;
  }

  /** Retries the postponed reads when their pause is over. */
  tick(now: number): void {
    if (now < this.#retryAt) return;
    // A read may be postponed again in this same event, and then needs a new pause.
    this.#retryAt = Infinity;
    for (const read of this.#postponed.splice(0)) {
      this.#pending.collect(read);
    }
  }

  expire(now: number): void {
    for (const read of [...this.#pending.expire(now), ...this.#longRanges.expire(now)]) {
      const message =
        read.dueAt > now
          ? `the client has not read the answer for ${stallTimeoutMs(read) / 1_000} s; read it as it arrives, or ask for less.`
          : 'the read could not be answered in time; nothing was changed, ask again.';
      this.#replies.notDone(read, 'timeout', message);
    }
  }

  /** Drops the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    this.#pending.forget(connection);
    this.#longRanges.forget(connection);
    this.watches.forget(connection);
    this.#postponed = this.#postponed.filter((read) => read.connection !== connection);
  }

  /** Ends all watches, so that other nodes resume them. */
  endWatches(message: string): void {
    for (const read of this.watches.takeAll()) this.#replies.notDone(read, 'stopping', message);
  }

  /** Rejects all pending reads and ends all watches, because this node cannot serve them any more. */
  abandonAll(message: string): void {
    this.endWatches(message);
    const postponed = this.#postponed.splice(0);
    const reads = [...this.#pending.expire(Infinity), ...this.#longRanges.expire(Infinity)];
    for (const read of [...reads, ...postponed]) {
      this.#replies.notDone(read, 'stopping', message);
    }
  }

  #failUnexpectedly(read: WaitingRead, error: unknown): void {
    this.#longRanges.cancel(read.connection, read.id);
    this.watches.cancel(read.connection, read.id);
    this.#replies.crashed(read, error);
  }

  #answerQuery(read: WaitingRead, query: Query, context: AnswerContext, now: number): void {
    const { store, hasAppliedOwnTerm, cluster } = context;
    const isForLeader = needsLeader(query);
    const leadership = isForLeader ? context.leadership : null;
    if (isForLeader && leadership === null) {
      const message = `${this.#config.name} is no longer the leader; send it again.`;
      this.#replies.notDone(read, 'not-leader', message);
      return;
    }

    const user = store.auth.enabled ? findUser(read.caller, store.auth, this.#ports) : undefined;
    const deadlines = leadership?.leaseDeadlines(now) ?? null;
    const wallClockMs = read.leaderTimeMs ?? this.#ports.wallClockMs?.();
    const audit = (): void => this.#rights.audit(read, null, store);

    // An entry of an earlier term that a new leader has not applied yet may end a lease.
    if (isForLeader && !hasAppliedOwnTerm) {
      this.#postponed.push(read);
      return;
    }

    const answer = store.answer(query, { user, deadlines, cluster, audit, wallClockMs });
    if (answer === null) {
      // The store cannot answer yet.
      this.#postponed.push(read);
    } else if ('kind' in answer) {
      this.#rights.refuse(read, answer, store);
    } else if (answer.length > SMALL_BYTES_MAX && this.#replies.isSlowReader(read)) {
      // Thousands of large answers would cost a proxy its connection. The caller asks again.
      this.#replies.overloaded(read);
    } else {
      this.#replies.response(read, answer, read.linearizable);
    }
  }

  #dispatch(read: WaitingRead, context: AnswerContext, now: number): void {
    const { operation } = read;
    const { store } = context;
    if (isFromOtherHistory(store, operation)) {
      this.#replies.refused(read, { code: 'cluster-replaced', message: CLUSTER_REPLACED });
      return;
    }

    // A range that another node began keeps its revision, which that node has checked.
    const isResumed = operation.kind === 'range' && operation.progress !== undefined;
    if (!isResumed && this.#waitForDueKeys(read, context, now)) return;

    if (isRange(read)) this.#answerRange(read, store);
    else if (operation.kind === 'save-snapshot') this.#beginSnapshot({ ...read, operation }, store);
    else if (isWatch(read)) this.#watchHandler.begin(read, store, now);
    else if (isQuery(operation)) this.#answerQuery(read, operation, context, now);
    else if (operation.kind === 'txn') {
      if (store.isLong(operation)) this.#queueLongRead({ ...read, operation }, store);
      else this.#reply(read, operation, store.read(operation), store);
    }
  }

  /** Returns true if the read would see a due key. It then waits for another attempt, or has ended. */
  #waitForDueKeys(read: WaitingRead, { store, leadership }: AnswerContext, now: number): boolean {
    const { linearizable, leaderTimeMs = 0 } = read;
    if (leaderTimeMs < store.earliestDeadlineMs || !linearizable) return false;
    const keys = store.findDueKeys(listKeysRead(read, store), leaderTimeMs);
    if (keys === null) return false;

    if (leadership === null) this.dueKeys.add(keys);
    else leadership.wantDeleted(keys);

    if (this.#replies.open.isCancelled(read)) this.#replies.cancelled(read);
    else if (now < read.dueAt) this.#postponed.push(read);
    else {
      const cause = store.isReadOnly
        ? 'a read-only cluster cannot delete them; use a stale read, or ask again after: relevo read-only off'
        : 'their deletion is not finished; ask again.';
      const message = `the read needs keys whose time to live has ended, and ${cause}`;
      this.#replies.notDone(read, 'timeout', message);
    }
    return true;
  }

  #beginSnapshot(read: LongRead, store: Store): void {
    this.#rights.audit(read, null, store);
    this.#queueLongRead(read, store);
  }

  #answerRange(read: LongRead & { readonly operation: Range }, store: Store): void {
    if (this.#isLong(read.operation, store)) {
      this.#queueLongRead(read, store);
      return;
    }

    const result = store.read(read.operation);
    if (result.kind === 'range' && this.#needsRangeQueue(read, result))
      this.#queueLongRead(read, store);
    else this.#reply(read, read.operation, result, store);
  }

  #isLong(range: Range, store: Store): boolean {
    return (
      range.progress !== undefined ||
      store.isLong(range, this.#config.partKeys) ||
      this.#replies.units > EVENT_UNITS_MAX
    );
  }

  /** Whether the answer must go through `LongRanges`: to be split, or to wait until the send buffer has room. */
  #needsRangeQueue({ connection }: WaitingRead, result: RangeResult): boolean {
    const bytes = bytesOfPairs(result);
    if (bytes <= SMALL_BYTES_MAX) return false;
    if (result.pairs.length > 1 && bytes > ANSWER_BYTES_MAX) return true;
    return this.#ports.network.unread(connection) > this.#replies.unreadBytesMax;
  }

  #queueLongRead(read: LongRead, store: Store): void {
    this.#countServed(read);
    if (this.#replies.open.isCancelled(read)) this.#replies.cancelled(read);
    else {
      this.#replies.events.onRead(read.operation, read.linearizable, store);
      this.#longRanges.add(read);
    }
  }

  #reply(
    read: WaitingRead,
    operation: Operation,
    result: OperationResult | Refused,
    store: Store,
  ): void {
    this.#countServed(read);
    if (result.kind !== 'refused') this.#replies.events.onRead(operation, read.linearizable, store);
    this.#replies.read(read, operation, result);
  }

  #countServed({ linearizable }: WaitingRead): void {
    if (linearizable) this.#counters.readsServed++;
    else this.#counters.staleReadsServed++;
  }

  #sendDueParts(context: AnswerContext, now: number): void {
    const { store } = context;
    for (const { read, result, ...part } of this.#longRanges.next(store, now)) {
      try {
        // Permissions may change between parts. A snapshot is checked only once, because it may outlast a login. A
        // transaction is also checked only once; its parts have no pairs.
        const { operation } = read;
        const needsPermissionCheck = operation.kind === 'range' || part.number === 0;
        const denial = needsPermissionCheck ? this.#rights.check(read, store) : null;
        if (denial !== null) {
          this.#longRanges.cancel(read.connection, read.id);
          this.#rights.refuse(read, denial, store);
          continue;
        }

        // The read may have waited for its turn, while a slow write brought a key that is due already.
        if (part.number === 0 && this.#waitForDueKeys(read, context, now))
          this.#longRanges.cancel(read.connection, read.id);
        else if (result.kind === 'refused') this.#replies.refused(read, result);
        else if (result.kind === 'crash') this.#replies.crashed(read, result.error);
        else if (result.kind === 'database-part') this.#replies.databasePart(read, result, part);
        else if (result.kind === 'txn-part')
          this.#replies.txnPart(read, operation as Txn, result, part.number);
        else if (operation.kind === 'range') {
          const { position: next } = part;
          const position =
            next === null ? NO_BYTES : encodePosition(next, seenAt(store, next.revision));
          this.#replies.part(read, operation, { ...part, position, result });
        }
      } catch (error) {
        this.#failUnexpectedly(read, error);
      }
    }
  }

  listRequests(): WaitingRead[] {
    return [
      ...this.#pending.listRequests(),
      ...this.#postponed,
      ...this.#longRanges.listRequests(),
      ...this.watches.listRequests(),
    ];
  }

  listOpenRanges(): ReturnType<LongRanges['listOpen']> {
    return this.#longRanges.listOpen();
  }

  checkInvariants(now: number): void {
    this.#pending.checkInvariants();
    this.#longRanges.checkInvariants();
    this.watches.checkInvariants();

    if (this.#postponed.length > 0)
      check('a postponed read is retried soon', this.deadline <= now + RETRY_MS);
    for (const { deadline } of [this.#longRanges, this.watches])
      check('a node wakes for its ranges and watches', this.deadline <= deadline);
  }

  /** Call it if the node plans no immediate further event. */
  checkNoneIsReady(store: Store): void {
    this.#pending.checkNoneIsReady(readableIndex(store), store.revision);
    this.watches.checkNoneIsReady(store);
  }

  checkAtRest(): void {
    this.#pending.checkAtRest();
    this.watches.checkAtRest();
  }
}

function isRead(operation: AnyOperation | Refused): operation is WaitingRead['operation'] {
  if (operation.kind === 'refused') return false;
  const { kind } = operation;
  return kind === 'range' || kind === 'txn' || kind === 'save-snapshot' || isQuery(operation);
}

/**
 * A watch shows the log, in which a due key still exists. A snapshot of a read-only cluster would wait in vain, so it
 * carries such keys with their deadlines. It waits only for the leader's time, from which their times to live count.
 */
function listKeysRead({ operation, leaderTimeMs }: WaitingRead, { isReadOnly }: Store): KeyRange[] {
  if (operation.kind === 'save-snapshot')
    return isReadOnly && leaderTimeMs !== UNKNOWN_TIME_MS ? [] : [{ key: '\0', end: '\0' }];
  return operation.kind === 'range' || operation.kind === 'txn' ? listKeyRanges(operation) : [];
}

function isWatch(read: WaitingRead): read is WatchRead {
  return read.operation.kind === 'watch';
}
