/**
 * The open watches of a node, for `ReadHandler`. A watch sends the changes of some keys until its client ends it. The
 * node keeps only each watch's position in the history. So a slow client costs no memory, and any other node can resume
 * the watch.
 *
 * A feed is a cursor in the history that many watches share. `#liveFeed` serves the watches that are up to date.
 * `#catchUpFeed` serves those that begin in the past, or whose client was slow, until they have caught up.
 *
 * A compaction ends no watch that keeps up, even after a failover, because each node holds the recent changes (`hold`).
 */
import { isBefore, startOf, type HistoryPosition, type Store } from '#core/kv/index.js';
import { RecentRevisions } from '#services/replica/recent-revisions.js';
import type { ConnectionId } from '#services/replica/ports.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';
import {
  MESSAGE_BYTES,
  createMessage,
  topicName,
  WatchFeed,
  type IsRefused,
  type OpenWatch,
  type Waiting,
  type WatchMessage,
  type WatchRead,
} from './watch-feed.js';
import { hasCredit } from '../reads/pending-reads.js';

/** An idle watch gets its new position at this interval, so that another node can still resume the watch. */
export const PROGRESS_EVERY_MS = 5_000;
/**
 * A watch is blocked when its send buffer is more than full, and continues only when the buffer is half empty. With a
 * single limit, the next message could block the watch again.
 */
const BLOCK_ABOVE_USAGE = 1;
const UNBLOCK_AT_USAGE = 1 / 2;
const BLOCKED_RETRY_MS = 20;
/** The work of one event, in units: about half a millisecond. A message has at most about 128 KiB, or one change. */
const READ_UNITS = 500;
const MESSAGES_PER_EVENT = 500;
/**
 * After messages to this many watches, further changes wait for about the time that a proxy needs to pass them on.
 * The changes are then sent together, in one message for each watch.
 */
const GATHER_RECIPIENTS_MIN = 100;
const GATHER_MS_PER_MESSAGE = 0.06;

/** Whether `next` has work now, only when the gathering ends, or not before something changes. */
type Work = 'due' | 'gathering' | 'none';

export class Watches {
  readonly #bufferUsage: (connection: ConnectionId) => number;
  readonly #readUnits: number;
  readonly #open = new Map<ConnectionId, Map<number, OpenWatch>>();
  #size = 0;
  #liveFeed: WatchFeed;
  #catchUpFeed: WatchFeed | null = null;
  /** The watches that no feed serves, by their state. Only `#wait` and `#leaveState` change this index. */
  readonly #waiting: Record<Waiting['kind'], Map<OpenWatch, HistoryPosition>> = {
    behind: new Map(),
    noCredit: new Map(),
    blocked: new Map(),
    compacted: new Map(),
  };
  /** The watches whose clients have requested a progress notification. */
  readonly #progressRequests = new Set<OpenWatch>();
  readonly #recent: RecentRevisions;
  #work: Work = 'none';
  /** `#liveFeed` gathers changes until this time, in ms. It is null before the first message to many watches. */
  #gatherUntil: number | null = null;
  /** When the blocked watches are tried again, or null if no watch is blocked. */
  #retryAt: number | null = null;
  /** When idle watches get their position. The first watch sets this time. */
  #progressAt = 0;

  /** `bufferUsage` returns how full the send buffer of a connection is, where 1 is full. `hold` explains `heldMs`. */
  constructor(
    bufferUsage: (connection: ConnectionId) => number,
    readUnits = READ_UNITS,
    heldMs = 0,
  ) {
    this.#recent = new RecentRevisions(heldMs);
    this.#readUnits = readUnits;
    this.#bufferUsage = bufferUsage;
    this.#liveFeed = new WatchFeed(startOf(0));
  }

  get size(): number {
    return this.#size;
  }

  sizeOf(connection: ConnectionId): number {
    return this.#open.get(connection)?.size ?? 0;
  }

  tokens(): string[] {
    return this.listRequests().flatMap(({ caller }) => caller.token ?? []);
  }

  /** When `next` is due if nothing changes before, in ms. */
  get deadline(): number {
    if (this.#size === 0) return Infinity;
    if (this.#work === 'due') return -Infinity;
    const sendAt = this.#work === 'gathering' ? this.#gatherUntil : null;
    return Math.min(this.#progressAt, sendAt ?? Infinity, this.#retryAt ?? Infinity);
  }

  /**
   * Begins or resumes the watch, and returns its first message.
   *
   * A compaction affects a new watch as in etcd, but a resumed watch must not notice the failover:
   * 1. A watch has received revision 10, and its node fails.
   * 2. The cluster writes revisions 11 and 12, and compacts at 12.
   * 3. The watch resumes here at 11. It gets both revisions in full, because this node still holds them (`hold`).
   * 4. A new watch from 11 ends as compacted. A new watch from 12 gets that revision without the previous values.
   */
  add(read: WatchRead, store: Store, now: number): WatchMessage {
    const { revision, compactedRevision } = store;
    const { from, isResumed } = read.operation;
    // A watch that another node has begun resumes exactly where it was interrupted.
    const next = from ?? startOf(revision + 1);

    // The live feed stands still while there are no watches, so the first watch needs a new one.
    if (this.#size === 0) {
      this.#liveFeed = new WatchFeed(startOf(revision + 1));
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }

    const watch = createWatch(read, next, compactedRevision);
    this.#register(watch);

    const oldestAllowed = isResumed ? store.history.oldestHeldChange : compactedRevision;
    if (next.revision < oldestAllowed) this.#wait(watch, 'compacted', next);
    else this.#assignToFeed(watch, next);
    this.#work = 'due';

    const message = createMessage([read], read.operation, [], next);
    return isResumed ? message : { ...message, newestRevision: revision };
  }

  /** Allows this many further messages. A credit of 0 requests a progress notification. An unknown watch is ignored. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    const watch = this.#open.get(connection)?.get(id);
    if (watch === undefined || watch.state.kind === 'compacted') return;
    watch.owesProgress ||= credit === 0;
    if (watch.owesProgress) {
      this.#progressRequests.add(watch);
      this.#work = 'due';
    }
    if (credit === 0) return;
    watch.credit += credit;
    if (watch.state.kind === 'noCredit') this.#assignToFeed(watch, watch.state.next);
  }

  /** Ends the watch. Returns false if there is none. */
  cancel(connection: ConnectionId, id: number): boolean {
    const open = this.#open.get(connection);
    const watch = open?.get(id);
    if (open === undefined || watch === undefined) return false;
    this.#leaveState(watch);
    this.#progressRequests.delete(watch);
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
    const reads = this.listRequests();
    for (const connection of [...this.#open.keys()]) this.forget(connection);
    return reads;
  }

  /** Returns the messages that are due, up to the limit for one event. */
  next(store: Store, now: number, isRefused: IsRefused = () => false): WatchMessage[] {
    if (this.#size === 0) return [];

    // Unblocked watches join a feed before it moves on. The catch-up feed then reads towards the live feed's position.
    this.#retryBlocked(now);
    this.#advanceLiveFeed(store, now, isRefused);
    this.#advanceCatchUpFeed(store);

    // Only the messages of the live feed decide whether it gathers the next changes.
    const trySend = (watch: OpenWatch, next: HistoryPosition): boolean =>
      this.#takeCreditOrWait(watch, next, now);
    const messages = this.#liveFeed.takeMessages(MESSAGES_PER_EVENT, trySend);
    this.#gatherAfter(messages, now);

    // A progress notification has the live feed's position, so it must follow the changes before that position.
    if (this.#progressRequests.size > 0) messages.push(...this.#answerProgressRequests());

    if (this.#catchUpFeed !== null)
      messages.push(...this.#catchUpFeed.takeMessages(MESSAGES_PER_EVENT, trySend));

    const oldest = store.compactedRevision;
    for (const { read } of this.#waiting.compacted.keys())
      messages.push(createMessage([read], read.operation, [], startOf(oldest), oldest));

    this.#removeEnded(messages);
    this.#work = this.#findWork(store);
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

  listRequests(): WatchRead[] {
    return [...this.#open.values()].flatMap((open) => [...open.values()].map(({ read }) => read));
  }

  #register(watch: OpenWatch): void {
    const { connection, id } = watch.read;
    const open = this.#open.get(connection) ?? new Map<number, OpenWatch>();
    open.set(id, watch);
    this.#open.set(connection, open);
    this.#size += 1;
  }

  /** A message without a position is the last one of its watches. */
  #removeEnded(messages: readonly WatchMessage[]): void {
    for (const { reads, position } of messages) {
      if (position === null) for (const { connection, id } of reads) this.cancel(connection, id);
    }
  }

  #findWork({ revision }: Store): Work {
    const hasOtherWork =
      this.#progressRequests.size > 0 ||
      this.#catchUpFeed !== null ||
      this.#waiting.behind.size > 0;
    if (hasOtherWork || this.#liveFeed.isSending) return 'due';
    if (this.#liveFeed.at.revision > revision) return 'none';
    return this.#liveFeed.isGathering ? 'gathering' : 'due';
  }

  /** Skips a watch that is behind or has no credit. `#assignToFeed` or `grant` queues its request again. */
  #answerProgressRequests(): WatchMessage[] {
    // Each notification would repeat the long key of the feed's position, so the notifications wait until the feed has
    // moved on.
    if (this.#liveFeed.isSending || this.#liveFeed.at.key.length > MESSAGE_BYTES) return [];
    const messages: WatchMessage[] = [];
    let budget = MESSAGES_PER_EVENT;
    for (const watch of this.#progressRequests) {
      if (budget-- === 0) break;
      this.#progressRequests.delete(watch);
      const { state } = watch;
      if (state.kind !== 'served' || state.feed !== this.#liveFeed || !hasCredit(watch)) continue;
      watch.credit -= 1;
      watch.owesProgress = false;
      messages.push(this.#liveFeed.createProgress(watch, state));
    }
    return messages;
  }

  #advanceLiveFeed(store: Store, now: number, isRefused: IsRefused): void {
    // This comes before the next changes are read. A busy node would otherwise always have changes to send first.
    if (now >= this.#progressAt && this.#liveFeed.queueProgress(isRefused)) {
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }
    const mayGather =
      this.#gatherUntil !== null && now < this.#gatherUntil && this.#progressRequests.size === 0;
    this.#liveFeed.read(store, this.#readUnits, mayGather);
  }

  #gatherAfter(messages: readonly WatchMessage[], now: number): void {
    let recipients = 0;
    for (const { reads, result } of messages)
      if (result.changes.length > 0) recipients += reads.length;
    if (recipients >= GATHER_RECIPIENTS_MIN)
      this.#gatherUntil = now + recipients * GATHER_MS_PER_MESSAGE;
  }

  #advanceCatchUpFeed(store: Store): void {
    const { behind } = this.#waiting;
    if (this.#catchUpFeed === null && behind.size > 0) {
      const earliest = [...behind.values()].reduce((a, b) => (isBefore(b, a) ? b : a));
      this.#catchUpFeed = new WatchFeed(earliest);
      for (const [watch, next] of behind) this.#serve(watch, this.#catchUpFeed, next);
    }
    const catchUpFeed = this.#catchUpFeed;
    if (catchUpFeed === null) return;
    if (isBefore(catchUpFeed.at, this.#liveFeed.at)) catchUpFeed.read(store, this.#readUnits);
    if (catchUpFeed.isSending || isBefore(catchUpFeed.at, this.#liveFeed.at)) return;
    // The catch-up feed has reached the live feed, which takes over its watches.
    this.#catchUpFeed = null;
    for (const { watch, next } of catchUpFeed.listWatches()) this.#assignToFeed(watch, next);
  }

  #assignToFeed(watch: OpenWatch, next: HistoryPosition): void {
    const feed = isBefore(next, this.#liveFeed.at) ? this.#catchUpFeed : this.#liveFeed;
    if (feed === null || isBefore(next, feed.at)) this.#wait(watch, 'behind', next);
    else this.#serve(watch, feed, next);
    if (watch.owesProgress) this.#progressRequests.add(watch);
    this.#work = 'due';
  }

  /**
   * Takes one credit and returns true if the watch can get a message now. Otherwise the watch leaves its feed, and
   * waits until `grant` or `#retryBlocked` serves it from `next`.
   */
  #takeCreditOrWait(watch: OpenWatch, next: HistoryPosition, now: number): boolean {
    if (!hasCredit(watch)) {
      this.#wait(watch, 'noCredit', next);
      return false;
    }

    if (this.#bufferUsage(watch.read.connection) > BLOCK_ABOVE_USAGE) {
      this.#wait(watch, 'blocked', next);
      this.#retryAt ??= now + BLOCKED_RETRY_MS;
      return false;
    }

    watch.credit -= 1;
    return true;
  }

  #retryBlocked(now: number): void {
    if (this.#retryAt === null || now < this.#retryAt) return;
    const { blocked } = this.#waiting;
    for (const [watch, next] of blocked) {
      if (this.#bufferUsage(watch.read.connection) <= UNBLOCK_AT_USAGE)
        this.#assignToFeed(watch, next);
    }
    this.#retryAt = blocked.size > 0 ? now + BLOCKED_RETRY_MS : null;
  }

  #serve(watch: OpenWatch, feed: WatchFeed, next: HistoryPosition): void {
    this.#leaveState(watch);
    feed.add(watch, next);
  }

  #wait(watch: OpenWatch, kind: Waiting['kind'], next: HistoryPosition): void {
    this.#leaveState(watch);
    watch.state = { kind, next };
    this.#waiting[kind].set(watch, next);
  }

  #leaveState(watch: OpenWatch): void {
    const { state } = watch;
    if (state.kind === 'served') state.feed.delete(watch, state);
    else this.#waiting[state.kind].delete(watch);
  }

  checkInvariants(): void {
    const watches = [...this.#open.values()].flatMap((open) => [...open.values()]);
    checkEqual('the open watches are counted', this.#size, watches.length);
    for (const { size } of this.#open.values())
      check('only connections with watches are listed', size > 0);
    for (const watch of watches) this.#checkWatch(watch);

    for (const feed of [this.#liveFeed, this.#catchUpFeed])
      feed?.checkInvariants(
        watches.filter(({ state }) => state.kind === 'served' && state.feed === feed),
      );

    const unserved = watches.filter(({ state }) => state.kind !== 'served');
    const waitingCount = sumOf(Object.values(this.#waiting), ({ size }) => size);
    checkEqual('only open watches without a feed wait', waitingCount, unserved.length);

    const asking = watches.filter((watch) => this.#progressRequests.has(watch));
    checkEqual('only open watches ask for progress', this.#progressRequests.size, asking.length);
  }

  #checkWatch(watch: OpenWatch): void {
    const { read, state, credit, owesProgress } = watch;
    check('a watch stays within its credit', read.credit === 0 || credit >= 0);
    if (state.kind === 'noCredit')
      checkEqual('a watch with credit does not wait for it', credit, 0);
    if (state.kind === 'blocked')
      check(
        'a blocked watch is tried again',
        this.#retryAt !== null && this.deadline <= this.#retryAt,
      );

    if (state.kind !== 'served')
      check(
        'a waiting watch is listed under its state',
        this.#waiting[state.kind].get(watch) === state.next,
      );
    else if (state.feed !== this.#liveFeed)
      check('the feed of a watch is running', state.feed === this.#catchUpFeed);
    else if (owesProgress && hasCredit(watch))
      check('a request for progress stays queued', this.#progressRequests.has(watch));
  }

  /** Call it if the node plans no immediate further event. */
  checkNoneIsReady({ revision }: Store): void {
    if (this.#size === 0) return;
    const { behind, compacted } = this.#waiting;
    const rule = 'a node does not sleep while a watch can continue';
    check(rule, behind.size + compacted.size + this.#progressRequests.size === 0);
    check(rule, this.#catchUpFeed === null && !this.#liveFeed.isSending);

    if (this.#liveFeed.at.revision > revision) return;
    check(rule, this.#gatherUntil !== null && this.deadline <= this.#gatherUntil);
  }

  checkAtRest(): void {
    check('the watches have all their changes', this.#size === 0 || this.#work === 'none');
    checkEqual('no watch stays blocked', this.#waiting.blocked.size, 0);
  }
}

/** Returns a watch that begins at `next`, and that no feed serves yet. */
function createWatch(read: WatchRead, next: HistoryPosition, compactedRevision: number): OpenWatch {
  const { credit } = read;
  const { isResumed } = read.operation;
  const compactedStart = !isResumed && next.revision === compactedRevision ? next.revision : null;
  return {
    read,
    name: topicName(read, compactedStart),
    compactedStart,
    // The credit is the number of messages that the client allows. The first message takes one.
    credit: credit - 1,
    // A resumed watch gets a new position soon. Otherwise repeated failovers would leave the watch with its old
    // position.
    owesProgress: isResumed,
    sentRevision: next.revision - 1,
    state: { kind: 'behind', next },
  };
}
