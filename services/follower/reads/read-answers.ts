/**
 * Answers the reads and begins the watches that `ReadHandler` lets pass. A large answer goes to `LongRanges`, which
 * sends it in parts.
 *
 * The leader's confirmation also has its time. A linearizable read that would see a key which is due at that time names
 * the key to the leader, and asks again until the deletion is applied (core/kv/due-keys.ts). A read-only cluster
 * deletes nothing, so it refuses such a read at once. If the read waited, the proxy would take this node for stalled.
 */
import { CLUSTER_REPLACED } from '#core/api/errors.js';
import { NO_BYTES, type ReadEvidence } from '#core/envelope/frames.js';
import {
  isQuery,
  listKeyRanges,
  needsLeader,
  quoteKey,
  unitsOf,
  UNKNOWN_TIME_MS,
  type ByteString,
  type KeyRange,
  type OperationResult,
  type Query,
  type Range,
  type Refused,
  type Store,
  type Txn,
  type WantedKeys,
} from '#core/kv/index.js';
import type { Ports } from '#services/replica/ports.js';
import type { ReplicaConfig } from '#services/replica/replica-config.js';
import type { ReplicaCounters } from '#services/replica/replica-counters.js';
import { SMALL_BYTES_MAX, type Replies } from '#services/replica/replies.js';
import type { RequestContext } from '#services/replica/request-context.js';
import { findUser } from '#services/replica/users.js';
import type { WatchRead } from '../watches/watch-feed.js';
import type { WatchHandler } from '../watches/watch-handler.js';
import { bytesOfPairs, type LongRanges, type LongRead, type Part } from './long-ranges.js';
import type { WaitingRead } from './pending-reads.js';
import { encodePosition, isFromOtherHistory, seenAt } from './positions.js';
import type { ReadRights } from './read-rights.js';

/** A larger answer is sent in parts, in turn with others. */
const ANSWER_BYTES_MAX = 256 * 1024;
/** After this much work for replies in one event, further ranges are also sent in parts. */
const EVENT_UNITS_MAX = unitsOf(8 * 1024 * 1024);
const DELETION_UNFINISHED =
  'the read needs keys whose time to live has ended, and their deletion is not finished; ask again.';

export type AnswerContext = Pick<
  RequestContext,
  'store' | 'leadership' | 'hasAppliedOwnTerm' | 'cluster'
>;

type KeysRead = WaitingRead & { readonly operation: Range | Txn };

interface AnswerDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Ports;
  readonly counters: ReplicaCounters;
  readonly replies: Replies;
  readonly rights: ReadRights;
  readonly longRanges: LongRanges;
  readonly watchHandler: WatchHandler;
  readonly dueKeys: WantedKeys;
}

/**
 * Whether the answer can be half of a parallel read. The proxy holds only one message, and a watch of past changes
 * would send more at once. Of the queries, the proxy tries only the description.
 */
export function mayAnswerInParallel(read: WaitingRead): boolean {
  if (isWatch(read)) return read.operation.from === null;
  return isKeysRead(read) || read.operation.kind === 'describe-cluster';
}

export class ReadAnswers {
  readonly #dependencies: AnswerDependencies;

  constructor(dependencies: AnswerDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Answers a permitted read from the present state. Returns false if the read must ask the leader first, or again.
   *
   * With `evidence`, the leader has not confirmed this state, and the proxy will ask it. The answer must then be a
   * success in one message. A refusal waits for ReadIndex, because a newer state may allow the read.
   */
  answer(read: WaitingRead, context: AnswerContext, now: number, evidence?: ReadEvidence): boolean {
    const { replies, rights, watchHandler } = this.#dependencies;
    const { operation } = read;
    const { store } = context;
    if (isFromOtherHistory(store, operation)) {
      if (evidence !== undefined) return false;
      replies.refused(read, { code: 'cluster-replaced', message: CLUSTER_REPLACED });
      return true;
    }

    // A range that another node began keeps its revision, which that node has checked.
    const isResumed = operation.kind === 'range' && operation.progress !== undefined;
    const dueKeys = isResumed ? null : this.#reportDueKeys(read, context);
    if (dueKeys !== null) return this.#endUnlessWaiting(read, dueKeys, store, now);

    if (isKeysRead(read)) return this.#answerKeys(read, store, evidence);
    if (isQuery(operation)) return this.#answerQuery(read, operation, context, now, evidence);
    if (isWatch(read)) watchHandler.begin(read, store, now, evidence);
    else if (operation.kind === 'save-snapshot') {
      rights.audit(read, null, store);
      this.#queueLongRead({ ...read, operation }, store);
    }
    return true;
  }

  /** Sends one slice of the long answers. Returns the reads that must ask the leader again. */
  sendDueParts(context: AnswerContext, now: number): WaitingRead[] {
    const { longRanges, rights } = this.#dependencies;
    const { store } = context;
    const postponed: WaitingRead[] = [];
    for (const part of longRanges.next(store, now)) {
      const { read } = part;
      try {
        // Permissions may change between parts. A snapshot is checked only once, because it may outlast a login. A
        // transaction is also checked only once; its parts have no pairs.
        const needsPermissionCheck = read.operation.kind === 'range' || part.number === 0;
        const denial = needsPermissionCheck ? rights.check(read, store) : null;
        const dueKeys =
          denial === null && part.number === 0 ? this.#reportDueKeys(read, context) : null;
        if (denial !== null) {
          longRanges.cancel(read.connection, read.id);
          rights.refuse(read, denial, store);
        } else if (dueKeys !== null) {
          // The read has waited for its turn, while a slow write brought a key that is due already.
          longRanges.cancel(read.connection, read.id);
          if (!this.#endUnlessWaiting(read, dueKeys, store, now)) postponed.push(read);
        } else this.#sendPart(part, store);
      } catch (error) {
        this.failUnexpectedly(read, error);
      }
    }
    return postponed;
  }

  failUnexpectedly(read: WaitingRead, error: unknown): void {
    const { longRanges, replies } = this.#dependencies;
    longRanges.cancel(read.connection, read.id);
    replies.crashed(read, error);
  }

  #answerKeys(read: KeysRead, store: Store, evidence?: ReadEvidence): boolean {
    const { replies } = this.#dependencies;
    const { operation } = read;
    const result = this.#readInOneMessage(read, store);
    if (result === null || result.kind === 'refused') {
      if (evidence !== undefined) return false;
      if (result === null) this.#queueLongRead(read, store);
      else {
        this.#countServed(read);
        replies.refused(read, result);
      }
      return true;
    }

    this.#countServed(read);
    if (evidence === undefined) replies.events.onRead(operation, read.linearizable, store);
    else replies.events.onParallelRead(operation, result, store);
    replies.read(read, operation, result, evidence && withDeadline(evidence, read, store));
    return true;
  }

  /** Returns null if the answer must go through `LongRanges`: to be split, or to wait for room in the send buffer. */
  #readInOneMessage(read: KeysRead, store: Store): OperationResult | Refused | null {
    const { config, ports, replies } = this.#dependencies;
    const { operation, connection } = read;
    if (store.isLong(operation, config.partKeys)) return null;
    const isRange = operation.kind === 'range';
    if (isRange && (operation.progress !== undefined || replies.units > EVENT_UNITS_MAX))
      return null;

    const result = store.read(operation);
    if (result.kind !== 'range') return result;
    const bytes = bytesOfPairs(result);
    if (bytes <= SMALL_BYTES_MAX) return result;
    if (result.pairs.length > 1 && bytes > ANSWER_BYTES_MAX) return null;
    return ports.network.unread(connection) > replies.unreadBytesMax ? null : result;
  }

  #answerQuery(
    read: WaitingRead,
    query: Query,
    { store, leadership, hasAppliedOwnTerm, cluster }: AnswerContext,
    now: number,
    evidence?: ReadEvidence,
  ): boolean {
    const { config, ports, replies, rights } = this.#dependencies;
    const isForLeader = needsLeader(query);
    if (isForLeader && leadership === null) {
      replies.notDone(read, 'not-leader', `${config.name} is no longer the leader; send it again.`);
      return true;
    }
    // An entry of an earlier term that a new leader has not applied yet may end a lease.
    if (isForLeader && !hasAppliedOwnTerm) return false;

    const answer = store.answer(query, {
      user: store.auth.enabled ? findUser(read.caller, store.auth, ports) : undefined,
      deadlines: isForLeader ? (leadership?.leaseDeadlines(now) ?? null) : null,
      cluster,
      audit: () => rights.audit(read, null, store),
      wallClockMs: read.leaderTimeMs ?? ports.wallClockMs?.(),
    });
    if (answer === null) return false;
    if ('kind' in answer) {
      if (evidence !== undefined) return false;
      rights.refuse(read, answer, store);
    } else if (answer.length > SMALL_BYTES_MAX && replies.isSlowReader(read)) {
      // Thousands of large answers would cost a proxy its connection. The caller asks again.
      replies.overloaded(read);
    } else {
      replies.response(read, answer, read.linearizable && evidence === undefined).evidence =
        evidence;
    }
    return true;
  }

  /** Returns the result of `findDueKeys` for this read. The leader learns which keys they are. */
  #reportDueKeys(read: WaitingRead, { store, leadership }: AnswerContext): ByteString[] | null {
    const { linearizable, leaderTimeMs } = read;
    if (!linearizable || leaderTimeMs === undefined || leaderTimeMs < store.earliestDeadlineMs)
      return null;
    const keys = store.findDueKeys(listKeysRead(read, store), leaderTimeMs);
    if (keys === null) return null;

    if (leadership === null) this.#dependencies.dueKeys.add(keys);
    else leadership.wantDeleted(keys);
    return keys;
  }

  /** Ends a read that cannot wait for the deletion of its due keys. Returns whether it has ended. */
  #endUnlessWaiting(
    read: WaitingRead,
    [dueKey]: readonly ByteString[],
    store: Store,
    now: number,
  ): boolean {
    const { replies } = this.#dependencies;
    // Until the leader knows the time, each key with a deadline counts as due. That wait is short.
    const isHopeless = store.isReadOnly && read.leaderTimeMs !== UNKNOWN_TIME_MS;
    if (replies.open.isCancelled(read)) replies.cancelled(read);
    else if (isHopeless) replies.notDone(read, 'read-only', describeUndeleted(dueKey));
    else if (now < read.dueAt) return false;
    else replies.notDone(read, 'timeout', DELETION_UNFINISHED);
    return true;
  }

  #queueLongRead(read: LongRead, store: Store): void {
    const { longRanges, replies } = this.#dependencies;
    this.#countServed(read);
    if (replies.open.isCancelled(read)) replies.cancelled(read);
    else {
      replies.events.onRead(read.operation, read.linearizable, store);
      longRanges.add(read);
    }
  }

  #countServed({ linearizable }: WaitingRead): void {
    const { counters } = this.#dependencies;
    if (linearizable) counters.readsServed++;
    else counters.staleReadsServed++;
  }

  #sendPart({ read, result, ...part }: Part, store: Store): void {
    const { replies } = this.#dependencies;
    const { operation } = read;
    if (result.kind === 'refused') replies.refused(read, result);
    else if (result.kind === 'crash') replies.crashed(read, result.error);
    else if (result.kind === 'database-part') replies.databasePart(read, result, part);
    else if (result.kind === 'txn-part')
      replies.txnPart(read, operation as Txn, result, part.number);
    else if (operation.kind === 'range') {
      const { position: next } = part;
      const position =
        next === null ? NO_BYTES : encodePosition(next, seenAt(store, next.revision));
      replies.part(read, operation, { ...part, position, result });
    }
  }
}

/** `dueKey` is undefined if the search was too long. */
function describeUndeleted(dueKey: ByteString | undefined): string {
  const keys =
    dueKey === undefined
      ? 'many keys, which this read may need, but a read-only cluster cannot delete them'
      : `the key ${quoteKey(dueKey)}, but a read-only cluster cannot delete it`;
  return `the time to live has ended for ${keys}; wait, or open the cluster with: relevo read-only off`;
}

/** This node lacks the leader's time, so it tells the proxy when the first of the read keys is due. */
function withDeadline(evidence: ReadEvidence, read: KeysRead, store: Store): ReadEvidence {
  let deadlineMs = Infinity;
  for (const range of listKeyRanges(read.operation))
    deadlineMs = Math.min(deadlineMs, store.earliestDeadlineIn(range));
  return deadlineMs === Infinity ? evidence : { ...evidence, deadlineMs };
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

function isKeysRead(read: WaitingRead): read is KeysRead {
  return read.operation.kind === 'range' || read.operation.kind === 'txn';
}
