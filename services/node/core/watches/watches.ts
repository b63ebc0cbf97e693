/**
 * Watches: calls that send the changes of some keys, until the client ends them. The node keeps only the place up to which
 * a watch was served. So a slow client costs no memory, and any other node can go on from there.
 *
 * Most watches are at the end of the history (`#live`). Those that begin in the past, or whose client was slow, read it
 * together (`#late`) until they have caught up.
 *
 * A compaction ends no watch that keeps up, wherever it goes on: each node holds the changes of the last seconds (`hold`).
 */
import { countedBytesOfWatch, LONG_WATCHES_BYTES_MAX } from '../../../../core/api/sizes.js';
import { isBefore, startOf, type HistoryPosition, type Store } from '../../../../core/kv/index.js';
import { RecentRevisions } from '../recent-revisions.js';
import type { ConnectionId } from '../ports.js';
import { NODE_RULES, type NodeRules } from '../rules.js';
import {
  MESSAGE_BYTES,
  messageOf,
  nameOf,
  WatchFeed,
  type OpenWatch,
  type WatchMessage,
  type WatchRead,
} from './watch-feed.js';
import { hasCredit, UNREAD_BYTES_MAX } from '../reads/pending-reads.js';

/** A watch that gets no changes hears this often that there were none. So another node can always go on with it. */
export const PROGRESS_EVERY_MS = 5_000;
const LOOK_AGAIN_MS = 20;
/** The work of one event, in units: about half a millisecond. A message has at most about 128 KiB, or one change. */
const READ_UNITS = 500;
const MESSAGES_AT_ONCE = 500;
/**
 * After messages to a crowd of watches, further changes wait for about the time that a proxy needs to pass them on. Then they go
 * together, in one message for each watch.
 */
const CROWD = 100;
const GATHER_MS_PER_MESSAGE = 0.06;

export class Watches {
  readonly #unread: (connection: ConnectionId) => number;
  readonly #rules: NodeRules;
  readonly #readUnits: number;
  readonly #open = new Map<ConnectionId, Map<number, OpenWatch>>();
  #size = 0;
  /** Of the watches with long keys. */
  #longBytes = 0;
  #live: WatchFeed;
  #late: WatchFeed | null = null;
  /** They form the next `#late`. */
  readonly #waiting = new Set<OpenWatch>();
  /** Their clients want to know how far they are. */
  readonly #asked = new Set<OpenWatch>();
  /** Their connection has too many unsent bytes. */
  readonly #blocked = new Set<OpenWatch>();
  /** They have begun before the compacted revision, and end with the next call of `next`. */
  readonly #compacted = new Set<OpenWatch>();
  readonly #recent: RecentRevisions;
  #lookAt = Infinity;
  #progressAt = Infinity;
  /** `#live` gathers changes until this time. */
  #gatherUntil = -Infinity;
  /** When work is due that the last event left. */
  #moreAt = Infinity;

  /** `unread`: returns the bytes of replies in the send buffer of a connection. `heldMs`: see `hold`. */
  constructor(
    unread: (connection: ConnectionId) => number,
    rules: NodeRules = NODE_RULES,
    readUnits = READ_UNITS,
    heldMs = 0,
  ) {
    this.#recent = new RecentRevisions(heldMs);
    this.#readUnits = readUnits;
    this.#unread = unread;
    this.#rules = rules;
    this.#live = new WatchFeed(startOf(0), rules);
  }

  get size(): number {
    return this.#size;
  }

  sizeOf(connection: ConnectionId): number {
    return this.#open.get(connection)?.size ?? 0;
  }

  /** False if this watch has long keys, and too many others have them too. */
  hasRoomForKeys(read: WatchRead): boolean {
    return this.#longBytes < LONG_WATCHES_BYTES_MAX || longBytesOf(read) === 0;
  }

  /** The token of each watch that has one. */
  *tokens(): Iterable<string> {
    for (const open of this.#open.values()) {
      for (const { read } of open.values()) {
        if (read.caller.token !== undefined) yield read.caller.token;
      }
    }
  }

  /** When `next` is due if nothing changes before, ms. */
  get deadline(): number {
    if (this.#size === 0) return Infinity;
    return Math.min(this.#moreAt, this.#lookAt, this.#progressAt);
  }

  /** Begins the watch, or goes on with it. Returns its first message. */
  add(read: WatchRead, store: Store, now: number): WatchMessage {
    const { revision, compactedRevision } = store;
    const { operation, connection, id, credit } = read;
    const { from, isResumed } = operation;
    const first = from ?? startOf(revision + 1);
    const next = isResumed ? this.#rules.resumesWatchAt(first) : first;
    if (this.#size === 0) {
      this.#live = new WatchFeed(startOf(revision + 1), this.#rules);
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }
    const compactedStart = !isResumed && next.revision === compactedRevision ? next.revision : 0;
    const watch: OpenWatch = {
      read,
      name: nameOf(read, compactedStart),
      compactedStart,
      credit: credit - 1,
      // Otherwise a watch that moves again and again would keep its old position.
      owesProgress: isResumed,
      topic: null,
      next,
    };
    const open = this.#open.get(connection) ?? new Map<number, OpenWatch>();
    this.#open.set(connection, open.set(id, watch));
    this.#size += 1;
    this.#longBytes += longBytesOf(read);
    const oldest = isResumed ? store.oldestHeldChange : compactedRevision;
    if (next.revision < oldest) this.#compacted.add(watch);
    else this.#serve(watch);
    this.#moreAt = -Infinity;
    const message = messageOf([read], operation, [], next);
    return isResumed ? message : { ...message, isFirst: true, newestRevision: revision };
  }

  /** Allows this many further messages; 0: the client asks how far the watch is. Does nothing if there is no such watch. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    const watch = this.#open.get(connection)?.get(id);
    if (watch === undefined || this.#compacted.has(watch)) return;
    watch.owesProgress ||= credit === 0;
    if (watch.owesProgress) {
      this.#asked.add(watch);
      this.#moreAt = -Infinity;
    }
    if (credit === 0) return;
    const isPaused = watch.topic === null && !this.#waiting.has(watch) && !this.#blocked.has(watch);
    watch.credit += credit;
    if (isPaused) this.#serve(watch);
  }

  /** Ends the watch. Returns false if there is none. */
  cancel(connection: ConnectionId, id: number): boolean {
    const open = this.#open.get(connection);
    const watch = open?.get(id);
    if (open === undefined || watch === undefined) return false;
    watch.topic?.feed.delete(watch);
    for (const some of [this.#waiting, this.#blocked, this.#asked, this.#compacted])
      some.delete(watch);
    open.delete(id);
    if (open.size === 0) this.#open.delete(connection);
    this.#size -= 1;
    this.#longBytes -= longBytesOf(watch.read);
    return true;
  }

  /** Drops the watches of a closed connection. */
  forget(connection: ConnectionId): void {
    for (const id of [...(this.#open.get(connection)?.keys() ?? [])]) this.cancel(connection, id);
  }

  /** Ends all watches, and returns them. */
  takeAll(): WatchRead[] {
    const reads = [...this.#open.values()].flatMap((open) =>
      [...open.values()].map(({ read }) => read),
    );
    for (const connection of [...this.#open.keys()]) this.forget(connection);
    return reads;
  }

  /** Returns the messages that are due, up to the limit for one event. */
  next(store: Store, now: number): WatchMessage[] {
    if (this.#size === 0) return [];
    this.#lookAgain(now);
    // Before the next changes are read. A busy node would otherwise always have some to send.
    if (now >= this.#progressAt && this.#live.tellProgress()) {
      this.#progressAt = now + PROGRESS_EVERY_MS;
    }
    this.#live.read(store, this.#readUnits, now < this.#gatherUntil && this.#asked.size === 0);
    this.#readLate(store);
    const takes = (watch: OpenWatch): boolean => this.#takes(watch, now);
    const messages = this.#live.messages(MESSAGES_AT_ONCE, takes);
    const sent = messages.reduce(
      (sum, { reads, result }) => (result.changes.length > 0 ? sum + reads.length : sum),
      0,
    );
    if (sent >= CROWD) this.#gatherUntil = now + sent * GATHER_MS_PER_MESSAGE;
    if (this.#asked.size > 0) messages.push(...this.#progressOfAsked());
    if (this.#late !== null) messages.push(...this.#late.messages(MESSAGES_AT_ONCE, takes));
    const oldest = store.compactedRevision;
    for (const { read } of this.#compacted) {
      messages.push(messageOf([read], read.operation, [], startOf(oldest), oldest));
    }
    for (const { reads, position } of messages) {
      if (position === null) for (const { connection, id } of reads) this.cancel(connection, id);
    }
    this.#moreAt = this.#nextWorkAt(store);
    return messages;
  }

  /**
   * Lets the store hold the changes that the watches here have not read, and those of the last `heldMs`, from which the watches of
   * other nodes may go on. Call it before each `Store.work`, also without watches.
   */
  hold(store: Store, now: number): void {
    const recent = this.#recent.before(store.revision, now) + 1;
    store.holdChanges(this.#size === 0 ? recent : Math.min(recent, this.#live.at.revision));
  }

  #nextWorkAt({ revision }: Store): number {
    const hasOthers = this.#asked.size > 0 || this.#late !== null || this.#waiting.size > 0;
    if (hasOthers || this.#live.isSending) return -Infinity;
    if (this.#live.at.revision > revision) return Infinity;
    return this.#live.isGathering ? this.#gatherUntil : -Infinity;
  }

  /** A watch that is behind, or has no credit, comes here again through `#serve` or `grant`. */
  #progressOfAsked(): WatchMessage[] {
    // Each message would have the key of this place. The feed moves on in the next event.
    if (this.#live.isSending || this.#live.at.key.length > MESSAGE_BYTES) return [];
    const messages: WatchMessage[] = [];
    for (const watch of [...this.#asked].slice(0, MESSAGES_AT_ONCE)) {
      this.#asked.delete(watch);
      if (watch.topic?.feed !== this.#live || !hasCredit(watch)) continue;
      watch.credit -= 1;
      watch.owesProgress = false;
      messages.push(this.#live.progressOf(watch, watch.topic));
    }
    return messages;
  }

  /** Serves those that are behind. */
  #readLate(store: Store): void {
    if (this.#late === null && this.#waiting.size > 0) {
      this.#late = new WatchFeed(earliestOf(this.#waiting), this.#rules);
      for (const watch of this.#waiting) this.#late.add(watch);
      this.#waiting.clear();
    }
    const late = this.#late;
    if (late === null) return;
    if (isBefore(late.at, this.#live.at)) late.read(store, this.#readUnits);
    if (late.isSending || isBefore(late.at, this.#live.at)) return;
    // They have caught up.
    this.#late = null;
    for (const watch of late.takeAll()) this.#serve(watch);
  }

  #serve(watch: OpenWatch): void {
    if (!isBefore(watch.next, this.#live.at)) this.#live.add(watch);
    else if (this.#late !== null && !isBefore(watch.next, this.#late.at)) this.#late.add(watch);
    else this.#waiting.add(watch);
    if (watch.owesProgress) this.#asked.add(watch);
    this.#moreAt = -Infinity;
  }

  /** Whether the watch can get a message now. If not, `grant` or `#lookAgain` serves it later. */
  #takes(watch: OpenWatch, now: number): boolean {
    if (!hasCredit(watch)) return false;
    if (this.#unread(watch.read.connection) > UNREAD_BYTES_MAX) {
      this.#blocked.add(watch);
      this.#lookAt = Math.min(this.#lookAt, now + LOOK_AGAIN_MS);
      return false;
    }
    watch.credit -= 1;
    return true;
  }

  #lookAgain(now: number): void {
    if (now < this.#lookAt) return;
    this.#lookAt = Infinity;
    for (const watch of [...this.#blocked]) {
      if (this.#unread(watch.read.connection) > UNREAD_BYTES_MAX / 2) {
        this.#lookAt = now + LOOK_AGAIN_MS;
      } else {
        this.#blocked.delete(watch);
        this.#serve(watch);
      }
    }
  }
}

function longBytesOf({ operation: { key, end, from } }: WatchRead): number {
  return countedBytesOfWatch(key.length + (end?.length ?? 0) + (from?.key.length ?? 0));
}

function earliestOf(watches: Iterable<OpenWatch>): HistoryPosition {
  let earliest = startOf(Infinity);
  for (const { next } of watches) if (isBefore(next, earliest)) earliest = next;
  return earliest;
}
