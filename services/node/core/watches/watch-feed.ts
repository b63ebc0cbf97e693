/**
 * A feed is a cursor in the history that reads each change once for many watches. `Watches` uses it, so that the cost
 * of a write does not depend on the number of unrelated watches. A position is a revision, an index within it (`sub`),
 * and a key.
 *
 * A topic is a group of watches with the same keys, filters and user. They share each message. A feed alternates
 * between two steps: `read` distributes the next changes to the topics, and `takeMessages` returns their messages until
 * all are sent.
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
} from '../../../../core/kv/index.js';
import type { WaitingRead } from '../reads/pending-reads.js';
import type { NodeRules } from '../rules.js';

export interface WatchRead extends WaitingRead {
  readonly operation: Watch;
}

/** One message for several watches of a topic. */
export interface WatchMessage {
  readonly reads: readonly WaitingRead[];
  /** Whether this message confirms a new watch. Such a message has no changes. */
  readonly isFirst: boolean;
  /** The revision of the node; only in a message that begins the watch. */
  readonly newestRevision?: number;
  readonly result: WatchResult;
  /** The position from which another node can resume, or null if the watch has ended. */
  readonly position: HistoryPosition | null;
}

export interface OpenWatch {
  readonly read: WatchRead;
  /** The topic name. It is equal for watches that can share their messages (`topicName`). */
  readonly name: string;
  /** The start revision if it is the compacted one, or else 0. As in etcd, its changes lack the previous values. */
  readonly compactedStart: number;
  /** Flow control: how many more messages the client accepts. It is ignored if `read.credit` is 0. */
  credit: number;
  /** Whether the client waits for a progress notification. */
  owesProgress: boolean;
  /** The topic of the watch, or null while no feed serves it. */
  topic: Topic | null;
  /** The position from which to continue. It is valid only while no feed serves the watch. */
  next: HistoryPosition;
}

interface Topic {
  readonly feed: WatchFeed;
  readonly filter: Watch;
  readonly name: string;
  readonly compactedStart: number;
  /** The topic gets no changes from before this position. */
  readonly from: HistoryPosition;
  readonly watches: Set<OpenWatch>;
  /** The changes of the message that is being sent. */
  changes: Change[];
  /** The watches that have not received this message yet, or null if none is being sent. */
  remainingRecipients: Iterator<OpenWatch> | null;
  /** The revision up to which the watches have received everything. */
  sentRevision: number;
  /** Whether the next change is compacted, so that the watches must end. */
  isCompacted: boolean;
}

export class WatchFeed {
  #position: HistoryPosition;
  /** The start position of the changes that are being sent. */
  #sendingFrom: HistoryPosition;
  readonly #rules: NodeRules;
  readonly #topicsByKeyRange = new RangeMap<Topic>();
  /** The topics whose `from` the feed has reached, by name. The others are in `#futureTopics`. */
  readonly #activeTopics = new Map<string, Topic>();
  readonly #futureTopics = new Set<Topic>();
  /** The topic that was added last. Watches often rejoin in a row with the same position, and can then share it. */
  #newestTopic: Topic | null = null;
  /** Changes from `at` on that are held back, to be sent together with later ones. */
  #gathered: ChangesRead | null = null;
  #sendQueue: Topic[] = [];
  /** Topics that have received only a part of a revision, with that revision. Their clients wait for its end. */
  readonly #partialRevisions = new Map<Topic, number>();
  /** The compacted revision, for the watches that end. */
  #compactedRevision = 0;

  constructor(at: HistoryPosition, rules: NodeRules) {
    this.#position = at;
    this.#rules = rules;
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

  /** Starts to serve the watch. `watch.next` must not be before `at`. */
  add(watch: OpenWatch): void {
    const filter = watch.read.operation;
    const existing = this.#findTopic(watch);
    // The watch must not join a topic that is sending, because that message has changes from before its position.
    if (existing?.remainingRecipients === null) {
      existing.watches.add(watch);
      watch.topic = existing;
      this.#trackPartial(existing, watch.next);
      return;
    }
    const topic: Topic = {
      feed: this,
      filter,
      name: watch.name,
      compactedStart: watch.compactedStart,
      from: watch.next,
      watches: new Set([watch]),
      changes: [],
      remainingRecipients: null,
      sentRevision: watch.next.revision - 1,
      isCompacted: false,
    };
    watch.topic = this.#newestTopic = topic;
    this.#futureTopics.add(topic);
    this.#topicsByKeyRange.add(filter, topic);
    this.#trackPartial(topic, watch.next);
  }

  #trackPartial(topic: Topic, position: HistoryPosition): void {
    if (isInsideRevision(position) && topic.watches.size > 0)
      this.#partialRevisions.set(topic, position.revision);
  }

  /** Returns a progress notification for one watch: a message without changes that has its position. */
  createProgress(watch: OpenWatch, topic: Topic): WatchMessage {
    // The watch may begin at a revision that does not exist yet.
    const at = isBefore(this.#position, topic.from) ? topic.from : this.#position;
    this.#trackPartial(topic, at);
    return createMessage([watch.read], topic.filter, [], at);
  }

  #findTopic({ name, next }: OpenWatch): Topic | undefined {
    const newest = this.#newestTopic;
    const isSame =
      newest?.name === name && !isBefore(newest.from, next) && !isBefore(next, newest.from);
    if (isSame && this.#futureTopics.has(newest)) return newest;
    return isBefore(this.#position, next) ? undefined : this.#activeTopics.get(name);
  }

  delete(watch: OpenWatch): void {
    const { topic } = watch;
    if (topic === null) return;
    watch.topic = null;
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

  #distribute(read: ChangesRead): void {
    this.#sendingFrom = this.#position;
    this.#position = read.next;
    const topicsToNotify: Topic[] = [];
    for (const change of read.changes) {
      const { key, modRevision: revision, version } = change.pair;
      const position = { revision, sub: change.sub, key };
      for (const topic of this.#topicsByKeyRange.containing(key)) {
        const { filter, from, changes } = topic;
        // The version 0 marks a deletion.
        if (isBefore(position, from) || !(version === 0 ? filter.deletes : filter.puts)) {
          continue;
        }
        if (changes.length === 0) topicsToNotify.push(topic);
        const hasPrevious = filter.previous && revision !== topic.compactedStart;
        changes.push(hasPrevious ? change : { pair: change.pair, previous: null });
      }
    }
    for (const [topic, revision] of this.#partialRevisions) {
      const isComplete = revision < this.#position.revision && this.#rules.endsPartialRevision();
      if (isComplete && topic.changes.length === 0) topicsToNotify.push(topic);
    }
    this.#queue(topicsToNotify);
  }

  /** Ends the watches whose next changes are gone. */
  #endCompacted({ history, compactedRevision }: Store): void {
    const oldest = startOf(history.oldestHeldChange);
    this.#compactedRevision = compactedRevision;
    this.#position = oldest;
    const compacted = [...this.#activeTopics.values(), ...this.#futureTopics].filter(({ from }) =>
      isBefore(from, oldest),
    );
    for (const topic of compacted) topic.isCompacted = true;
    this.#queue(compacted);
  }

  /** Queues progress notifications for topics whose last message is outdated. Returns false if the feed is busy. */
  queueProgress(): boolean {
    if (this.isSending || isInsideRevision(this.#position)) return false;
    this.#mergeTopics();
    this.#sendingFrom = this.#position;
    const revision = this.#position.revision - 1;
    this.#queue(
      [...this.#activeTopics.values()].filter(({ sentRevision }) => sentRevision < revision),
    );
    return true;
  }

  /**
   * Returns the next messages, for at most `max` watches, and for fewer if they are large. If `trySend` returns
   * false for a watch, the watch leaves this feed, and its `next` says where to continue.
   */
  takeMessages(max: number, trySend: (watch: OpenWatch) => boolean): WatchMessage[] {
    const messages: WatchMessage[] = [];
    for (let budget = max; budget > 0;) {
      const [topic] = this.#sendQueue;
      if (topic === undefined) break;
      const reads: WaitingRead[] = [];
      let watch = nextRecipient(topic);
      // The position in each message may have a long key too.
      const weight = Math.max(weightOf(topic.changes), this.#position.key.length / MESSAGE_BYTES);
      for (; watch !== null && budget > 0; budget -= weight) {
        if (topic.isCompacted || trySend(watch)) reads.push(watch.read);
        else {
          this.delete(watch);
          const unsent = isBefore(this.#sendingFrom, topic.from) ? topic.from : this.#sendingFrom;
          watch.next = this.#rules.servesSlowWatchFrom(unsent, this.#position);
        }
        // Advance the iterator only if the loop continues. Otherwise a watch would miss this message.
        if (budget > weight) watch = nextRecipient(topic);
      }
      if (reads.length > 0) {
        const { filter, changes, isCompacted } = topic;
        messages.push(
          createMessage(
            reads,
            filter,
            changes,
            this.#position,
            isCompacted ? this.#compactedRevision : 0,
          ),
        );
      }
      if (watch !== null) break;
      this.#sendQueue.shift();
      topic.changes = [];
      topic.remainingRecipients = null;
      topic.sentRevision = this.#position.revision - 1;
      this.#partialRevisions.delete(topic);
      this.#trackPartial(topic, this.#position);
    }
    return messages;
  }

  /** Removes and returns all watches, each with its position in `next`. */
  takeAll(): OpenWatch[] {
    this.#mergeTopics();
    const watches = [...this.#activeTopics.values(), ...this.#futureTopics].flatMap((topic) => [
      ...topic.watches,
    ]);
    for (const watch of watches) {
      const from = watch.topic?.from ?? this.#position;
      this.delete(watch);
      watch.next = isBefore(this.#position, from) ? from : this.#position;
    }
    return watches;
  }

  #queue(topics: readonly Topic[]): void {
    for (const topic of topics) topic.remainingRecipients = topic.watches.values();
    this.#sendQueue = [...topics];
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
        watch.topic = existing;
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
    isFirst: false,
    result: { kind: 'watch', revision, changes, isPartial, oldest },
    position: oldest > 0 ? null : hideUnwatchedKey(filter, at),
  };
}

/** `at` may name a key that the watch's user must not see. Returns an equivalent position without that key. */
function hideUnwatchedKey(filter: Watch, at: HistoryPosition): HistoryPosition {
  if (at.key === '' || inRange(at.key, filter)) return at;
  const isBeforeRange = at.key < filter.key && inRange(filter.key, filter);
  return isBeforeRange ? { ...at, key: filter.key } : { ...at, sub: at.sub + 1, key: '' };
}

/** Returns the name of the watch's topic. It includes the caller, because permissions are checked once per message. */
export function topicName({ operation, caller }: WatchRead, compactedStart: number): string {
  const { key, end, puts, deletes, previous } = operation;
  const { token, certificate } = caller;
  const rest = [key.length, end?.length, puts, deletes, previous, token, certificate];
  // The keys stay outside the JSON, where escaping could make them six times as long.
  return JSON.stringify([rest, compactedStart]) + key + (end ?? '');
}
