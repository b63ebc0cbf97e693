/**
 * The open watches of a node, for `ReadHandler`. A watch sends the changes of some keys until its client ends it. The
 * node keeps only its position in the history. So a slow client costs no memory, and any other node can resume the
 * watch.
 *
 * A feed is a cursor in the history that many watches share. `#liveFeed` serves the watches that are up to date. `#catchUpFeed`
 * serves those that begin in the past, or whose client was slow, until they have caught up.
 *
 * A compaction ends no watch that keeps up, even after a failover, because each node holds the recent changes (`hold`).
 */
import { isBefore, startOf, type HistoryPosition, type Store } from '../../../../core/kv/index.js';
import { RecentRevisions } from '../recent-revisions.js';
import type { ConnectionId } from '../ports.js';
import { NODE_RULES, type NodeRules } from '../rules.js';
import {
  MESSAGE_BYTES,
  createMessage,
  topicName,
  WatchFeed,
  type OpenWatch,
  type WatchMessage,
  type WatchRead,
} from './watch-feed.js';
import { hasCredit } from '../reads/pending-reads.js';

/** An idle watch gets its new position at this interval, so that another node can still resume from it. */
export const PROGRESS_EVERY_MS = 5_000;
const BLOCKED_RETRY_MS = 20;
/** The work of one event, in units: about half a millisecond. A message has at most about 128 KiB, or one change. */
const READ_UNITS = 500;
const MESSAGES_PER_EVENT = 500;
/**
 * After messages to this many watches, further changes wait for about the time that a proxy needs to pass them on.
 * They are then sent together, in one message for each watch.
 */
const GATHER_RECIPIENTS_MIN = 100;
const GATHER_MS_PER_MESSAGE = 0.06;

export class Watches {
  readonly #bufferUsage: (connection: ConnectionId) => number;
  readonly #rules: NodeRules;
  readonly #readUnits: number;
  readonly #open = new Map<ConnectionId, Map<number, OpenWatch>>();
  #size = 0;
  #liveFeed: WatchFeed;
  #catchUpFeed: WatchFeed | null = null;
  /** The watches that are behind both feeds. They form the next `#catchUpFeed`. */
  readonly #awaitingFeed = new Set<OpenWatch>();
  /** The watches whose clients have requested a progress notification. */
  readonly #progressRequests = new Set<OpenWatch>();
  /** The watches whose connection has too many unsent bytes. */
  readonly #blocked = new Set<OpenWatch>();
  /** The watches that began before the compacted revision. The next call of `next` ends them. */
  readonly #compacted = new Set<OpenWatch>();
  readonly #recent: RecentRevisions;
  #retryAt = Infinity;
  #progressAt = Infinity;
  /** `#liveFeed` gathers changes until this time. */
  #gatherUntil = -Infinity;
  /** When unfinished work is due, in ms. -Infinity means at once, and Infinity that there is none. */
  #workAt = Infinity;

  /** `bufferUsage` returns how full the send buffer of a connection is, where 1 is full. `hold` explains `heldMs`. */
  constructor(
    bufferUsage: (connection: ConnectionId) => number,
    rules: NodeRules = NODE_RULES,
    readUnits = READ_UNITS,
    heldMs = 0,
  ) {
    this.#recent = new RecentRevisions(heldMs);
    this.#readUnits = readUnits;
    this.#bufferUsage = bufferUsage;
    this.#rules = rules;
    this.#liveFeed = new WatchFeed(startOf(0), rules);
  }

  get size(): number {
    return this.#size;
  }

  sizeOf(connection: ConnectionId): number {
    return this.#open.get(connection)?.size ?? 0;
  }

  tokens(): string[] {
    return this.#listReads().flatMap(({ caller }) => caller.token ?? []);
  }

  /** When `next` is due if nothing changes before, in ms. */
  get deadline(): number {
    if (this.#size === 0) return Infinity;
    return Math.min(this.#workAt, this.#retryAt, this.#progressAt);
  }

  /** Begins or resumes the watch, and returns its first message. */
  add(read: WatchRead, store: Store, now: number): WatchMessage {
    const { revision, compactedRevision } = store;
    const { operation, connection, id, credit } = read;
    const { from, isResumed } = operation;
    const start = from ?? startOf(revision + 1);
    const next = isResumed ? this.#rules.resumesWatchAt(start) : start;
    if (this.#size === 0) {
      this.#liveFeed = new WatchFeed(startOf(revision + 1), this.#rules);
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }
    const compactedStart = !isResumed && next.revision === compactedRevision ? next.revision : 0;
    const watch: OpenWatch = {
      read,
      name: topicName(read, compactedStart),
      compactedStart,
      // The credit is the number of messages that the client allows. The first message takes one.
      credit: credit - 1,
      // A resumed watch gets a new position soon. Otherwise repeated failovers would leave it with its old one.
      owesProgress: isResumed,
      topic: null,
      next,
    };
    const open = this.#open.get(connection) ?? new Map<number, OpenWatch>();
    this.#open.set(connection, open.set(id, watch));
    this.#size += 1;
    const oldest = isResumed ? store.history.oldestHeldChange : compactedRevision;
    if (next.revision < oldest) this.#compacted.add(watch);
    else this.#assignToFeed(watch);
    this.#workAt = -Infinity;
    const message = createMessage([read], operation, [], next);
    return isResumed ? message : { ...message, isFirst: true, newestRevision: revision };
  }

  /** Allows this many further messages. A credit of 0 requests a progress notification. An unknown watch is ignored. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    const watch = this.#open.get(connection)?.get(id);
    if (watch === undefined || this.#compacted.has(watch)) return;
    watch.owesProgress ||= credit === 0;
    if (watch.owesProgress) {
      this.#progressRequests.add(watch);
      this.#workAt = -Infinity;
    }
    if (credit === 0) return;
    const isPaused =
      watch.topic === null && !this.#awaitingFeed.has(watch) && !this.#blocked.has(watch);
    watch.credit += credit;
    if (isPaused) this.#assignToFeed(watch);
  }

  /** Ends the watch. Returns false if there is none. */
  cancel(connection: ConnectionId, id: number): boolean {
    const open = this.#open.get(connection);
    const watch = open?.get(id);
    if (open === undefined || watch === undefined) return false;
    watch.topic?.feed.delete(watch);
    for (const set of [this.#awaitingFeed, this.#blocked, this.#progressRequests, this.#compacted])
      set.delete(watch);
    open.delete(id);
    if (open.size === 0) this.#open.delete(connection);
    this.#size -= 1;
    return true;
  }

  /** Drops the watches of a closed connection. */
  forget(connection: ConnectionId): void {
    for (const id of [...(this.#open.get(connection)?.keys() ?? [])]) this.cancel(connection, id);
  }

  takeAll(): WatchRead[] {
    const reads = this.#listReads();
    for (const connection of [...this.#open.keys()]) this.forget(connection);
    return reads;
  }

  /** Returns the messages that are due, up to the limit for one event. */
  next(store: Store, now: number): WatchMessage[] {
    if (this.#size === 0) return [];
    this.#retryBlocked(now);
    // This comes before the next changes are read. A busy node would otherwise always have some to send first.
    if (now >= this.#progressAt && this.#liveFeed.queueProgress()) {
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }
    const mayGather = now < this.#gatherUntil && this.#progressRequests.size === 0;
    this.#liveFeed.read(store, this.#readUnits, mayGather);
    this.#advanceCatchUpFeed(store);
    const trySend = (watch: OpenWatch): boolean => this.#tryTakeCredit(watch, now);
    const messages = this.#liveFeed.takeMessages(MESSAGES_PER_EVENT, trySend);
    const recipientCount = messages.reduce(
      (sum, { reads, result }) => (result.changes.length > 0 ? sum + reads.length : sum),
      0,
    );
    if (recipientCount >= GATHER_RECIPIENTS_MIN)
      this.#gatherUntil = now + recipientCount * GATHER_MS_PER_MESSAGE;
    if (this.#progressRequests.size > 0) messages.push(...this.#answerProgressRequests());
    if (this.#catchUpFeed !== null)
      messages.push(...this.#catchUpFeed.takeMessages(MESSAGES_PER_EVENT, trySend));
    const oldest = store.compactedRevision;
    for (const { read } of this.#compacted) {
      messages.push(createMessage([read], read.operation, [], startOf(oldest), oldest));
    }
    for (const { reads, position } of messages) {
      // A message without a position is the last one of its watches.
      if (position === null) for (const { connection, id } of reads) this.cancel(connection, id);
    }
    this.#workAt = this.#nextWorkAt(store);
    return messages;
  }

  /**
   * Protects changes from compaction: those that the live feed has not read, and those of the last `heldMs`, which a
   * watch may need after a failover. Call it before each `Store.freeCompacted`, even without watches.
   */
  hold(store: Store, now: number): void {
    const recent = this.#recent.before(store.revision, now) + 1;
    store.history.holdChanges(
      this.#size === 0 ? recent : Math.min(recent, this.#liveFeed.at.revision),
    );
  }

  #listReads(): WatchRead[] {
    return [...this.#open.values()].flatMap((open) => [...open.values()].map(({ read }) => read));
  }

  #nextWorkAt({ revision }: Store): number {
    const hasOtherWork =
      this.#progressRequests.size > 0 || this.#catchUpFeed !== null || this.#awaitingFeed.size > 0;
    if (hasOtherWork || this.#liveFeed.isSending) return -Infinity;
    if (this.#liveFeed.at.revision > revision) return Infinity;
    return this.#liveFeed.isGathering ? this.#gatherUntil : -Infinity;
  }

  /** Skips a watch that is behind or has no credit. `#assignToFeed` or `grant` queues its request again. */
  #answerProgressRequests(): WatchMessage[] {
    // Each notification would repeat the long key of the feed's position, so they wait until the feed has moved on.
    if (this.#liveFeed.isSending || this.#liveFeed.at.key.length > MESSAGE_BYTES) return [];
    const messages: WatchMessage[] = [];
    for (const watch of [...this.#progressRequests].slice(0, MESSAGES_PER_EVENT)) {
      this.#progressRequests.delete(watch);
      if (watch.topic?.feed !== this.#liveFeed || !hasCredit(watch)) continue;
      watch.credit -= 1;
      watch.owesProgress = false;
      messages.push(this.#liveFeed.createProgress(watch, watch.topic));
    }
    return messages;
  }

  #advanceCatchUpFeed(store: Store): void {
    if (this.#catchUpFeed === null && this.#awaitingFeed.size > 0) {
      this.#catchUpFeed = new WatchFeed(findEarliestPosition(this.#awaitingFeed), this.#rules);
      for (const watch of this.#awaitingFeed) this.#catchUpFeed.add(watch);
      this.#awaitingFeed.clear();
    }
    const catchUpFeed = this.#catchUpFeed;
    if (catchUpFeed === null) return;
    if (isBefore(catchUpFeed.at, this.#liveFeed.at)) catchUpFeed.read(store, this.#readUnits);
    if (catchUpFeed.isSending || isBefore(catchUpFeed.at, this.#liveFeed.at)) return;
    // The catch-up feed has reached the live one, which takes over its watches.
    this.#catchUpFeed = null;
    for (const watch of catchUpFeed.takeAll()) this.#assignToFeed(watch);
  }

  #assignToFeed(watch: OpenWatch): void {
    if (!isBefore(watch.next, this.#liveFeed.at)) this.#liveFeed.add(watch);
    else if (this.#catchUpFeed !== null && !isBefore(watch.next, this.#catchUpFeed.at))
      this.#catchUpFeed.add(watch);
    else this.#awaitingFeed.add(watch);
    if (watch.owesProgress) this.#progressRequests.add(watch);
    this.#workAt = -Infinity;
  }

  /** Takes one credit if the watch can get a message now. Otherwise `grant` or `#retryBlocked` serves it later. */
  #tryTakeCredit(watch: OpenWatch, now: number): boolean {
    if (!hasCredit(watch)) return false;
    if (this.#bufferUsage(watch.read.connection) > 1) {
      this.#blocked.add(watch);
      this.#retryAt = Math.min(this.#retryAt, now + BLOCKED_RETRY_MS);
      return false;
    }
    watch.credit -= 1;
    return true;
  }

  #retryBlocked(now: number): void {
    if (now < this.#retryAt) return;
    this.#retryAt = Infinity;
    for (const watch of [...this.#blocked]) {
      if (this.#bufferUsage(watch.read.connection) > 1 / 2) {
        this.#retryAt = now + BLOCKED_RETRY_MS;
      } else {
        this.#blocked.delete(watch);
        this.#assignToFeed(watch);
      }
    }
  }
}

function findEarliestPosition(watches: Iterable<OpenWatch>): HistoryPosition {
  let earliest = startOf(Infinity);
  for (const { next } of watches) if (isBefore(next, earliest)) earliest = next;
  return earliest;
}
