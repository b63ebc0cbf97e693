/**
 * A feed is a cursor in the history that reads each change once for many watches. `Watches` uses it, so that the cost
 * of a write does not depend on the number of unrelated watches. A position is a revision, an index within it (`sub`),
 * and a key.
 *
 * A topic is a group of watches with the same keys, filters and user. These watches share each message. A feed
 * alternates between two steps: `read` distributes the next changes to the topics, and `takeMessages` returns their
 * messages until all are sent.
 */
import {
  bytesOfPair,
  inRange,
  isBefore,
  isInsideRevision,
  startOf,
  RangeMap,
  type Change,
  type ChangesRead,
  type HistoryPosition,
  type Store,
  type Watch,
  type WatchResult,
} from '#core/kv/index.js';
import type { WaitingRead } from '../reads/pending-reads.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';

export interface WatchRead extends WaitingRead {
  readonly operation: Watch;
}

/** One message for several watches of a topic. */
export interface WatchMessage {
  readonly reads: readonly WaitingRead[];
  /** The revision of the node if this message confirms a new watch, and otherwise null. */
  readonly newestRevision: number | null;
  readonly result: WatchResult;
  /** The position from which another node can resume, or null if the watch has ended. */
  readonly position: HistoryPosition | null;
}

export interface OpenWatch {
  readonly read: WatchRead;
  /** The topic name. It is equal for watches that can share their messages (`topicName`). */
  readonly name: string;
  /**
   * The start revision if it is the compacted revision, or else null. As in etcd, the changes of that revision lack the
   * previous values.
   */
  readonly compactedStart: number | null;
  /** Flow control: how many more messages the client accepts. It is ignored if `read.credit` is 0. */
  credit: number;
  /** Whether the client waits for a progress notification. */
  owesProgress: boolean;
  /** The `sentRevision` that the watch brings to its next topic. A feed may have read further without a message. */
  sentRevision: number;
  state: Topic | Waiting;
}

/**
 * The state of a watch that no feed serves:
 * - `behind`: it waits for a feed that has not passed its position.
 * - `noCredit`: its client must allow more messages.
 * - `blocked`: its connection has too many unsent bytes.
 * - `compacted`: it began before the compacted revision, and waits for its last message.
 */
export interface Waiting {
  readonly kind: 'behind' | 'noCredit' | 'blocked' | 'compacted';
  /** The position from which the watch will continue. */
  readonly next: HistoryPosition;
}

/**
 * A topic is in one of three phases:
 * - idle: it has no message. Only now can `add` put a further watch into it.
 * - sending: from `#startSending` to `#finishSending`, its watches get one message. That may take several events.
 * - ending: it is sending, with `isCompacted`. `Watches` removes each watch that has got this last message.
 */
interface Topic {
  readonly kind: 'served';
  readonly feed: WatchFeed;
  readonly filter: Watch;
  readonly name: string;
  readonly compactedStart: number | null;
  /** The topic gets no changes from before this position. */
  readonly from: HistoryPosition;
  readonly watches: Set<OpenWatch>;
  /** The changes of the message that is being sent. */
  changes: Change[];
  /** The watches that have not received this message yet, or null while the topic is idle. */
  remainingRecipients: Iterator<OpenWatch> | null;
  /** The revision up to which the watches have received everything. */
  sentRevision: number;
  /** Whether the next change is compacted, so that the watches must end. */
  isCompacted: boolean;
}

/**
 * Decides whether a watch gets a message now. If not, it must `delete` the watch from the feed, and the watch later
 * continues from `next`. That is safe during the sending, because the iterator of a `Set` allows deletions.
 */
type TrySend = (watch: OpenWatch, next: HistoryPosition) => boolean;

/** Whether the user of a watch has lost the right to its keys. */
export type IsRefused = (read: WatchRead) => boolean;

export class WatchFeed {
  #position: HistoryPosition;
  /** The start position of the changes that are being sent. */
  #sendingFrom: HistoryPosition;
  readonly #topicsByKeyRange = new RangeMap<Topic>();
  /** The topics whose `from` the feed has reached, by name. The others are in `#futureTopics`. */
  readonly #activeTopics = new Map<string, Topic>();
  readonly #futureTopics = new Set<Topic>();
  /**
   * The topic that was added last. Watches often rejoin in a row with the same position, and can then share this topic.
   */
  #newestTopic: Topic | null = null;
  /** Changes from `at` on that are held back, to be sent together with later ones. */
  #gathered: ChangesRead | null = null;
  /** The topics that have a message to send. The last one is next. */
  #sendQueue: Topic[] = [];
  /**
   * Topics that have received only a part of a revision, with that revision. They get a message at the end of that
   * revision, even without further changes:
   * 1. A transaction changes the keys `a` to `z` in revision 7. A topic watches only `a`.
   * 2. `read` reaches its work limit at `m`. The topic gets `a`, in a message that is marked as partial.
   * 3. Its clients hold `a` back, and wait for the rest of revision 7.
   * 4. The rest has nothing for the topic. Without an empty message, the clients would go on waiting.
   */
  readonly #partialRevisions = new Map<Topic, number>();
  /** The compacted revision, for the watches that end. */
  #compactedRevision = 0;

  constructor(at: HistoryPosition) {
    this.#position = at;
    this.#sendingFrom = at;
  }

  /** All changes before this position were read. */
  get at(): HistoryPosition {
    return this.#position;
  }

  get isEmpty(): boolean {
    return this.#activeTopics.size === 0 && this.#futureTopics.size === 0;
  }

  /** Whether messages of the last changes are still to be sent. */
  get isSending(): boolean {
    return this.#sendQueue.length > 0;
  }

  get isGathering(): boolean {
    return this.#gathered !== null;
  }

  /** Starts to serve the watch. `next` must not be before `at`. */
  add(watch: OpenWatch, next: HistoryPosition): void {
    const filter = watch.read.operation;
    const existing = this.#findTopic(watch.name, next);
    // The watch must not join a topic that is sending, because that message has changes from before the watch's
    // position.
    if (existing !== undefined && isIdle(existing)) {
      existing.sentRevision = Math.min(existing.sentRevision, watch.sentRevision);
      existing.watches.add(watch);
      watch.state = existing;
      this.#trackPartial(existing, next);
      return;
    }

    const topic: Topic = {
      kind: 'served',
      feed: this,
      filter,
      name: watch.name,
      compactedStart: watch.compactedStart,
      from: next,
      watches: new Set([watch]),
      changes: [],
      remainingRecipients: null,
      sentRevision: watch.sentRevision,
      isCompacted: false,
    };
    watch.state = topic;
    this.#newestTopic = topic;
    this.#futureTopics.add(topic);
    this.#topicsByKeyRange.add(filter, topic);
    this.#trackPartial(topic, next);
  }

  /** Call it whenever watches of the topic get a new position. See `#partialRevisions`. */
  #trackPartial(topic: Topic, position: HistoryPosition): void {
    if (isInsideRevision(position) && topic.watches.size > 0)
      this.#partialRevisions.set(topic, position.revision);
  }

  /** Returns a progress notification for one watch: a message without changes that has the watch's position. */
  createProgress(watch: OpenWatch, topic: Topic): WatchMessage {
    // The watch may begin at a revision that does not exist yet.
    const at = laterOf(this.#position, topic.from);
    this.#trackPartial(topic, at);
    return createMessage([watch.read], topic.filter, [], at);
  }

  /** Returns a topic with this name that continues exactly at `next`, if one is quick to find. */
  #findTopic(name: string, next: HistoryPosition): Topic | undefined {
    const newest = this.#newestTopic;
    const isSame =
      newest?.name === name && !isBefore(newest.from, next) && !isBefore(next, newest.from);
    if (isSame && this.#futureTopics.has(newest)) return newest;
    return isBefore(this.#position, next) ? undefined : this.#activeTopics.get(name);
  }

  /** Stops serving the watch. The caller must give it another state, or drop it. */
  delete(watch: OpenWatch, topic: Topic): void {
    watch.sentRevision = topic.sentRevision;
    topic.watches.delete(watch);
    if (topic.watches.size === 0) this.#forget(topic);
  }

  /**
   * Reads further changes, for up to `units` of work, unless messages are still unsent. With `mayGather`, it holds a
   * few changes back, to send them in one message with later ones.
   */
  read(store: Store, units: number, mayGather = false): void {
    if (this.isSending) return;
    this.#mergeTopics();

    const earlier = this.#gathered;
    this.#gathered = null;
    if (this.isEmpty) {
      this.#position = startOf(Math.max(this.#position.revision, store.revision + 1));
      return;
    }

    const from = earlier?.next ?? this.#position;
    const read = store.history.heldChangesFrom(from, units);
    // A result with a `kind` is a refusal: the changes are compacted. Gathered changes are still sent first.
    if ('kind' in read) {
      if (earlier === null) this.#endCompacted(store);
      else this.#distribute(earlier);
      return;
    }

    const all = { changes: earlier?.changes.concat(read.changes) ?? read.changes, next: read.next };
    const isAtEnd = read.next.revision > store.revision;
    if (mayGather && isAtEnd && weightOf(all.changes) < GATHERED_WEIGHT_MAX) this.#gathered = all;
    else this.#distribute(all);
  }

  /** Moves the feed past these changes, and queues a message for each topic that needs one. */
  #distribute(read: ChangesRead): void {
    this.#sendingFrom = this.#position;
    this.#position = read.next;

    const topicsToNotify: Topic[] = [];
    for (const change of read.changes) {
      const { key, modRevision: revision, version } = change.pair;
      const position = { revision, sub: change.sub, key };
      const isDeletion = version === 0;
      for (const topic of this.#topicsByKeyRange.containing(key)) {
        const { filter, from, changes } = topic;
        const isWanted = isDeletion ? filter.deletes : filter.puts;
        if (!isWanted || isBefore(position, from)) continue;

        if (changes.length === 0) topicsToNotify.push(topic);
        const hasPrevious = filter.previous && revision !== topic.compactedStart;
        changes.push(hasPrevious ? change : { pair: change.pair, previous: null });
      }
    }

    // A topic that got a part of a revision gets a message at the end of that revision, even without further changes.
    for (const [topic, revision] of this.#partialRevisions) {
      const isComplete = revision < this.#position.revision;
      if (isComplete && topic.changes.length === 0) topicsToNotify.push(topic);
    }

    this.#startSending(topicsToNotify);
  }

  /** Ends the watches whose next changes are gone. */
  #endCompacted({ history, compactedRevision }: Store): void {
    const oldest = startOf(history.oldestHeldChange);
    this.#compactedRevision = compactedRevision;
    this.#position = oldest;

    const compacted = this.#listTopics().filter(({ from }) => isBefore(from, oldest));
    for (const topic of compacted) topic.isCompacted = true;
    this.#startSending(compacted);
  }

  /**
   * Queues progress notifications for topics whose last message is outdated, or whose user has lost the right, which
   * each message checks. Returns false if the feed is busy.
   */
  queueProgress(isRefused: IsRefused): boolean {
    if (this.isSending || isInsideRevision(this.#position)) return false;
    this.#mergeTopics();
    this.#sendingFrom = this.#position;
    const revision = this.#position.revision - 1;
    const isDue = ({ sentRevision, watches: [first] }: Topic): boolean =>
      sentRevision < revision || (first !== undefined && isRefused(first.read));
    this.#startSending([...this.#activeTopics.values()].filter(isDue));
    return true;
  }

  /** Returns the next messages, for at most `max` watches, and for fewer watches if the messages are large. */
  takeMessages(max: number, trySend: TrySend): WatchMessage[] {
    const messages: WatchMessage[] = [];
    let budget = max;
    while (budget > 0) {
      const topic = this.#sendQueue.at(-1);
      if (topic === undefined) break;

      const recipients: WaitingRead[] = [];
      budget = this.#takeRecipients(topic, budget, trySend, recipients);
      if (recipients.length > 0) messages.push(this.#messageOf(topic, recipients));

      // If the budget is spent, the topic may have more recipients. It then stays queued for the next call.
      if (budget > 0) this.#finishSending(topic);
    }
    return messages;
  }

  /** Fills `recipients` until the topic has no further watch, or the budget is spent. Returns the remaining budget. */
  #takeRecipients(
    topic: Topic,
    budget: number,
    trySend: TrySend,
    recipients: WaitingRead[],
  ): number {
    // A watch whose client is slow continues with the first unsent change, and not after all changes that were read.
    const firstUnsent = laterOf(this.#sendingFrom, topic.from);
    // The position in each message may have a long key too.
    const weight = Math.max(weightOf(topic.changes), this.#position.key.length / MESSAGE_BYTES);

    let remaining = budget;
    while (remaining > 0) {
      const watch = nextRecipient(topic);
      if (watch === null) break;
      // Flow control does not hold back the message that ends a watch.
      if (topic.isCompacted || trySend(watch, firstUnsent)) recipients.push(watch.read);
      remaining -= weight;
    }
    return remaining;
  }

  #messageOf(topic: Topic, recipients: readonly WaitingRead[]): WatchMessage {
    const oldest = topic.isCompacted ? this.#compactedRevision : 0;
    return createMessage(recipients, topic.filter, topic.changes, this.#position, oldest);
  }

  #startSending(topics: readonly Topic[]): void {
    for (const topic of topics) topic.remainingRecipients = topic.watches.values();
    this.#sendQueue = [...topics].reverse();
  }

  /** Makes the topic idle. It must be the next one of `#sendQueue`. */
  #finishSending(topic: Topic): void {
    this.#sendQueue.pop();
    topic.changes = [];
    topic.remainingRecipients = null;
    topic.sentRevision = this.#position.revision - 1;

    this.#partialRevisions.delete(topic);
    this.#trackPartial(topic, this.#position);
  }

  /**
   * Merges the topics, and returns all watches, each with the position from which another feed would continue. The feed
   * must not be sending: its position is then past changes that some watches have not received.
   */
  listWatches(): { watch: OpenWatch; next: HistoryPosition }[] {
    this.#mergeTopics();
    return this.#listTopics().flatMap(({ watches, from }) =>
      [...watches].map((watch) => ({ watch, next: laterOf(this.#position, from) })),
    );
  }

  #listTopics(): Topic[] {
    return [...this.#activeTopics.values(), ...this.#futureTopics];
  }

  /** Merges each topic whose position the feed has reached with the topic of the same name. */
  #mergeTopics(): void {
    for (const topic of this.#futureTopics) {
      if (isBefore(this.#position, topic.from)) continue;
      this.#futureTopics.delete(topic);

      const { name } = topic;
      const existing = this.#activeTopics.get(name);
      if (existing === undefined) {
        this.#activeTopics.set(name, topic);
        continue;
      }

      existing.sentRevision = Math.min(existing.sentRevision, topic.sentRevision);
      for (const watch of topic.watches) {
        existing.watches.add(watch);
        watch.state = existing;
      }
      this.#topicsByKeyRange.delete(topic.filter, topic);

      const partial = this.#partialRevisions.get(topic);
      this.#partialRevisions.delete(topic);
      if (partial !== undefined) this.#partialRevisions.set(existing, partial);
    }
  }

  #forget(topic: Topic): void {
    this.#partialRevisions.delete(topic);
    this.#topicsByKeyRange.delete(topic.filter, topic);
    const { name } = topic;
    if (this.#activeTopics.get(name) === topic) this.#activeTopics.delete(name);
    else this.#futureTopics.delete(topic);
  }

  /** `watches` are the open watches whose state names this feed. */
  checkInvariants(watches: readonly OpenWatch[]): void {
    const topics = this.#listTopics();
    const served = topics.flatMap((topic) => [...topic.watches]);
    checkSameMembers('a feed serves each of its open watches once', served, watches);
    checkSameMembers(
      'the index by keys has the topics of the feed',
      this.#topicsByKeyRange.values(),
      topics,
    );
    this.#topicsByKeyRange.checkInvariants();

    const sending = new Set(this.#sendQueue);
    for (const topic of topics) checkTopic(topic, sending.has(topic));
    for (const { from } of this.#activeTopics.values())
      check('the feed has reached each active topic', !isBefore(this.#position, from));

    for (const [topic, revision] of this.#partialRevisions) {
      check('only living topics wait for the rest of a revision', topics.includes(topic));
      const isComplete = revision < this.#position.revision;
      check('a topic gets the end of a partial revision', !isComplete || sending.has(topic));
    }
  }
}

function checkTopic(topic: Topic, isQueued: boolean): void {
  check('a topic has a watch', topic.watches.size > 0);
  for (const { state, name } of topic.watches)
    check('a watch is in the topic that it names', state === topic && name === topic.name);

  checkEqual(
    'exactly the queued topics have recipients',
    topic.remainingRecipients !== null,
    isQueued,
  );
  check('a topic with changes is queued', isQueued || topic.changes.length === 0);
}

/** A larger message counts as several. Otherwise one event could fill a connection beyond its limit. */
export const MESSAGE_BYTES = 16 * 1024;
/** Changes that are held back are sent once they count as this many messages. */
const GATHERED_WEIGHT_MAX = 2;

/** Returns how many messages these changes count as: one for each `MESSAGE_BYTES`, and at least one. */
function weightOf(changes: readonly Change[]): number {
  let bytes = 0;
  for (const { pair, previous } of changes) {
    bytes += bytesOfPair(pair) + (previous === null ? 0 : bytesOfPair(previous));
  }
  return Math.max(1, bytes / MESSAGE_BYTES);
}

const laterOf = (a: HistoryPosition, b: HistoryPosition): HistoryPosition =>
  isBefore(a, b) ? b : a;

const isIdle = (topic: Topic): boolean => topic.remainingRecipients === null;

function nextRecipient({ remainingRecipients }: Topic): OpenWatch | null {
  const next = remainingRecipients?.next();
  return next === undefined || next.done === true ? null : next.value;
}

/** The message covers the changes before `at`. A non-zero `oldest` is the compacted revision, and ends the watch. */
export function createMessage(
  reads: readonly WaitingRead[],
  filter: Watch,
  changes: readonly Change[],
  at: HistoryPosition,
  oldest = 0,
): WatchMessage {
  const isPartial = isInsideRevision(at);
  const revision = isPartial ? at.revision : at.revision - 1;
  return {
    reads,
    newestRevision: null,
    result: { kind: 'watch', revision, changes, isPartial, oldest },
    position: oldest > 0 ? null : hideUnwatchedKey(filter, at),
  };
}

/**
 * `at` may name a key that the watch's user must not see. Returns an equivalent position without that key. For example,
 * one operation deletes the keys `a` to `z`, and the watch covers `k` to `m`:
 * - The feed stops at `c`. The watch has no change before `k`, so it can resume at `k`.
 * - The feed stops at `x`. The watch has all its changes of this operation, so it can resume at the next `sub`.
 */
function hideUnwatchedKey(filter: Watch, at: HistoryPosition): HistoryPosition {
  if (at.key === '' || inRange(at.key, filter)) return at;
  const isBeforeRange = at.key < filter.key && inRange(filter.key, filter);
  return isBeforeRange ? { ...at, key: filter.key } : { ...at, sub: at.sub + 1, key: '' };
}

/** Returns the name of the watch's topic. It includes the caller, because permissions are checked once per message. */
export function topicName({ operation, caller }: WatchRead, compactedStart: number | null): string {
  const { key, end, puts, deletes, previous } = operation;
  const { token, certificate } = caller;
  const flags = Number(puts) + 2 * Number(deletes) + 4 * Number(previous);
  // The lengths make the name unambiguous, whatever the texts contain.
  const lengths = [end?.length, token?.length, certificate?.length];
  return [flags, compactedStart, ...lengths, end, token, certificate, key].join();
}
