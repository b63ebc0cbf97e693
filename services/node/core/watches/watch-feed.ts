/** Reads the history once for many watches, and sends each the changes that it wants. */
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

/** One message to several watches that want the same. */
export interface WatchMessage {
  readonly reads: readonly WaitingRead[];
  /** It begins the watch. Such a message has no changes. */
  readonly isFirst: boolean;
  /** The revision of the node; only in a message that begins the watch. */
  readonly newestRevision?: number;
  readonly result: WatchResult;
  /** What another node goes on with; null: the watch has ended. */
  readonly position: HistoryPosition | null;
}

export interface OpenWatch {
  readonly read: WatchRead;
  /** Equal for watches that can share their messages. */
  readonly name: string;
  /** It began at this revision when that was the compacted one, so it gets no previous pairs for it, as in etcd; 0: none. */
  readonly compactedStart: number;
  /** How many more messages the client allows. It counts only if `read.credit` sets a limit. */
  credit: number;
  /** Its client has asked how far it is, and it could not answer yet. */
  owesProgress: boolean;
  /** Null while no feed serves it. */
  topic: Topic | null;
  /** Where to go on. It counts only while no feed serves it. */
  next: HistoryPosition;
}

/** Watches that want the same, from the same place on. */
interface Topic {
  readonly feed: WatchFeed;
  readonly wants: Watch;
  readonly name: string;
  readonly compactedStart: number;
  /** Earlier changes are not for them. */
  readonly from: HistoryPosition;
  readonly watches: Set<OpenWatch>;
  /** What they get now. */
  changes: Change[];
  /** The watches that have not got it yet; null: nothing is being sent. */
  waiting: Iterator<OpenWatch> | null;
  /** The revision up to which they know everything. */
  told: number;
  /** Their next change is compacted, so they end. */
  isOver: boolean;
}

export class WatchFeed {
  /** All changes before this place were read. */
  at: HistoryPosition;
  /** Where the changes begin that are being sent. */
  #before: HistoryPosition;
  readonly #rules: NodeRules;
  readonly #topics = new RangeMap<Topic>();
  /** Those whose `from` is reached, by what they want. */
  readonly #reached = new Map<string, Topic>();
  readonly #ahead = new Set<Topic>();
  /** The topic that was added last. Watches that fell behind together come back together. */
  #newest: Topic | null = null;
  /** Changes from `at` on that wait for more. */
  #gathered: ChangesRead | null = null;
  #sending: Topic[] = [];
  /** Topics whose last message said that more of a revision may follow, with that revision. Their clients wait for its end. */
  readonly #partial = new Map<Topic, number>();
  /** The compacted revision, for the watches that end. */
  #compacted = 0;

  constructor(at: HistoryPosition, rules: NodeRules) {
    this.at = at;
    this.#rules = rules;
    this.#before = at;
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

  /** `watch.next` must not be before `at`. */
  add(watch: OpenWatch): void {
    const wants = watch.read.operation;
    const known = this.#topicFor(watch);
    if (known?.waiting === null) {
      known.watches.add(watch);
      watch.topic = known;
      this.#notePlace(known, watch.next);
      return;
    }
    const topic: Topic = {
      feed: this,
      wants,
      name: watch.name,
      compactedStart: watch.compactedStart,
      from: watch.next,
      watches: new Set([watch]),
      changes: [],
      waiting: null,
      told: watch.next.revision - 1,
      isOver: false,
    };
    watch.topic = this.#newest = topic;
    this.#ahead.add(topic);
    this.#topics.add(wants, topic);
    this.#notePlace(topic, watch.next);
  }

  /** The clients of the topic know all changes before this place. */
  #notePlace(topic: Topic, place: HistoryPosition): void {
    if (isInsideRevision(place) && topic.watches.size > 0) this.#partial.set(topic, place.revision);
  }

  /** A message without changes that tells a watch of this feed how far it is. */
  progressOf(watch: OpenWatch, topic: Topic): WatchMessage {
    // It may begin with a revision that does not exist yet.
    const at = isBefore(this.at, topic.from) ? topic.from : this.at;
    this.#notePlace(topic, at);
    return messageOf([watch.read], topic.wants, [], at);
  }

  #topicFor({ name, next }: OpenWatch): Topic | undefined {
    const newest = this.#newest;
    const isSame =
      newest?.name === name && !isBefore(newest.from, next) && !isBefore(next, newest.from);
    if (isSame && this.#ahead.has(newest)) return newest;
    return isBefore(this.at, next) ? undefined : this.#reached.get(name);
  }

  delete(watch: OpenWatch): void {
    const { topic } = watch;
    if (topic === null) return;
    watch.topic = null;
    topic.watches.delete(watch);
    if (topic.watches.size === 0) this.#forget(topic);
  }

  /** Reads on, if all that was read before is sent. `gathers`: a few changes are kept for a later call. */
  read(store: Store, units: number, gathers = false): void {
    if (this.isSending) return;
    this.#settle();
    const earlier = this.#gathered;
    this.#gathered = null;
    if (this.isEmpty) {
      this.at = startOf(Math.max(this.at.revision, store.revision + 1));
      return;
    }
    const from = earlier?.next ?? this.at;
    const read = store.heldChangesFrom(from, units);
    if ('kind' in read) {
      if (earlier === null) this.#end(store);
      else this.#distribute(earlier);
      return;
    }
    const all = { changes: earlier?.changes.concat(read.changes) ?? read.changes, next: read.next };
    const isAtEnd = read.next.revision > store.revision;
    if (gathers && isAtEnd && weightOf(all.changes) < GATHERED_WEIGHT_MAX) this.#gathered = all;
    else this.#distribute(all);
  }

  #distribute(read: ChangesRead): void {
    this.#before = this.at;
    this.at = read.next;
    const touched: Topic[] = [];
    for (const change of read.changes) {
      const { key, modRevision: revision, version } = change.pair;
      const place = { revision, sub: change.sub, key };
      for (const topic of this.#topics.containing(key)) {
        const { wants, from, changes } = topic;
        if (isBefore(place, from) || !(version === 0 ? wants.deletes : wants.puts)) {
          continue;
        }
        if (changes.length === 0) touched.push(topic);
        const hasPrevious = wants.previous && revision !== topic.compactedStart;
        changes.push(hasPrevious ? change : { pair: change.pair, previous: null });
      }
    }
    for (const [topic, revision] of this.#partial) {
      const isComplete = revision < this.at.revision && this.#rules.endsPartialRevision();
      if (isComplete && topic.changes.length === 0) touched.push(topic);
    }
    this.#send(touched);
  }

  /** Ends the watches whose next changes are gone. */
  #end({ oldestHeldChange, compactedRevision }: Store): void {
    const oldest = startOf(oldestHeldChange);
    this.#compacted = compactedRevision;
    this.at = oldest;
    const over = [...this.#reached.values(), ...this.#ahead].filter(({ from }) =>
      isBefore(from, oldest),
    );
    for (const topic of over) topic.isOver = true;
    this.#send(over);
  }

  /** Lets those watches know how far the history is that have got no changes for long. Returns false if it can't now. */
  tellProgress(): boolean {
    if (this.isSending || isInsideRevision(this.at)) return false;
    this.#settle();
    this.#before = this.at;
    const revision = this.at.revision - 1;
    this.#send([...this.#reached.values()].filter(({ told }) => told < revision));
    return true;
  }

  /**
   * Returns the next messages, to `max` watches at most, and to fewer if they are large. `takes`: whether the watch can get a message now; if not, it
   * leaves this feed, and goes on from the place that it is given.
   */
  messages(max: number, takes: (watch: OpenWatch) => boolean): WatchMessage[] {
    const messages: WatchMessage[] = [];
    for (let left = max; left > 0;) {
      const [topic] = this.#sending;
      if (topic === undefined) break;
      const reads: WaitingRead[] = [];
      let watch = nextOf(topic);
      // The position in each message may have a long key too.
      const weight = Math.max(weightOf(topic.changes), this.at.key.length / MESSAGE_BYTES);
      for (; watch !== null && left > 0; left -= weight) {
        if (topic.isOver || takes(watch)) reads.push(watch.read);
        else {
          this.delete(watch);
          const unsent = isBefore(this.#before, topic.from) ? topic.from : this.#before;
          watch.next = this.#rules.servesSlowWatchFrom(unsent, this.at);
        }
        if (left > weight) watch = nextOf(topic);
      }
      if (reads.length > 0) {
        const { wants, changes, isOver } = topic;
        messages.push(messageOf(reads, wants, changes, this.at, isOver ? this.#compacted : 0));
      }
      if (watch !== null) break;
      this.#sending.shift();
      topic.changes = [];
      topic.waiting = null;
      topic.told = this.at.revision - 1;
      this.#partial.delete(topic);
      this.#notePlace(topic, this.at);
    }
    return messages;
  }

  takeAll(): OpenWatch[] {
    this.#settle();
    const watches = [...this.#reached.values(), ...this.#ahead].flatMap((topic) => [
      ...topic.watches,
    ]);
    for (const watch of watches) {
      const from = watch.topic?.from ?? this.at;
      this.delete(watch);
      watch.next = isBefore(this.at, from) ? from : this.at;
    }
    return watches;
  }

  #send(topics: readonly Topic[]): void {
    for (const topic of topics) topic.waiting = topic.watches.values();
    this.#sending = [...topics];
  }

  /** Joins the watches whose place is reached with others that want the same. */
  #settle(): void {
    for (const topic of this.#ahead) {
      if (isBefore(this.at, topic.from)) continue;
      this.#ahead.delete(topic);
      const { name } = topic;
      const known = this.#reached.get(name);
      if (known === undefined) {
        this.#reached.set(name, topic);
        continue;
      }
      known.told = Math.min(known.told, topic.told);
      for (const watch of topic.watches) {
        known.watches.add(watch);
        watch.topic = known;
      }
      this.#topics.delete(topic.wants, topic);
      const partial = this.#partial.get(topic);
      this.#partial.delete(topic);
      if (partial !== undefined) this.#partial.set(known, partial);
    }
  }

  #forget(topic: Topic): void {
    this.#partial.delete(topic);
    this.#topics.delete(topic.wants, topic);
    const { name } = topic;
    if (this.#reached.get(name) === topic) this.#reached.delete(name);
    else this.#ahead.delete(topic);
  }
}

/** A larger message counts as several. Else one event could fill a connection beyond its limit. */
export const MESSAGE_BYTES = 16 * 1024;
/** Changes stop waiting for more when they count as this many messages. */
const GATHERED_WEIGHT_MAX = 2;

function weightOf(changes: readonly Change[]): number {
  let bytes = 0;
  for (const { pair, previous } of changes) {
    bytes += bytesOfPair(pair) + (previous === null ? 0 : bytesOfPair(previous));
  }
  return Math.max(1, bytes / MESSAGE_BYTES);
}

function nextOf({ waiting }: Topic): OpenWatch | null {
  const next = waiting?.next();
  return next === undefined || next.done === true ? null : next.value;
}

/** `at`: all changes before it are sent. `oldest`: not 0 if the watch ends. */
export function messageOf(
  reads: readonly WaitingRead[],
  wants: Watch,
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
    position: oldest > 0 ? null : positionFor(wants, at),
  };
}

/** `at` may name a key that the watch's user must not see. This is the same place for the watch, without such a key. */
function positionFor(wants: Watch, at: HistoryPosition): HistoryPosition {
  if (at.key === '' || inRange(at.key, wants)) return at;
  const isAhead = at.key < wants.key && inRange(wants.key, wants);
  return isAhead ? { ...at, key: wants.key } : { ...at, sub: at.sub + 1, key: '' };
}

/** Watches of another user are not the same, because the rights are checked once for each message. */
export function nameOf({ operation, caller }: WatchRead, compactedStart: number): string {
  const { key, end, puts, deletes, previous } = operation;
  const { token, certificate } = caller;
  const rest = [key.length, end?.length, puts, deletes, previous, token, certificate];
  // In JSON, the keys could be six times as long.
  return JSON.stringify([rest, compactedStart]) + key + (end ?? '');
}
