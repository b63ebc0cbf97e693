/**
 * Decides when this node may answer a read or begin a watch, in every role, for `RequestHandler`. `ReadAnswers` then
 * builds the answer. Each read gets exactly one final answer, unless its connection is closed.
 *
 * A linearizable read waits until the leader has confirmed its commit index, and this node has applied that index
 * (ReadIndex: Raft dissertation, section 6.4). If a proxy asks the leader itself, the read does not wait
 * (services/proxy/requests/parallel-reads.ts). A stale read needs no leader. `PendingReads` keeps the waiting reads.
 *
 * Permissions are checked after the short wait for the leader, when this node knows all earlier logins and grants.
 * Only then may a read wait for a revision.
 */
import {
  isQuery,
  WantedKeys,
  type Refused,
  type Store,
  type AnyOperation,
} from '#core/kv/index.js';
import type { NodeId } from '#core/raft/index.js';
import { ANONYMOUS, type ReadEvidence, type Request } from '#core/envelope/frames.js';
import { effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import type { ConnectionId, Ports } from '#services/replica/ports.js';
import { clientUnitsPerEvent, type ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import { validateRequest, wrongKindRefusal } from '#services/replica/validation.js';
import type { Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { type NodeRules, NODE_RULES } from '#services/replica/rules.js';
import { check } from '#core/invariants/checks.js';
import { WatchHandler } from '../watches/watch-handler.js';
import { Watches } from '../watches/watches.js';
import { LongRanges, stallTimeoutMs } from './long-ranges.js';
import { PendingReads, readableIndex, type WaitingRead } from './pending-reads.js';
import { resume } from './positions.js';
import { mayAnswerInParallel, ReadAnswers, type AnswerContext } from './read-answers.js';
import { ReadRights } from './read-rights.js';

const RETRY_MS = 20;

export class ReadHandler {
  readonly #config: ReplicaConfig;
  readonly #replies: Replies;
  readonly #rules: NodeRules;
  readonly #pending: PendingReads;
  readonly #longRanges: LongRanges;
  readonly #rights: ReadRights;
  readonly #watchHandler: WatchHandler;
  readonly #answers: ReadAnswers;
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
    this.#answers = new ReadAnswers({
      config,
      ports,
      counters,
      replies,
      rights: this.#rights,
      longRanges: this.#longRanges,
      watchHandler: this.#watchHandler,
      dueKeys: this.dueKeys,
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
    this.#startRead(read, request, context, now);
  }

  /** Answers the read now, or lets it wait. */
  #startRead(read: WaitingRead, request: Request, context: RequestContext, now: number): void {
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

    if (this.#rules.asksLeader(read.linearizable) || mayLackLogin)
      this.#askLeader(read, request, context, now);
    else if (hasRevision) this.#answerOrPostpone(read, context, now);
    else this.#awaitRevision(read);
  }

  /** Lets the leader confirm a read or a watch: to the proxy if that offers it, or else by ReadIndex. */
  #askLeader(read: WaitingRead, request: Request, context: RequestContext, now: number): void {
    const evidence = request.takesEvidence === true ? this.#findEvidence(read, context) : null;
    const isAnswered = evidence !== null && this.#answers.answer(read, context, now, evidence);
    if (!isAnswered) this.#pending.collect(read);
  }

  /** Returns the state in which this node would answer, or null if the read needs ReadIndex in any case. */
  #findEvidence(read: WaitingRead, context: RequestContext): ReadEvidence | null {
    const { store, term, role, unapplied, completeness } = context;
    // An unapplied entry is probably committed, so the proxy would drop the answer.
    if (role !== 'follower' || unapplied > 0 || completeness.reason !== null) return null;
    if (!this.#rules.hasRevision(read.minRevision, store.revision)) return null;
    if (!mayAnswerInParallel(read) || this.#rights.check(read, store) !== null) return null;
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
    if (asksLeader) this.#askLeader(read, request, context, now);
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

  confirmBatch(batchId: number, index: number, leaderTimeMs: number): void {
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
    const hasMore = this.#answerReadyReads(context, now);
    this.#postponed.push(...this.#answers.sendDueParts(context, now));
    this.#watchHandler.sendDue(context.store, now);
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
        this.watches.cancel(read.connection, read.id);
        this.#answers.failUnexpectedly(read, error);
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
    else this.#answerOrPostpone(read, context, now);
  }

  #answerOrPostpone(read: WaitingRead, context: AnswerContext, now: number): void {
    if (!this.#answers.answer(read, context, now)) this.#postponed.push(read);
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
