/**
 * A feed is a cursor in the history that reads each change once for many watches. `Watches` uses it, so that the
 * cost of a write does not grow with the watches that it does not concern.
 *
 * A topic is a group of watches with the same keys, filters and user. They share each message. A feed alternates
 * between two steps: `read` distributes the next changes to the topics, and `takeMessages` returns their messages
 * until all are sent.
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
  /** It is equal for watches that can share their messages (`topicName`). */
  readonly name: string;
  /** The start revision if it is the compacted one, or else 0. As in etcd, its changes lack the previous values. */
  readonly compactedStart: number;
  /** How many more messages the client allows. It counts only if `read.credit` sets a limit. */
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
  waiting: Iterator<OpenWatch> | null;
  /** The revision up to which the watches have received everything. */
  sentRevision: number;
  /** Whether the next change is compacted, so that the watches must end. */
  isCompacted: boolean;
}

export class WatchFeed {
  #at: HistoryPosition;
  /** Where the changes begin that are being sent. */
  #sendingFrom: HistoryPosition;
  readonly #rules: NodeRules;
  readonly #topics = new RangeMap<Topic>();
  /** The topics whose `from` the feed has reached, by name. The others are in `#ahead`. */
  readonly #reached = new Map<string, Topic>();
  readonly #ahead = new Set<Topic>();
  /** The topic that was added last. Watches that fell behind together come back together. */
  #newest: Topic | null = null;
  /** Changes from `at` on that are held back, to be sent together with later ones. */
  #gathered: ChangesRead | null = null;
  #sending: Topic[] = [];
  /** Topics whose last message said that more of a revision may follow, with that revision. Their clients wait for its end. */
  readonly #partial = new Map<Topic, number>();
  /** The compacted revision, for the watches that end. */
  #compactedRevision = 0;

  constructor(at: HistoryPosition, rules: NodeRules) {
    this.#at = at;
    this.#rules = rules;
    this.#sendingFrom = at;
  }

  /** All changes before this position were read. */
  get at(): HistoryPosition {
    return this.#at;
  }

  get isEmpty(): boolean {
    return this.#reached.size === 0 && this.#ahead.size === 0;
  }

  /** Whether messages of the last changes are still to be sent. */
  get isSending(): boolean {
    return this.#sending.length > 0;
  }

  get isGathering(): boolean {
    return this.#gathered !== null;
  }

  /** Starts to serve the watch. `watch.next` must not be before `at`. */
  add(watch: OpenWatch): void {
    const filter = watch.read.operation;
    const existing = this.#findTopic(watch);
    // The watch must not join a topic that is sending, because that message has changes from before its position.
    if (existing?.waiting === null) {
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
      waiting: null,
      sentRevision: watch.next.revision - 1,
      isCompacted: false,
    };
    watch.topic = this.#newest = topic;
    this.#ahead.add(topic);
    this.#topics.add(filter, topic);
    this.#trackPartial(topic, watch.next);
  }

  /** Remembers a topic whose clients have received only a part of a revision. */
  #trackPartial(topic: Topic, position: HistoryPosition): void {
    if (isInsideRevision(position) && topic.watches.size > 0)
      this.#partial.set(topic, position.revision);
  }

  /** Returns a progress notification for one watch: a message without changes that has its position. */
  createProgress(watch: OpenWatch, topic: Topic): WatchMessage {
    // The watch may begin at a revision that does not exist yet.
    const at = isBefore(this.#at, topic.from) ? topic.from : this.#at;
    this.#trackPartial(topic, at);
    return createMessage([watch.read], topic.filter, [], at);
  }

  #findTopic({ name, next }: OpenWatch): Topic | undefined {
    const newest = this.#newest;
    const isSame =
      newest?.name === name && !isBefore(newest.from, next) && !isBefore(next, newest.from);
    if (isSame && this.#ahead.has(newest)) return newest;
    return isBefore(this.#at, next) ? undefined : this.#reached.get(name);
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
      this.#at = startOf(Math.max(this.#at.revision, store.revision + 1));
      return;
    }
    const from = earlier?.next ?? this.#at;
    const read = store.history.heldChangesFrom(from, units);
    // A result with a `kind` is a refusal: the changes are compacted. Gathered changes are still sent first.
    if ('kind' in read) {
      if (earlier === null) this.#endCompacted(store);
      else this.#distribute(earlier);
      return;
    }
    const all = { changes: earlier?.changes.concat(read.changes) ?? read.changes, next: read.next };
    const isAtEnd = read.next.revision > store.revision;
    if (mayGather && isAtEnd && weigh(all.changes) < GATHERED_WEIGHT_MAX) this.#gathered = all;
    else this.#distribute(all);
  }

  #distribute(read: ChangesRead): void {
    this.#sendingFrom = this.#at;
    this.#at = read.next;
    const touched: Topic[] = [];
    for (const change of read.changes) {
      const { key, modRevision: revision, version } = change.pair;
      const position = { revision, sub: change.sub, key };
      for (const topic of this.#topics.containing(key)) {
        const { filter, from, changes } = topic;
        // The version 0 marks a deletion.
        if (isBefore(position, from) || !(version === 0 ? filter.deletes : filter.puts)) {
          continue;
        }
        if (changes.length === 0) touched.push(topic);
        const hasPrevious = filter.previous && revision !== topic.compactedStart;
        changes.push(hasPrevious ? change : { pair: change.pair, previous: null });
      }
    }
    for (const [topic, revision] of this.#partial) {
      const isComplete = revision < this.#at.revision && this.#rules.endsPartialRevision();
      if (isComplete && topic.changes.length === 0) touched.push(topic);
    }
    this.#queue(touched);
  }

  /** Ends the watches whose next changes are gone. */
  #endCompacted({ history, compactedRevision }: Store): void {
    const oldest = startOf(history.oldestHeldChange);
    this.#compactedRevision = compactedRevision;
    this.#at = oldest;
    const compacted = [...this.#reached.values(), ...this.#ahead].filter(({ from }) =>
      isBefore(from, oldest),
    );
    for (const topic of compacted) topic.isCompacted = true;
    this.#queue(compacted);
  }

  /** Queues progress notifications for topics whose last message is outdated. Returns false if the feed is busy. */
  queueProgress(): boolean {
    if (this.isSending || isInsideRevision(this.#at)) return false;
    this.#mergeTopics();
    this.#sendingFrom = this.#at;
    const revision = this.#at.revision - 1;
    this.#queue([...this.#reached.values()].filter(({ sentRevision }) => sentRevision < revision));
    return true;
  }

  /**
   * Returns the next messages, for at most `max` watches, and for fewer if they are large. If `trySend` returns
   * false for a watch, the watch leaves this feed, and its `next` says where to continue.
   */
  takeMessages(max: number, trySend: (watch: OpenWatch) => boolean): WatchMessage[] {
    const messages: WatchMessage[] = [];
    for (let left = max; left > 0;) {
      const [topic] = this.#sending;
      if (topic === undefined) break;
      const reads: WaitingRead[] = [];
      let watch = nextRecipient(topic);
      // The position in each message may have a long key too.
      const weight = Math.max(weigh(topic.changes), this.#at.key.length / MESSAGE_BYTES);
      for (; watch !== null && left > 0; left -= weight) {
        if (topic.isCompacted || trySend(watch)) reads.push(watch.read);
        else {
          this.delete(watch);
          const unsent = isBefore(this.#sendingFrom, topic.from) ? topic.from : this.#sendingFrom;
          watch.next = this.#rules.servesSlowWatchFrom(unsent, this.#at);
        }
        if (left > weight) watch = nextRecipient(topic);
      }
      if (reads.length > 0) {
        const { filter, changes, isCompacted } = topic;
        messages.push(
          createMessage(
            reads,
            filter,
            changes,
            this.#at,
            isCompacted ? this.#compactedRevision : 0,
          ),
        );
      }
      if (watch !== null) break;
      this.#sending.shift();
      topic.changes = [];
      topic.waiting = null;
      topic.sentRevision = this.#at.revision - 1;
      this.#partial.delete(topic);
      this.#trackPartial(topic, this.#at);
    }
    return messages;
  }

  /** Removes and returns all watches, each with its position in `next`. */
  takeAll(): OpenWatch[] {
    this.#mergeTopics();
    const watches = [...this.#reached.values(), ...this.#ahead].flatMap((topic) => [
      ...topic.watches,
    ]);
    for (const watch of watches) {
      const from = watch.topic?.from ?? this.#at;
      this.delete(watch);
      watch.next = isBefore(this.#at, from) ? from : this.#at;
    }
    return watches;
  }

  #queue(topics: readonly Topic[]): void {
    for (const topic of topics) topic.waiting = topic.watches.values();
    this.#sending = [...topics];
  }

  /** Merges each topic whose position the feed has reached with the topic of the same name. */
  #mergeTopics(): void {
    for (const topic of this.#ahead) {
      if (isBefore(this.#at, topic.from)) continue;
      this.#ahead.delete(topic);
      const { name } = topic;
      const existing = this.#reached.get(name);
      if (existing === undefined) {
        this.#reached.set(name, topic);
        continue;
      }
      existing.sentRevision = Math.min(existing.sentRevision, topic.sentRevision);
      for (const watch of topic.watches) {
        existing.watches.add(watch);
        watch.topic = existing;
      }
      this.#topics.delete(topic.filter, topic);
      const partial = this.#partial.get(topic);
      this.#partial.delete(topic);
      if (partial !== undefined) this.#partial.set(existing, partial);
    }
  }

  #forget(topic: Topic): void {
    this.#partial.delete(topic);
    this.#topics.delete(topic.filter, topic);
    const { name } = topic;
    if (this.#reached.get(name) === topic) this.#reached.delete(name);
    else this.#ahead.delete(topic);
  }
}

/** A larger message counts as several. Otherwise one event could fill a connection beyond its limit. */
export const MESSAGE_BYTES = 16 * 1024;
/** Changes stop waiting for more when they count as this many messages. */
const GATHERED_WEIGHT_MAX = 2;

/** Returns how many messages these changes count as: one for each `MESSAGE_BYTES`, and at least one. */
function weigh(changes: readonly Change[]): number {
  let bytes = 0;
  for (const { pair, previous } of changes) {
    bytes += bytesOfPair(pair) + (previous === null ? 0 : bytesOfPair(previous));
  }
  return Math.max(1, bytes / MESSAGE_BYTES);
}

function nextRecipient({ waiting }: Topic): OpenWatch | null {
  const next = waiting?.next();
  return next === undefined || next.done === true ? null : next.value;
}

/**
 * Creates a message after which all changes before `at` are sent. If `oldest` is not 0, it is the compacted
 * revision, and the watch ends.
 */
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
    position: oldest > 0 ? null : hideForeignKey(filter, at),
  };
}

/** `at` may name a key that the watch's user must not see. This is the same place for the watch, without such a key. */
function hideForeignKey(filter: Watch, at: HistoryPosition): HistoryPosition {
  if (at.key === '' || inRange(at.key, filter)) return at;
  const isAhead = at.key < filter.key && inRange(filter.key, filter);
  return isAhead ? { ...at, key: filter.key } : { ...at, sub: at.sub + 1, key: '' };
}

/** Returns the name of the watch's topic. It includes the caller, because rights are checked once per message. */
export function topicName({ operation, caller }: WatchRead, compactedStart: number): string {
  const { key, end, puts, deletes, previous } = operation;
  const { token, certificate } = caller;
  const rest = [key.length, end?.length, puts, deletes, previous, token, certificate];
  // In JSON, the keys could be six times as long.
  return JSON.stringify([rest, compactedStart]) + key + (end ?? '');
}
